"""A server that hangs in the way that the request's path names."""

import http.server
import os
import re
import socket
import threading
import time


def validate():
    return re.match("(a+)+$", "a" * 64 + "b")


def query():
    return socket.create_connection(silent.getsockname(), timeout=3600).recv(1)


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()
        {"/validate": validate, "/query": query}.get(self.path, int)()


server = http.server.HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler)
silent = socket.socket(socket.AF_INET)
silent.bind(("127.0.0.1", 0))
silent.listen()
for _ in range(10):
    threading.Thread(target=time.sleep, args=(3600,), daemon=True).start()
server.serve_forever()
