/*
 * troubled: an HTTP server with the problems that `brood why` names. Like an Express router, it cuts its
 * mount point, /api, from the URL. It serves the same over HTTP/2 on H2_PORT.
 */
'use strict';

const {openSync} = require('fs');

const held = [];
const routes = {
	pid: (response) => response.end(`${process.pid}`),
	fail: (response) => response.writeHead(503).end(),
	hang: (response) => held.push(response),
	stream: (response) => response.write(':\n\n'),
	release: (response) => [...held.splice(0), response].forEach((each) => each.end()),
	leak(response) {
		try {
			for (;;)
				openSync('/dev/null');
		} catch {
			response.end();
		}
	},
};

function answer(request, response) {
	request.originalUrl = request.url;
	request.url = request.url.slice('/api'.length);
	routes[/\w+/.exec(request.url)[0]](response);
}

require('http2').createServer(answer).listen(Number(process.env.H2_PORT), '127.0.0.1');
require('http').createServer({keepAliveTimeout: 0}, answer).listen(Number(process.env.PORT), '127.0.0.1');
