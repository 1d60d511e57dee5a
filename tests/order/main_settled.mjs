// When the main task has ended the run goes on until nothing is left: 0.
import { setTimeout as sleep } from 'timers/promises';
import { say } from './say.cjs';

const slept = sleep(5);
setTimeout(say, 200, 'timer');
await slept;
say('main ends');
