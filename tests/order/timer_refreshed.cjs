// A refreshed timer starts over, behind the others of its length. The order holds however long each
// line takes.
const { say } = require('./say.cjs');

setTimeout(() => {
	say('refresh');
	first.refresh();
}, 20);
const first = setTimeout(say, 40, 'refreshed');
setTimeout(say, 40, 'in between');
