#!/usr/bin/env python3
"""Lets apps with idle_stop fall asleep and wake up, with clients that arrive at the worst moment.

usage: sleep.py CYCLES     with brood, broodd, brood-hello, unaware and freeport in PATH

The cycles are divided among the apps below. A client follows the master's log. It usually connects
when the log says that the app is falling asleep, or up to a few milliseconds later. At other times it
aims at the moment just before that. Every request must be answered. BROOD_SEED seeds these choices.
"""

import os
import random
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

DEADLINE_S = 60

# Like unaware, these servers have no signal handler: SIGTERM drops whatever they have accepted.
PYTHON = """\
import socket, sys
is_unix = sys.argv[1].startswith("/")
s = socket.socket(socket.AF_UNIX if is_unix else socket.AF_INET)
s.bind(sys.argv[1] if is_unix else ("127.0.0.1", int(sys.argv[1])))
s.listen()
while True:
    with s.accept()[0] as c:
        if c.recv(4096):
            c.sendall(b"HTTP/1.0 200 OK\\r\\n\\r\\n")
"""
NODE = """\
const where = process.argv[2].startsWith("/") ? [process.argv[2]] : [+process.argv[2], "127.0.0.1"];
require("http").createServer((request, response) => response.end("ok")).listen(...where);
"""
# The name, the share of the cycles, and the settings. Names that end in "unix" use a UNIX socket.
APPS = [
    ("inherited", 4, "command = unaware\nlisten = {listen}\nworkers = 2"),
    ("inherited-unix", 4, "command = unaware\nlisten = {listen}\nworkers = 2\nready = delay:1ms"),
    ("shared", 2, "command = unaware\nlisten = {listen}\nbalance = shared\nready = delay:1ms"),
    ("libbrood", 3, "command = brood-hello\nlisten = {listen}\nworkers = 2"),
    ("libbrood-unix", 3, "command = brood-hello\nlisten = {listen}"),
    ("binds", 1, "command = {python} -IS server.py {address}"),
    ("binds-unix", 1, "command = {python} -IS server.py {address}"),
    ("node", 1, "command = node server.cjs {address}"),
    ("node-unix", 1, "command = node server.cjs {address}"),
]


class App:
    def __init__(self, top: Path, name: str, settings: str) -> None:
        self.name, self.changed = name, threading.Condition()
        self.is_asleep, self.wakes = False, 0
        self.is_unix = name.endswith("unix")
        self.address = f"{top}/{name}.sock" if self.is_unix else free_port()
        listen = f"unix:{self.address}" if self.is_unix else f"127.0.0.1:{self.address}"
        settings = settings.format(listen=listen, address=self.address, python=sys.executable)
        workers = "" if "workers" in settings else "workers = 1\n"
        self.section = f"[app:{name}]\n{settings}\n{workers}idle_stop = 20ms\n"

    def request(self) -> None:
        with socket.socket(socket.AF_UNIX if self.is_unix else socket.AF_INET) as client:
            client.settimeout(DEADLINE_S)
            client.connect(self.address if self.is_unix else ("127.0.0.1", int(self.address)))
            client.sendall(b"GET / HTTP/1.0\r\n\r\n")
            if b" 200 " not in (answer := client.recv(4096)):
                raise OSError(f"the response was {answer!r}")

    def wait_for_sleep(self, seconds: float) -> bool:
        with self.changed:
            return self.changed.wait_for(lambda: self.is_asleep, seconds)

    def run_cycles(self, cycles: int) -> str:
        """Returns the first failure, or an empty string."""
        requests, delay = 0, 0.03
        while self.wakes < cycles:
            if random.random() < 0.4:
                # Converges on the delay at which half of these clients arrive too late.
                delay *= 0.95 if self.wait_for_sleep(delay) else 1.05
            elif self.wait_for_sleep(DEADLINE_S):
                time.sleep(random.choice([0, 0, random.uniform(0, 0.02)]))
            else:
                return f"{self.name}: still awake after cycle {self.wakes}"
            requests += 1
            try:
                self.request()
            except OSError as error:
                return f"{self.name}: a request was lost in cycle {self.wakes}: {error}"
        print(f"# {self.name}: {self.wakes} cycles, {requests} requests, none lost", flush=True)
        return ""


def free_port() -> str:
    return subprocess.check_output(["freeport"], text=True).strip()


def follow_log(master: "subprocess.Popen[str]", apps: list[App], lines: list[str]) -> None:
    assert master.stdout
    for line in master.stdout:
        lines.append(line)
        for app in apps:
            if f" {app.name}: idle for" in line or f" {app.name}: waking up" in line:
                with app.changed:
                    app.is_asleep = "idle for" in line
                    app.wakes += not app.is_asleep
                    app.changed.notify()


def run(top: Path, cycles: int) -> None:
    table = [row for row in APPS if shutil.which("node") or not row[0].startswith("node")]
    apps = [App(top, name, settings) for name, _, settings in table]
    total = sum(share for _, share, _ in table)
    counts = [-(-cycles * share // total) for _, share, _ in table]
    (top / "server.py").write_text(PYTHON)
    (top / "server.cjs").write_text(NODE)
    (top / "sleep.conf").write_text("".join(app.section for app in apps))
    command = ["broodd", "-c", "sleep.conf"]
    lines: list[str] = []
    with subprocess.Popen(
        command, cwd=top, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as master:
        reader = threading.Thread(target=follow_log, args=(master, apps, lines))
        reader.start()
        try:
            failures = [f"{a.name}: never slept" for a in apps if not a.wait_for_sleep(DEADLINE_S)]
            with ThreadPoolExecutor(3) as pool:
                failures = failures or [f for f in pool.map(App.run_cycles, apps, counts) if f]
        finally:
            master.terminate()
            reader.join()
    for failure in failures:
        name = failure.split(":")[0]
        print(*[line for line in lines if f" {name}:" in line or f" {name}." in line][-25:], sep="")
    if failures or master.returncode != 0:
        sys.exit("\n".join(failures) or "".join(lines[-25:]))


def main() -> None:
    random.seed(os.environ.get("BROOD_SEED", "1"))
    with tempfile.TemporaryDirectory(prefix="sleep.") as name:
        os.environ.update(BROOD_RUN_DIR=f"{name}/run", BROOD_STATE_DIR=f"{name}/state")
        os.environ["BROOD_BUG_LOG"] = f"{name}/bugs"
        Path(name, "bugs").touch()
        run(Path(name), int(sys.argv[1]))
        if bugs := Path(name, "bugs").read_text():
            sys.exit(f"bugs in the master:\n{bugs}")


if __name__ == "__main__":
    main()
