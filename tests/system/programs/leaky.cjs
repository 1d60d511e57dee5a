/* An app for profile.bats. Each path turns on a behavior, and every response is the PID. */
'use strict';

const fs = require('fs');

/* Only the server refers to this. The text is computed, because a snapshot also contains the source. */
const kept = [['kept', 'by', 'the', 'app'].join(' ')];

function burnCpu(ms) {
	let sum = 0;

	for (const end = Date.now() + ms; Date.now() < end;)
		for (let i = 0; i < 1e4; i++)
			sum += Math.sqrt(i);
	return sum;
}

function blockLoop() {
	return burnCpu(2000);
}

function keepObjects() {
	kept.push(Array.from({length: 3000}, Object), Buffer.alloc(65536));
}

function makeGarbage() {
	return Array.from({length: 30000}, Object).length;
}

const behaviors = {
	'/burn': () => setInterval(burnCpu, 20, 10).unref(),
	'/block': blockLoop,
	'/hang': () => setImmediate(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)),
	'/leak': () => setInterval(() => (keepObjects(), makeGarbage()), 30).unref(),
	'/grow': () => kept.push(new Array(3e6).fill(0.5)),
	'/handle': () => process.on('SIGTERM', () => fs.writeFileSync('signaled', '')),
	'/exit-on-disconnect': () => process.on('disconnect', () => process.exit(0)),
};

if (process.argv[2] === 'queue') {
	setInterval(burnCpu, 20, 10);
	fs.writeFileSync('queue.pid', String(process.pid));
} else {
	require('http').createServer((request, response) => {
		behaviors[request.url]?.();
		response.end(String(process.pid));
	}).listen(process.env.APP_PORT, '127.0.0.1');
}
