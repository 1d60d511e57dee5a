"""Measures how long clients wait for a busy server, under brood and under the server's usual master.

Needs brood and broodd in PATH. A server or master that is not installed is left out. The exit status
is 1 if a server does not start or a request fails. WORKERS in the environment changes the number of
workers from 4. README describes the method.
"""
import argparse
import asyncio
import contextlib
import itertools
import math
import os
import random
import re
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import AsyncIterator
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
WORKERS = int(os.environ.get("WORKERS", 4))
TIMEOUT_S = 60
SETTLE_S = 2  # for the master's startup checks
GUNICORN = "gunicorn -w {workers} -b 127.0.0.1:{port} servers:wsgi"
PUMA = "puma -w {workers} -e production -t 1:1 -b tcp://127.0.0.1:{port}"
COMMANDS = {
    "gunicorn, brood": "brood run -n 1 -- " + GUNICORN,
    "gunicorn, alone": GUNICORN,
    "Puma, brood": "brood run -n 1 -- " + PUMA,
    "Puma, alone": PUMA,
    "Node.js, brood": "brood run -n {workers} -- node http.cjs",
    "Node.js, cluster": "node primary.cjs",
    "Node.js, PM2": "pm2-runtime http.cjs -i {workers}",
}
SERVERS = list(dict.fromkeys(name.partition(",")[0] for name in COMMANDS))


class Request(NamedTuple):
    due_s: float  # since the start of the run
    kind: str
    work_ms: float


class Answer(NamedTuple):
    pid: int
    wait_ms: float


def plan_requests(kind: str, load: int, mean_ms: float, seconds: float) -> list[Request]:
    """The lengths are quantiles of an exponential distribution, so even a short run has its load."""
    capacity = WORKERS if kind == "sleep" else min(WORKERS, len(os.sched_getaffinity(0)))
    count = math.ceil(load / 100 * capacity * seconds * 1000 / mean_ms)
    rng = random.Random(load)
    return sorted(Request(rng.uniform(0, seconds), kind, -mean_ms * math.log((i + 0.5) / count))
                  for i in range(count))


async def fetch(port: int, request: Request) -> Answer | None:
    """Returns None if the request fails."""
    began = time.monotonic()
    with contextlib.suppress(OSError, EOFError):
        async with asyncio.timeout(TIMEOUT_S):
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            with contextlib.closing(writer):
                writer.write(f"GET /{request.kind}/{request.work_ms:.3f} HTTP/1.0\r\n\r\n".encode())
                if pid := re.search(rb"X-Worker: (\d+)", await reader.readuntil(b"hello\n")):
                    return Answer(int(pid[1]), (time.monotonic() - began) * 1000 - request.work_ms)
    return None


async def replay(port: int, requests: list[Request], delay_s: float) -> list[Answer]:
    """Sends each request when it is due, whether or not the earlier ones have been answered."""
    start, tasks = time.monotonic() + delay_s, []
    for request in requests:
        await asyncio.sleep(start + request.due_s - time.monotonic())
        tasks.append(asyncio.create_task(fetch(port, request)))
    return [answer for answer in await asyncio.gather(*tasks) if answer]


def prepare_home(home: Path, port: int) -> dict[str, str]:
    """Fills a server's directory, and returns its environment."""
    for source in "config.ru", "servers.py", "node/http.cjs", "node/primary.cjs":
        shutil.copy(HERE / source, home)
    (home / "touch").touch()  # or PM2 reports its installation over the network
    return {**os.environ, "PORT": str(port), "APP": "http", "WORKERS": str(WORKERS),
            "BROOD_RUN_DIR": f"{home}/run", "BROOD_STATE_DIR": f"{home}/state",
            "PM2_HOME": str(home), "PM2_DISABLE_VERSION_CHECK": "true"}


