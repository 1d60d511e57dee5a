"""The record of a run: its transcript, violations and totals, and the periods in which an excuse applies."""

import collections
import math
import time
from dataclasses import dataclass
from pathlib import Path

from excuses import Excuse
from system import clock


@dataclass
class Window:
    excuse: Excuse
    app: str  # empty for all apps
    began: float
    ended: float
    pid: int = 0


class Ledger:
    def __init__(self, transcript: Path) -> None:
        self.file = transcript.open("a", buffering=1)
        self.violations: list[str] = []
        self.windows: list[Window] = []
        self.totals: dict[str, collections.Counter[str]] = collections.defaultdict(collections.Counter)

    def record(self, text: str) -> None:
        self.file.write(f"{clock(time.time())} {text}\n")

    def complain(self, promise: str, text: str) -> None:
        self.violations.append(f"{promise}: {text}")
        self.record(f"VIOLATION {promise}: {text}")

    def excuse(self, what: str, excuse: Excuse, count: int = 1) -> None:
        self.totals[f"Excused {what}"][str(excuse)] += count

    def open(self, excuse: Excuse, app: str = "", before_s: float = 0, after_s: float = math.inf) -> Window:
        self.windows.append(window := Window(excuse, app, time.time() - before_s, time.time() + after_s))
        return window

    def overlapping(self, began: float, ended: float, app: str, *excuses: Excuse) -> list[Window]:
        return [w for w in self.windows
                if w.excuse in excuses and w.app in ("", app) and began <= w.ended and w.began <= ended]
