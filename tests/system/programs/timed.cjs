/*
 * timed: an HTTP server whose responses take a known time. /after?MS answers after that time, /events?MS is an
 * event stream that lasts as long, and /never has no answer. With H2_PORT it serves the same over HTTP/2.
 */
'use strict';

function answer(request, response) {
	const [path, ms] = request.url.split('?');

	if (path === '/events') {
		response.writeHead(200, {'Content-Type': 'text/event-stream'});
		response.write('data: hello\n\n');
	}
	if (path !== '/never')
		setTimeout(() => response.end(), Number(ms ?? 0));
}

require('http').createServer(answer).listen(Number(process.env.PORT));
if (process.env.H2_PORT)
	require('http2').createServer(answer).listen(Number(process.env.H2_PORT));
