/* socketcalls.cjs PORT: the same as socketcalls.py, except that Node.js binds only when it listens. */
'use strict';

const {once} = require('events');
const fs = require('fs');
const net = require('net');

const servers = new Map();

async function call(name, number, address) {
	const target = address.endsWith('.sock') ? {path: address} : {host: address, port: +process.argv[2]};

	if (name === 'connect') {
		const client = net.connect(target);

		await once(client, 'connect');
		client.destroy();
	} else if (name === 'listen') {
		const server = net.createServer((client) => {
			client.on('error', () => client.destroy()).end(`${process.pid} ${number}`);
		});

		await once(server.listen(target), 'listening');
		servers.set(number, server);
	} else if (name === 'close' && servers.has(number)) {
		await once(servers.get(number).close(), 'close');
	}
	return 'ok';
}

async function main() {
	const results = [];

	for (const words of JSON.parse(fs.readFileSync('calls.json', 'utf8')))
		results.push(await call(...words).catch((error) => error.code));
	fs.writeFileSync('report.tmp', JSON.stringify({pid: process.pid, results}));
	fs.renameSync('report.tmp', 'report.json');
}

main();
