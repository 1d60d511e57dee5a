"""The checks after each step. A violation begins with the name of the promise that it breaks:

exit      0 means that the new release serves. A broken release is refused, and a good one is not.
state     Every app runs the release and settings that it should. Workers that a step does not concern stay.
request   None is lost, or answered by the wrong release.
status    Status, history and the status page agree with the real processes. brood's helpers never die by themselves.
single    There are never two copies.
cron      The job runs once a minute.
log       No line is lost or doubled.
leftover  No process, socket or file is left behind.
growth    The master's memory, descriptors and files stay flat.
"""

import os
import re
import time
from pathlib import Path

from excuses import Excuse
from model import Model, Right, State
from project import APPS, Json, Version, is_free
from system import PATIENCE_S, TITLES, Processes, clock, pids_of, read

# The history, the events and each app's recent lines are bounded, but take a while to fill.
ROOM = {"master kB": 4096, "keeper kB": 1024, "httpd kB": 4096, "master fds": 16, "keeper fds": 16, "httpd fds": 10,
        "state files": 1, "state bytes": 100000, "run files": 2, "socket files": 0}
HELPERS = {"writer": [4, 5, 6], "deputy": [0, 1]}  # how many may run, if not exactly one


class Unsettled(Exception):
    """The project is not at rest in a right state. The arguments are the promise and the details."""


