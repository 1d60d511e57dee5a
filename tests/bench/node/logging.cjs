// logging: a bare HTTP server that prints an access log line for each request.
'use strict';

const http = require('node:http');

http.createServer((req, res) => {
	res.end('hello\n');
	console.log(`${req.socket.remoteAddress} - - [${new Date().toISOString()}] ` +
		`"${req.method} ${req.url} HTTP/${req.httpVersion}" ${res.statusCode} 6`);
}).listen(Number(process.env.PORT), '127.0.0.1');
