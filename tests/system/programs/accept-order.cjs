/*
 * Serves HTTP on PORT, HTTP/2 on H2_PORT, HTTP/2 with TLS on TLS_PORT, and HTTP on web.sock.
 * It records each connection and request in the file "order". A request for /NAME blocks the event
 * loop for a long turn, and for as long as the file NAME.hold exists.
 */
'use strict';

const fs = require('fs');
const http = require('http');
const http2 = require('http2');

const cell = new Int32Array(new SharedArrayBuffer(4));
const tls = {key: fs.readFileSync('key.pem'), cert: fs.readFileSync('cert.pem')};

function record(word) {
	fs.appendFileSync('order', `${word}\n`);
}

function answer(request, response) {
	const name = request.url.slice(1);

	record(name);
	do
		Atomics.wait(cell, 0, 0, 20);
	while (fs.existsSync(`${name}.hold`));
	response.end('ok\n');
}

function listen(server, ...address) {
	return new Promise((resolve) => server.on('connection', () => record('accept')).listen(...address, resolve));
}

Promise.all([
	listen(http.createServer(answer), Number(process.env.PORT), '127.0.0.1'),
	listen(http2.createServer(answer), Number(process.env.H2_PORT), '127.0.0.1'),
	listen(http2.createSecureServer(tls, answer), Number(process.env.TLS_PORT), '127.0.0.1'),
	listen(http.createServer(answer), `${process.cwd()}/web.sock`),
]).then(() => record('listening'));
