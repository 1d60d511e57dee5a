/*
 * timed: an HTTP server whose responses take a known time. /after?MS answers after that time, /events?MS is an
 * event stream that lasts as long, and /never has no answer. With H2_PORT it serves the same over HTTP/2.
 * /thread?MS answers once another thread has computed for that time.
 */
'use strict';

const {Worker} = require('worker_threads');

function answer(request, response) {
	const [path, ms] = request.url.split('?');

	/* Only this API of HTTP/2 keeps the case of a header's name. */
	if (path === '/events' && response.stream) {
		response.stream.respond({'Content-Type': 'text/event-stream'});
		response.stream.write('data: hello\n\n');
	} else if (path === '/events') {
		response.writeHead(200, {'Content-Type': 'text/event-stream'});
		response.write('data: hello\n\n');
	}
	if (path === '/thread')
		new Worker(`for (const end = Date.now() + ${ms}; Date.now() < end;);`, {eval: true})
			.on('exit', () => response.end());
	else if (path !== '/never')
		setTimeout(() => response.end(), parseInt(ms ?? 0, 10));
}

require('http').createServer(answer).listen(Number(process.env.PORT));
if (process.env.H2_PORT)
	require('http2').createServer(answer).listen(Number(process.env.H2_PORT));
