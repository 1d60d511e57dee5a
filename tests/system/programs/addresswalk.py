"""Runs seeded random socket programs alone and under brood, and compares them.

usage: addresswalk.py FIRST_SEED COUNT PORT...

The results of a program's calls, and the addresses that answer afterward, must be the same for the
first worker, after a crash and after a reload. One program runs at a time on each PORT. Files are
created in the current directory. Each comment that begins with "Difference" avoids one that
brood-internals(7) or src/broodd/intercept/README lists.
"""
import concurrent.futures
import json
import os
import pathlib
import random
import signal
import socket
import subprocess
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
PYTHON = [sys.executable, "-IS", str(HERE / "socketcalls.py")]
NODE = ["node", str(HERE / "socketcalls.cjs")]
KINDS = [("filter", "tcp"), ("filter", "unix"), ("node", "tcp"), ("library", "tcp"),
         ("filter", "tcp"), ("node", "unix"), ("library", "unix"), ("filter", "tcp")]
PATHS = ["real/a.sock", "real/b.sock", "link/a.sock", "link/b.sock", "a.sock"]
DEADLINE_S = 120


class Mismatch(Exception):
    pass


def can_bind(host):
    try:
        socket.create_server((host, 0), family=socket.AF_INET6 if ":" in host else socket.AF_INET).close()
    except OSError:
        return False
    return True


IPV6 = can_bind("::1")
HOSTS = ["0.0.0.0", "127.0.0.1", "127.0.0.2"] + ["::", "::1"] * IPV6
CLIENTS = ["127.0.0.1", "127.0.0.2", "127.0.0.3"] + ["::1"] * IPV6


def generate(rng, way, family, balance):
    """Returns a list of calls, each with the number and the address of its socket."""
    scripts, kept, used = [], set(), set()
    count = rng.randint(2, 5)
    for number in range(count):
        address = rng.choice(HOSTS if family == "tcp" else PATHS)
        names = ["bind", "listen"]
        if number < count - 1:
            names = rng.choice([names, names + ["close"], names + ["close"], ["bind", "close"]])
        if family == "unix":
            file = address.replace("link", "real")
            # Difference: unlink() is ignored, so a worker cannot replace its own socket.
            if file in kept:
                names = []
            elif "close" not in names:
                kept.add(file)
            # Difference: a closed socket stays open for a while, and Node.js workers see the app's.
            if not names or (way != "node" and file not in used):
                names = ["connect"] + names
            used.add(file)
        elif way == "library":
            # Difference: a wildcard can match another `listen` address instead of conflicting.
            if kept and address in ("0.0.0.0", "::"):
                continue
            if "close" not in names:
                kept.add(address)
        scripts.append([[name, number, address] for name in names])
    # Difference: elsewhere, bind() can give the program a socket that is already listening.
    width = 2 if (way, family, balance) == ("filter", "tcp", "even") else 1
    calls = []
    while scripts:
        calls.append(rng.choice(scripts[:width]).pop(0))
        scripts = [script for script in scripts if script]
    return calls


def wait_for(what, condition):
    deadline = time.monotonic() + DEADLINE_S
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise Mismatch(f"timed out waiting for {what}")
        time.sleep(0.1)
    return result


