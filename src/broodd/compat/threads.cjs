/*
 * node-threads: gives a server in a worker thread its socket from the master, like any other server.
 *
 * To the cluster module, a thread is a primary, so it would bind the port by itself. The master could
 * then neither keep the port open, nor see that a new release serves. So the main thread asks for the
 * socket, and lends the thread a copy of the descriptor. It passes on the master's request to drain, too.
 *
 *   thread                                      main thread
 *   listen()                 -- ask -------->   cluster._getServer()
 *   accepts on the copy      <- answer ------
 *                            -- listening -->   tells the master
 *   closes the server        <- drain -------   on the disconnect
 *                            -- drained ---->   once no request is in flight
 *                            -- closed ----->   once no connection is left
 *
 * A thread still binds by itself for port 0, with `reusePort`, if another thread has started it, or if
 * the main thread does not respond, as when that is waiting in Atomics.wait().
 */
'use strict';

const {EventEmitter} = require('events');
const net = require('net');
const {BroadcastChannel, threadId} = require('worker_threads');

const CHANNEL = 'brood:servers';
const ASK_MS = 20;
const ASKS_MAX = 100;
const UV_TCP_REUSEPORT = 2;
/* The party that handles a request. Both threads may try to take it at once, so it is in shared memory. */
const UNCLAIMED = 0;
const BY_MAIN = 1;
const BY_THREAD = 2;

function claim(owner, by) {
	return Atomics.compareExchange(owner, 0, UNCLAIMED, by) === UNCLAIMED;
}

/* -- The main thread. */

const loans = new Map();		/* id -> {thread, server, giveBack, onClosed, isBusy} */
const threads = new Set();
let lender = null;

function endLoan(id) {
	const loan = loans.get(id);

	loans.delete(id);
	if (loan && loan.onClosed)
		loan.onClosed();
	else if (loan && loan.giveBack)
		loan.giveBack();
}

function lend({id, thread, query, owner}, duplicate) {
	const server = Object.assign(new EventEmitter(), {address: () => null});
	const loan = {thread, server};

	if (!threads.has(thread) || !claim(owner, BY_MAIN))
		return;
	loans.set(id, loan);
	require('cluster')._getServer(server, query, (error, handle) => {
		if (error || !loans.has(id)) {
			loans.delete(id);
			lender.postMessage({act: 'answer', id, error});
			if (handle)
				handle.close();
			return;
		}
		const isShared = handle.fd !== undefined;
		const name = {};

		loan.giveBack = handle.close.bind(handle);
		/* The cluster module calls this on the disconnect, and waits for the callback. */
		handle.close = (callback) => {
			loan.giveBack();
			loan.onClosed = callback || (() => {});
			loan.isBusy = true;
			lender.postMessage({act: 'drain', id});
		};
		/* With balance = dispatch, the master sends connections instead of a socket. */
		handle.onconnection = (_, client) => {
			lender.postMessage({act: 'connection', id, fd: duplicate(client.fd)});
			client.close();
		};
		if (!isShared && handle.getsockname)
			handle.getsockname(name);
		const fd = isShared ? duplicate(handle.fd) : undefined;

		lender.postMessage({act: 'answer', id, fd, name, error: Math.min(fd || 0, 0)});
	});
}

/* Call this in the main thread for each new Worker. duplicate(fd) returns a copy, or a negative errno.
 * onDrained() is called whenever isDrained() may have become true. */
function adopt(worker, duplicate, onDrained) {
	const thread = worker.threadId;

	threads.add(thread);
	worker.once('exit', () => {
		threads.delete(thread);
		for (const [id, loan] of loans)
			if (loan.thread === thread)
				endLoan(id);
		onDrained();
	});
	if (lender)
		return;
	lender = new BroadcastChannel(CHANNEL);
	lender.onmessage = ({data}) => {
		const loan = loans.get(data.id);

		if (data.act === 'ask')
			lend(data, duplicate);
		else if (data.act === 'listening' && loan)
			loan.server.emit('listening');
		else if (data.act === 'drained' && loan)
			loan.isBusy = false;
		else if (data.act === 'closed')
			endLoan(data.id);
		onDrained();
	};
	lender.unref();
}

