"""The steps in which something happens to the project. They follow the rules of commands.py."""

import shutil
import signal
import time

from commands import Commands
from excuses import Excuse
from ledger import Window
from model import Right
from project import APPS, Version, is_free
from system import PATIENCE_S, TITLES, freeze, kill, pids_of, until

UNWRITTEN_S = 10  # how long a log line may take to reach its file on a busy machine


class Faults(Commands):
    def do_ctrl_c(self) -> None:
        for command in list(self.project.commands):
            self.ledger.record("Ctrl-C")
            command.send_signal(signal.SIGINT)

    def strike(self, app: str, number: signal.Signals) -> Window | None:
        self.step.touched.add(app)
        if not (pids := pids_of(app, self.model.processes())):
            return None
        window = self.ledger.open(Excuse.DEAD_WORKER, app)
        window.pid = self.model.dice.choice(pids)
        self.ledger.record(f"kill -{number.name} {window.pid}    # {app}")
        kill(window.pid, number)
        return window

    def is_gone(self, window: Window, seconds: float = PATIENCE_S) -> bool:
        is_gone = until(lambda: window.pid not in self.model.processes(), seconds, 0.5)
        window.ended = time.time()
        return is_gone

    def do_crash(self, app: str, name: str = "KILL") -> None:
        """With TERM, a worker of jobs exits 0. Its successor would follow a link that has moved."""
        may_exit = (version := self.state.get(app)) and version.release == self.project.link
        if window := self.strike(app, signal.Signals["SIG" + name] if may_exit else signal.SIGKILL):
            self.is_gone(window)

    def do_hang(self, app: str) -> None:
        # Node.js reports its blocked event loop. Other workers are noticed by the clients that wait for them.
        is_watched = app == "web" or (self.model.is_steered and not self.other)
        if (window := self.strike(app, signal.SIGUSR2)) and not self.is_gone(window, PATIENCE_S if is_watched else 4):
            if is_watched:
                self.ledger.complain("state", f"the hung worker {window.pid} of {app} was not replaced")
            elif not self.model.is_steered:
                self.ledger.excuse("processes", Excuse.HUNG_UNSTEERED)
            kill(window.pid)
            self.is_gone(window)

    def do_kill(self, helper: str) -> None:
        found = self.model.processes()
        self.step.touched.add(helper)
        if helper == "writer":
            self.ledger.open(Excuse.KILLED_WRITER, before_s=UNWRITTEN_S, after_s=5)
        if helper == "keeper":
            self.ledger.excuse("processes", Excuse.KILLED_KEEPER)
            self.step.touched |= {*APPS, "db"}
            self.step.doomed = {pid for app in ("site", "sock", "single") for pid in pids_of(app, found)}
        if pids := pids_of(helper, found):
            pid = self.model.dice.choice(pids)
            self.ledger.record(f"kill -KILL {pid}    # {found[pid].title}")
            kill(pid)
            until(lambda: pid not in self.model.processes())

    def do_kill_master(self) -> None:
        self.step.touched |= set(TITLES)
        if self.step.first == ["kill", "keeper"]:  # nothing recovers from the loss of both
            until(lambda: set(pids_of("keeper", self.model.processes())) - set(self.model.found))
            self.project.query("status")
        windows = [self.ledger.open(e, before_s=UNWRITTEN_S) for e in (Excuse.KILLED_MASTER, Excuse.MISSED_RUN)]
        for pid in pids_of("master", self.model.processes()):
            self.ledger.record(f"kill -KILL {pid}    # the master")
            kill(pid)
        windows[0].ended = time.time() + 1
        self.step.afterward.append(lambda: setattr(windows[1], "ended", time.time()))

    def do_wipe(self) -> None:
        """A logout or a cleaner of /tmp removes the run directory, which the master must create again."""
        self.ledger.record("rm -r run")
        shutil.rmtree(self.project.top / "run", ignore_errors=True)
        until(lambda: self.project.query("status"), pause=0.5)

    def do_freeze(self, seconds: str) -> None:
        """The virtual machine is suspended."""
        self.ledger.record(f"suspend for {seconds} s")
        frozen = freeze(self.model.init)
        time.sleep(float(seconds))
        living = self.model.processes()
        for pid in [pid for pid in reversed(frozen) if pid in living]:
            kill(pid, signal.SIGCONT)

    def shut_down(self) -> None:
        self.run("shutdown")
        if not until(lambda: not self.model.processes(), PATIENCE_S + 30):  # outlasts Excuse.UNSTARTED_CHILD
            self.ledger.complain("leftover", f"after a shutdown: {list(self.model.processes().values())}")
        left = [p.name for name in ("run", "shared") for p in (self.project.top / name).rglob("*")
                if p.is_socket() or p.is_fifo()]
        if left := left + [a for a in self.project.address.values() if ":" in a and not is_free(a)]:
            self.ledger.complain("leftover", f"after a shutdown: {left}")

    def cut_power(self) -> None:
        self.ledger.record("power cut")
        windows = [self.ledger.open(e, before_s=UNWRITTEN_S) for e in (Excuse.KILLED_MASTER, Excuse.KILLED_WRITER)]
        self.do_ctrl_c()
        while frozen := freeze(self.model.init):
            for pid in frozen:
                kill(pid)
            time.sleep(0.1)
        for window in windows:
            window.ended = time.time()

    def do_reboot(self, how: str = "hard", meanwhile: str = "") -> Right:
        """`how` is hard or clean. Meanwhile, the database is `late`, a `new` release comes, or the last is `pruned`."""
        model, project = self.model, self.project
        self.step.touched |= {*APPS, *TITLES, "db"}
        if project.link not in model.rejected:
            self.avoid_bad_release()  # brood has not refused it yet, so a boot would start it
        windows = [self.ledger.open(Excuse.REBOOT), self.ledger.open(Excuse.MISSED_RUN, before_s=UNWRITTEN_S)]
        model.visitors.open = set()
        self.shut_down() if how == "clean" else self.cut_power()
        shutil.rmtree(project.top / "run", ignore_errors=True)
        if meanwhile == "new":
            project.add_release("good")
        elif meanwhile == "pruned" and (version := self.state["web"]):
            shutil.rmtree(project.directory(version.release))
        elif meanwhile == "late":
            (project.top / "notes/refusals").write_text("2\n")
        model.workers.clear()
        right = {app: self.after_boot(app, meanwhile in ("new", "pruned")) for app in APPS}
        for app in APPS:
            self.step.may_run[app] |= right[app]
        if code := project.brood("start", "--all" if model.is_enabled else "all", cwd=project.top)[0]:
            if code == 1 and (meanwhile == "late" or project.schema):
                self.ledger.excuse("exit codes", Excuse.RETRIED_MIGRATION)
            else:
                self.ledger.complain("exit", f"the boot exited {code}")
        if project.layout == "built":  # the boot may have skipped the migration
            (project.top / "notes/refusals").write_text("0\n")
        for window in windows:
            window.ended = time.time()
        return right

    def after_boot(self, app: str, takes_link: bool) -> set[Version | None]:
        """A boot reads brood.conf and follows the link, unless that leads to a rejected release."""
        old, link = self.state[app] or self.model.last_version.get(app), self.project.link
        if not (disk := self.model.on_disk(app)):
            return {None}
        kept = old and Version(old.release, disk.settings)
        if self.state[app] and not self.other:
            if takes_link or kept == disk:
                return {disk}
            if link in self.model.rejected and app != "extra":
                return {kept}
        right = {kept, self.state[app]} | (set() if self.project.breaks(link, app) else {disk})
        return right | {Version(v.release, disk.settings) for v in self.state.values() if v and not self.state[app]}
