"""What the project was at its last rest, and what the current step may change."""

import collections
import random
from dataclasses import dataclass, field
from typing import Callable

from logs import Logs
from project import APPS, Json, Project, Version
from system import Processes, processes
from visitors import Visitors

State = dict[str, Version | None]  # None stands for an app without workers
Right = dict[str, set[Version | None]]  # for each app, the versions that are right
CHANGERS = {"deploy", "canary", "reload", "restart", "rollback", "stop", "reboot", "hup", "apply"}


@dataclass
class Step:
    first: list[str]
    second: list[str]  # what happens meanwhile, if anything
    may_run: Right  # during the step
    touched: set[str] = field(default_factory=lambda: {"nap", "deputy"})  # whose processes may end
    doomed: set[int] = field(default_factory=set)  # processes that must end
    certain: Right = field(default_factory=dict)  # holds in whichever order two commands take effect
    either: list[Right] = field(default_factory=list)  # one of these must hold for all its apps
    is_one_release: bool = False  # all apps must end on the same release
    must_deploy_again: bool = False
    undone: State | None = None  # what a rollback of this step would restore
    afterward: list[Callable[[], object]] = field(default_factory=list)


class Model:
    def __init__(self, project: Project, init: int) -> None:
        self.project, self.init, self.dice = project, init, random.Random(project.seed)
        self.visitors, self.logs = Visitors(project), Logs(project)
        self.state: State = dict.fromkeys(APPS)
        self.previous: State | None = None  # what a rollback must restore, if that is certain
        self.is_previous_pruned = False
        self.served: Right = {app: set() for app in APPS}
        self.last_version: State = {}
        self.ever_stopped = {"extra"}
        self.rejected: set[int] = set()  # releases that have certainly failed, or been rolled back
        self.workers: dict[str, int] = {}  # the number that each app must have, if that is certain
        self.applied_workers: dict[str, int] = {}  # the key `workers`, where the master has read it
        self.manual_runs: list[float] = []
        self.status: Json = {}
        self.found: Processes = {}
        self.is_steered, self.is_enabled = True, False
        self.steps: collections.deque[Step] = collections.deque(maxlen=2)
        self.begin_step([], [])

    def begin_step(self, first: list[str], second: list[str]) -> None:
        self.step = Step(first, second, {app: {self.state[app]} for app in APPS})
        self.steps.append(self.step)

    def processes(self) -> Processes:
        return processes(self.init)

    def on_disk(self, app: str) -> Version | None:
        return Version(self.project.link, self.project.settings[app]) if app in self.project.apps() else None

    def may_run(self, app: str, version: Version) -> bool:
        """A request can span the end of a step, so the previous step counts too."""
        return any(version in step.may_run[app] for step in self.steps)

    def link_back(self) -> None:
        """The operator returns to the release that web runs, or makes a new one if that is no good."""
        if self.project.layout == "built":
            return  # that happens after every step
        if (version := self.state["web"]) and self.project.kinds[version.release] == "good":
            self.project.move_link(version.release)
        else:
            self.project.add_release("good")

    def accept(self, state: State, found: Processes) -> None:
        self.state, self.found = state, found
        self.visitors.open = {app for app in APPS if state[app]}
        for app, version in state.items():
            if version:
                self.served[app].add(version)
                self.last_version[app] = version
                self.workers[app] = sum(process.app == app for process in found.values())
                self.applied_workers[app] = self.project.workers[app] * (version.settings == self.project.settings[app])
                self.rejected.discard(version.release)