class Oracle:
    def __init__(self, model: Model) -> None:
        self.model, self.project, self.ledger = model, model.project, model.project.ledger
        self.unstarted: dict[int, float] = {}  # children of killed masters, and when each was first seen
        self.stale_sockets: set[str] = set()
        self.sizes: list[dict[str, int]] = []
        self.entries_checked, self.bugs_checked, self.minute_checked = 0, 0, 0.0

    def settle(self, right: Right) -> tuple[State, Processes] | None:
        """Waits until the project is at rest in a right state, and returns what runs."""
        deadline, calm = time.monotonic() + PATIENCE_S, 0
        while True:
            try:
                state, found = self.observe()
                self.compare(state, found, right)
                if (calm := calm + 1) >= (3 if self.model.step.second else 1):  # a queued operation may follow
                    return state, found
            except Unsettled as problem:
                if time.monotonic() > deadline:
                    self.ledger.complain(*problem.args)
                    return None
                calm = 0
            time.sleep(0.1 if calm else 0.5)

    def observe(self) -> tuple[State, Processes]:
        if not (status := self.project.query("status")):
            raise Unsettled("status", "no master answers")
        apps = {app["name"]: app for app in status["apps"]}
        for name, app in apps.items():
            is_waiting = app["waits_for"] and app["state"] != "resting"
            if app["rollout"] != "none" or app["releasing"] or app["leaving"] or is_waiting:
                raise Unsettled("state", f"{name} is still busy: {app['state']}, rollout {app['rollout']}")
        if apps["nap"]["state"] == "sleeping":
            self.model.visitors.visit("nap")
            raise Unsettled("state", "nap does not wake up")
        found = self.model.processes()
        orphans = [pid for pid in pids_of("deputy", found) if found[pid].parent != status["pid"]]
        for pid in {*pids_of("master", found), *orphans} - {status["pid"]}:
            if pid not in self.unstarted and "master" in self.model.step.touched:
                self.unstarted[pid] = time.time()
                self.ledger.excuse("processes", Excuse.UNSTARTED_CHILD)
            if time.time() < self.unstarted.get(pid, 0) + 130:
                del found[pid]
        for p in found.values():
            is_stranger = not p.app and not any(title in p.title for title in TITLES.values())
            if is_stranger or p.state in "ZT" or p.app in ("migrate", "cron") or p.pid in self.model.step.doomed:
                raise Unsettled("leftover", f"still there: {p}")
        state = {name: self.version_of(name, apps.get(name, {}), found) for name in (*APPS, "db")}
        if not state.pop("db"):
            raise Unsettled("state", "the database is down")
        self.check_helpers(found)
        if "extra" not in apps and not is_free(self.project.address["extra"]):
            raise Unsettled("leftover", "the port of a removed app is still open")
        if (answer := self.model.visitors.page("/readyz")) != "200":
            raise Unsettled("status", f"all is ready, but /readyz says {answer}")
        self.model.status = status
        return state, found

    def version_of(self, name: str, app: Json, found: Processes) -> Version | None:
        """Returns what an app really runs, provided that its status agrees."""
        pids, project = pids_of(name, found), self.project
        if (listed := sorted(slot["worker"]["pid"] for slot in app.get("slots", []) if slot["worker"])) != pids:
            raise Unsettled("status", f"{name}: status lists {listed}, but {pids} run")
        if not pids and app.get("state", "resting") == "resting":
            return None
        if app["state"] != "ready" or not app["ready"] == app["workers"] == len(pids):
            raise Unsettled("state", f"{name} is {app['state']}, {app['ready']}/{app['workers']}")
        started = {entry.pid: entry.version for entry in project.journal() if entry.pid in pids and entry.app == name}
        if len(started) != len(pids) or len(set(started.values())) != 1:
            raise Unsettled("state", f"{name} has the workers {pids}, which run {started}")
        version = started[pids[0]]
        if name == "db":
            return version
        if not project.holds(app["release"], version.release) or app.get("other_release"):
            raise Unsettled("status", f"{name}: status says {app['release']}, but {version} runs")
        if app.get("rejected_release") == app["release"]:
            raise Unsettled("status", f"{name} runs a release that status calls rejected")
        for pid in pids:  # the sandbox marks its processes with this limit
            is_marked = not re.search(r"Max file locks +unlimited", read(f"/proc/{pid}/limits"))
            if is_marked != project.is_sandboxed(name, version.settings):
                raise Unsettled("state", f"{pid} of {name} is {'' if is_marked else 'not '}sandboxed")
        return version

    def check_helpers(self, found: Processes) -> None:
        for name in TITLES:
            titles = [found[pid].title for pid in pids_of(name, found)]
            if len(titles) not in HELPERS.get(name, [1]) or len(set(titles)) != len(titles):
                raise Unsettled("leftover", f"the processes of the kind {name} are {titles}")
        if sum(TITLES["httpd"] in process.title for process in found.values()) > 2:
            raise Unsettled("leftover", "the status page has more than two processes")
        files = {path.name for path in (self.project.top / "run/n").glob("*") if path.suffix != ".m"}
        self.stale_sockets &= files
        if surplus := files - self.stale_sockets - {Path(process.notify_socket).name for process in found.values()}:
            if "master" not in self.model.step.touched:
                raise Unsettled("leftover", f"in the run directory: {sorted(surplus)}")
            self.stale_sockets |= surplus
            self.ledger.excuse("files", Excuse.STALE_SOCKET, len(surplus))

    def compare(self, state: State, found: Processes, right: Right) -> None:
        model, step, link = self.model, self.model.step, self.project.link
        for name, version in state.items():
            if version not in right[name]:
                raise Unsettled("state", f"{name} runs {version}, not {right[name]}")
            if version and (count := len(pids_of(name, found))) != model.workers.get(name, count):
                raise Unsettled("state", f"{name} has {count} workers, not {model.workers[name]}")
        is_whole = not step.either or any(all(state[app] in outcome[app] for app in outcome) for outcome in step.either)
        if not is_whole or (step.is_one_release and len({v.release for v in state.values() if v}) > 1):
            raise Unsettled("state", f"a deploy was neither done nor undone: {state}")
        is_refused = step.first[0] == "deploy" and not step.second and link in model.rejected
        if is_refused and self.project.layout not in ("no-link", "built"):
            for app in [app for app in model.status["apps"] if self.project.breaks(link, app["name"])]:
                if state[app["name"]] and app.get("rejected_release") != str(self.project.directory(link)):
                    raise Unsettled("status", f"status does not say that release {link} was rejected")

    def check_bystanders(self, found: Processes) -> None:
        for name in {*APPS, *TITLES, "db"} - self.model.step.touched:
            if ended := set(pids_of(name, self.model.found)) - set(found):
                self.ledger.complain("status" if name in TITLES else "state", f"{name}: {ended} ended for no reason")

    def check_records(self) -> None:
        """Checks what the visitors, the programs and the master's self-check have recorded since the last call."""
        model, entries = self.model, self.project.journal()
        model.visitors.judge(model.may_run, model.is_steered)
        for entry in entries[self.entries_checked:]:
            if entry.what == "double":
                self.ledger.complain("single", f"{entry.pid} started at {clock(entry.moment)}, beside another copy")
            elif entry.app in APPS and not model.may_run(entry.app, entry.version):
                self.ledger.complain("state", f"{entry.app} started with {entry.version}, which nothing asked for")
        self.entries_checked, self.minute_checked = len(entries), self.minute_checked or time.time() // 60 * 60
        runs = [entry.moment for entry in entries if entry.app == "cron" and entry.moment not in model.manual_runs]
        while (minute := self.minute_checked + 60) + 60 < time.time():
            self.minute_checked, count = minute, sum(minute <= moment < minute + 60 for moment in runs)
            self.ledger.totals["Cron job"]["runs"] += count
            if count == 0 and self.ledger.overlapping(minute, minute, "", Excuse.MISSED_RUN):
                self.ledger.excuse("cron runs", Excuse.MISSED_RUN)
            elif count != 1:
                self.ledger.complain("cron", f"{count} runs for {clock(minute)}")
        if bugs := read(self.project.top / "notes/bugs")[self.bugs_checked:]:
            self.bugs_checked += len(bugs)
            self.ledger.complain("status", f"the master's self-check: {bugs[:500]}")

    def check_growth(self) -> None:
        top, size = self.project.top, {}
        for name in "master", "keeper", "httpd":
            pid = pids_of(name, self.model.found)[0]
            if "libasan" not in read(f"/proc/{pid}/maps"):  # AddressSanitizer holds on to freed memory
                size[f"{name} kB"] = int(re.findall(r"RssAnon:\s+(\d+)", read(f"/proc/{pid}/status"))[0])
            if os.access(f"/proc/{pid}/fd", os.R_OK):
                size[f"{name} fds"] = len(os.listdir(f"/proc/{pid}/fd"))
        saved = [path.stat().st_size for path in (top / "state").rglob("*") if path.is_file() and not re.search(
            r"\.log|\.(tmp|new)", path.name)]
        run_files = [path for path in (top / "run").rglob("*")
                     if not path.is_dir() and path.name.removesuffix(".m") not in self.stale_sockets]
        self.sizes.append(size := size | {"state files": len(saved), "state bytes": sum(saved),
                                          "run files": len(run_files), "socket files": len(os.listdir(top / "shared"))})
        self.ledger.record(f"sizes: {size}")
        for key, first in self.sizes[0].items():
            if size[key] > first + ROOM[key]:
                self.ledger.complain("growth", f"{key} grew from {first} to {size[key]}")
