// Timers of different lengths that are due in one turn run in the order of their time.
const { say, spin } = require('./say.cjs');

const last = setTimeout(say, 3600000, 'never');

setTimeout(say, 30, 'timer 30');
spin(30);
setTimeout(say, 10, 'timer 10');
setTimeout(say, 20, 'timer 20');
setTimeout(clearTimeout, 25, last);
spin(30);
