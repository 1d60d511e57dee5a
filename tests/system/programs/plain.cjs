/*
 * plain: an HTTP server that knows nothing about brood. /fail answers 500, /block?MS blocks the event
 * loop, and everything else answers with the status in the file "status", read at startup. With
 * H2_PORT it serves the same over HTTP/2.
 */
'use strict';

const status = Number(require('fs').readFileSync('status', 'utf8'));

function answer(request, response) {
	const [path, ms] = request.url.split('?');
	const end = Date.now() + (path === '/block' ? Number(ms) : 0);

	while (Date.now() < end)
		;
	response.statusCode = path === '/fail' ? 500 : path === '/healthz' ? 200 : status;
	response.end(`${process.env.BROOD_METRICS_FIFO}\n`);
}

const server = require('http').createServer(answer).listen(Number(process.env.PORT));

server.keepAliveTimeout = 0;
if (process.env.H2_PORT)
	require('http2').createServer(answer).listen(Number(process.env.H2_PORT));
