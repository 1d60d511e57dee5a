/*
 * node-recorder: records this process for `brood profile` and `brood heap`. The preload script loads this file
 * when the addon hands it a socket to the CLI. The recorder opens no port and writes no file.
 *
 * The CLI sends words, one on each line:
 *
 *   cpu, heap, snapshot   begins a recording of that kind
 *   finish                ends it, and asks for the result
 *
 * The recorder sends JSON objects, one on each line. Their member "event" is one of these:
 *
 *   hello       at once, with heap_bytes and rss_bytes
 *   starting    the first word has arrived
 *   started     the recording has begun
 *   finishing   the result follows; this also happens unasked, if the process exits
 *   data        the next `bytes` bytes are part of the file
 *   done        the file is complete; with the summary of a profile
 *   error       with a message
 *
 * Closing the socket cancels the recording. brood/commands/recording.c is the other end.
 */
'use strict';

const {writeSync} = require('fs');
const {fileURLToPath} = require('url');

const INTERVAL_US = 5000;
const ROWS = 15;
const SHARE_MIN = 1 / 200;	/* of a row that is worth showing */
const READER_MS = 30000;	/* how long a blocked process waits for the CLI to read */
const SIGNAL_MS = 3000;		/* the master sends a stop signal that it has held back within this time */

let isBusy = false;

/* -- Summaries. */

function fileOf({url}) {
	return url.startsWith('file:') ? fileURLToPath(url) : url;
}

/* Returns a row for each function, and the total weight. What a built-in such as JSON.parse uses is charged to
 * its caller, which has a line. A row's `total` includes its callees, and counts a recursion once. */
function tally(root, childrenOf, weightOf) {
	const rows = new Map();
	const above = new Set();
	const visit = (node, caller) => {
		const frame = node.callFrame;
		const key = `${frame.url}:${frame.lineNumber}:${frame.columnNumber}:${frame.functionName}`;
		const hasRow = frame.url || !caller?.file;

		if (fileOf(frame) === __filename)
			return 0;
		if (hasRow && !rows.has(key))
			rows.set(key, {function: frame.functionName, file: fileOf(frame), line: frame.lineNumber,
				column: frame.columnNumber, self: 0, total: 0});
		const row = hasRow ? rows.get(key) : caller;
		const isOutermost = !above.has(row);
		let total = weightOf(node);

		row.self += total;
		above.add(row);
		for (const child of childrenOf(node))
			total += visit(child, row);
		if (isOutermost && above.delete(row))
			row.total += total;
		return total;
	};
	const total = visit(root, null);

	return {total, rows: [...rows.values()].filter((row) => row.function !== '(root)' || row.self > 0)};
}

function applySourceMaps(rows) {
	const {translate} = require('./node-sourcemap.cjs');

	for (const file of new Set(rows.map((row) => row.file).filter((name) => name.startsWith('/')))) {
		const places = rows.filter((row) => row.file === file);

		try {
			translate(file, places).forEach((origin, i) => (places[i].origin = origin));
		} catch {
			/* The generated positions are still right. */
		}
	}
}

function present(row) {
	const {function: name, file, line} = row.origin ?? row;

	return {function: name || '(anonymous)', ...file && {file, line: Math.max(line, 0) + 1},
		self: Math.round(row.self), total: Math.round(row.total)};
}

/* A bundle contains libraries too, so only the source map shows whose function it is. */
function isAppCode(row) {
	return row.file.startsWith('/') && !row.file.startsWith(`${__dirname}/node-`) &&
		!/(^|\/)node_modules\//.test((row.origin ?? row).file);
}

function summarize({total, rows}) {
	const notable = rows.filter((row) => row.total > total * SHARE_MIN);
	const top = (list, by) =>
		list.filter((row) => row[by] > total * SHARE_MIN).sort((a, b) => b[by] - a[by]).slice(0, ROWS).map(present);

	applySourceMaps(notable);
	return {total: Math.round(total), functions: top(notable, 'self'),
		app_functions: top(notable.filter(isAppCode), 'total')};
}

