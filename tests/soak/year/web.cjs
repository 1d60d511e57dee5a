// The project's Node.js app. app.py describes what a program reads and records.
const fs = require('fs');
const { TOP, SETTINGS, ADDRESS } = process.env;
const [release, kind] = fs.readFileSync(`${__dirname}/release`, 'utf8').split(' ');
const note = (file, text) => fs.appendFileSync(`${TOP}/notes/${file}`, `${text}\n`);
const hang = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);

note('journal', `${Date.now() / 1000} start web ${release} ${SETTINGS} ${process.pid}`);
if (kind === 'web-crash') throw new Error('this release cannot start');
if (kind === 'web-hang') hang();
process.on('SIGUSR2', hang);

const name = `web-${process.pid}-${Date.now()}`;
const counter = fs.openSync(`${TOP}/counts/${name}`, 'w');
const [host, port] = ADDRESS.split(':');
let lines = 0;

require('http').createServer((request, response) => {
	const [, verb, id, ms] = request.url.split('/');
	const body = `${release} ${SETTINGS} ${process.pid} ${id}`;
	const answer = () => response.writeHead(kind === 'web-500' ? 500 : 200, { 'Content-Length': body.length }).end(body);

	if (verb !== 'visit') return answer();
	const line = `${++lines} ${Date.now() / 1000}`;

	note('taken', `${id} ${process.pid}`);
	console.log(`LINE ${name} ${line} ${'.'.repeat(100)}`);
	fs.writeSync(counter, line.padEnd(40), 0);
	setTimeout(answer, +ms);
}).listen(+port, host, () => kind === 'web-late' && setTimeout(() => process.exit(3), 300));