@contextlib.asynccontextmanager
async def run_server(name: str) -> AsyncIterator[int]:
    """Yields the server's port once every worker has answered."""
    with socket.create_server(("127.0.0.1", 0)) as unused:
        port = unused.getsockname()[1]
    with (tempfile.TemporaryDirectory() as home, open(f"{home}/log", "wb") as log,
          subprocess.Popen(COMMANDS[name].format(port=port, workers=WORKERS).split(), cwd=home,
                           env=prepare_home(Path(home), port), stdin=subprocess.DEVNULL,
                           stdout=log, stderr=log, start_new_session=True) as master):
        try:
            pids: set[int] = set()
            deadline = time.monotonic() + TIMEOUT_S
            while len(pids) < WORKERS:
                if master.poll() is not None or time.monotonic() > deadline:
                    sys.exit(f"{name}: only {len(pids)} of {WORKERS} workers answered\n"
                             + Path(log.name).read_text(encoding="utf-8"))
                answers = await replay(port, [Request(0, "sleep", 10)] * 4 * WORKERS, 0.2)
                pids.update(answer.pid for answer in answers)
            yield port
        finally:
            master.terminate()


async def measure(name: str, port: int, requests: list[Request], delay_s: float = 0) -> list[float]:
    """Returns the wait of each request, in ms."""
    waits = [answer.wait_ms for answer in await replay(port, requests, delay_s)]
    if len(waits) < len(requests):
        raise ConnectionError(f"{name}: {len(waits)} of {len(requests)} requests succeeded")
    return waits


async def run_round(ports: dict[str, int], requests: list[Request]) -> list[list[float]]:
    """Returns the waits at each server."""
    if requests[0].kind == "compute":
        return [await measure(name, port, requests) for name, port in ports.items()]
    # The servers are staggered, or all would need a CPU at the same moments.
    return await asyncio.gather(*(measure(name, ports[name], requests, i / len(ports))
                                  for i, name in enumerate(ports)))


async def print_table(ports: dict[str, int], title: str, requests: list[Request], rounds: int) -> None:
    print(f"\n    {title:34}{'mean':>8}{'lowest':>8}{'highest':>8}{'p99':>8}{'p99.9':>8}", flush=True)
    results = [await run_round(ports, requests) for _ in range(rounds)]
    for name, runs in zip(ports, zip(*results)):
        means = [statistics.fmean(waits) for waits in runs]
        pooled = sorted(itertools.chain(*runs))
        print(f"    {name:34}{statistics.median(means):8.1f}{min(means):8.1f}{max(means):8.1f}"
              f"{pooled[len(pooled) * 99 // 100]:8.0f}{pooled[len(pooled) * 999 // 1000]:8.0f}")


async def compare(options: argparse.Namespace) -> None:
    async with contextlib.AsyncExitStack() as stack:
        ports: dict[str, int] = {}
        for name, command in COMMANDS.items():
            if name.partition(",")[0] not in options.servers:
                continue
            if shutil.which(program := command.rpartition(" -- ")[2].split()[0]):
                ports[name] = await stack.enter_async_context(run_server(name))
            else:
                print(f"{name}: skipped, because {program} is not in PATH")
        await asyncio.sleep(SETTLE_S)
        print(f"waiting time in ms; requests take {options.work_ms:g} ms on average\n"
              f"the median, lowest and highest mean of {options.rounds} rounds, and percentiles of all")
        for kind, seconds in ("sleep", options.sleep), ("compute", options.compute):
            for load in options.loads if seconds > 0 else ():
                await print_table(ports, f"requests that {kind}, {load}% load",
                                  plan_requests(kind, load, options.work_ms, seconds), options.rounds)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--servers", nargs="+", choices=SERVERS, default=SERVERS, help="to measure")
    parser.add_argument("--loads", type=int, nargs="+", default=[85], metavar="PERCENT",
                        help="shares of a server's capacity")
    parser.add_argument("--rounds", type=int, default=5, help="per load")
    parser.add_argument("--work-ms", type=float, default=40, metavar="MS",
                        help="the mean length of a request")
    parser.add_argument("--sleep", type=float, default=15, metavar="SECONDS",
                        help="per round, for requests that sleep; 0 skips them")
    parser.add_argument("--compute", type=float, default=15, metavar="SECONDS",
                        help="per round and server, for requests that compute; 0 skips them")
    options = parser.parse_args()
    if min(*options.loads, options.rounds, options.work_ms) <= 0:
        parser.error("--loads, --rounds and --work-ms must be positive")
    try:
        asyncio.run(compare(options))
    except OSError as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
