#!/usr/bin/env python3
"""A seeded random walk of what an operator does to brood, under light load, with an oracle.

Unlike model.py, it has clients running throughout, and lets commands overlap.

With brood, node and python3 in PATH, it runs two instances in a temporary directory: "shop" from a
file and "api" from a command line. A step is one command, two at once, a command that is
interrupted, a killed process, or a command and a kill together. These must hold:

  - Every request is answered by a release that may serve at that time. Only a worker that was
    killed or crashed may lose one.
  - Exit codes are true: 0 means that the change happened, and 1 that it did not.
  - After each step, the processes are exactly those that the model predicts.
  - The app that must run alone never runs twice, and the job runs once a minute.
  - Descriptors and memory of the master and the keeper end near where they began.
  - A shutdown ends in time and leaves no process.

The model keeps a set of possible states for each app, because the order of simultaneous commands is
not known. The seed fixes the choices but not the timing, so a finding keeps its directory and logs.
To minimize one, leave things out with --without. Exit code: 0 = no findings, 1 = findings.
"""

import argparse
import collections
import ctypes
import http.client
import itertools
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
import threading
import time
from dataclasses import dataclass, field, replace
from datetime import datetime
from pathlib import Path
from typing import Callable, Optional

DEADLINE_S = 90
PR_SET_CHILD_SUBREAPER = 36
HERE = Path(__file__).resolve().parent
SETTLED = {"ready", "sleeping", "resting", "drained", "scheduled"}
SERVERS = ["web", "nap", "own", "sock", "api"]
APPS = SERVERS + ["solo"]
IN_FILE = [app for app in APPS if app != "api"]
HAS_HEALTH_CHECK = {"web", "nap", "own", "api"}

COMMANDS = {
    "web": "node server.cjs {web}",
    "nap": "node server.cjs {nap}\nlisten = 127.0.0.1:{nap}",
    "own": "python3 -S server.py {own}",
    "sock": "python3 -S server.py unix:{top}/data/sock\nlisten = unix:{top}/data/sock",
    "solo": "python3 -S server.py solo {top}/data\nlisten = none\nhandover = after",
}
REST_OF_FILE = """
[app:job]
command = python3 -S server.py job {top}/data
directory = {top}/job/current
schedule = * * * * *
sandbox = try
sandbox_write = {top}/data

[hook:alert]
on = died failed rollout-failed
command = sh -c "cat >> {top}/data/alerts"
pause = 1s

[http]
listen = 127.0.0.1:{http}
"""


# --- the model ---------------------------------------------------------------------------------


@dataclass(frozen=True)
class Section:
    """The keys of an app that the walk edits."""

    color: int = 0
    workers: int = 2
    idle_stop: int = 0
    sandbox: bool = True
    max_cpu: int = 90


@dataclass(frozen=True)
class Version:
    release: int
    kind: str
    section: Section

    @property
    def answer(self):
        return f"{self.release} {self.section.color}"


@dataclass(frozen=True)
class State:
    version: Version
    workers: int
    previous: Optional[Version] = None
    stopped: bool = False
    drained: frozenset = frozenset()


# An effect maps a state to the possible pairs of (the command succeeds, next state). The first pair
# has the outcome that is expected if nothing interferes.


def deployed(state, version):
    same = version.section.workers == state.version.section.workers
    return State(version, state.workers if same else version.section.workers, state.version)


def started(state, version):
    """A release that was loaded while the app was stopped has not served, so a rollback skips it."""
    after = deployed(state, version)
    return [after, replace(after, previous=state.previous)] if state.stopped else [after]


def reload_to(version):
    def effect(state):
        resumed = (False, replace(state, drained=frozenset()))  # a reload resumes slots before it can fail
        if version.kind != "good":
            return [(False, state), resumed]
        after = deployed(state, version)
        if state.stopped:  # nothing is rolled out, so the way back is not specified
            return [(True, replace(after, stopped=True, previous=p)) for p in (state.version, state.previous, None)]
        return [(True, after), resumed]

    return effect


def apply_to(version):
    def effect(state):
        if version == state.version:  # a link that has moved counts as a change
            return [(True, state)]
        return reload_to(version)(state)

    return effect


def roll_back(state):
    return reload_to(state.previous)(state) if state.previous else [(False, state)]


def change(**members):
    return lambda state: [(True, replace(state, **members))]


def scale_to(count):
    return lambda s: [(True, replace(s, workers=count, drained=s.drained & frozenset(range(count))))]


def drain_slots(slots):
    def effect(state):
        chosen = frozenset(range(state.workers) if slots is None else slots)
        return [(True, replace(state, drained=state.drained | chosen))]

    return effect


