"""Takes the steps, has the oracle check each, and saves the evidence of violations."""

import contextlib
import math
import os
import shutil
import time
import traceback
from concurrent.futures import ThreadPoolExecutor

from built import BuiltProject
from during import During
from excuses import Excuse
from faults import Faults
from model import CHANGERS, Model, Right
from oracle import Oracle
from project import APPS, Project, Version
from system import pids_of, read, until


class Walk:
    def __init__(self, project: Project, init: int) -> None:
        self.project, self.ledger = project, project.ledger
        self.model = Model(project, init)
        self.oracle = Oracle(self.model)
        self.steps: list[str] = []
        self.reported = 0

    def begin(self) -> bool:
        self.project.add_release("good")
        self.project.write_conf()
        if not self.deploy_afresh():
            return False
        # With systemd, `enable` would install a unit. Without it, it only marks the instance.
        self.model.is_enabled = not os.path.exists("/run/systemd/system") and self.project.brood("enable")[0] == 0
        web = next(app for app in self.model.status["apps"] if app["name"] == "web")
        self.model.is_steered = web["listeners"][0]["shape"] == "steered"
        self.oracle.check_growth()
        return True

    def deploy_afresh(self) -> bool:
        """Brings the project to what is on disk, whatever it was doing."""
        self.model.begin_step(["first deploy"], [])
        self.model.step.touched.add("master")
        self.model.workers, self.model.previous = {}, None
        right = self.model.step.may_run = {app: {self.model.on_disk(app)} for app in APPS}
        if self.project.brood("deploy")[0] or not (settled := self.oracle.settle(right)):
            return False
        self.model.accept(*settled)
        self.follow_live_release()
        return True

    def follow_live_release(self) -> None:
        if not isinstance(self.project, BuiltProject):
            return
        live, link = str(self.model.status["directory"]), self.project.store / "current"
        if not until(lambda: str(link.resolve()) == live):
            self.ledger.complain("state", f"{live} is live, but `current` leads to {link.resolve()}")
        if fault := self.project.find_lost_save(pids_of("single", self.model.processes())):
            self.ledger.complain("state", fault)
        self.project.check_out_live(live)

    def act(self, words: list[str], other: list[str]) -> Right:
        self.ledger.totals["Actions"][words[0]] += 1
        try:
            action = getattr(During(self.model, "".join(other[:1])), "do_" + words[0].replace("-", "_"))
            return action(*words[1:]) or {}
        except Exception:  # such as a member missing from the JSON; the evidence must still be saved
            self.ledger.complain("script", traceback.format_exc())
            return {}

    def take(self, text: str) -> bool:
        """Returns whether the project has come to rest in a right state."""
        model, began = self.model, time.time()
        self.steps.append(text)
        self.ledger.record(f"=== {len(self.steps)}: {text}")
        first, _, rest = (part.split() for part in text.removeprefix("asleep ").partition("+"))
        if text.startswith("asleep "):
            model.visitors.open.discard("nap")
            if not until(lambda: not pids_of("nap", model.processes()), pause=0.5):
                self.ledger.complain("state", "nap does not fall asleep")
        model.begin_step(first, second := rest[1:])
        with ThreadPoolExecutor(1) as pool:
            future = pool.submit(self.act, first, second)
            time.sleep(float(rest[0]) if rest else 0)
            later = self.act(second, first) if second else {}
        right = self.combine(future.result(), later)
        if model.step.must_deploy_again:
            until(lambda: self.project.query("status"))
            right = Faults(model, "deploy").roll_out(["deploy"], APPS)
        if settled := self.oracle.settle(right | model.step.certain):
            state, found = settled
            self.oracle.check_bystanders(found)
            # A restart or a refused deploy leaves the way back as it was.
            is_race = {first[0], "".join(second[:1])} <= CHANGERS
            if state != model.state or is_race:
                model.previous, model.is_previous_pruned = None if is_race else model.step.undone, False
            for app in APPS:
                if model.state[app] and not state[app]:
                    self.ledger.open(Excuse.STOPPED_APP, app, before_s=time.time() - began)
                for window in self.ledger.overlapping(math.inf, math.inf, app, Excuse.STOPPED_APP):
                    window.ended = time.time() if state[app] else math.inf
            if first[0] != "edit":
                self.follow_live_release()
            model.accept(state, found)
            if text == "baseline":
                self.oracle.check_growth()
        if None in right["extra"] and (first[0] != "stop" or second):
            self.ledger.open(Excuse.REMOVED_APP, "extra", before_s=time.time() - began, after_s=0)
        for action in model.step.afterward:
            action()
        self.oracle.check_records()
        if time.time() > model.logs.audited + 30:
            model.logs.audit(model.processes())
        return bool(settled)

    def combine(self, first: Right, second: Right) -> Right:
        model, step = self.model, self.model.step
        right = {app: {model.state[app]} for app in APPS} | first
        if not (step.second and {step.first[0], step.second[0]} <= CHANGERS):
            return right | second
        model.workers.clear()
        for app in APPS:  # the order is not known, so releases and settings may combine
            versions = right[app] | second.get(app, set()) | {model.state[app]}
            right[app] = versions | {Version(a.release, b.settings) for a in versions for b in versions if a and b}
            model.served[app] |= right[app] - {None}
            step.may_run[app] |= right[app]
        return right

    def repair(self) -> bool:
        """Gets the project going again after a step that did not end in a right state."""
        self.project.add_release("good")
        self.act(["reboot", "hard", "new"], ["deploy"])
        for app in APPS:
            self.model.step.may_run[app] |= self.model.served[app] | {self.model.on_disk(app)}
        is_repaired = self.deploy_afresh()
        self.oracle.check_records()
        return is_repaired

    def end(self) -> None:
        self.ledger.record("=== the end")
        self.model.begin_step(["the end"], [])
        self.model.visitors.open = set()
        until(lambda: not any(self.model.state[r.app] for r in list(self.model.visitors.waiting.values())))
        self.oracle.check_records()
        Faults(self.model).shut_down()
        self.model.logs.audit((), grace_s=0)

    def report(self) -> bool:
        """Prints the new violations, saves their evidence, and returns whether there were any."""
        top, news = self.project.top, self.ledger.violations[self.reported:]
        if not news:
            return False
        self.reported = len(self.ledger.violations)
        (evidence := top / f"violation-{self.reported}").mkdir()
        for words in "status --json", "why", "history", "events":
            (evidence / words.split()[0]).write_text(self.project.brood(*words.split(), quiet=True)[1])
        (evidence / "processes").write_text("".join(f"{process}\n" for process in self.model.processes().values()))
        for path in *(top / "state").glob("*.*"), *(top / "logs").iterdir(), self.project.cwd() / "brood.conf":
            with contextlib.suppress(OSError):  # it was rotated meanwhile
                shutil.copy(path, evidence)
        print(*(f"VIOLATION in step {len(self.steps)}, {text}" for text in news), f"Evidence: {evidence}",
              f"The last steps: --replay '{'; '.join(self.steps[-8:])}'",
              "===" + read(top / "notes/transcript").rpartition(" ===")[2], sep="\n", flush=True)
        return True