class Walk:
    """One program, with its own directory and master."""

    def __init__(self, seed, port):
        rng = random.Random(seed)
        self.way, self.family = KINDS[seed % len(KINDS)]
        self.balance = rng.choice(["even", "even", "shared"])
        self.calls = generate(rng, self.way, self.family, self.balance)
        self.command = (NODE if self.way == "node" else PYTHON) + [str(port)]
        self.port, self.name, self.phase = port, f"w{seed}", "alone"
        self.top = pathlib.Path(self.name).resolve()
        (self.top / "real").mkdir(parents=True)
        (self.top / "link").symlink_to("real")
        (self.top / "calls.json").write_text(json.dumps(self.calls))

    def brood(self, *words):
        done = subprocess.run(["brood", "-i", self.name, *words], cwd=self.top, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True)
        if done.returncode != 0:
            raise Mismatch(f"brood {words[0]} failed: {done.stderr}")

    def take_report(self):
        file = self.top / "report.json"
        wait_for("the program's report", file.exists)
        report = json.loads(file.read_text())
        file.unlink()
        return report

    def ask(self, address):
        """Returns the process and socket that answer, None if refused, or "" if undecided."""
        family, target = socket.AF_UNIX, str(self.top / address)
        if self.family == "tcp":
            family, target = socket.AF_INET6 if ":" in address else socket.AF_INET, (address, self.port)
        with socket.socket(family) as client:
            client.settimeout(0.5)
            try:
                client.connect(target)
                return client.recv(32).decode()
            except (ConnectionRefusedError, FileNotFoundError):
                return None
            except OSError:
                return ""

    def survey(self, report, expected=None):
        """Returns the number of the socket that answers at each address."""
        def answer(address):
            text = self.ask(address)
            if text and expected and expected[address] == "refused":
                raise Mismatch(f"{address} is exposed")
            if text is None:
                return "refused"
            return text.startswith(f"{report['pid']} ") and text.split()[1]

        return {address: wait_for(address, lambda: answer(address))
                for address in (CLIENTS if self.family == "tcp" else PATHS)}

    def settings(self, answers):
        words = ["-n", "1", "--no-offer", f"--set=balance={self.balance}", "--set=stall_after=10s"]
        if self.way != "library":
            return words
        for address in sorted({at for _, number, at in self.calls if str(number) in answers.values()}):
            host = {"::": "*", "::1": "[::1]"}.get(address, address)
            words += ["-l", f"{host}:{self.port}" if self.family == "tcp" else f"unix:{self.top / address}"]
        return words + ["--set=take=bind"]

    def run(self):
        """Raises Mismatch. Returns false for a program that ends up without a server."""
        with subprocess.Popen(self.command, cwd=self.top) as process:
            try:
                alone = self.take_report()
                answers = self.survey(alone)
            finally:
                process.kill()
        if set(answers.values()) == {"refused"}:
            return False
        for path in PATHS:
            (self.top / path).unlink(missing_ok=True)
        self.phase = "start"
        self.brood("start", "-a", "web", *self.settings(answers), "--", *self.command)
        try:
            first = self.compare(alone, answers)
            self.phase = "crash"
            os.kill(first["pid"], signal.SIGKILL)
            self.compare(alone, answers)
            self.phase = "reload"
            self.brood("reload", "web")
            self.compare(alone, answers)
        finally:
            self.brood("shutdown")
        return True

    def compare(self, alone, answers):
        report = self.take_report()
        if report["results"] != alone["results"]:
            raise Mismatch(f"the calls returned {report['results']} instead of {alone['results']}")
        if (seen := self.survey(report, answers)) != answers:
            raise Mismatch(f"the answers are {seen} instead of {answers}")
        return report


def run_seeds(seeds, port):
    outcomes = []
    for seed in seeds:
        walk = Walk(seed, port)
        try:
            outcomes.append("same" if walk.run() else "no server")
        except Mismatch as error:
            outcomes.append("different")
            print(f"seed {seed} ({walk.way}, {walk.balance}), {walk.phase}: {error}\n  {walk.calls}", flush=True)
    return outcomes


def main(first, count, *ports):
    seeds = iter(range(first, first + count))
    with concurrent.futures.ThreadPoolExecutor(len(ports)) as pool:
        outcomes = sum(pool.map(lambda port: run_seeds(seeds, port), ports), [])
    print(", ".join(f"{name}: {outcomes.count(name)}" for name in ("same", "different", "no server")))
    return "different" in outcomes or "same" not in outcomes


sys.exit(main(*map(int, sys.argv[1:])) if len(sys.argv) > 3 else __doc__)
