// An ordinary h3 application.
import { H3, serve } from 'h3';

const app = new H3();

app.get('/', (event) => {
	event.res.headers.set('x-worker', String(process.pid));
	return { hello: 'world', pid: process.pid };
});

serve(app, { hostname: '127.0.0.1', port: process.env.PORT ?? 8080 });
