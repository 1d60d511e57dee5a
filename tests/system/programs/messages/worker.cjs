/* The Node.js worker of check.py, which describes its job. */
'use strict';
const fs = require('fs');

process.on('message', (/** @type {{brood: string, from: string, data: unknown}} */ message) => {
	if (message.data === 'go') {
		for (const line of fs.readFileSync('values.1', 'utf8').trimEnd().split('\n'))
			process.send?.({brood: 'send', to: 'web', data: JSON.parse(line)});
	} else if (message.brood === 'message') {
		console.log(JSON.stringify([message.from, message.data]));
	}
});
process.send?.({brood: 'ready'});