/* -- Kinds of recording. Each one begins it, and gives undo() whatever has to be done when it is over. It returns a
 * function that ends the recording, passes the content of the file to write(), and returns the summary. */

function connect(undo) {
	const session = new (require('inspector').Session)();

	session.connect();
	undo(() => session.disconnect());
	return session;
}

/* The methods that are used here all answer before post() returns. */
function call(session, method, params) {
	let failure, value;

	session.post(method, params, (error, result) => ([failure, value] = [error, result]));
	if (failure)
		throw failure;
	return value;
}

/* HeapProfiler.collectGarbage would answer later, and collects several times. */
function collectGarbage(session) {
	call(session, 'HeapProfiler.startSampling');
	call(session, 'HeapProfiler.stopSampling');
}

function recordCpu(undo) {
	const session = connect(undo);

	/* V8 blames the caller of a loop that was optimized while it ran. A full collection drops that code. */
	collectGarbage(session);
	call(session, 'Profiler.enable');
	call(session, 'Profiler.setSamplingInterval', {interval: INTERVAL_US});
	call(session, 'Profiler.start');
	return (write) => {
		const {profile} = call(session, 'Profiler.stop');
		const byId = new Map(profile.nodes.map((node) => [node.id, node]));
		const us = profile.endTime - profile.startTime;
		const hits = profile.nodes.reduce((sum, node) => sum + (node.hitCount ?? 0), 0);
		const childrenOf = (node) => (node.children ?? []).map((id) => byId.get(id));
		const weightOf = (node) => node.callFrame.functionName !== '(idle)' && node.hitCount ?
			node.hitCount * us / hits : 0;

		write(JSON.stringify(profile));
		return summarize(tally(profile.nodes[0], childrenOf, weightOf));
	};
}

/* V8 frees the memory of dead Buffers in the background, and waits for that only in the next collection. */
function measureLiveMemory(session) {
	collectGarbage(session);
	const {heapUsed, arrayBuffers} = process.memoryUsage();

	return {heap_bytes: heapUsed, buffer_bytes: arrayBuffers};
}

/* Stopping collects garbage, so the profile has only the objects that have survived. */
function recordHeap(undo) {
	const session = connect(undo);

	collectGarbage(session);
	const before = measureLiveMemory(session);

	call(session, 'HeapProfiler.startSampling');
	return (write) => {
		const {profile} = call(session, 'HeapProfiler.stopSampling');
		const after = measureLiveMemory(session);

		write(JSON.stringify(profile));
		return {...summarize(tally(profile.head, (node) => node.children, (node) => node.selfSize)), before, after};
	};
}

/* Often only a server's handler refers to the app's data, so draining would let the leak be collected before the
 * snapshot. This keeps such roots alive until the returned function is called. */
function pinRoots() {
	const {prototype} = require('net').Server;
	const original = prototype.close;
	const pinned = process._getActiveHandles();

	/* A server that gets its connections from the master has no handle. */
	function close(...args) {
		pinned.push(this);
		return original.apply(this, args);
	}
	prototype.close = close;
	return () => {
		pinned.length = 0;
		if (prototype.close === close)
			prototype.close = original;
	};
}

/* The inspector takes a snapshot in a later turn since Node.js 26, which an exiting process does not have. This
 * stream produces all its data in the first read(), and would buffer it if push() were left alone. */
function recordSnapshot(undo) {
	undo(pinRoots());
	return function takeHeapSnapshot(write) {
		const stream = require('v8').getHeapSnapshot();
		let failure = null;
		let isComplete = false;

		stream.push = (chunk) => {
			try {
				if (chunk === null)
					isComplete = true;
				else if (!failure)
					write(chunk);
			} catch (error) {
				failure = error;
			}
			return true;
		};
		stream.read();
		stream.destroy();
		if (failure || !isComplete)
			throw failure ?? new Error('Node.js returned only part of the snapshot');
		return {};
	};
}

