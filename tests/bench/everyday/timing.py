"""Times a sequence of steps, and waits for conditions."""

import statistics
import time
from typing import Callable, NamedTuple, Union

from processes import Failure, run, total_cpu_ms

Step = Union[str, Callable[[], object]]  # a command or a function


class Cost(NamedTuple):
    wall: float  # ms
    cpu: float  # ms


def wall_ms(*steps: Step) -> float:
    began = time.monotonic()
    for step in steps:
        if isinstance(step, str):
            run(step)
        else:
            step()
    return (time.monotonic() - began) * 1e3


def timed(*steps: Step, repeat: int = 1) -> Cost:
    """Returns the median wall time and the mean CPU time. Nothing else may be running a command meanwhile."""
    before = total_cpu_ms()
    walls = [wall_ms(*steps) for _ in range(repeat)]
    return Cost(statistics.median(walls), (total_cpu_ms() - before) / repeat)


def until(what: str, condition: Callable[[], object], seconds: float = 120, pause: float = 0.003) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise Failure(f"gave up waiting for {what}")
        time.sleep(pause)


def until_quiet(seconds: float, most_cpu_ms: float) -> None:
    """Waits until all descendants together use at most that much CPU time in so many seconds."""
    until("the processes to go idle", lambda: timed(lambda: time.sleep(seconds)).cpu <= most_cpu_ms, 300, 0)
