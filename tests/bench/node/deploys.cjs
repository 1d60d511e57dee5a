// deploys: records each request during a good and a broken deploy, under brood, PM2 and supervisord.
//
//	node tests/bench/node/deploys.cjs man/deploys.svg
//
// It prints the table of tests/bench/README, and draws the README's picture in the given file. It needs brood, pm2,
// supervisord and supervisorctl in PATH, and takes about 90 seconds.
'use strict';

const {spawn} = require('node:child_process');
const {once} = require('node:events');
const fs = require('node:fs');
const http = require('node:http');
const net = require('node:net');
const os = require('node:os');
const {setTimeout: sleep} = require('node:timers/promises');
const {drawChart} = require('./deploys-chart.cjs');

const PLAN = {stepMs: 40, goodMs: 3000, brokenMs: 12000, endMs: 24000};
const REQUEST_TIMEOUT_MS = 3000;
const START_TIMEOUT_MS = 30000;
const SETTLE_MS = 2000; // supervisord counts a program as running after a second

const MANAGERS = [
	{name: 'brood', start: 'brood start -n 2 shop.js', deploy: 'brood reload shop', stop: 'brood delete shop'},
	{name: 'PM2', start: 'pm2 start shop.js -i 2', deploy: 'pm2 reload shop', stop: 'pm2 kill'},
	{
		name: 'supervisord',
		start: 'supervisord -c supervisord.conf',
		deploy: 'supervisorctl -c supervisord.conf restart shop',
		stop: 'supervisorctl -c supervisord.conf shutdown',
	},
];

const SUPERVISORD_CONF = `[supervisord]
childlogdir=%(here)s
[unix_http_server]
file=%(here)s/supervisor.sock
[supervisorctl]
serverurl=unix://%(here)s/supervisor.sock
[rpcinterface:supervisor]
supervisor.rpcinterface_factory=supervisor.rpcinterface:make_main_rpcinterface
[program:shop]
command=node shop.js
directory=%(here)s
`;

async function findFreePort() {
	const server = net.createServer().listen(0, '127.0.0.1');

	await once(server, 'listening');
	const {port} = server.address();

	await once(server.close(), 'close');
	return port;
}

// Resolves to the name of the release that answered, or to "failed".
function sendRequest(port) {
	return new Promise((resolve) => {
		const request = http.get({host: '127.0.0.1', port, agent: false, timeout: REQUEST_TIMEOUT_MS});

		request.on('timeout', () => request.destroy());
		request.on('error', () => resolve('failed'));
		request.on('response', (response) => {
			let body = '';

			response.on('data', (data) => body += data);
			response.on('close', () => resolve(response.complete ? body : 'failed'));
		});
	});
}

function serverCode(name, port) {
	return `require("http").createServer((q, r) => r.end("${name}")).listen(${port}, "127.0.0.1");\n`;
}

// Resolves to the command's exit code. The managers keep all their state in dir.
async function runCommand(command, dir) {
	const env = {
		...process.env,
		BROOD_RUN_DIR: `${dir}/run`,
		BROOD_STATE_DIR: `${dir}/state`,
		PM2_HOME: dir,
		PM2_DISABLE_VERSION_CHECK: '1',
	};
	const [code] = await once(spawn(command, {cwd: dir, env, shell: true, stdio: 'ignore'}), 'exit');

	return code;
}

async function startServer(manager, dir, port) {
	const deadline = Date.now() + START_TIMEOUT_MS;

	fs.writeFileSync(`${dir}/touch`, ''); // keeps PM2 from reporting its installation over the network
	fs.writeFileSync(`${dir}/supervisord.conf`, SUPERVISORD_CONF);
	fs.writeFileSync(`${dir}/shop.js`, serverCode('first', port));
	if (await runCommand(manager.start, dir) !== 0)
		throw new Error(`"${manager.start}" failed; is ${manager.name} in PATH?`);
	while (await sendRequest(port) !== 'first') {
		if (Date.now() > deadline)
			throw new Error(`the server does not answer under ${manager.name}`);
		await sleep(100);
	}
	await sleep(SETTLE_MS);
}

// Requests go out on schedule, whether or not earlier ones have been answered.
async function recordDeploys(manager, dir, port) {
	const began = Date.now();
	const sleepUntil = (ms) => sleep(Math.max(0, began + ms - Date.now()));
	const deployAt = async (ms, code) => {
		await sleepUntil(ms);
		fs.writeFileSync(`${dir}/shop.js`, code);
		return runCommand(manager.deploy, dir);
	};
	const requests = [];

	for (let atMs = 0; atMs < PLAN.endMs; atMs += PLAN.stepMs)
		requests.push(sleepUntil(atMs).then(() => sendRequest(port)).then((answer) => ({atMs, answer})));
	if (await deployAt(PLAN.goodMs, serverCode('good', port)) !== 0)
		throw new Error(`the good deploy failed under ${manager.name}`);
	if (Date.now() > began + PLAN.brokenMs)
		throw new Error(`the good deploy took too long under ${manager.name}; use an idle machine`);
	const exitCode = await deployAt(PLAN.brokenMs, 'require("./missing");\n');

	return {name: manager.name, exitCode, requests: await Promise.all(requests)};
}

async function measure(manager) {
	const dir = fs.mkdtempSync(`${os.tmpdir()}/deploys.`);
	const port = await findFreePort();

	try {
		await startServer(manager, dir, port);
		return await recordDeploys(manager, dir, port);
	} finally {
		await runCommand(manager.stop, dir);
		fs.rmSync(dir, {recursive: true, force: true, maxRetries: 5});
	}
}

function printTable(rows) {
	const printLine = (title, cell) =>
		console.log(`    ${title.padEnd(46)}${rows.map((row) => `${cell(row)}`.padStart(13)).join('')}`);
	const printFailures = (deploy, fromMs, toMs) => printLine(
		`${deploy} deploy: failed requests, of ${(toMs - fromMs) / PLAN.stepMs}`,
		(row) => row.requests.filter((r) => r.answer === 'failed' && r.atMs >= fromMs && r.atMs < toMs).length);

	printLine('', (row) => row.name);
	printFailures('good', 0, PLAN.brokenMs);
	printFailures('broken', PLAN.brokenMs, PLAN.endMs);
	printLine('broken deploy: exit code', (row) => row.exitCode);
}

async function main(picture) {
	const rows = [];

	if (!picture)
		throw new Error('name the SVG file to write');
	for (const manager of MANAGERS)
		rows.push(await measure(manager));
	printTable(rows);
	fs.writeFileSync(picture, drawChart(PLAN, rows));
}

main(process.argv[2]).catch((error) => {
	console.error(`deploys: ${error.message}`);
	process.exit(1);
});
