"""clients.py KIND PORT: clients that are in the middle of something when their server is stopped.

Creates the file "busy" once all of them are. Prints how many did not get what they were owed.
"""
import base64
import os
import socket
import sys
import threading
import time

CLIENTS = 4
kind, port = sys.argv[1], int(sys.argv[2])
started = threading.Barrier(CLIENTS, lambda: open("busy", "w").close(), 60)


def read_until(sock, marker):
    data = b""
    while marker not in data:
        piece = sock.recv(4096)
        if not piece:
            raise EOFError
        data += piece
    return data


def get(sock, path, headers=""):
    sock.sendall(f"GET {path} HTTP/1.1\r\nHost: test\r\n{headers}\r\n".encode())


def request(sock):
    """A response that takes a while."""
    get(sock, "/slow")
    started.wait()
    read_until(sock, b"the end")


def stream(sock):
    get(sock, "/stream")
    read_until(sock, b"first")
    started.wait()
    read_until(sock, b"the end")


def multiplex(sock):
    """Two calls on one connection. The quick one is answered while the other is open."""
    sock.sendall(b"slow\nquick\n")
    read_until(sock, b"quick")
    started.wait()
    read_until(sock, b"slow")


def websocket(sock):
    key = base64.b64encode(os.urandom(16)).decode()
    get(sock, "/", "Connection: Upgrade\r\nUpgrade: websocket\r\n"
        f"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {key}\r\n")
    read_until(sock, b"\r\n\r\n")
    started.wait()
    read_until(sock, b"\x88")  # a close frame


def events(sock):
    get(sock, "/events")
    read_until(sock, b"first")
    started.wait()
    read_until(sock, b"goodbye")


def keepalive(sock):
    """Keeps asking until a response announces that the connection ends."""
    get(sock, "/")
    answer = read_until(sock, b"the end")
    started.wait()
    deadline = time.monotonic() + 90
    while b"connection: close" not in answer.lower():
        if time.monotonic() > deadline:
            raise EOFError
        time.sleep(0.02)
        get(sock, "/")
        answer = read_until(sock, b"the end")


def run(losses):
    try:
        with socket.create_connection(("127.0.0.1", port), 90) as sock:
            globals()[kind](sock)
    except (OSError, EOFError):
        losses.append(1)


lost = []
threads = [threading.Thread(target=run, args=(lost,)) for _ in range(CLIENTS)]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
print(len(lost))
