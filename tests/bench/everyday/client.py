"""An HTTP client for the servers on 127.0.0.1."""

import contextlib
import itertools
import socket
from typing import Optional

from processes import Failure
from timing import Step, until

PORTS = itertools.count(21001)  # below the ephemeral range, so that no client takes one


def free_port() -> int:
    while True:
        port = next(PORTS)
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", port))
            return port


def get(port: int, path: str = "/", timeout: float = 30) -> Optional[bytes]:
    """Returns the body, or None unless the status is 200."""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout) as connection:
            connection.sendall(f"GET {path} HTTP/1.0\r\nHost: localhost\r\n\r\n".encode())
            answer = b"".join(iter(lambda: connection.recv(1 << 20), b""))
    except OSError:
        return None
    return answer.partition(b"\r\n\r\n")[2] if b" 200 " in answer[:16] else None


def serving_pid(port: int) -> int:
    """Asks a fixtures.node_server() for its pid."""
    body = get(port)
    if body is None:
        raise Failure(f"no answer on port {port}")
    return int(body)


def serves(*ports: int) -> Step:
    """Returns a step that waits for an answer on each port."""
    def wait() -> None:
        for port in ports:
            until(f"an answer on port {port}", lambda: get(port) is not None)
    return wait


def send_requests(port: int, count: int, keep_alive: bool) -> None:
    request = b"GET / HTTP/1.1\r\nHost: a\r\n" + (b"" if keep_alive else b"Connection: close\r\n") + b"\r\n"
    connections, requests_each = (1, count) if keep_alive else (count, 1)
    for _ in range(connections):
        with socket.create_connection(("127.0.0.1", port)) as connection:
            for _ in range(requests_each):
                connection.sendall(request)
                connection.recv(4096)
