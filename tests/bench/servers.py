"""The Python programs of tests/bench/defaults. A request for /crash kills the process.
/sleep/MS and /compute/MS block it for that long.
The servers take 3 s to boot if the file "slow" exists.

    servers.py asyncio       an event loop
    servers.py serial        one connection at a time
    servers:wsgi             the same for gunicorn
    servers.py spread PORT   a client: keeps 400 connections open, and prints the busiest worker's
                             share of them over the mean of four
"""
import asyncio
import collections
import os
import socket
import sys
import time

HEAD = "HTTP/1.1 200 OK\r\nContent-Length: 6\r\nX-Worker: {}\r\n{}\r\nhello\n"


def work(path: str) -> None:
    kind, _, ms = path[1:].partition("/")
    if kind == "crash":
        os._exit(1)
    elif kind == "sleep":
        time.sleep(float(ms) / 1000)
    elif kind == "compute":
        end = time.process_time() + float(ms) / 1000
        while time.process_time() < end:
            pass


def respond(request, headers=""):
    work(request.decode().partition(" ")[2].partition(" ")[0])
    return HEAD.format(os.getpid(), headers).encode()


def wsgi(environ, start_response):
    work(environ["PATH_INFO"])
    start_response("200 OK", [("Content-Length", "6"), ("X-Worker", str(os.getpid()))])
    return [b"hello\n"]


async def converse(reader, writer):
    try:
        while True:
            writer.write(respond(await reader.readuntil(b"\r\n\r\n")))
    except (EOFError, OSError):
        writer.close()


async def serve_async(port):
    server = await asyncio.start_server(converse, "127.0.0.1", port)
    await server.serve_forever()


def serve_serially(port):
    listener = socket.create_server(("127.0.0.1", port))
    while True:
        client, _ = listener.accept()
        try:
            client.sendall(respond(client.recv(1024), "Connection: close\r\n"))
        except OSError:
            pass
        client.close()


def spread(port):
    connections, workers = [], collections.Counter()
    while len(connections) < 400:
        connections.append(socket.create_connection(("127.0.0.1", port), 10))
        connections[-1].sendall(b"GET / HTTP/1.1\r\nHost: bench\r\n\r\n")
        workers[connections[-1].recv(1024).partition(b"X-Worker: ")[2].split()[0]] += 1
        time.sleep(0.002)
    print(f"{max(workers.values()) * 4 / len(connections):.2f}")


if os.path.exists("slow"):
    time.sleep(3)

if __name__ == "__main__":
    if sys.argv[1] == "spread":
        spread(int(sys.argv[2]))
    elif sys.argv[1] == "serial":
        serve_serially(int(os.environ["PORT"]))
    else:
        asyncio.run(serve_async(int(os.environ["PORT"])))
