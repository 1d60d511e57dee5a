"""A trial measures some rows for brood or for one peer. If it fails, only its remaining rows are lost."""

import contextlib
from pathlib import Path
from typing import Callable, Iterator

import scratch
from processes import Failure, have, run
from table import Key, Table
from timing import Cost, Step, timed

PROGRAMS_OF_PEERS = {"PM2": "pm2", "supervisord": "supervisord", "svlogd": "svlogd"}


def is_installed(who: str) -> bool:
    return who not in PROGRAMS_OF_PEERS or have(PROGRAMS_OF_PEERS[who])


def brood_has(command: str) -> bool:
    """Prints a line if the brood in PATH is too old for this command."""
    try:
        run(f"brood help {command}")
    except Failure:
        print(f"   skipped: this brood has no `brood {command}`", flush=True)
        return False
    return True


class Column:
    """Records the figures of brood or of one peer."""

    def __init__(self, table: Table, who: str) -> None:
        self.table = table
        self.who = who

    def beside(self, who: str) -> "Column":
        return Column(self.table, who)

    def note(self, row: str, figure: float, by: Key = "value") -> None:
        self.table.add_row(row, by).of[self.who] = {by: figure}

    def note_cost(self, row: str, cost: Cost, by: Key = "cpu") -> Cost:
        self.table.add_row(row, by).of[self.who] = {"wall": cost.wall, "cpu": cost.cpu}
        return cost

    def cpu(self, row: str, *steps: Step, repeat: int = 1) -> Cost:
        """Times the steps for a row that compares CPU time."""
        return self.note_cost(row, timed(*steps, repeat=repeat), "cpu")

    def wall(self, row: str, *steps: Step, repeat: int = 1) -> Cost:
        """Times the steps for a row that compares wall time."""
        return self.note_cost(row, timed(*steps, repeat=repeat), "wall")


class Bench:
    """What a section works with."""

    def __init__(self, root: Path, large: bool) -> None:
        self.root = root
        self.large = large
        self.table = Table()
        self.failed = False

    @contextlib.contextmanager
    def attempt(self, who: str) -> Iterator[Column]:
        """Reports any error in the block, and goes on after it."""
        try:
            yield Column(self.table, who)
        except Exception as error:
            self.failed = True
            print(f"   FAILED: {who}: {error if isinstance(error, Failure) else repr(error)}", flush=True)

    def trial(self, who: str, measure: Callable[[Column], object]) -> None:
        """Calls measure in an empty directory, with no process running. Skips a peer that is not installed."""
        if is_installed(who):
            with self.attempt(who) as column:
                scratch.start_afresh(self.root)
                measure(column)
