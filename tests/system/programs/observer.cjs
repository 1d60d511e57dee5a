#!/usr/bin/env node
/*
 * observer.cjs FILE PORT: a Node.js server that does what observer.c does, which it runs for most of
 * the record. Like npm, it is installed as a link to a script that requires a file beside its target.
 */
'use strict';

const fs = require('fs');
const [file, port] = process.argv.slice(2);

require('./package.json');
require('child_process').execFileSync('./observer', [`${file}.part`], {stdio: 'inherit'});
process.on('SIGUSR2', () => process.exit(3));
require('net').createServer((socket) => socket.destroy()).listen(port, '127.0.0.1', () => {
	console.log('observer: standard output');
	console.error('observer: standard error');
	fs.appendFileSync(`${file}.part`, [
		`node-arguments ${JSON.stringify([process.execArgv, process.argv, __filename])}`,
		`cluster.isPrimary ${require('cluster').isPrimary}`,
		`process.send ${typeof process.send}`,
		`server ${process.pid}\n`,
	].join('\n'));
	fs.renameSync(`${file}.part`, file);
});
