#!/usr/bin/env python3
"""Runs random commands and faults against the real programs, and checks each step against a model.

usage: model.py SEED ROUNDS     with brood, broodd, brood-hello and badworker in PATH

A round runs every step once, in random order. There are two instances: "shop" runs from a file and
has the apps web, job, nap and crowd, and "api" runs from a command line. The model predicts the
release, the variable COLOR and the number of workers of each app, what starts at boot, and how often
the job, the release command and the hook have run. The master and each helper process are killed
between commands and during them. nap is asleep during each step and is woken after it. web and api
are sandboxed, and their workers refuse to start if they are not.

To cover a new key, add it to SHOP or API_OPTIONS. To cover a new command or fault, add a method
marked @step that runs it and updates the model; a new prediction goes in observe() and predict().
"""

import ctypes
import glob
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Callable, Optional

DEADLINE_S = 60
PR_SET_CHILD_SUBREAPER = 36
LANDLOCK_CREATE_RULESET = 444

SHOP = """\
[app:web]
command = sh app.sh
directory = {top}/current
listen = unix:{top}/web.sock
workers = 2
restart_limit = 2/1m
release = sh -c "echo release >> {top}/ran"
sandbox = try
sandbox_read = {tools}
sandbox_write = {top}/ran
max_cpu = 90%
[env:web]
COLOR = {color}
[app:job]
command = sh -c "echo job-$$(cat name) >> {top}/ran"
directory = {top}/current
schedule = 0 3 29 2 *
[app:nap]
command = sh -c "cat name > {top}/woken; exec brood-hello"
directory = {top}/current
listen = unix:{top}/nap.sock
workers = 1
idle_stop = 50ms
min_uptime = 50ms
# Only a master with many descriptors has a fork server.
[app:crowd]
command = sleep 100000
directory = {top}/bin
workers = 60
listen = none
ready = delay:1ms
stop_signal = KILL
log = none
watch = *.js
[hook:count]
on = rollout-failed
pause = 100ms
command = sh -c "echo hook >> {top}/ran"
"""
TOOLS = Path(shutil.which("badworker") or "").parent
API_KEYS = ["restart_limit=2/1m", "sandbox=try", f"sandbox_read={TOOLS}", "max_cpu=90%"]
API_OPTIONS = ["-n", "2", *(word for key in API_KEYS for word in ("--set", key))]
HAS_LANDLOCK = ctypes.CDLL(None).syscall(LANDLOCK_CREATE_RULESET, None, 0, 1) > 0
ESCAPES = "true 2> /dev/null < ../shop.conf && exit 4\n" if HAS_LANDLOCK else ""
APP = '[ -e broken ] || [ "$COLOR" = broken ] && exit 3\nexec badworker\n'
INSTANCES = {"web": "shop", "api": "api"}
HELPERS = ["keeper", "log writer", "watcher", "deputy"]  # the last is the fork server
KEEPS_EXIT_STATUS = tuple(map(int, re.findall(r"\d+", os.uname().release)[:2])) >= (6, 15)
STEPS: list[Callable[["Model"], None]] = []


def step(method: Callable[["Model"], None]) -> Callable[["Model"], None]:
    STEPS.append(method)
    return method


@dataclass
class App:
    release: str
    color: str
    workers: int = 2
    previous: Optional[tuple[str, str]] = None


def descendants(pid: int) -> list[int]:
    found = []
    # Unlike Path.glob(), this does not fail if the process exits meanwhile.
    for children in glob.glob(f"/proc/{pid}/task/*/children"):
        for child in map(int, read(Path(children)).split()):
            found += [child, *descendants(child)]
    return found


def read(path: Path) -> str:
    try:
        return path.read_text(errors="replace")
    except OSError:
        return ""


def title(pid: int) -> str:
    return read(Path(f"/proc/{pid}/cmdline"))