/* Returns true unless a thread is still answering requests after the disconnect. */
function isDrained() {
	return ![...loans.values()].some((loan) => loan.isBusy);
}

/* -- A worker thread. */

let lastId = 0;

/* Stands in for the listening socket with balance = dispatch. Like one, it keeps its thread alive. */
function makeHandle(channel, name) {
	return {
		listen: () => 0,
		close() {},
		ref: () => channel.ref(),
		unref: () => channel.unref(),
		getsockname: name.port === undefined ? undefined : (out) => (Object.assign(out, name), 0),
	};
}

function bindError(errno, {address, port}) {
	const code = require('util').getSystemErrorName(errno);
	const where = port > 0 ? `${address}:${port}` : address;

	return Object.assign(new Error(`bind ${code} ${where}`), {errno, code, syscall: 'bind', address, port});
}

/* listen(fd) is the original _listen2(), which binds by itself without a descriptor. */
function borrow(server, query, listen, drain) {
	const channel = new BroadcastChannel(CHANNEL);
	const id = `${threadId}:${++lastId}`;
	const owner = new Int32Array(new SharedArrayBuffer(4));
	const call = server._listeningId; /* close() and another listen() change it */
	const tell = (act) => channel.postMessage({act, id});
	const end = () => {
		tell('closed');
		channel.close();
	};
	let asks = 0;
	let isDraining = false;

	/* The main thread may not have opened the channel yet, so ask until it takes the request. */
	const ask = () => {
		if (Atomics.load(owner, 0) !== UNCLAIMED)
			return;
		if (asks++ < ASKS_MAX) {
			channel.postMessage({act: 'ask', id, thread: threadId, query, owner});
			setTimeout(ask, ASK_MS);
		} else if (claim(owner, BY_THREAD)) {
			channel.close();
			if (call === server._listeningId)
				listen();
		}
	};
	const onAnswer = ({error, fd, name}) => {
		if (error || call !== server._listeningId) {
			end();
			if (error)
				server.emit('error', bindError(error, query));
			else if (fd !== undefined)
				require('fs').closeSync(fd);
			return;
		}
		if (fd === undefined)
			server._handle = makeHandle(channel, name);
		else
			channel.unref();
		listen(fd);
		if (!server._handle) {
			end();
			return;
		}
		const close = server._handle.close;

		/* The port must be free at once, because the program may be about to open it again. */
		server._handle.close = function (...args) {
			if (!isDraining)
				end();
			return close.apply(this, args);
		};
		tell('listening');
	};

	channel.onmessage = ({data}) => {
		if (data.id !== id)
			return;
		if (data.act === 'answer') {
			onAnswer(data);
		} else if (data.act === 'connection' && data.fd >= 0) {
			server._handle.onconnection(0, new net.Socket({fd: data.fd, manualStart: true})._handle);
		} else if (data.act === 'drain') {
			isDraining = true;
			server.once('close', end);
			drain(server, () => server._connections > 0 && tell('drained'));
		}
	};
	ask();
}

/* Call this in a worker thread, before the app's code. drain(server, callback) closes a server gently, and
 * calls back once no request is in flight. */
function borrowSockets(drain) {
	const {prototype} = net.Server;
	const original = prototype._listen2;

	prototype._listen2 = function (address, port, addressType, backlog, fd, flags) {
		const listen = (copy) => copy === undefined ?
			original.call(this, address, port, addressType, backlog, fd, flags) :
			original.call(this, null, null, null, backlog, copy);

		if (this._handle || fd !== undefined || !port || flags & UV_TCP_REUSEPORT)
			listen();
		else
			borrow(this, {address, port, addressType, flags, backlog}, listen, drain);
	};
}

module.exports = {adopt, isDrained, borrowSockets};
