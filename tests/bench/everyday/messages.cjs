// messages COUNT SIZE: two workers pass messages back and forth, 32 at a time, under brood or the cluster module.
// Each creates the file "upSLOT". They begin once "go" exists, and create "done" after the last message.
'use strict';

const cluster = require('node:cluster');
const fs = require('node:fs');

const IN_FLIGHT = 32;
const [count, size] = process.argv.slice(2).map(Number);

function relay() {
	const workers = [0, 1].map((slot) => cluster.fork({BROOD_SLOT: slot}));

	workers.forEach((from, slot) => from.on('message', (message) => workers[1 - slot].send(message)));
}

function ask(send) {
	const questions = count / 2;
	let answers = 0;

	process.on('message', () => {
		if (++answers + IN_FLIGHT <= questions)
			send();
		else if (answers === questions)
			fs.writeFileSync('done', '');
	});
	const timer = setInterval(() => {
		if (!fs.existsSync('go'))
			return;
		clearInterval(timer);
		for (let i = 0; i < IN_FLIGHT; i++)
			send();
	}, 20);
}

function work(slot) {
	const data = {room: 'lobby', text: 'x'.repeat(size)};
	const send = () => process.send({brood: 'send', to: `m.${1 - slot}`, data});

	if (slot === 0) {
		ask(send);
	} else {
		process.on('message', send);
		setInterval(() => {}, 1e6); // keeps the worker alive
	}
	fs.writeFileSync(`up${slot}`, '');
}

if (cluster.isPrimary)
	relay();
else
	work(Number(process.env.BROOD_SLOT));
