"""The steps in which the operator gives a command.

A method do_NAME takes the words of its step. It judges the exit code, and returns the versions that are right
afterward, for each app that it may have changed. It does nothing if the step does not apply now.
"""

import os
import re
import shutil
import signal
import time
from pathlib import Path
from typing import Iterable

from built import BuiltProject
from excuses import Excuse
from model import CHANGERS, Model, Right
from project import APPS, SERVERS, WORKERS, Version
from system import kill, pids_of, read, until

KERNEL = tuple(map(int, re.findall(r"\d+", os.uname().release)[:2]))


class Commands:
    def __init__(self, model: Model, other: str = "") -> None:
        """`other` is the name of what else happens in this step."""
        self.model, self.step, self.other, self.state = model, model.step, other, model.state
        self.project, self.ledger = model.project, model.project.ledger
        self.is_in_place = model.project.layout == "in-place"

    def find_excuse(self, code: int, words: Iterable[str]) -> Excuse | None:
        """Returns why a command with nothing wrong in it may have exited with this code."""
        if code == -signal.SIGINT and self.other in ("ctrl-c", "reboot"):
            return Excuse.INTERRUPTED
        if code == 69 and self.other in ("kill-master", "upgrade", "reboot"):
            return Excuse.LOST_CLIENT
        if code == 75 and self.other:
            return Excuse.BUSY_MASTER
        if code == 1 and self.other == "scale" and "--canary" in words:
            return Excuse.SCALED_CANARY
        if code == 1 and self.other in ("crash", "hang", "kill"):
            return Excuse.NEW_WORKER_DIED
        if code == 1 and self.other == "kill-master" and KERNEL < (6, 15):
            return Excuse.UNKNOWN_EXIT_STATUS
        if code == 1 and self.other in ("stop", "rollback", "reboot"):
            return Excuse.OVERRULED
        is_queued = self.step.first == self.step.second == ["deploy", "good"]  # the second waits for the first
        return Excuse.SUPERSEDED if code == 1 and self.other in CHANGERS and not is_queued else None

    def run(self, *words: str, may_fail: bool = False) -> int:
        """Runs a command, and returns its exit code. If it is alone, it must add one true entry to the history."""
        is_recorded = not self.other and words[0] in ("deploy", "reload", "restart", "rollback", "apply")
        last = max(e["id"] for e in self.project.query("history")["history"]) if is_recorded else 0
        command = "deploy" if words == ("apply",) and self.project.needs_build() else words[0]
        code = self.project.brood(*words)[0]
        if code and not (may_fail and code in (1, 78)):
            if excuse := self.find_excuse(code, words):
                self.ledger.excuse("exit codes", excuse)
            else:
                self.ledger.complain("exit", f"`{' '.join(words)}` exited {code}")
        if is_recorded and (code in (0, 1) or (code, self.project.layout) == (78, "built")):
            new = [e for e in self.project.query("history")["history"] if e["id"] > last]
            wanted = {"command": command, "uid": os.getuid(), "outcome": "failed" if code else "ok"}
            if words == ("deploy",) and not self.project.has_typo:
                wanted |= self.project.history_of_deploy()
            if len(new) != 1 or new[0] | wanted != new[0] or ("cause" in new[0]) != bool(code):
                self.ledger.complain("status", f"the history gained {new}, not {wanted}")
        return code

    def has_started(self, since: float, release: int) -> bool:
        return any(e.app not in ("cron", "nap") and e.version.release == release for e in self.project.journal(since))

    def roll_out(self, words: list[str], apps: Iterable[str], is_atomic: bool = True) -> Right:
        """Runs a command that brings the apps to what is on disk. `hup` stands for that signal."""
        model, project, step, began, link = self.model, self.project, self.step, time.time(), self.project.link
        old: Right = {app: {self.state[app]} for app in apps}
        new: Right = {app: {model.on_disk(app)} for app in old}
        broken = [app for app in old if model.on_disk(app) and project.breaks(link, app)]
        is_migration_apart = project.kinds[link] == "migration" and project.has_migration_app
        if is_migration_apart:
            broken = ["migrate"] if len(words) == 1 else []
        must_fail = bool(broken) or project.has_typo
        partly = {app: old[app] | (set() if app in broken else new[app]) for app in old}
        step.touched |= {*old, "writer"}
        for app in old:
            step.may_run[app] |= new[app]
            if project.workers[app] != model.applied_workers.get(app):
                model.workers.pop(app, None)
        if words == ["hup"]:
            self.ledger.record("kill -HUP the master")
            kill(model.status["pid"], signal.SIGHUP)
            until(lambda: self.has_started(began, link), 2 if project.has_typo else 15)
            code = None
        else:
            code = self.run(*words, may_fail=must_fail or is_migration_apart and "web" in old)
        if code == 0 and must_fail and self.other not in ("deploy", "reboot"):
            self.ledger.complain("exit", f"{words} exited 0, although {broken or 'brood.conf'} is broken")
        if self.other in CHANGERS:
            self.judge_race(words, code, link, must_fail, old, new)
            return partly
        if code == 0:
            for app in [app for app in SERVERS if app in old and model.on_disk(app)] * 2:
                if (answer := model.visitors.visit(app).version) and answer not in new[app]:
                    self.ledger.complain("exit", f"after exit 0, {app} answers with {answer}, not {new[app]}")
            return new
        step.must_deploy_again = self.is_in_place and not must_fail  # there is no old code to return to
        if code in (None, 69, -signal.SIGINT) and not must_fail:  # the master goes on, if the command has reached it
            may_fail = is_migration_apart or self.find_excuse(1, words) or (code is None and self.other)
            if self.has_started(began, link) and not may_fail:
                return new
            step.either = [old, new] if is_atomic else []
            return partly
        if code == 1 and words == ["deploy"] and broken and not self.other and not self.is_in_place:
            model.rejected.add(link)
        return old if is_atomic else partly

    def judge_race(self, words: list[str], code: int | None, link: int, is_bad: bool, old: Right, new: Right) -> None:
        """Notes what is certain even though two commands have changed the project at once."""
        step, first, second = self.step, self.step.first, self.step.second
        if code == 0 and link == self.project.link and self.other not in ("rollback", "stop", "reboot"):
            step.certain |= new
        elif words == ["deploy"] and code in (0, 1) and first[0] == "deploy" and second[-1] in APPS:
            step.certain |= {app: (old if code else new)[app] for app in old if app not in (second[-1], "extra")}
            if code and not is_bad and second[0] in ("reload", "restart"):
                self.ledger.complain("exit", f"a good deploy failed because of {second}")
        if first[0] == "deploy" and re.fullmatch("deploy.*|reboot.*|rollback|hup|reload", " ".join(second)):
            step.is_one_release = len({version.release for version in self.state.values() if version}) == 1

    def roll_out_one(self, verb: str, app: str) -> Right:
        """Reading the file also starts an app that was added to it."""
        extra = {None, self.model.on_disk("extra")} if app != "extra" and not self.state["extra"] else set()
        self.step.may_run["extra"] |= extra
        return self.roll_out([verb, app], [app], verb != "start") | ({"extra": extra} if extra else {})

    def unstopped(self) -> list[str]:
        known = {app["name"] for app in self.model.status["apps"]}
        return [app for app in APPS if self.state[app] or (app not in known and app in self.project.apps())]

    def avoid_bad_release(self) -> None:
        if self.project.kinds[self.project.link] != "good":
            self.model.link_back()

    def do_deploy(self, kind: str = "good", keep: str = "") -> Right:
        """`again` deploys the same release, and `old` any that is on disk. `keep` leaves the link on a refused one."""
        model, project, began = self.model, self.project, time.time()
        if kind == "old":
            project.move_link(model.dice.choice([n for n in project.kinds if project.directory(n).exists()]))
        elif kind != "again":
            project.add_release(kind)
        release, is_new = project.link, kind not in ("old", "again")
        right = self.roll_out(["deploy"], APPS)
        entries = [e for e in project.journal(began) if e.version.release == release and e.app != "cron"]
        if not self.other and (runs := sum((e.what, e.app) == ("start", "migrate") for e in entries)) != 1:
            self.ledger.complain("state", f"the deploy ran its migration {runs} times")
        if is_new and self.other not in CHANGERS and not self.step.must_deploy_again:
            migrated = min((e.moment for e in entries if e.what == "migrated"), default=time.time())
            for entry in [e for e in entries if e.app in APPS and e.moment < migrated][:1]:
                if self.is_in_place and (self.other or entry.app == "nap"):
                    self.ledger.excuse("starts", Excuse.NEW_FILES)
                else:
                    self.ledger.complain("state", f"{entry.app} started before its migration had succeeded")
            self.step.undone = self.state if project.kinds[release] == "good" else None
        if self.is_in_place and project.kinds[release] != "good":  # Excuse.NEW_FILES: nap may wake at any time
            right["nap"] = {self.state["nap"], (nap := self.state["nap"]) and Version(release, nap.settings)}
            self.step.may_run["nap"] |= right["nap"]
            return right

        def link_back() -> None:
            is_serving = (version := model.state["web"]) and version.release == release
            if project.link == release and not is_serving and not (keep and release in model.rejected):
                model.link_back()
        self.step.afterward.append(link_back)
        return right

    def do_canary(self, app: str, kind: str = "good") -> Right:
        if not self.state[app] or self.project.has_extra != bool(self.state["extra"]):
            return {}
        self.project.add_release(kind)
        self.step.afterward.append(self.avoid_bad_release)
        return self.roll_out(["deploy", app, "--canary", "1", "--hold", "2s"], [app])

    def do_reload(self, app: str = "") -> Right:
        if not app:
            return self.roll_out(["reload"], self.unstopped())
        return self.roll_out_one("reload", app) if self.state[app] and self.model.on_disk(app) else {}

    def do_hup(self) -> Right:
        return self.roll_out(["hup"], self.unstopped())

    def do_apply(self) -> Right:
        if any(v and v.release != self.project.link for v in self.state.values()):
            self.project.add_release("good")  # apply would skip a release that was rejected
        if self.project.needs_build():
            return self.roll_out(["apply"], APPS)
        right = self.roll_out(["apply"], self.unstopped())
        if not self.other:
            self.step.touched -= {app for app in right if app != "nap" and right[app] == {self.state[app]}}
        return right

    def do_restart(self, app: str = "") -> Right:
        if app:
            return self.roll_out_one("restart", app) if self.state[app] and self.model.on_disk(app) else {}
        self.avoid_bad_release()
        self.step.touched.add("db")
        right = self.roll_out(["restart"], APPS, is_atomic=False)
        return right | ({} if self.project.has_extra else {"extra": {self.state["extra"], None}})

    def roll_back_built(self, project: BuiltProject) -> Right:
        if not (previous := project.find_previous()):
            if self.project.brood("rollback")[0] == 0:
                self.ledger.complain("exit", "a rollback without an earlier release exited 0")
            return {}
        began = time.time()
        project.expect(previous)
        self.model.workers.clear()
        right = self.roll_out(["rollback"], APPS)
        if any(entry.app == "migrate" for entry in project.journal(began)):
            self.ledger.complain("state", "a rollback ran the migration")
        return right

    def do_rollback(self, app: str = "", keep: str = "") -> Right:
        """`all` is the same as no app. `keep` leaves the link on the release that was rolled back."""
        model, previous, app = self.model, self.model.previous, app.removeprefix("all")
        if isinstance(self.project, BuiltProject):
            return self.roll_back_built(self.project)
        if app and not self.state[app]:
            return {}
        loose = {a: model.served[a] | ({None} if not app and a in model.ever_stopped else set())
                 for a in ([app] if app else APPS)}
        if self.is_in_place:  # only the settings return
            loose = {a: {v and Version(self.project.link, v.settings) for v in loose[a]} for a in loose}
        for name in loose:
            model.workers.pop(name, None)
            self.step.may_run[name] |= loose[name]
        self.step.touched |= {*loose, "writer"}
        if self.is_in_place or not previous or any(bool(previous[a]) != bool(self.state[a]) for a in APPS):
            previous = None
        last = (self.project.query("history").get("history") or [{}])[-1]
        is_rejected = any(a.get("rejected_release") for a in model.status["apps"])
        is_after_failure = last.get("outcome") == "failed" or is_rejected
        code = self.run("rollback", *app.split(), may_fail=not previous or model.is_previous_pruned or is_after_failure)
        if code == 0 and not app and not self.other and self.project.breaks(self.project.link, "web") and (
                self.project.link in model.rejected and self.project.layout == "link"):
            self.ledger.complain("exit", "a rollback after a refused deploy exited 0")
        if not keep and (self.project.layout != "link" or model.dice.random() < 0.7):
            self.step.afterward.append(model.link_back)
        if self.other in CHANGERS or (self.other and code):
            return loose
        if code or not previous:
            return {} if code else loose
        if model.is_previous_pruned:
            self.ledger.complain("exit", "a rollback to a deleted release exited 0")
        if not app:
            self.step.undone = self.state  # a second rollback undoes the first
            model.rejected |= {version.release for version in [self.state["web"]] if version}
        return {name: {previous[name]} for name in loose}

    def do_scale(self, app: str, number: str) -> None:
        if self.state[app]:
            self.step.touched.add(app)
            self.model.workers.pop(app, None)
            if self.run("scale", app, number) == 0 and self.other not in CHANGERS:
                self.model.workers[app] = int(number)

    def do_stop(self, app: str) -> Right:
        if not self.state[app]:
            return {}
        self.step.touched.add(app)
        self.model.ever_stopped.add(app)
        self.model.visitors.open.discard(app)
        is_certain = self.run("stop", app) == 0 and self.other not in CHANGERS
        return {app: {None} if is_certain else {None, self.state[app]}}

    def do_start(self, app: str) -> Right:
        if self.state[app] or not self.model.on_disk(app) or app in self.unstopped():
            return {}
        self.avoid_bad_release()
        self.model.workers.pop(app, None)
        return self.roll_out_one("start", app)

    def do_pause(self, app: str, seconds: str) -> Right:
        """Stops and starts an app. Its visitors are refused meanwhile."""
        if app != "db" and not (self.state[app] and self.model.on_disk(app)):
            return {}
        self.avoid_bad_release()
        self.step.touched.add(app)
        self.ledger.open(Excuse.STOPPED_APP, app)
        self.run("stop", app)
        if left := pids_of(app, self.model.processes()):
            self.ledger.complain("exit", f"stop exited 0, but {app} still has {left}")
        time.sleep(float(seconds))
        return self.do_deploy() if app == "db" else self.roll_out_one("start", app)

    def do_drain(self, target: str, meanwhile: str = "") -> None:
        """Empties an app or one slot, which must stay empty until `resume`, even if the master is upgraded."""
        if self.state[app := target.partition(".")[0]]:
            self.step.touched.add(app)
            self.run("drain", target)
            if meanwhile:
                self.do_upgrade()
            wanted = 0 if target == app else self.model.workers[app] - 1
            if not until(lambda: len(pids_of(app, self.model.processes())) == wanted):
                self.ledger.complain("state", f"after a drain of {target}, {app} does not have {wanted} workers")
            self.run("resume", target)

    def do_edit(self, what: str, app: str = "", number: str = "") -> Right:
        """Changes brood.conf for a later command. A typo is tried and corrected at once."""
        project, right = self.project, {}
        if what == "extra":
            project.has_extra = not project.has_extra
        elif what == "typo":
            project.has_typo = True
            project.write_conf()
            verbs = ("deploy", "apply") if project.layout == "built" else ("deploy", "reload", "apply")
            right = self.roll_out([self.model.dice.choice(verbs)], self.unstopped())
            project.has_typo = False
        elif what == "log":
            project.jobs_log, app = "jobs2.log" if project.jobs_log == "jobs.log" else "jobs.log", "jobs"
        elif what == "workers":
            project.workers[app] = int(number)
        if app:
            project.settings[app] += 1
        project.write_conf()
        return right

    def do_baseline(self) -> Right:
        """Returns to the first configuration, so that the oracle can compare the master's size."""
        project = self.project
        for app in APPS:  # odd settings have no sandbox
            project.settings[app] = (project.settings[app] + (project.workers[app] != WORKERS[app])) | 1
        project.has_extra, project.workers = False, dict(WORKERS)
        project.write_conf()
        right, self.step.undone = self.do_deploy(), None
        for app in "web", "site", "sock", "jobs":
            if self.run("scale", app, str(WORKERS[app])) == 0:
                self.model.workers[app] = WORKERS[app]
        return right

    def do_upgrade(self) -> None:
        self.step.touched |= {"keeper", "writer", "httpd"}
        self.run("upgrade")

    def do_run_now(self) -> None:
        if 20 < (began := time.time()) % 60 < 45:  # away from the scheduled runs
            self.run("run-now", "cron")
            runs = until(lambda: [e for e in self.project.journal(began) if e.app == "cron"])
            self.model.manual_runs += [run.moment for run in runs[:1]]
            releases = {version.release for version in self.state.values() if version}
            is_certain = self.model.previous and self.project.link in releases | self.model.rejected
            if not runs or (is_certain and {runs[0].version.release} != releases):
                self.ledger.complain("cron", f"run-now ran {runs}, and the project runs {releases}")

    def do_flush(self, app: str = "") -> None:
        if not app or self.state[app]:
            self.model.logs.audit(self.model.processes())
            with open(self.project.top / "notes/flushed-log", "a") as copy:
                copy.write("" if app else re.sub(".*LINE .*\n", "", read(self.project.top / "state/brood.log")))
            with self.model.logs.lock:
                window = self.ledger.open(Excuse.FLUSH, app, before_s=time.time() - self.model.logs.audited + 5)
                self.run("flush", *app.split())
                window.ended = time.time()

    def do_reopen(self) -> None:
        """As logrotate does."""
        self.model.logs.audit(self.model.processes())
        with self.model.logs.lock:
            for path in sorted((self.project.top / "logs").glob("site.*.moved"))[:-3]:
                path.unlink()
            for path in (self.project.top / "logs").glob("site.log"):
                path.rename(path.with_suffix(f".{time.time_ns()}.moved"))
        self.run("reopen")

    def do_prune(self, previous: str = "") -> None:
        """Deletes the releases that brood does not need. `previous` deletes what a rollback would need, too."""
        project = self.project
        needed = {Path(entry["release"]) for entry in project.query("status")["needed_releases"]}
        if isinstance(project, BuiltProject):  # brood prunes by itself
            if fault := project.find_pruning_fault(set(map(str, needed))):
                self.ledger.complain("leftover", fault)
            return
        kept = {project.link, *(version.release for version in self.state.values() if version)}
        if previous:
            needed, self.model.is_previous_pruned = set(), True
        needed |= set(map(project.directory, kept | ({1} if project.has_own_conf else set())))  # db stays in the first
        self.ledger.record(f"prune all but {sorted(path.name for path in needed)}")
        for path in set(project.root.glob("releases/*")) - needed:
            shutil.rmtree(path)

    def do_look(self) -> None:
        for words in "ls", "why", "why web", "describe site", "metrics", "history", "events", "logs -n 500":
            code = self.project.brood(*words.split(), quiet=True)[0]
            if code not in (0, 1) and not self.find_excuse(code, ()):
                self.ledger.complain("exit", f"`{words}` exited {code}")
        self.model.visitors.page("/")
        self.model.visitors.page("/metrics")
