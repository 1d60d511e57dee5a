"""Runs commands, and finds, measures and ends the processes that they leave running."""

import contextlib
import ctypes
import glob
import os
import pty
import resource
import shutil
import signal
import subprocess
import tempfile
import threading
import time
from pathlib import Path
from typing import IO, Iterable, Iterator, NamedTuple, Union

PR_SET_CHILD_SUBREAPER = 36
CPUCLOCK_SCHED = 2
COMMAND_TIMEOUT_S = 300

Stream = Union[int, IO[bytes], None]


class Failure(Exception):
    """A command or a server did not do its job, so its time means nothing."""


class Stat(NamedTuple):
    parent: int
    reaped_cpu_s: float  # of the children that it has waited for


def have(program: str) -> bool:
    return shutil.which(program) is not None


def read(path: str) -> str:
    """Returns "" for a file that does not exist yet, or whose process has exited."""
    try:
        return Path(path).read_text(errors="replace")
    except OSError:
        return ""


def run(command: str, stdout: Stream = subprocess.DEVNULL) -> None:
    """Raises Failure unless the command exits with 0. Uses a shell only if it must, because that costs time."""
    argv = ["sh", "-c", command] if any(c in command for c in "|<>;&'*") else command.split()
    with tempfile.TemporaryFile() as errors:
        process = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=stdout, stderr=errors)
        limit = threading.Timer(COMMAND_TIMEOUT_S, process.kill)  # wait(timeout) would poll, and round up the time
        limit.daemon = True
        limit.start()
        code = process.wait()
        limit.cancel()
        if code != 0:
            errors.seek(0)
            raise Failure(f"{command}: exit {code}: {errors.read()[-300:].decode(errors='replace').strip()}")


def spawn(command: str, stdin: Stream = subprocess.DEVNULL,
          stdout: Stream = subprocess.DEVNULL) -> "subprocess.Popen[bytes]":
    return subprocess.Popen(command.split(), stdin=stdin, stdout=stdout, stderr=subprocess.DEVNULL)


@contextlib.contextmanager
def terminal(screen: bytearray) -> Iterator[int]:
    """Yields a pseudoterminal, and appends its output to screen. Its users must exit before the block ends."""
    ours, theirs = pty.openpty()

    def drain() -> None:
        with contextlib.suppress(OSError):  # EIO follows the last close of the other end
            while data := os.read(ours, 1 << 16):
                screen.extend(data)

    reader = threading.Thread(target=drain, daemon=True)
    reader.start()
    try:
        yield theirs
    finally:
        os.close(theirs)
    reader.join()
    os.close(ours)


def adopt_orphans() -> None:
    """Keeps daemons among the descendants of this process."""
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


def descendants() -> dict[int, Stat]:
    children: dict[int, dict[int, Stat]] = {}
    for name in filter(str.isdigit, os.listdir("/proc")):
        fields = read(f"/proc/{name}/stat").rpartition(")")[2].split()
        if fields:
            stat = Stat(int(fields[1]), (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK"))
            children.setdefault(stat.parent, {})[int(name)] = stat
    found: dict[int, Stat] = {}
    parents = [os.getpid()]
    while parents:
        generation = children.pop(parents.pop(), {})
        found.update(generation)
        parents.extend(generation)
    return found


def managers(word: str) -> list[int]:
    """Returns the daemon and its helpers, without the workers, by a word near the start of their command lines."""
    return [pid for pid in descendants() if word in read(f"/proc/{pid}/cmdline")[:60]]


def reap() -> None:
    """Must not be called while another thread is in run(), whose exit code it could take."""
    with contextlib.suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass


def end_descendants() -> None:
    """Stops them all before it kills any, so that none can replace another."""
    for _ in range(100):
        pids = descendants()
        if not pids:
            return
        for number in signal.SIGSTOP, signal.SIGKILL:
            for pid in pids:
                with contextlib.suppress(OSError):
                    os.kill(pid, number)
        time.sleep(0.02)
        reap()


def cpu_ms(pids: Iterable[int]) -> float:
    """Reads the processes' CPU clocks, which are finer than the ticks in /proc. See clock_getcpuclockid(3)."""
    seconds = 0.0
    for pid in pids:
        with contextlib.suppress(OSError):
            seconds += time.clock_gettime((~pid << 3) | CPUCLOCK_SCHED)
    return seconds * 1e3


def total_cpu_ms() -> float:
    """Returns the CPU time of all descendants so far, living or not."""
    reap()
    ended, living = resource.getrusage(resource.RUSAGE_CHILDREN), descendants()
    return cpu_ms(living) + (ended.ru_utime + ended.ru_stime + sum(s.reaped_cpu_s for s in living.values())) * 1e3


def sum_field(paths: Iterable[str], name: str) -> int:
    return sum(int(line.split()[1]) for path in paths for line in read(path).splitlines() if line.startswith(name))


def pss_mb(pids: Iterable[int]) -> float:
    return sum_field((f"/proc/{pid}/smaps_rollup" for pid in pids), "Pss:") / 1024


def wakeups(pids: Iterable[int]) -> int:
    return sum_field((path for pid in pids for path in glob.glob(f"/proc/{pid}/task/*/status")), "voluntary_ctxt")
