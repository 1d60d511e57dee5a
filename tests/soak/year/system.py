"""Processes and time, as the kernel shows them. Nothing here asks brood."""

import contextlib
import os
import re
import signal
import time
from pathlib import Path
from typing import Callable, NamedTuple, TypeVar

PATIENCE_S = 120  # for anything that must happen; a busy machine stretches times tenfold
TITLES = {"master": "broodd: master", "keeper": "broodd: keeper", "deputy": "broodd: deputy",
          "writer": "log writer", "httpd": "brood-httpd"}
T = TypeVar("T")


class Process(NamedTuple):
    pid: int
    parent: int
    state: str
    title: str
    app: str  # empty for brood's own processes
    notify_socket: str


Processes = dict[int, Process]


def until(condition: Callable[[], T], seconds: float = PATIENCE_S, pause: float = 0.2) -> T:
    """Returns the condition's first true result, or its last one when the time is up."""
    deadline = time.monotonic() + seconds
    while not (result := condition()) and time.monotonic() < deadline:
        time.sleep(pause)
    return result


def clock(moment: float) -> str:
    return time.strftime("%H:%M:%S", time.gmtime(moment)) + f".{int(moment % 1 * 1000):03}"


def read(path: Path | str) -> str:
    with contextlib.suppress(OSError), open(path, "rb", buffering=0) as file:
        return file.readall().decode(errors="replace")
    return ""


def kill(pid: int, number: int = signal.SIGKILL) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, number)


def children(pid: int) -> list[int]:
    return [int(child) for child in read(f"/proc/{pid}/task/{pid}/children").split()]


def processes(init: int) -> Processes:
    """Returns the descendants of the subreaper `init`, apart from this process and its commands."""
    found, pending = {}, [(pid, init) for pid in children(init) if pid != os.getpid()]
    while pending:
        pid, parent = pending.pop()
        pending += [(child, pid) for child in children(pid)]
        if stat := read(f"/proc/{pid}/stat"):
            title = read(f"/proc/{pid}/cmdline").replace("\0", " ").strip()
            env = dict(re.findall(r"\b(BROOD_APP|NOTIFY_SOCKET)=([^\0]*)", read(f"/proc/{pid}/environ")))
            app = "migrate" if re.search(r"migrate(\.sh'?)?$", title) else env.get("BROOD_APP", "")
            found[pid] = Process(pid, parent, stat.rpartition(") ")[2][0], title, app, env.get("NOTIFY_SOCKET", ""))
    return found


def pids_of(name: str, found: Processes) -> list[int]:
    """Returns an app's processes, or those of a key of TITLES without their own children."""
    if name not in TITLES:
        return sorted(p.pid for p in found.values() if p.app == name)
    named = {p.pid for p in found.values() if TITLES[name] in p.title}
    return sorted(pid for pid in named if found[pid].parent not in named)


def freeze(init: int) -> list[int]:
    """Stops every process, and returns them. Parents go first, or the master would continue its workers."""
    frozen: list[int] = []
    while more := [pid for pid in processes(init) if pid not in frozen]:
        for pid in more:
            kill(pid, signal.SIGSTOP)
        frozen += more
    return frozen
