"""The Python apps of walk.py. The file `release` has a number and a kind: good, crash, late or sick.

usage: walk-server.py PORT | unix:PATH | solo DIRECTORY | job DIRECTORY

The server calls bind() itself and has no signal handler, so it depends on brood for draining.
"""

import fcntl
import os
import socket
import sys
import threading
import time

with open("release") as file:
    NUMBER, KIND = file.read().split()


def answer(connection):
    with connection:
        try:
            words = connection.recv(4096).split()
            if len(words) < 2:
                return
            _, name, delay = (words[1].decode() + "/0").split("/")[:3]
            status = 500 if name == "health" and KIND == "sick" else 200
            if name != "health":
                os.write(1, f"served {name}\n".encode())
                time.sleep(int(delay) / 1000)
            body = f"{NUMBER} {os.environ['COLOR']}"
            connection.sendall(f"HTTP/1.0 {status} -\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        except ConnectionError:
            pass


def serve(address):
    if address.startswith("unix:"):
        server = socket.socket(socket.AF_UNIX)
        if os.path.exists(address[5:]):
            os.unlink(address[5:])
        server.bind(address[5:])
    else:
        server = socket.socket()
        server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        server.bind(("127.0.0.1", int(address)))
    server.listen(128)
    if KIND == "late":
        threading.Timer(0.3, os._exit, [1]).start()
    while True:
        threading.Thread(target=answer, args=[server.accept()[0]], daemon=True).start()


def note(directory, name):
    with open(f"{directory}/{name}", "a") as notes:
        print(time.time(), NUMBER, file=notes)


def run_alone(directory):
    with open(f"{directory}/solo.lock", "w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            note(directory, "doubles")
        time.sleep(0.3 if KIND == "late" else 1e6)
    sys.exit(1)


if KIND == "crash":
    sys.exit("this release cannot start")
if sys.argv[1] == "job":
    note(sys.argv[2], "runs")
elif sys.argv[1] == "solo":
    run_alone(sys.argv[2])
else:
    serve(sys.argv[1])