def kill(pid: int, number: int = signal.SIGKILL) -> None:
    try:
        os.kill(pid, number)
    except ProcessLookupError:
        pass


def helpers(kind: str) -> set[int]:
    """Returns those of all instances: after a crash, the keeper is the new master's parent."""
    return {pid for pid in descendants(os.getpid()) if title(pid).startswith(f"broodd: {kind}")}


def has_snapshot(keeper: int) -> bool:
    try:
        return any("memfd:record" in os.readlink(fd) for fd in Path(f"/proc/{keeper}/fd").iterdir())
    except OSError:
        return False


def wait_for(what: str, observe: Callable[[], object], expected: object) -> None:
    deadline = time.monotonic() + DEADLINE_S
    while (seen := observe()) != expected:
        if time.monotonic() > deadline:
            sys.exit(f"{what}:\n  expected {expected}\n  observed {seen}")
        time.sleep(0.05)


def kill_everything() -> None:
    """This process is a subreaper, so its descendants are exactly what the test started."""
    while pids := descendants(os.getpid()):
        for number in (signal.SIGSTOP, signal.SIGKILL):
            for pid in pids:
                kill(pid, number)
        os.wait()


class Model:
    def __init__(self, top: Path, seed: int, has_own_disk: bool) -> None:
        self.top, self.random, self.has_own_disk = top, random.Random(seed), has_own_disk
        self.names = 0
        self.apps: dict[str, App] = {}  # those that are running
        self.saved = {"web": "red", "api": "red"}  # the color at the next start
        self.enabled: set[str] = set()
        self.ran: list[str] = []
        self.nap_release = ""
        self.link = self.point_link(self.new_release())
        (top / "ran").touch()
        self.write_shop()
        self.start("web")
        self.start("api")

    def brood(self, *args: str, color: str = "shell", works: Optional[bool] = True) -> str:
        here = self.top / "current"
        done = subprocess.run(
            ["brood", *args],
            cwd=here if args[0] == "start" and "--" in args else self.top,
            env={**os.environ, "COLOR": color, "PWD": str(here)},
            capture_output=True,
            text=True,
            timeout=2 * DEADLINE_S,
            check=False,
        )
        if works is not None and works != (done.returncode == 0):
            sys.exit(f"brood {' '.join(args)}: exit {done.returncode}\n{done.stdout}{done.stderr}")
        return done.stdout

    def new_name(self, prefix: str) -> str:
        self.names += 1
        return f"{prefix}{self.names}"

    def new_release(self, is_broken: bool = False) -> str:
        directory = self.top / self.new_name("release")
        directory.mkdir()
        (directory / "app.sh").write_text(ESCAPES + APP)
        (directory / "name").write_text(directory.name)
        if is_broken:
            (directory / "broken").touch()
        return directory.name

    def point_link(self, release: str) -> str:
        (self.top / "next").symlink_to(release)
        (self.top / "next").rename(self.top / "current")
        return release

    def write_shop(self) -> None:
        text = SHOP.format(top=self.top, tools=TOOLS, color=self.saved["web"])
        (self.top / "shop.conf").write_text(text)

    def start(self, app: str) -> None:
        if app == "web":
            self.brood("apply", "shop.conf")
        else:
            options = ["-a", "api", "-l", f"unix:{self.top}/api.sock", *API_OPTIONS]
            self.brood("start", *options, "--", "sh", "app.sh", color=self.saved["api"])
        self.note_start(app)

    def note_start(self, app: str, workers: int = App.workers) -> None:
        self.apps[app] = App(self.link, self.saved[app], workers=workers)
        if app == "web":
            self.nap_release = self.link
        self.ran += ["release"] * (app == "web")

    def note_rollout(self, app: str) -> None:
        it = self.apps[app]
        it.previous, it.release, it.color = (it.release, it.color), self.link, self.saved[app]
        self.ran += ["release"] * (app == "web")

    def any_app(self) -> str:
        return self.random.choice(sorted(self.apps))

    def master(self, app: str) -> int:
        return int(self.brood("-i", INSTANCES[app], "pid", works=None) or 0)

    # ---- predictions

    def predict(self) -> object:
        serving = {name: [(it.release, it.color)] * it.workers for name, it in self.apps.items()}
        return serving, self.enabled, sorted(self.ran)

    def observe(self) -> object:
        listed = json.loads(self.brood("ls", "--json"))["apps"]
        serving = {}
        for app in listed:
            if app["name"] in INSTANCES and app["state"] == "ready":
                pids = self.brood("-i", app["instance"], "pid", app["name"], works=None).split()
                serving[app["name"]] = [self.describe_worker(Path("/proc", pid)) for pid in pids]
        enabled = {app["name"] for app in listed if app["boot"] and app["name"] in INSTANCES}
        return serving, enabled, sorted(read(self.top / "ran").split())

    @staticmethod
    def describe_worker(proc: Path) -> tuple[str, str]:
        colors = [v[6:] for v in read(proc / "environ").split("\0") if v.startswith("COLOR=")]
        return read(proc / "cwd/name"), "".join(colors)

    def nap_state(self) -> object:
        listed = json.loads(self.brood("ls", "--json"))["apps"]
        return [app["state"] for app in listed if app["name"] == "nap"]

    def wake_nap(self) -> None:
        wait_for("nap is asleep", self.nap_state, ["sleeping"])
        (self.top / "woken").unlink()
        with socket.socket(socket.AF_UNIX) as client:
            client.settimeout(DEADLINE_S)
            client.connect(str(self.top / "nap.sock"))
            client.sendall(b"GET / HTTP/1.0\r\n\r\n")
            if b" 200 " not in client.recv(4096):
                sys.exit("nap did not answer")
        wait_for("the release of nap", lambda: read(self.top / "woken"), self.nap_release)
        wait_for("nap is asleep again", self.nap_state, ["sleeping"])

    def check(self) -> None:
        wait_for("the programs and the model disagree", self.observe, self.predict())
        for app in self.apps:
            if "max_cpu = 90%" not in self.brood("-i", INSTANCES[app], "config"):
                sys.exit(f"{app} has lost max_cpu")
        if "web" in self.apps:
            self.wake_nap()

    # ---- commands

    @step
    def reload_good_release(self) -> None:
        app = self.any_app()
        self.link = self.point_link(self.new_release())
        self.brood("reload", app, *self.random.choice([[], ["--canary", "1", "--hold", "100ms"]]))
        self.note_rollout(app)

    @step
    def reload_sleeping_app(self) -> None:
        self.nap_release = self.link = self.point_link(self.new_release())
        self.brood("reload", "nap")

    @step
    def reload_broken_release(self) -> None:
        app = self.any_app()
        self.point_link(self.new_release(is_broken=True))
        self.brood("reload", app, works=False)
        self.point_link(self.link)
        self.ran += ["release", "hook"] * (app == "web")

    @step
    def rollback(self) -> None:
        app = self.any_app()
        it = self.apps[app]
        if not it.previous:
            self.link = self.point_link(self.new_release())
            self.brood("reload", app)
            self.note_rollout(app)
        assert it.previous
        self.brood("rollback", app)
        (it.release, it.color), it.previous = it.previous, None
        if app == "api":
            self.saved[app] = it.color

    @step
    def scale(self) -> None:
        app = self.any_app()
        self.apps[app].workers = self.random.randint(2, 4)
        self.brood("scale", app, str(self.apps[app].workers))

    @step
    def apply_changed_file(self) -> None:
        self.saved["web"] = self.new_name("color")
        self.write_shop()
        self.brood("apply", "shop.conf")
        self.note_rollout("web")

    @step
    def update_env(self) -> None:
        color = self.saved["api"] = self.new_name("color")
        waiting = self.random.choice([[], ["--no-wait"]])
        self.brood("reload", "api", "--update-env", *waiting, color=color)
        self.note_rollout("api")
        wait_for("the new environment is saved", lambda: color in self.saved_text(), True)

    def saved_text(self) -> str:
        return "".join(map(read, (self.top / "state/saved").glob("api*.conf")))

    @step
    def update_env_broken(self) -> None:
        self.brood("reload", "api", "--update-env", color="broken", works=False)

    @step
    def run_job(self) -> None:
        self.brood("run-now", "job")
        self.ran.append(f"job-{self.link}")

    @step
    def enable_or_disable(self) -> None:
        app = self.any_app()
        self.brood("disable" if app in self.enabled else "enable", "-i", INSTANCES[app])
        self.enabled ^= {app}

    @step
    def delete_and_start(self) -> None:
        app = self.any_app()
        self.brood("delete", "-i", INSTANCES[app])
        del self.apps[app]
        self.enabled.discard(app)
        self.check()
        self.start(app)

    # ---- faults

    @step
    def upgrade(self) -> None:
        app = self.any_app()
        self.brood("upgrade", "-i", INSTANCES[app])

    def replace_master(self, app: str) -> None:
        old = int(self.brood("-i", INSTANCES[app], "pid"))
        kill(old)
        wait_for("a new master answers", lambda: self.master(app) not in (0, old), True)

    def find_victims(self, kind: str) -> set[int]:
        if kind == "deputy" and not helpers(kind):
            self.brood("restart", "crowd")
        wait_for(f"a {kind} is running", lambda: bool(helpers(kind)), True)
        return helpers(kind)

    def replace_helpers(self, kind: str, old: set[int]) -> None:
        """The fork server is replaced only when it is needed."""
        for pid in old:
            kill(pid)
        if kind == "keeper":
            wait_for(
                "new keepers have snapshots",
                lambda: sum(map(has_snapshot, helpers(kind) - old)),
                len(self.apps),
            )
        elif kind == "watcher":
            wait_for("a new watcher is running", lambda: bool(helpers(kind) - old), True)

    def interrupt(self, fault: Callable[[], None], waits: bool) -> None:
        """Causes a fault during a random command, whose client is still connected if it waits."""
        web = self.apps["web"]
        # A release command's exit status may be lost with the master, which fails the reload.
        reloads = ["good", "good", "broken"] if waits or KEEPS_EXIT_STATUS else []
        command = self.random.choice([*reloads, "scale", "job"])
        print(f"#   during: {command}", flush=True)
        args = ["reload", "web"]
        if command == "good":
            self.link = self.point_link(self.new_release())
            args += self.random.choice([[], ["--canary", "1", "--hold", "300ms"]])
            self.note_rollout("web")
        elif command == "broken":
            self.point_link(self.new_release(is_broken=True))
            self.ran += ["release", "hook"]
        elif command == "scale":
            web.workers = self.random.choice([n for n in (2, 3, 4) if n != web.workers])
            args = ["scale", "web", str(web.workers)]
        else:
            args = ["run-now", "job"]
            self.ran.append(f"job-{self.link}")
        with ThreadPoolExecutor() as pool:
            client = pool.submit(self.brood, *args, works=command != "broken") if waits else None
            if not waits:
                self.brood(*args, "--no-wait")
            time.sleep(self.random.choice([0.01, 0.05, 0.5]) * self.random.random())
            fault()
            if client:
                client.result()
        self.check()
        wait_for("the rollout is over", lambda: self.web_status()["rollout"], "none")
        self.point_link(self.link)

    def web_status(self) -> dict[str, object]:
        app: dict[str, object] = json.loads(self.brood("status", "web", "--json"))["apps"][0]
        return app

    @step
    def kill_master(self) -> None:
        self.replace_master(self.any_app())

    @step
    def kill_master_during_command(self) -> None:
        self.interrupt(lambda: self.replace_master("web"), waits=False)

    @step
    def kill_helpers(self) -> None:
        for kind in self.random.sample(HELPERS, len(HELPERS)):
            self.replace_helpers(kind, self.find_victims(kind))

    @step
    def kill_helpers_during_commands(self) -> None:
        for kind in self.random.sample(HELPERS, len(HELPERS)):
            print(f"#   victim: {kind}", flush=True)
            self.interrupt(partial(self.replace_helpers, kind, self.find_victims(kind)), waits=True)

    @step
    def update_env_on_full_disk(self) -> None:
        if not self.has_own_disk:
            print("# skipped: cannot mount a tmpfs")
            return
        filler, before = self.top / "state/filler", self.saved_text()
        subprocess.run(["cp", "/dev/zero", filler], stderr=subprocess.DEVNULL, check=False)
        color = self.saved["api"] = self.new_name("color")
        self.brood("reload", "api", "--update-env", color=color, works=False)
        wait_for("the saved instance is intact", self.saved_text, before)
        filler.unlink()
        self.brood("save", "api")
        self.note_rollout("api")
        self.enabled.add("api")

    @step
    def reboot(self) -> None:
        kill_everything()
        shutil.rmtree(self.top / "run")
        workers = {app: it.workers for app, it in self.apps.items()}
        self.apps.clear()
        self.brood("start", "--all")
        for app in self.enabled:
            self.note_start(app, workers[app])
        self.check()
        for app in sorted(INSTANCES.keys() - self.enabled):
            self.brood("start", INSTANCES[app])
            self.note_start(app, workers[app])


