// The Node.js server of waiting.py. /sleep/MS and /compute/MS both block the event loop.
'use strict';

const http = require('node:http');

function cpuMs() {
	const {user, system} = process.cpuUsage();

	return (user + system) / 1000;
}

http.createServer((request, response) => {
	const [, kind, ms] = request.url.split('/');

	if (kind === 'sleep')
		Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(ms));
	else
		for (const end = cpuMs() + Number(ms); cpuMs() < end;);
	response.end(`pid=${process.pid}`);
}).listen(Number(process.env.BENCH_PORT), '127.0.0.1');