@dataclass
class Command:
    words: list
    effects: dict = field(default_factory=dict)  # by app
    code: Optional[int] = None
    output: str = ""
    process: Optional[subprocess.Popen] = None
    check: Optional[Callable] = None

    @property
    def outcome(self):
        """True or False, or None if the command did not learn how it ended."""
        return {0: True, 1: False, 75: False, 78: False}.get(self.code)


def successors(states, commands, app, is_calm, knows_codes=True):
    """Returns the states that the app can be in after the commands, in any order."""
    found = set()
    for order in itertools.permutations([c for c in commands if app in c.effects]):
        now = set(states)
        for command in order:
            outcome = command.outcome if knows_codes else None
            pairs = [pair for state in now for pair in command.effects[app](state)]
            if outcome is None or (outcome is False and len(command.effects) > 1):
                now |= {state for _, state in pairs}
            else:
                unchanged = now if outcome is False and not is_calm else set()
                now = {state for ok, state in pairs if ok == outcome} | unchanged
            found |= set() if knows_codes else now
        found |= now
    return found if commands and any(app in c.effects for c in commands) else set(states)


# --- processes ---------------------------------------------------------------------------------


def read_proc(pid, name):
    try:
        return Path(f"/proc/{pid}/{name}").read_bytes().decode(errors="replace")
    except OSError:
        return ""


def descendants():
    """Returns {pid: command line} of the live processes below this one, which is a subreaper."""
    children = collections.defaultdict(list)
    for name in filter(str.isdigit, os.listdir("/proc")):
        fields = read_proc(name, "stat").rpartition(") ")[2].split()
        if fields and fields[0] != "Z":
            children[int(fields[1])].append(int(name))
    found, todo = {}, list(children[os.getpid()])
    while todo:
        pid = todo.pop()
        found[pid] = read_proc(pid, "cmdline").replace("\0", " ").strip()
        todo += children[pid]
    return found


def parent_of(pid):
    fields = read_proc(pid, "stat").rpartition(") ")[2].split()
    return int(fields[1]) if fields else 0


def reap():
    try:
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
    except ChildProcessError:
        pass


def directory_of(pid):
    """Returns the working directory of a process, or "" if the process has ended."""
    try:
        return os.readlink(f"/proc/{pid}/cwd")
    except OSError:
        return ""


def answer_of(pid):
    """Returns what a worker would answer, according to the kernel."""
    color = re.search(r"(?:^|\0)COLOR=(\d+)", read_proc(pid, "environ"))
    directory = directory_of(pid)
    return f"{Path(directory).name} {color and color[1]}" if directory else "gone"


def size_of(pid):
    memory = re.search(r"RssAnon:\s*(\d+)", read_proc(pid, "status"))
    return len(os.listdir(f"/proc/{pid}/fd")), int(memory[1])


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


# --- the load ----------------------------------------------------------------------------------


class Client(threading.Thread):
    """Sends one request at a time, and has the walk judge each result."""

    numbers = itertools.count()

    def __init__(self, walk, app, keeps_alive=False):
        super().__init__(daemon=True)
        self.walk, self.app, self.keeps_alive = walk, app, keeps_alive
        self.random = random.Random(f"{walk.options.seed} {app} {keeps_alive}")
        self.connection = None
        self.connected_at = self.waiting_since = None

    def connect(self):
        is_unix = self.app == "sock"
        address = f"{self.walk.top}/data/sock" if is_unix else ("127.0.0.1", self.walk.ports[self.app])
        while True:  # brood makes clients retry while no worker is expected
            client = socket.socket(socket.AF_UNIX if is_unix else socket.AF_INET)
            client.settimeout(None if is_unix else 2.5)
            try:
                client.connect(address)
                client.settimeout(None)
                return client
            except OSError as error:
                client.close()
                if not isinstance(error, TimeoutError):
                    raise

    def request(self, name):
        if not self.connection:
            self.connected_at = time.time()
            self.connection = self.connect()
        delay = self.random.choice([0, 0, 0, 20, 300])
        mode = "keep-alive" if self.keeps_alive else "close"
        self.connection.sendall(f"GET /{name}/{delay} HTTP/1.1\r\nHost: a\r\nConnection: {mode}\r\n\r\n".encode())
        response = http.client.HTTPResponse(self.connection)
        response.begin()
        return response.read().decode(), response.will_close

    def run(self):
        walk = self.walk
        while not walk.is_over:
            if self.app in walk.quiet:
                self.close()
                time.sleep(0.05)
                continue
            name, begun = f"r{next(self.numbers)}", time.time()
            self.waiting_since = begun
            try:
                answer, must_close = self.request(name)
                walk.judge_answer(self.app, name, self.connected_at, answer)
            except (OSError, http.client.HTTPException) as error:
                must_close = True
                walk.judge_loss(self, name, begun, error)
            self.waiting_since = None
            if must_close:
                self.close()
            rests = self.random.random() < 0.25 and walk.sections[self.app].idle_stop and walk.may_rest
            time.sleep(self.random.uniform(0.8, 4) if rests else self.random.uniform(0, 0.15))

    def close(self):
        if self.connection:
            self.connection.close()
        self.connection = None


