'use strict';

// The driver reads the address from PGHOST and PGPORT.
module.exports = {
  client: 'pg',
  connection: { database: 'postgres', user: require('os').userInfo().username },
};