def run(top: Path, seed: int, rounds: int, has_own_disk: bool) -> None:
    model = Model(top, seed, has_own_disk)
    for _ in range(rounds):
        for method in model.random.sample(STEPS, len(STEPS)):
            print(f"# seed {seed}: {method.__name__}", flush=True)
            method(model)
            model.check()
    model.reboot()
    model.check()


def main() -> None:
    seed, rounds = map(int, sys.argv[1:])
    unshare = ["unshare", "-m" if os.geteuid() == 0 else "-rm"]
    has_own_disk = "MODEL_HAS_NAMESPACE" in os.environ
    if not has_own_disk and os.system(" ".join(unshare) + " true 2> /dev/null") == 0:
        os.environ["MODEL_HAS_NAMESPACE"] = "1"
        os.execvp("unshare", [*unshare, sys.executable, *sys.argv])
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    os.umask(0o022)
    with tempfile.TemporaryDirectory(prefix="model.") as name:
        top = Path(name)
        (top / "state").mkdir()
        (top / "bin").mkdir()
        (top / "bin/systemctl").write_text("#!/bin/sh\nexit 127\n")
        (top / "bin/systemctl").chmod(0o755)
        (top / "bin/crontab").write_text("#!/bin/sh\necho '@reboot brood start --all'\n")
        (top / "bin/crontab").chmod(0o755)
        os.environ["PATH"] = f"{top}/bin:{os.environ['PATH']}"
        os.environ.update(BROOD_RUN_DIR=f"{top}/run", BROOD_STATE_DIR=f"{top}/state")
        os.environ["BROOD_BUG_LOG"] = f"{top}/bugs"
        (top / "bugs").touch()
        mount = ["mount", "-t", "tmpfs", "-o", "size=16m,mode=755", "none", f"{top}/state"]
        has_own_disk = has_own_disk and subprocess.call(mount) == 0
        try:
            run(top, seed, rounds, has_own_disk)
            if bugs := (top / "bugs").read_text():
                sys.exit(f"bugs in the master:\n{bugs}")
        except SystemExit:
            for log in (top / "state").glob("*.log"):
                print(*read(log).splitlines()[-25:], sep="\n")
            raise
        finally:
            kill_everything()
            if has_own_disk:
                subprocess.call(["umount", "-l", f"{top}/state"])


if __name__ == "__main__":
    main()
