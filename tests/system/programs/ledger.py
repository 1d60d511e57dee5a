"""A server that loads its entries at startup and saves them when it is stopped.

usage: ledger.py PORT

GET /add appends an entry; every answer is the number of entries. A copy that finds another one
running appends a line to the file "overlaps". While the file "hold" exists, a stop does not finish.
With the file "sick", GET /health fails once.
"""
import fcntl
import http.server
import os
import pathlib
import signal
import sys
import time

data = pathlib.Path("entries")
lock = open("lock", "w")
try:
    fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
except OSError:
    with open("overlaps", "a") as overlaps:
        print(os.getpid(), file=overlaps)
entries = int(data.read_text()) if data.exists() else 0


def save(*_):
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    pathlib.Path("stopping").touch()
    # A successor that does not wait for this process gets time to show up.
    time.sleep(0.2)
    while os.path.exists("hold"):
        time.sleep(0.02)
    data.write_text(str(entries))
    os._exit(0)


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        global entries
        entries += self.path == "/add"
        is_sick = self.path == "/health" and os.path.exists("sick")
        if is_sick:
            os.remove("sick")
        self.send_response(500 if is_sick else 200)
        self.end_headers()
        self.wfile.write(b"%d" % entries)

    def log_message(self, *_):
        pass


signal.signal(signal.SIGTERM, save)
http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
