"""The steps of the layout `built` in which a second command arrives during a deploy's build or trial.

They follow the rules of commands.py. The build waits for the second command. A trial does not, so it may end first.
"""

import time
from concurrent.futures import Future, ThreadPoolExecutor

from built import BuiltProject
from excuses import Excuse
from faults import Faults
from model import Right
from project import APPS
from system import TITLES, until


class During(Faults):
    def do_during(self, phase: str, command: str, kind: str, app: str = "") -> Right:
        """`phase` is build or trial, and `command` is restart, reload, rollback or shutdown."""
        project, began = self.project, time.time()
        assert isinstance(project, BuiltProject)
        if app and not self.state[app]:
            return {}
        old: Right = {name: {self.state[name]} for name in APPS}
        project.add_release(kind)
        release, new = project.link, self.allow_disk()
        self.step.touched |= {*APPS, "writer"}
        self.model.workers.clear()
        with ThreadPoolExecutor(1) as pool:
            with project.hold_build(phase == "build"):
                deploy = pool.submit(lambda: project.brood("deploy")[0])
                if phase == "build":
                    is_held = project.is_build_held
                    until(lambda: deploy.done() or is_held())
                    earlier = self.disturb_build(project, command, app)
                else:
                    until(lambda: deploy.done() or self.has_started(began, release), pause=0.05)
                    time.sleep(self.model.dice.uniform(0, self.model.dice.choice((0.3, 2, 6))))
                    if right := self.disturb_trial(command, app, deploy, old, new if kind == "good" else old):
                        return right
                    earlier = None
            is_deployed = kind == "good" and not earlier
            if (code := deploy.result()) not in ((0,) if is_deployed else (1, 78)):
                self.ledger.complain("exit", f"the deploy of a {kind} release exited {code} after a {command}")
        return new if is_deployed else earlier or old

    def allow_disk(self) -> Right:
        right: Right = {app: {self.model.on_disk(app)} for app in APPS}
        for app in APPS:
            self.step.may_run[app] |= right[app]
        return right

    def expect_code(self, wanted: int, *words: str) -> None:
        if (code := self.project.brood(*words)[0]) != wanted:
            self.ledger.complain("exit", f"`{' '.join(words)}` exited {code}, not {wanted}")

    def replace_workers(self, command: str, app: str) -> None:
        if command == "restart" and not app:
            self.step.touched.add("db")
        self.expect_code(0, command, *app.split())

    def shut_down_and_start(self, meanwhile: Future[int] | None = None) -> None:
        self.step.touched |= {*TITLES, "db"}
        windows = [self.ledger.open(Excuse.REBOOT), self.ledger.open(Excuse.MISSED_RUN, before_s=10)]
        self.model.visitors.open = set()
        self.expect_code(0, "shutdown")
        if meanwhile:
            meanwhile.result()
        self.expect_code(0, "start")
        for window in windows:
            window.ended = time.time()

    def disturb_build(self, project: BuiltProject, command: str, app: str) -> Right | None:
        """Returns what has to run if `command` must cancel the build."""
        if command == "shutdown":
            self.shut_down_and_start()
        elif command != "rollback":
            self.replace_workers(command, app)
        elif previous := project.find_previous():
            project.expect(previous)
            right = self.allow_disk()
            self.expect_code(0, "rollback")
            return right
        else:
            self.expect_code(1, "rollback")
        return None

    def disturb_trial(self, command: str, app: str, deploy: Future[int], old: Right, deployed: Right) -> Right | None:
        """Returns what has to run, or None if `command` must not change the outcome of the deploy."""
        if command == "shutdown":
            self.shut_down_and_start(deploy)
            if deploy.result() == 0:
                return deployed
            self.step.either = [old, deployed]  # the shutdown may have come between the verdict and the answer
            return {name: old[name] | deployed[name] for name in APPS}
        if command == "rollback":  # it cancels the deploy, undoes it, or finds that it has failed
            if (code := self.project.brood("rollback")[0]) and (code, deployed) != (1, old):
                self.ledger.complain("exit", f"the rollback of a good deploy exited {code}")
            return old
        self.replace_workers(command, app)
        return None
