// Serves its metrics at once, and its main port only after it has warmed up.
'use strict';

const http = require('http');

const { PORT = 8080, METRICS_PORT = 9464, WARM_UP_MS = 1000 } = process.env;
let requests = 0;

function respond(request, response) {
	requests++;
	response.setHeader('x-worker', process.pid);
	response.end('hello\n');
}

http.createServer((request, response) => response.end(`requests_total ${requests}\n`))
	.listen(METRICS_PORT, '127.0.0.1');
setTimeout(() => http.createServer(respond).listen(PORT, '127.0.0.1'), WARM_UP_MS);