# --- the walk ----------------------------------------------------------------------------------


class Stuck(Exception):
    """The model no longer describes the instances, so the walk cannot go on."""


class Walk:
    def __init__(self, options):
        self.options = options
        self.random = random.Random(options.seed)
        self.top = Path(tempfile.mkdtemp(prefix="walk.")).resolve()
        self.env = dict(os.environ, BROOD_RUN_DIR=f"{self.top}/run", BROOD_STATE_DIR=f"{self.top}/state",
                        BROOD_BUG_LOG=f"{self.top}/bugs")
        (self.top / "bugs").touch()
        names = ["web", "nap", "own", "api", "http"]
        self.ports = {n: options.port + i if options.port else free_port() for i, n in enumerate(names)}
        self.sections = {
            "web": Section(),
            "nap": Section(idle_stop=1),
            "own": Section(idle_stop=2),
            "sock": Section(workers=1, idle_stop=2, sandbox=False),
            "solo": Section(workers=1),
            "api": Section(),
        }
        self.first_sections = dict(self.sections)
        self.links, self.model, self.apps, self.masters, self.owners = {}, {}, {}, {}, {}
        self.release_numbers = itertools.count(1)
        self.allowed = {app: [] for app in APPS}  # (since, answers)
        self.excuses = {app: [] for app in APPS}  # until when a worker may have died
        self.answered, self.quiet, self.clients, self.cgroups = set(), set(), [], []
        self.manual_runs, self.master_kills = [], []
        self.counts = collections.Counter()
        self.findings = {}
        self.is_over, self.may_rest = False, True
        self.step_number = 0

    # Reporting

    def say(self, text):
        print(f"{datetime.now().time().isoformat('milliseconds')} {self.step_number:4} {text}", flush=True)

    def find(self, text):
        """Records a finding, unless this step has one that differs only in its numbers."""
        kind = (self.step_number, re.sub(r"\d+", "", text))
        if kind not in self.findings:
            self.findings[kind] = f"step {self.step_number}: {text}"
            self.say(f"FINDING {text}")

    # The oracle for requests

    def allow(self, app, states, more=()):
        self.allowed[app].append((time.time(), {s.version.answer for s in states} | set(more)))

    def judge_answer(self, app, name, begun, answer):
        """An old worker may finish what is on its connections, so begun is when the client connected."""
        self.counts["requests answered"] += 1
        self.answered.add(name)
        for since, answers in reversed(self.allowed[app]):
            if answer in answers:
                return
            if since <= begun:
                break
        self.find(f"{app}: {name} was answered by '{answer}', not by {sorted(self.allowed[app][-1][1])}")

    def judge_loss(self, client, name, begun, error):
        is_excused = any(client.connected_at <= until for until in self.excuses[client.app])
        if self.is_over:
            return
        if is_excused and not isinstance(error, (ConnectionRefusedError, FileNotFoundError)):
            self.counts["requests lost inside a dead worker"] += 1
        else:
            kind = "keep-alive request" if client.keeps_alive else "request"
            self.find(f"{client.app}: {kind} {name} was lost after {time.time() - begun:.3f} s: {error!r}")

    def excuse(self, app):
        self.excuses[app].append(float("inf"))

    # Files

    def link(self, app, kind="good"):
        number = next(self.release_numbers)
        directory = self.top / app / str(number)
        if kind != "missing":
            directory.mkdir(parents=True)
            (directory / "release").write_text(f"{number} {kind}\n")
            for name in ("server.cjs", "server.py"):
                shutil.copy(HERE / f"walk-{name}", directory / name)
        (self.top / app / "next").symlink_to(str(number))
        (self.top / app / "next").rename(self.top / app / "current")
        self.links[app] = (number, kind)

    def on_disk(self, app):
        return Version(*self.links[app], self.sections[app])

    def write_file(self, extra=""):
        text = ""
        for app in IN_FILE:
            section = self.sections[app]
            text += f"[app:{app}]\ncommand = {COMMANDS[app]}\ndirectory = {{top}}/{app}/current\n"
            text += f"workers = {section.workers}\nmax_cpu = {section.max_cpu}%\nready_timeout = 15s\n"
            text += f"idle_stop = {section.idle_stop}s\n" if section.idle_stop else ""
            text += "sandbox = try\nsandbox_write = {top}/data\n" if section.sandbox else ""
            if app in HAS_HEALTH_CHECK:
                text += "ready = http:/health\nprobe = http:/health\nprobe_interval = 1s\nprobe_timeout = 10s\n"
            text += "release = cat release\n" if app == "web" else ""
            text += f"[env:{app}]\nCOLOR = {section.color}\n\n"
        (self.top / "shop.new").write_text((text + REST_OF_FILE + extra).format(top=self.top, **self.ports))
        (self.top / "shop.new").rename(self.top / "shop.conf")

    # Running brood

    def launch(self, command, directory=None):
        directory = str(directory or self.top)
        joins = "".join(f"echo $$ > {group}/master/cgroup.procs; " for group in self.cgroups)
        prefix = ["sh", "-c", joins + 'exec "$@"', "sh"] if joins else []
        command.process = subprocess.Popen(
            prefix + ["brood"] + command.words, env=dict(self.env, PWD=directory), cwd=directory, text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True)
        return command

    def finish(self, command):
        try:
            command.output = command.process.communicate(timeout=DEADLINE_S)[0]
        except subprocess.TimeoutExpired:
            command.process.kill()
            raise Stuck(f"`brood {' '.join(command.words)}` did not return") from None
        command.code = command.process.returncode
        return command

    def brood(self, *words, directory=None):
        return self.finish(self.launch(Command(list(words)), directory))

    def status(self):
        """Returns the apps by name and the masters' pids by instance, or None."""
        apps, masters = {}, {}
        for instance in ("shop", "api"):
            command = self.brood("-i", instance, "status", "--json")
            if command.code not in (0, 1) or '"apps"' not in command.output:
                return None
            master = json.JSONDecoder().raw_decode(command.output[command.output.index("{"):])[0]
            masters[instance] = master["pid"]
            apps.update({app["name"]: app for app in master["apps"]})
        return apps, masters

    def helpers(self, instance, role):
        """Returns the pids of an instance's helper processes, by the start of their command line."""
        pids = [pid for pid, line in descendants().items() if re.match(role, line)]
        return [pid for pid in pids if self.owners.get(pid) == instance]

    def note_owners(self, masters):
        """Remembers whose helper a process is, since a new master is not its parent."""
        instance_of = {pid: name for name, pid in masters.items()}
        for pid in descendants():
            if (parent := parent_of(pid)) in instance_of:
                self.owners[pid] = instance_of[parent]

    # The oracle for processes

    @staticmethod
    def pids_of(app):
        return [slot["worker"]["pid"] for slot in app["slots"] if slot.get("worker")]

    def mismatch(self, app, state):
        """Returns how an app of `brood status` differs from a state of the model, or None."""
        drained = frozenset(slot["slot"] for slot in app["slots"] if slot["drained"])
        answers = [answer_of(pid) for pid in self.pids_of(app)]
        count = 0 if state.stopped or app["state"] == "sleeping" else state.workers - len(drained)
        if state.stopped != (app["state"] == "resting"):
            return f"is {app['state']}"
        if app["state"] == "sleeping" and not state.version.section.idle_stop:
            return "sleeps without idle_stop"
        if not state.stopped and (app["workers"], drained) != (state.workers, state.drained):
            return f"has {app['workers']} slots, drained: {sorted(drained)}"
        if answers != [state.version.answer] * count:
            return f"runs {answers}"
        is_confined = ["unlimited" not in re.search("Max file locks.*|$", read_proc(pid, "limits"))[0]
                       for pid in self.pids_of(app)]
        return None if is_confined == [state.version.section.sandbox] * count else f"is sandboxed: {is_confined}"

    def complaint(self):
        """Returns why the instances are not at rest in a state of the model, or None."""
        reap()
        status = self.status()
        if not status:
            return "a master does not answer"
        apps, self.masters = status
        for name, app in apps.items():
            is_busy = app["rollout"] != "none" or app["leaving"] or app["releasing"]
            is_busy = is_busy or any(s["state"] in ("starting", "backoff") or s.get("next") for s in app["slots"])
            if app["state"] not in SETTLED or is_busy:
                return f"{name} stays {app['state']}, rollout {app['rollout']}, {app['leaving']} leaving"
        fitting = {app: {s for s in self.model[app] if not self.mismatch(apps[app], s)} for app in APPS}
        for app in APPS:
            if not fitting[app]:
                return f"{app} {self.mismatch(apps[app], next(iter(self.model[app])))}; expected {self.model[app]}"
        known = set(self.masters.values()) | {pid for app in apps.values() for pid in self.pids_of(app)}
        others = [line for pid, line in descendants().items()  # brood-httpd has a helper of its own
                  if pid not in known and read_proc(parent_of(pid), "comm").strip() != "brood-httpd"]
        roles = collections.Counter(
            re.sub(r"^(broodd: keeper|broodd: log|broodd: deputy|\S*brood-httpd).*", r"\1", line).split("/")[-1]
            for line in others)
        roles.pop("broodd: deputy", None)
        if roles != {"broodd: keeper": 2, "broodd: log": 2, "brood-httpd": 1}:
            return f"besides masters and workers, these run: {sorted(others)}"
        self.note_owners(self.masters)
        self.model, self.apps = fitting, apps
        return None

    def settle(self):
        begun = time.time()
        while complaint := self.complaint():
            if time.time() > begun + DEADLINE_S:
                raise Stuck(complaint)
            self.may_rest = time.time() < begun + 3  # or some app may always be waking or falling asleep
            time.sleep(0.2)
        self.may_rest, now = True, time.time()
        for app in APPS:
            self.allow(app, self.model[app])
            self.excuses[app] = [min(until, now) for until in self.excuses[app]]
        for client in self.clients:
            if all(not s.stopped and len(s.drained) < s.workers for s in self.model[client.app]):
                self.await_answer(client, now)

    def await_answer(self, client, now):
        for is_last in (False, True):
            deadline = time.time() + DEADLINE_S / 3
            while (client.waiting_since or now) < now and time.time() < deadline:
                time.sleep(0.05)
            if (client.waiting_since or now) >= now:
                return
            state = self.status()[0][client.app]["state"]
            text = f"{client.app} is {state}, and a request gets no answer"
            if is_last or state != "sleeping":
                raise Stuck(text)
            self.find(text)
            self.brood("-i", "shop", "start", client.app)

    # Commands. Each method changes files as an operator would, and returns the command to run.

    @staticmethod
    def command(verb, app, effect, *more, target=None):
        instance = "api" if app == "api" else "shop"
        return Command(["-i", instance, verb, target or app, *more], {app: effect})

    def good_link(self, app):
        if self.links[app][1] != "good":
            self.link(app)

    def bad_link(self, app):
        kinds = ["crash", "crash", "crash", "late", "late", "late", "missing"]
        self.link(app, self.random.choice(kinds + ["sick"] * (app in HAS_HEALTH_CHECK)))

    def reload(self, app, *more):
        return self.command("reload", app, lambda state: reload_to(self.on_disk(app))(state), *more)

    def do_reload(self, app):
        self.link(app)
        return self.reload(app)

    def do_bad_reload(self, app):
        self.bad_link(app)
        return self.reload(app)

    def do_canary(self, app):
        self.link(app)
        return self.reload(app, "--canary", "1", "--hold", "2s")

    def do_bad_canary(self, app):
        self.bad_link(app)
        return self.reload(app, "--canary", "1", "--hold", "2s")

    def do_reload_all(self, _app):
        for app in IN_FILE:
            self.link(app)
        effects = {app: lambda state, app=app: reload_to(self.on_disk(app))(state) for app in IN_FILE}
        return Command(["-i", "shop", "reload"], effects)

    def do_restart(self, app):
        self.link(app)
        version = self.on_disk(app)  # a restart that a stop supersedes fails, but has loaded the release
        return self.command("restart", app, lambda state: [
            (ok, after) for ok in (True, False) for after in started(state, version)])

    def do_rollback(self, app):
        return self.command("rollback", app, roll_back)

    def do_scale(self, app):
        count = 1 if app == "solo" else self.random.randint(1, 3)
        return self.command("scale", app, scale_to(count), str(count))

    def do_stop(self, app):
        return self.command("stop", app, change(stopped=True))

    def do_start(self, app):
        def effect(state):
            anew = [(True, after) for after in started(state, self.on_disk(app))]
            # An app that is up keeps its release, but it may be down because of a kill or a drain.
            return anew if state.stopped else [(True, replace(state, drained=frozenset()))] + anew

        self.good_link(app)
        return self.command("start", app, effect)

    def do_drain(self, app):
        if self.random.random() < 0.3:
            return self.command("drain", app, drain_slots(None))
        return self.command("drain", app, drain_slots([0]), target=f"{app}.0")

    def do_resume(self, app):
        return self.command("resume", app, change(drained=frozenset()))

    def apply(self):
        effects = {app: lambda state, app=app: apply_to(self.on_disk(app))(state) for app in IN_FILE}
        return Command(["apply", "shop.conf"], effects)

    def do_apply(self, app):
        app = app if app in IN_FILE else self.random.choice(IN_FILE)
        edits = {"sandbox": not self.sections[app].sandbox, "max_cpu": self.random.choice([0, 60, 90])}
        if app != "solo":
            edits.update(workers=self.random.randint(1, 3), idle_stop=self.random.randint(0, 2))
        key = self.random.choice(sorted(edits))
        self.sections[app] = replace(self.sections[app], color=self.step_number, **{key: edits[key]})
        self.say(f"edit {app}: {key} = {edits[key]}")
        for each in IN_FILE:
            self.good_link(each)
        self.write_file()
        return self.apply()

    def do_upgrade(self, app):
        return Command(["-i", "api" if app == "api" else "shop", "upgrade"])

    WEIGHTS = {
        "reload": 6, "bad_reload": 6, "canary": 2, "bad_canary": 2, "reload_all": 1, "restart": 2, "rollback": 3,
        "scale": 4, "stop": 1, "start": 1, "drain": 2, "resume": 1, "apply": 4, "upgrade": 3,
    }

    def choose_command(self, app, without=()):
        names = [n for n in self.WEIGHTS if n not in without and n not in self.options.without]
        if any(state.stopped for state in self.model[app]) and "start" in names:
            names = ["start"]
        elif any(state.drained for state in self.model[app]) and self.random.random() < 0.5:
            names = ["resume"]
        name = self.random.choices(names, [self.WEIGHTS[n] for n in names])[0]
        self.counts[f"command {name}"] += 1
        return getattr(self, f"do_{name}")(app)

    # Faults

    def kill(self, app, victims=("worker", "worker", "master", "master", "keeper", "log", "httpd")):
        instance = "api" if app == "api" else "shop"
        victim = self.random.choice([v for v in victims if v not in self.options.without])
        if victim == "worker":
            self.excuse(app)
            pids = [pid for pid in descendants() if read_proc(pid, "comm").strip() in ("node", "python3")
                    and directory_of(pid).startswith(f"{self.top}/{app}/")]
        elif victim == "master":
            pids = [self.masters[instance]]
            self.master_kills.append(time.time())
        else:
            pids = self.helpers(instance, r"\S*brood-httpd" if victim == "httpd" else f"broodd: {victim}")
        chance = self.random.random()
        for pid in sorted(pids)[int(chance * len(pids)):][:1]:
            self.say(f"kill -9 {victim} of {app} ({pid})")
            self.counts[f"killed {victim}"] += 1
            try:
                os.kill(pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
        time.sleep(0.05)

    # Steps

    def perform(self, commands, disturb=None):
        """Runs the commands at once, calls disturb() in the middle, and checks the result."""
        is_calm = len(commands) == 1 and not disturb
        for app in APPS:
            possible = successors(self.model[app], commands, app, False, knows_codes=False)
            is_late = self.links[app][1] == "late" and any(app in c.effects for c in commands)
            self.allow(app, possible | self.model[app], [self.on_disk(app).answer] * is_late)
            if is_late:
                self.excuse(app)
        for command in commands:
            notes = [f"{app}: {self.apps[app]['state']}, link {self.links[app]}" for app in command.effects]
            self.say(f"brood {' '.join(command.words)}" + (f"    [{notes[0]}]" if len(notes) == 1 else ""))
            self.launch(command)
            if command is not commands[-1] or disturb:
                time.sleep(self.random.choice([0, 0.02, 0.1, 0.3, 0.7, 1.3]) * self.random.random())
        if disturb:
            disturb()
        for command in commands:
            self.finish(command)
            self.say(f"  exit {command.code}: {' / '.join(command.output.splitlines()[-2:])[:200]}")
            self.counts[f"exit code {command.code}"] += 1
            if is_calm and command.code != 0 and (not command.effects or command.outcome is None or all(
                    f(state)[0][0] for app, f in command.effects.items() for state in self.model[app])):
                self.find(f"`brood {' '.join(command.words)}` exited {command.code}: {command.output[:300]}")
                is_calm = False
        for app in APPS:
            states = successors(self.model[app], commands, app, is_calm)
            if any(c.words[2:3] == ["rollback"] and app in c.effects for c in commands) and len(commands) > 1:
                states |= self.model[app]  # the rollback may have cancelled the other command
            if not states:
                raise Stuck(f"no state of {app} explains the exit codes; it was {self.model[app]}")
            self.model[app] = states
            if is_calm and commands[0].code == 0:
                self.allow(app, states)
        self.settle()

    def step_command(self, app):
        self.perform([self.choose_command(app)])

    def step_two(self, app):
        # The second command must not change the files under the first one.
        first = self.choose_command(app)
        other = app if self.random.random() < 0.7 else self.random.choice(APPS)
        edits = ["reload", "bad_reload", "canary", "bad_canary", "reload_all", "restart", "apply"]
        without = edits if other in first.effects else ["reload_all", "apply"]
        is_bad = self.links[other][1] != "good"  # a stopped app would take a bad release untested
        commands = [first, self.choose_command(other, without + ["stop", "start"] * is_bad)]
        if first.words[2:3] == ["reload"] and self.random.random() < 0.3:
            commands[1] = Command(first.words, first.effects)
        self.random.shuffle(commands)
        self.perform(commands)

    def step_interrupt(self, app):
        command = self.choose_command(app)
        self.perform([command], lambda: (self.say("Ctrl-C"), command.process.send_signal(signal.SIGINT)))

    def step_kill(self, app):
        self.kill(app)
        self.settle()

    def step_kill_during(self, app):
        self.perform([self.choose_command(app)], lambda: self.kill(app))

    def step_sleep(self, app):
        """Lets an app fall asleep, and runs another step while it has no clients."""
        sleepers = [a for a in SERVERS if all(
            s.version.section.idle_stop and not s.stopped and not s.drained for s in self.model[a])]
        app = self.random.choice(sleepers) if sleepers else None
        if not app:
            return
        self.quiet.add(app)
        deadline = time.time() + DEADLINE_S / 2
        while True:
            time.sleep(0.4)
            self.settle()
            if self.apps[app]["state"] == "sleeping":
                break
            if time.time() > deadline:
                self.find(f"{app} does not fall asleep")
                break
        self.random.choice([self.step_command, self.step_two, self.step_kill, self.step_kill_during])(app)
        self.quiet.clear()

    def step_broken_file(self, _app):
        self.write_file("[app:typo]\nworkers = many\n")
        command = self.brood("apply", "shop.conf")
        self.say(f"brood apply with a wrong file: exit {command.code}")
        if command.code != 78:
            self.find(f"apply of a wrong file exited {command.code}")
        self.write_file()
        self.settle()

    def runs(self):
        path = self.top / "data" / "runs"
        return [line.split() for line in path.read_text().splitlines()] if path.exists() else []

    def step_job(self, _app):
        if not 20 < time.time() % 60 < 45:
            return
        self.link("job")
        before, begun = len(self.runs()), time.time()
        command = self.brood("-i", "shop", "run-now", "job")
        self.say(f"brood run-now job: exit {command.code}")
        self.settle()
        self.manual_runs.append((begun, time.time()))
        if command.code != 0 or [int(number) for _, number in self.runs()[before:]] != [self.links["job"][0]]:
            self.find(f"run-now exited {command.code}, and the runs were {self.runs()[before:]}")

    STEPS = {"command": 10, "two": 5, "interrupt": 2, "kill": 3, "kill_during": 5, "sleep": 3, "broken_file": 0.5,
             "job": 1}

    # The beginning and the end

    def delegate_cgroup(self):
        for root in ("/sys/fs/cgroup", "/sys/fs/cgroup/unified", "/sys/fs/cgroup/cpu"):
            if os.path.exists(f"{root}/cgroup.procs"):
                os.makedirs(f"{root}/brood-walk-{os.getpid()}/master")
                self.cgroups.append(f"{root}/brood-walk-{os.getpid()}")
        os.setxattr(self.cgroups[0], "user.delegate", b"1")

    def begin(self):
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
        if self.options.cgroup:
            self.delegate_cgroup()
        for name in ("run", "data"):
            (self.top / name).mkdir(mode=0o755)
        for app in APPS + ["job"]:
            self.link(app)
        self.write_file()
        api = "start -a api -n 2 -e COLOR=0 --health /health --set sandbox=try --set ready_timeout=15s --"
        for command in (
            self.brood("apply", "shop.conf"),
            self.brood(*api.split(), "python3", "-S", "server.py", str(self.ports["api"]),
                       directory=self.top / "api" / "current"),
        ):
            if command.code != 0:
                raise Stuck(f"could not start: {command.output}")
        self.model = {app: {State(self.on_disk(app), self.sections[app].workers)} for app in APPS}
        self.settle()
        self.clients = [Client(self, app) for app in SERVERS if app not in self.options.without]
        self.clients.append(Client(self, "web", keeps_alive=True))
        for client in self.clients:
            client.start()

    def measure(self):
        """Brings the apps to their first shape, and returns the sizes of the master and the keeper."""
        self.sections = {app: replace(s, idle_stop=0) for app, s in self.first_sections.items()}
        self.write_file()
        for app in IN_FILE:
            if any(state.stopped for state in self.model[app]):
                self.perform([self.do_start(app)])
        self.perform([self.do_reload_all(None)])
        for app in IN_FILE:
            count = self.sections[app].workers
            self.perform([self.command("scale", app, scale_to(count), str(count))])
        pids = {"master": self.masters["shop"], "keeper": self.helpers("shop", "broodd: keeper")[0]}
        samples = [time.sleep(0.3) or {role: size_of(pid) for role, pid in pids.items()} for _ in range(5)]
        sizes = {role: min(sample[role] for sample in samples) for role in pids}
        self.say(f"descriptors and RssAnon in kB: {sizes}")
        self.sections = dict(self.first_sections)
        self.write_file()
        self.perform([self.apply()])
        return sizes

    def check_growth(self, before, after):
        for role in before:
            if after[role][0] > before[role][0] + 8 or after[role][1] > before[role][1] * 1.5 + 512:
                self.find(f"the {role} grew from {before[role]} to {after[role]} (descriptors, kB)")

    def check_job(self, begun, ended):
        times = [float(t) for t, _ in self.runs() if not any(a <= float(t) <= b for a, b in self.manual_runs)]
        for minute in range(int(begun // 60) + 1, int((ended - 15) // 60) + 1):
            count = sum(int(t // 60) == minute for t in times)
            self.counts["scheduled runs"] += count
            may_skip = any(abs(t - minute * 60) < 2 for t in self.master_kills)
            if count > 1 or (count == 0 and not may_skip):
                self.find(f"the job ran {count} times at {time.strftime('%T', time.localtime(minute * 60))}")
        if (self.top / "data" / "doubles").exists():
            self.find(f"solo ran twice at once: {(self.top / 'data' / 'doubles').read_text().split()}")

    def check_logs(self):
        text = "".join(path.read_text(errors="replace") for path in (self.top / "state").rglob("*.log"))
        logged = collections.Counter(re.findall(r"served (r\d+)", text))
        lost, doubled = len(self.answered - set(logged)), sum(count > 1 for count in logged.values())
        self.counts.update({"log lines lost": lost, "log lines doubled": doubled})
        self.counts["stalls logged"] = len(re.findall(r" warn .*(?:not accepting connections|event loop)", text))
        if (lost or doubled) and not (self.counts["killed master"] or self.counts["killed log"]):
            self.find(f"{lost} log lines were lost and {doubled} doubled")
        for line in (self.top / "bugs").read_text().splitlines():
            self.find(f"bug in the master: {line}")

    def end(self):
        self.is_over = True
        for instance in ("shop", "api"):
            try:
                if (command := self.brood("-i", instance, "shutdown")).code != 0:
                    self.find(f"shutdown of {instance} exited {command.code}: {command.output}")
            except Stuck as error:
                self.find(str(error))
        deadline = time.time() + 10
        while descendants() and time.time() < deadline:
            time.sleep(0.1)
        if descendants():
            self.find(f"left after the shutdown: {descendants()}")
        while left := descendants():
            subprocess.run(["kill", "-KILL", *map(str, left)], check=False)
        reap()
        for group in self.cgroups:
            inner = [path for path in Path(group).iterdir() if path.is_dir()]
            if len(inner) > 1:
                self.find(f"cgroups left after the shutdown: {[path.name for path in inner]}")
            for path in inner + [Path(group)]:
                path.rmdir()

    def run(self):
        self.say(f"seed {self.options.seed} in {self.top}")
        try:
            self.begin()
            before, begun = self.measure(), time.time()
            names = [name for name in self.STEPS if name not in self.options.without]
            while time.time() < begun + self.options.minutes * 60:
                self.step_number += 1
                name = self.random.choices(names, [self.STEPS[n] for n in names])[0]
                self.counts[f"step {name}"] += 1
                getattr(self, f"step_{name}")(self.random.choice(APPS))
            self.check_growth(before, self.measure())
            self.check_job(begun, time.time())
        except Stuck as error:
            self.find(str(error))
            for instance in ("shop", "api"):
                print(self.brood("-i", instance, "status", "-v").output, flush=True)
            ports = " or ".join(f"sport = :{port} or dport = :{port}" for port in self.ports.values())
            subprocess.run(f"ss -tanp exclude time-wait '{ports}'", shell=True, check=False)
        finally:
            self.end()
        self.check_logs()
        print(*(f"{count:7} {name}" for name, count in sorted(self.counts.items())), *self.findings.values(), sep="\n")
        print(f"seed {self.options.seed}: {self.step_number} steps, {len(self.findings)} findings"
              + (f"; files kept in {self.top}" if self.findings else ""))
        if not self.findings:
            shutil.rmtree(self.top)
        return 1 if self.findings else 0


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("seed", type=int)
    parser.add_argument("minutes", type=float)
    parser.add_argument("--port", type=int, help="use five ports from this one, instead of any free ones")
    parser.add_argument("--cgroup", action="store_true", help="delegate a cgroup, so that max_cpu is enforced (root)")
    parser.add_argument("--without", default=[], type=lambda text: text.split(","), metavar="NAME,...",
                        help="leave out steps, commands, victims or an app's client; `master,upgrade` keeps one master")
    signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job would pass on "ignored"
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    return Walk(parser.parse_args()).run()


if __name__ == "__main__":
    sys.exit(main())
