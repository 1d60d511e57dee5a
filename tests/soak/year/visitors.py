"""The visitors, and the verdict on each of their requests.

They arrive at random. Some keep their connection alive, and some requests and answers are slow.
"""

import collections
import itertools
import random
import re
import socket
import struct
import threading
import time
from dataclasses import dataclass
from typing import Callable

from excuses import Excuse
from project import SERVERS, Project, Version
from system import PATIENCE_S, clock, read


@dataclass
class Request:
    app: str
    number: int
    began: float
    previous: "Request | None"  # on the same connection
    sent: float = 0
    ended: float = 0
    pid: int = 0
    version: Version | None = None
    error: str = ""


class Visitors:
    def __init__(self, project: Project) -> None:
        self.project, self.ledger, self.numbers = project, project.ledger, itertools.count(1)
        self.open: set[str] = set()  # the apps that get visitors
        self.waiting: dict[int, Request] = {}
        self.done: collections.deque[Request] = collections.deque()
        for app in SERVERS:
            threading.Thread(target=self.arrive, args=(app,), daemon=True).start()
        for app in "web", "site":
            threading.Thread(target=self.stay, args=(app,), daemon=True).start()

    def arrive(self, app: str) -> None:
        while True:
            time.sleep(random.expovariate(0.2 if app == "nap" else 4))
            if app in self.open and sum(r.app == app for r in list(self.waiting.values())) < 60:
                threading.Thread(target=self.visit, args=(app, random.choice((1, 1, 1, 1, 2, 4))), daemon=True).start()

    def stay(self, app: str) -> None:
        while True:
            time.sleep(0.5)
            if app in self.open:
                self.visit(app, 500, think_s=1)

    def connect(self, connection: socket.socket, app: str) -> None:
        host, _, port = self.project.address[app].partition(":")
        # With Python's own timeout, connecting to a UNIX socket with a full queue would fail at once.
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_SNDTIMEO, struct.pack("ll", PATIENCE_S, 0))
        connection.connect((host, int(port)) if port else host)
        connection.settimeout(PATIENCE_S)

    @staticmethod
    def exchange(connection: socket.socket, path: str, request: Request, is_slow: bool = False) -> tuple[str, str]:
        """Returns the head and the body of the response."""
        text, data = f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode(), ""
        try:
            connection.sendall(text[:20] if is_slow else text)
        finally:
            request.sent = time.time()
        if is_slow:
            time.sleep(0.2)
            connection.sendall(text[20:])
        while more := connection.recv(65536):
            head, found, body = (data := data + more.decode("latin-1")).lower().partition("\r\n\r\n")
            if found and len(body) >= sum(map(int, re.findall(r"content-length: (\d+)", head))):
                return head, body
        raise ConnectionError("cut off" if data else "closed without an answer")

    def visit(self, app: str, requests: int = 1, think_s: float = 0.2) -> Request:
        request = None
        with socket.socket(socket.AF_UNIX if app == "sock" else socket.AF_INET) as connection:
            while True:
                request, head = Request(app, next(self.numbers), time.time(), request), ""
                self.waiting[request.number] = request
                path = f"/visit/{request.number}/{random.randint(200, 900) if random.random() < 0.04 else 2}"
                try:
                    if not request.previous:
                        self.connect(connection, app)
                    head, body = self.exchange(connection, path, request, random.random() < 0.02)
                    release, settings, request.pid, echo = map(int, body.split())
                    request.version = Version(release, settings)
                    if echo != request.number or head.split()[1] != "200":
                        request.error = head.split()[1] if echo == request.number else "another request's answer"
                except (OSError, ValueError) as error:
                    request.error = f"{type(error).__name__}: {error}"
                request.ended = time.time()
                self.done.append(request)
                del self.waiting[request.number]
                if request.error or "connection: close" in head or not (requests := requests - 1):
                    return request
                time.sleep(random.uniform(0, think_s))
                if app not in self.open:
                    return request

    def page(self, path: str) -> str:
        """Returns the status code of the status page's response, or the error."""
        try:
            with socket.socket() as connection:
                self.connect(connection, "page")
                return self.exchange(connection, path, Request("page", 0, 0, None))[0].split()[1]
        except OSError as error:
            return str(error)

    def judge(self, may_run: Callable[[str, Version], bool], is_steered: bool) -> None:
        taken, lost = "", collections.defaultdict(list)
        for r in [self.done.popleft() for _ in range(len(self.done))]:
            self.ledger.totals["Requests"]["sent"] += 1
            if r.version and not may_run(r.app, r.version):
                lost[f"{r.app}: answered by {r.version}"].append(r)
            elif not r.error:
                self.ledger.totals["Requests"]["answered"] += 1
            else:
                taken = taken or read(self.project.top / "notes/taken")
                taker = sum(map(int, re.findall(rf"\n{r.number} (\d+)", taken)))
                if excuse := self.find_excuse(r, taker, is_steered):
                    self.ledger.totals["Requests"]["excused"] += 1
                    self.ledger.excuse("requests", excuse)
                else:
                    lost[f"{r.app}: {r.error}, read by {taker}, kept by {r.previous and r.previous.pid}"].append(r)
        for what, requests in lost.items():
            self.ledger.totals["Requests"]["lost"] += len(requests)
            self.ledger.complain("request", f"{len(requests)} to {what}; the first began at {clock(requests[0].began)} "
                                            f"and ended at {clock(requests[0].ended)}")

    def find_excuse(self, r: Request, taker: int, is_steered: bool) -> Excuse | None:
        """`taker` is the worker that read the request, or 0."""
        pid = taker or (r.previous.pid if r.previous else 0)
        if r.version:
            is_bad = self.project.kinds[r.version.release] == "web-500" and r.error == "500"
            return Excuse.BAD_RELEASE_UNSTEERED if is_bad and not is_steered else None
        if self.ledger.overlapping(r.began, r.ended, r.app, Excuse.REBOOT):
            return Excuse.REBOOT
        if not taker and self.ledger.overlapping(r.began, r.ended, r.app, Excuse.REMOVED_APP):
            return Excuse.REMOVED_APP
        if not taker and self.ledger.overlapping(r.began, r.ended, r.app, Excuse.STOPPED_APP):
            return Excuse.STOPPED_APP
        has_timed_out = re.match("Timeout|Blocking", r.error)
        if re.match("ConnectionRefused|FileNotFound|Blocking", r.error):
            return None
        # A request that nobody has read may have been accepted by any worker that died meanwhile.
        for window in self.ledger.overlapping(0 if pid else r.began, r.ended, r.app, Excuse.DEAD_WORKER):
            if pid in (0, window.pid):
                return Excuse.DEAD_WORKER
        for start in self.project.journal(r.began - (600 if pid else 10)):
            if (start.app, r.app, self.project.kinds.get(start.version.release)) == ("web", "web", "web-late"):
                if pid in (0, start.pid) and start.moment <= r.ended:
                    return Excuse.DEAD_WORKER
        if taker or has_timed_out:
            return None
        if not r.previous:
            return Excuse.SILENT_CLIENT if r.sent - r.began > 0.9 else None
        if r.app != "web":
            return Excuse.IDLE_CONNECTION
        return Excuse.NODE_IDLE_TIMEOUT if r.ended - r.previous.sent > 4.9 else None
