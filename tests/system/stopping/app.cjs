// app.cjs [graceful]: serves the clients of clients.py. With "graceful" it handles SIGTERM as many
// apps do: it says goodbye to open streams, closes the server, and then saves its state.
'use strict';

const fs = require('fs');

const goodbyes = [];
const server = require('http').createServer((request, response) => {
	if (request.url === '/events') {
		response.writeHead(200, {'Content-Type': 'text/event-stream'});
		response.write('data: first\n\n');
		goodbyes.push(() => response.end('data: goodbye\n\n'));
	} else if (request.url === '/slow') {
		const finish = () => fs.existsSync('finish') ? response.end('the end') : setTimeout(finish, 50);

		finish();
	} else {
		setTimeout(() => response.end('the end'), 0);
	}
});

server.on('upgrade', (request, socket) => {
	socket.on('error', () => {}).resume();
	socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
	goodbyes.push(() => socket.end(Buffer.from([0x88, 0])));
});
server.listen(Number(process.env.PORT), '127.0.0.1');

if (process.argv[2] === 'graceful') {
	process.once('SIGTERM', () => {
		goodbyes.forEach((say) => say());
		server.close((error) => fs.writeFileSync('saved', error ? error.code : 'yes'));
	});
}
