"""Accounts for every log line. Each worker numbers its lines, and keeps the last number in a file of its own."""

import collections
import contextlib
import gzip
import re
import threading
import time
from pathlib import Path
from typing import Container

from excuses import Excuse
from project import Project
from system import clock, read, until


class Logs:
    def __init__(self, project: Project) -> None:
        self.top, self.ledger, self.lock, self.audited = project.top, project.ledger, threading.Lock(), time.time()
        self.seen: dict[str, dict[int, float]] = collections.defaultdict(dict)  # lines not yet accounted for
        self.last: dict[str, tuple[int, float]] = {}  # each worker's last line that is, and its time
        self.doubles: set[tuple[str, ...]] = set()

    def listing(self) -> list[tuple[Path, int]]:
        paths = [*(self.top / "logs").iterdir(), *(self.top / "state").glob("*.log*")]
        return sorted((path, path.stat().st_ino) for path in paths)

    def snapshot(self) -> str:
        """Returns the text of all logs, or nothing if one was being rotated or compressed."""
        with contextlib.suppress(OSError, EOFError):
            files = self.listing()
            names = {path.name for path, _ in files}
            if all(name + ".gz" not in names and re.search(r"\.(log|\d+|gz|moved)$", name) for name in names):
                texts = [gzip.decompress(p.read_bytes()) if p.suffix == ".gz" else p.read_bytes() for p, _ in files]
                return b"\n".join(texts).decode("latin-1") if files == self.listing() else ""
        return ""

    def audit(self, living: Container[int], grace_s: float = 30) -> None:
        """Lines of the last grace_s seconds may still be on their way."""
        with self.lock:
            self.audited = time.time()
            counts = {path.name: read(path).split() for path in (self.top / "counts").iterdir()}
            if not (text := until(self.snapshot)):
                return self.ledger.complain("leftover", f"the logs stay half rotated: {self.listing()}")
            doubles = []
            for line, copies in collections.Counter(re.findall(r"LINE (\S+) (\d+) ([\d.]+) \.", text)).items():
                worker, number, moment = line[0], int(line[1]), float(line[2])
                if worker in counts and number > self.last.get(worker, (0, 0))[0]:
                    self.seen[worker][number] = moment
                if copies > 1 and line not in self.doubles:
                    self.doubles.add(line)
                    if self.ledger.overlapping(moment, moment, "", Excuse.KILLED_WRITER):
                        self.ledger.excuse("doubled log lines", Excuse.KILLED_WRITER)
                    else:
                        doubles.append(f"line {number} of {worker}, at {clock(moment)}")
            if doubles:
                self.ledger.complain("log", f"{len(doubles)} lines appear twice; the first is {doubles[0]}")
            for worker, count in counts.items():
                self.account(worker, count, self.audited - grace_s, int(worker.split("-")[1]) in living)

    def account(self, worker: str, count: list[str], horizon: float, is_alive: bool) -> None:
        app, _, started_ms = worker.split("-")
        seen, (last, then) = self.seen[worker], self.last.get(worker, (0, int(started_ms) / 1000))
        marks = sorted(seen.items())
        is_over = not is_alive and (float(count[1]) if count else then) < horizon
        if is_over and count and int(count[0]) > max([last, *seen]):
            marks.append((int(count[0]) + 1, float(count[1])))
        for number, moment in marks:
            if moment > horizon and not is_over:
                break
            if missing := number - last - 1:
                if windows := self.ledger.overlapping(then, moment, app, Excuse.KILLED_MASTER, Excuse.FLUSH):
                    self.ledger.excuse("lost log lines", windows[0].excuse, missing)
                else:
                    self.ledger.totals["Log lines"]["lost"] += missing
                    self.ledger.complain("log", f"{worker} lost lines {last + 1} to {number - 1}, "
                                                f"between {clock(then)} and {clock(moment)}")
            self.ledger.totals["Log lines"]["found"] += seen.pop(number, None) is not None
            last, then = self.last[worker] = number, moment
        if is_over:
            (self.top / "counts" / worker).unlink()
            del self.seen[worker]
