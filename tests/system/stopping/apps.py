"""What the clients of clients.py ask for: an ASGI app, a WSGI app, and two servers of its own.

    apps.py plain        an HTTP server without a signal handler
    apps.py multiplex    answers each line, in any order, and finishes its calls on SIGTERM
"""
import asyncio
import http.server
import os
import signal
import sys
import time


def may_finish():
    """Slow responses end when the test creates this file."""
    return os.path.exists("finish")


async def finish():
    while not may_finish():
        await asyncio.sleep(0.05)


async def asgi(scope, receive, send):
    if scope["type"] == "websocket":
        await receive()
        await send({"type": "websocket.accept"})
        await receive()
    elif scope["type"] == "http":
        await send({"type": "http.response.start", "status": 200})
        if scope["path"] == "/stream":
            await send({"type": "http.response.body", "body": b"first", "more_body": True})
            await finish()
        await send({"type": "http.response.body", "body": b"the end"})


def wsgi(environ, start_response):
    start_response("200 OK", [])
    if environ["PATH_INFO"] == "/stream":
        yield b"first"
    while environ["PATH_INFO"] != "/" and not may_finish():
        time.sleep(0.05)
    yield b"the end"


class Plain(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        while self.path == "/slow" and not may_finish():
            time.sleep(0.05)
        self.send_response(200)
        self.end_headers()
        while self.path == "/stream" and not may_finish():
            self.wfile.write(b"first")
            time.sleep(0.05)
        self.wfile.write(b"the end")


async def multiplex(port):
    calls, stop = [], asyncio.Event()

    async def call(writer, line):
        if line == b"slow\n":
            await finish()
        writer.write(line)

    async def serve(reader, writer):
        async for line in reader:
            calls.append(asyncio.create_task(call(writer, line)))

    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)
    await asyncio.start_server(serve, "127.0.0.1", port)
    await stop.wait()
    await asyncio.gather(*calls)
    os._exit(0)


if __name__ == "__main__":
    if sys.argv[1] == "plain":
        http.server.ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Plain).serve_forever()
    asyncio.run(multiplex(int(os.environ["PORT"])))
