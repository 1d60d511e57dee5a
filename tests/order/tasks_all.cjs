// All: when the last has ended.
const { setTimeout: sleep } = require('timers/promises');
const { say } = require('./say.cjs');

async function child(name, ms) {
	await sleep(ms);
	say(name);
}

async function parent() {
	const fast = child('fast', 5), middle = child('middle', 20), slow = child('slow', 40);

	await Promise.all([slow, fast, middle]);
	say('all');
}

parent();
