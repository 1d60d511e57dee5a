#!/usr/bin/env python3
"""Measures what idle_stop costs.

usage: sleep.py BUILD_DIRECTORY

Waking: the time from connect() to the response of a sleeping app, beside the time from starting the
same program without brood to its first response. Both are medians of alternating runs.
Sleeping: the memory (PSS) and context switches of a master and its helpers with 100 sleeping apps.
"""

import os
import shlex
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import contextmanager
from pathlib import Path
from typing import Iterator

RUNS, APPS, WATCH_S, DEADLINE_S = 15, 100, 5, 60
GOAL_MS, GOAL_KB = 20, 10_000
PYTHON = """\
import os, socket
s = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
while True:
    with s.accept()[0] as c:
        if c.recv(4096):
            c.sendall(b"HTTP/1.0 200 OK\\r\\n\\r\\n")
"""
NODE = 'require("http").createServer((_, r) => r.end()).listen(process.env.PORT, "127.0.0.1");\n'


def free_ports(count: int) -> list[int]:
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [s.getsockname()[1] for s in sockets]
    for s in sockets:
        s.close()
    return ports


def request(port: int) -> None:
    deadline = time.monotonic() + DEADLINE_S
    while time.monotonic() < deadline:
        try:
            with socket.create_connection(("127.0.0.1", port), DEADLINE_S) as client:
                client.sendall(b"GET / HTTP/1.0\r\n\r\n")
                if b" 200 " in client.recv(4096):
                    return
                break
        except ConnectionRefusedError:
            time.sleep(0.0005)
    sys.exit(f"no response on port {port}")


def wait_until_asleep(apps: int) -> None:
    deadline = time.monotonic() + DEADLINE_S
    while time.monotonic() < deadline:
        done = subprocess.run(["brood", "metrics"], capture_output=True, text=True, check=False)
        if done.stdout.count('"sleeping"} 1') == done.stdout.count('"draining"} 0') == apps:
            return
        time.sleep(0.05)
    sys.exit("the apps did not fall asleep")


@contextmanager
def master(command: list[str], ports: list[int]) -> Iterator[int]:
    Path("bench.conf").write_text(
        "".join(
            f"[app:app{i}]\ncommand = {shlex.join(command)}\nlisten = 127.0.0.1:{port}\n"
            f"workers = 1\nidle_stop = 50ms\n[env:app{i}]\nPORT = {port}\n"
            for i, port in enumerate(ports)
        )
    )
    quiet = subprocess.DEVNULL
    with subprocess.Popen(["broodd", "-c", "bench.conf"], stdout=quiet, stderr=quiet) as process:
        try:
            yield process.pid
        finally:
            process.terminate()


def verdict(met: bool) -> str:
    return "met" if met else "MISSED"


def measure_waking(name: str, command: list[str]) -> None:
    bare, woken = [], []
    own_port, port = free_ports(2)
    env = {"PATH": os.environ["PATH"], "PORT": str(own_port)}
    with master(command, [port]):
        for _ in range(RUNS):
            wait_until_asleep(1)
            began = time.monotonic()
            with subprocess.Popen(command, env=env) as process:
                try:
                    request(own_port)
                    bare.append(time.monotonic() - began)
                finally:
                    process.kill()
            began = time.monotonic()
            request(port)
            woken.append(time.monotonic() - began)
    bare_ms, woken_ms = 1000 * statistics.median(bare), 1000 * statistics.median(woken)
    print(
        f"{name:<7} bare start {bare_ms:6.1f} ms, waking {woken_ms:6.1f} ms: "
        f"{woken_ms - bare_ms:+.1f} ms (goal: at most +{GOAL_MS}):",
        verdict(woken_ms - bare_ms <= GOAL_MS),
    )


def process_tree(pid: int) -> list[int]:
    files = Path(f"/proc/{pid}/task").glob("*/children")
    children = [int(child) for file in files for child in file.read_text().split()]
    return [pid, *(found for child in children for found in process_tree(child))]


def sum_field(pids: list[int], pattern: str, name: str) -> int:
    files = [file for pid in pids for file in Path(f"/proc/{pid}").glob(pattern)]
    lines = [line.split() for file in files for line in file.read_text().splitlines()]
    return sum(int(line[1]) for line in lines if line[0].endswith(name))


def measure_sleeping(command: list[str]) -> None:
    with master(command, free_ports(APPS)) as pid:
        wait_until_asleep(APPS)
        time.sleep(3)  # for the last snapshot and log lines
        pids = process_tree(pid)
        switches = sum_field(pids, "task/*/status", "ctxt_switches:")
        time.sleep(WATCH_S)
        switches = sum_field(pids, "task/*/status", "ctxt_switches:") - switches
        memory_kb = sum_field(pids, "smaps_rollup", "Pss:")
    print(
        f"{APPS} sleeping apps: {memory_kb} kB in {len(pids)} processes (goal: under {GOAL_KB}), "
        f"{switches} wake-ups in {WATCH_S} s (goal: 0):",
        verdict(memory_kb < GOAL_KB and switches == 0),
    )


def main() -> None:
    build = Path(sys.argv[1]).resolve()
    plain = [f"{build}/tests/bench/plain_worker"]
    with tempfile.TemporaryDirectory(prefix="bench.") as top:
        os.chdir(top)
        os.environ["PATH"] = f"{build}:{os.environ['PATH']}"
        os.environ.update(BROOD_RUN_DIR=f"{top}/run", BROOD_STATE_DIR=f"{top}/state")
        Path("server.py").write_text(PYTHON)
        Path("server.cjs").write_text(NODE)
        measure_waking("C", plain)
        measure_waking("Python", [sys.executable, "server.py"])
        if shutil.which("node"):
            measure_waking("Node.js", ["node", "server.cjs"])
        measure_sleeping(plain)


if __name__ == "__main__":
    main()