const recorders = new Map([['cpu', recordCpu], ['heap', recordHeap], ['snapshot', recordSnapshot]]);

/* -- The connection. */

/* The descriptor does not block, so that a CLI that was suspended cannot hang the process for good. */
function writeAll(fd, data) {
	const pause = new Int32Array(new SharedArrayBuffer(4));
	let rest = typeof data === 'string' ? Buffer.from(data) : data;

	for (let waitedMs = 0; rest.length > 0;) {
		try {
			rest = rest.subarray(writeSync(fd, rest));
			waitedMs = 0;
		} catch (error) {
			if (error.code !== 'EAGAIN' || ++waitedMs > READER_MS)
				throw error;
			Atomics.wait(pause, 0, 0, 1);
		}
	}
}

class Connection {
	constructor(fd, maySnapshot) {
		this.fd = fd;
		this.maySnapshot = maySnapshot;
		this.socket = new (require('net').Socket)({fd, readable: true, writable: true});
		this.cleanups = [];
		this.stop = null;		/* ends the recording, while there is one */
		this.blocks = false;		/* writes cannot be left to the event loop */
		this.unread = '';
		this.onExit = () => {
			this.blocks = true;
			this.guard(() => this.finish());
		};
		this.socket.unref().setEncoding('latin1');
		this.socket.on('data', (text) => this.guard(() => this.read(text)));
		this.socket.on('error', () => {}); /* 'close' follows */
		this.socket.on('close', () => this.onClose());
		this.guard(() => {
			const {heapUsed, rss} = process.memoryUsage();

			this.send('hello', {heap_bytes: heapUsed, rss_bytes: rss});
		});
	}

	/* An error in this file must not reach the app. */
	guard(f) {
		try {
			f();
		} catch (error) {
			this.release();
			this.socket.end(JSON.stringify({event: 'error', message: String(error.message)}) + '\n');
		}
	}

	write(data) {
		if (this.blocks)
			writeAll(this.fd, data);
		else
			this.socket.write(data);
	}

	send(event, members) {
		this.write(JSON.stringify({event, ...members}) + '\n');
	}

	read(text) {
		const words = (this.unread + text).split('\n');

		this.unread = words.pop().slice(0, 32);
		for (const word of words) {
			if (word === 'finish')
				this.finish();
			else
				this.start(word);
		}
	}

	start(kind) {
		if (!recorders.has(kind) || (kind === 'snapshot' && !this.maySnapshot))
			throw new Error('this connection does not allow that kind of recording');
		if (isBusy)
			throw new Error('another recording is under way');
		isBusy = true;
		this.cleanups.push(() => (isBusy = false));
		this.send('starting');
		this.stop = recorders.get(kind)((f) => this.cleanups.push(f));
		process.prependListener('exit', this.onExit);
		/* A snapshot is too large to buffer. And the process has to outlive its last server for it. */
		if (kind === 'snapshot') {
			this.blocks = true;
			this.socket.ref();
		}
		this.send('started');
	}

	finish() {
		if (!this.stop)
			return;
		this.send('finishing');
		const summary = this.stop((data) => {
			this.send('data', {bytes: Buffer.byteLength(data)});
			this.write(data);
		});

		this.release();
		this.send('done', summary);
	}

	release() {
		process.off('exit', this.onExit);
		this.stop = null;
		this.cleanups.splice(0).forEach((f) => f());
	}

	/* A drained worker would exit now, before the app's handler for the stop signal has run. */
	onClose() {
		this.release();
		if (this.blocks)
			setTimeout(() => {}, SIGNAL_MS);
	}
}

/* Takes over fd. maySnapshot is true if the master has checked that the CLI's user is an admin. */
exports.serve = (fd, maySnapshot) => new Connection(fd, maySnapshot);
