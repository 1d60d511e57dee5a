"""The layout `built`: a git clone with a [releases] section, from which brood builds the releases.

Only `deploy` and `apply` read the clone. The model has one idea of what is on disk, so after each step the operator
checks out whatever is live.
"""

import contextlib
import subprocess
from pathlib import Path
from typing import Iterator, NamedTuple

from project import Project
from system import read, until

KEEP = 3


class Sources(NamedTuple):
    release: int  # the model's number; brood gives each deploy a new one
    conf: str


class BuiltProject(Project):
    def __init__(self, top: Path, seed: int, layout: str) -> None:
        super().__init__(top, seed, layout)
        self.store = top / "shop.brood"
        self.served: dict[int, Sources] = {}  # by brood's number, without those that were rolled back
        self.edits: dict[str, tuple[dict[str, int], dict[str, int], bool, str]] = {}  # behind each brood.conf
        (self.root / "log").symlink_to(top / "logs")
        self.savers: list[int] = []  # the last workers of `single` that were seen on a live release
        (self.root / "tally").touch()
        (self.root / ".gitignore").write_text("log\n.new*\ntally\n")
        self.git("init")

    def git(self, *words: str) -> str:
        identity = "-c", "user.name=year", "-c", "user.email=year@example.com", "-c", "gc.auto=0"
        return subprocess.run(["git", *identity, *words], cwd=self.root, env=self.environment, check=True,
                              capture_output=True, text=True).stdout.strip()

    def directory(self, release: int) -> Path:
        return self.root

    def holds(self, directory: str, release: int) -> bool:
        path = Path(directory)
        return path.parent == self.store / "releases" and self.sources_in(path).release == release

    def history_of_deploy(self) -> dict[str, str]:
        newest = max((self.store / "releases").iterdir(), key=lambda path: int(path.name))
        return {"release": str(newest), "commit": self.git("rev-parse", "HEAD")}

    def needs_build(self) -> bool:
        live = self.store / "current"
        return any(read(self.root / name) != read(live / name) for name in ("release", "brood.conf"))

    def conf_text(self) -> str:
        hold = self.top / "notes/hold"
        text = (f"[releases]\nbuild = while [ -e {hold} ]; do echo held > {hold}ing; sleep 0.1; done\n"
                f"build = mkdir dist && cp release dist\nshared = log/ tally\nscratch = tally.tmp\nkeep = {KEEP}\n")
        text += super().conf_text()
        self.edits[text] = dict(self.settings), dict(self.workers), self.has_extra, self.jobs_log
        return text

    @contextlib.contextmanager
    def hold_build(self, is_held: bool) -> Iterator[None]:
        (self.top / "notes/holding").unlink(missing_ok=True)
        if is_held:
            (self.top / "notes/hold").touch()
        try:
            yield
        finally:
            (self.top / "notes/hold").unlink(missing_ok=True)

    def is_build_held(self) -> bool:
        return (self.top / "notes/holding").exists()

    def find_lost_save(self, pids: list[int]) -> str | None:
        """`pids` has the worker of `single`. What it and its predecessors have saved must be in the live release."""
        self.savers = [*dict.fromkeys(self.savers + pids)][-5:]
        saved = {str(pid): until(lambda: read(self.top / f"notes/saved-{pid}").strip()) for pid in self.savers}
        tally = dict(map(str.split, read(self.store / "current/tally").splitlines()))
        if lost := {pid: count for pid, count in saved.items() if int(tally.get(pid, 0)) < int(count)}:
            return f"single has saved {lost}, but the live release has {[tally.get(pid) for pid in lost]}"
        return None

    def move_link(self, number: int) -> None:
        self.link = number
        self.write_conf()
        (self.root / "REVISION").unlink(missing_ok=True)  # brood writes its own
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "-m", f"release {number}")
        self.ledger.record(f"commit release {number}    # {self.kinds[number]}")

    def sources_in(self, path: Path) -> Sources:
        return Sources(int((read(path / "dist/release") or "0").split()[0]), read(path / "brood.conf"))

    def expect(self, sources: Sources) -> None:
        """Makes the model expect these sources from the next command, and leaves the clone alone."""
        settings, workers, self.has_extra, self.jobs_log = self.edits[sources.conf]
        self.link, self.settings, self.workers = sources.release, dict(settings), dict(workers)

    def check_out_live(self, directory: str) -> None:
        number, live = int(Path(directory).name), self.sources_in(Path(directory))
        self.served = {n: sources for n, sources in self.served.items() if n < number} | {number: live}
        self.expect(live)
        if (read(self.root / "release"), read(self.root / "brood.conf")) != (read(f"{directory}/release"), live.conf):
            self.write_release(live.release)
            self.move_link(live.release)

    def find_previous(self) -> Sources | None:
        """Returns what a rollback has to deploy."""
        return next((sources for number, sources in [*reversed(self.served.items())][1:]
                     if (self.store / f"releases/{number}").exists()), None)

    def find_pruning_fault(self, needed: set[str]) -> str | None:
        """`needed` has the directories that the master or a process uses."""
        kept = {path for path in (self.store / "releases").iterdir()}
        has_rolled_back = max(int(path.name) for path in kept) != max(self.served)
        if gone := [directory for directory in needed if not Path(directory).exists()]:
            return f"pruning has deleted {gone}"
        if not has_rolled_back and len(self.served) > 1 and not self.find_previous():
            return "pruning has deleted the previous release"
        # The last attempt stays too, and so do releases that still had workers during the last pruning.
        if len(kept) > KEEP + 3 + len(needed):
            return f"pruning has left {sorted(path.name for path in kept)}"
        return None
