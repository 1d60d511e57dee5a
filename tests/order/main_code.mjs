// The main task says with which code.
import { setTimeout as sleep } from 'timers/promises';
import { say } from './say.cjs';

const slept = sleep(5);
setTimeout(say, 200, 'timer');
await slept;
say('main ends');
process.exitCode = 7;
