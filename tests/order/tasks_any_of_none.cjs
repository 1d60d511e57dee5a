// Any, and none succeeds: the last error.
const { setTimeout: sleep } = require('timers/promises');
const { say } = require('./say.cjs');

async function child(name, ms) {
	await sleep(ms);
	say(name);
	throw new Error(name);
}

async function parent() {
	const fast = child('fast', 5), slow = child('slow', 40);

	try {
		await Promise.any([slow, fast]);
	} catch (error) {
		say('error: wanted');
	}
}

parent();
