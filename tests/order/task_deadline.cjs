// After its deadline a task does not wait any more.
const { setTimeout: sleep } = require('timers/promises');
const { say } = require('./say.cjs');

async function task() {
	await sleep(1, null, { signal: AbortSignal.timeout(3600000) });
	say('slept');
	try {
		await sleep(3600000, null, { signal: AbortSignal.timeout(5) });
	} catch (error) {
		say('too late');
	}
}

task();
