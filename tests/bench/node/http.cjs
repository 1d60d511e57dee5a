// http: the same as app.cjs without Express, so that what is measured is the way of a connection to
// a worker more than the work on it.
'use strict';

const fs = require('node:fs');
const http = require('node:http');

// A release that is slow to boot, for tests/bench/defaults.
const bootMs = fs.existsSync('slow') ? 3000 : Number(process.env.BOOT_MS ?? 0);

Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, bootMs);

function cpuMs() {
	const {user, system} = process.cpuUsage();

	return (user + system) / 1000;
}

// /sleep/MS and /compute/MS both block the event loop, for waiting.py.
function work(url) {
	const [, kind, ms] = url.split('/');

	if (kind === 'sleep')
		Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(ms));
	else if (kind === 'compute')
		for (const end = cpuMs() + Number(ms); cpuMs() < end;);
}

http.createServer((req, res) => {
	const block = /^\/block\?ms=(\d+)$/.exec(req.url);
	const end = Date.now() + Number(block?.[1] ?? 0);

	if (req.url === '/crash')
		process.exit(1);
	if (req.url !== '/')
		work(req.url);
	while (Date.now() < end)
		;
	res.setHeader('X-Worker', String(process.pid));
	res.end(block ? 'blocked\n' : 'hello\n');
}).listen(Number(process.env.PORT));
