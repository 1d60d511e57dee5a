"""The project's files, and the operator's shell.

web     Node.js, with health checks          site    binds a TCP port itself       sock    binds a UNIX socket
single  must never run twice                 nap     sleeps when it is idle        extra   is added and removed
jobs    has no port, and logs a lot          cron    runs every minute             db      is never redeployed

With an even seed, the migration is an app. Otherwise it is the release command of web.
"""

import contextlib
import json
import os
import random
import shutil
import socket
import subprocess
import sys
import threading
from pathlib import Path
from typing import Any, NamedTuple

from ledger import Ledger
from system import PATIENCE_S, read

SERVERS = ("web", "site", "sock", "single", "nap", "extra")
APPS = (*SERVERS, "jobs")
WORKERS = {"web": 2, "site": 2, "sock": 2, "jobs": 2, "single": 1, "nap": 1, "extra": 1}
# Each kind of broken release, and the app that it breaks.
BROKEN = {"migration": "web"} | {kind: kind.split("-")[0] for kind in (
    "web-crash", "web-500", "web-hang", "web-late", "site-crash", "site-missing", "sock-crash", "jobs-crash",
    "single-crash")}
LAYOUTS = {
    "link": "brood.conf is beside the link `current`",
    "in-place": "each release overwrites the one directory",
    "own-conf": "each release has a brood.conf, and commands are typed in `current`",
    "no-link": "each release has a brood.conf, and commands are typed in releases/N",
    "built": "a git clone with [releases], from which brood builds the releases",
    "spelled": "like link, but the commands reach the link through shells, options and an interpreter",
}
SPELLINGS = ("bash --noprofile -lc 'cd {path} && exec sh {script}'", "env -C {link} sh {script}",
             "bash -euo pipefail -c 'exec sh {link}/{script}'", "sh -c 'cd {link} && exec sh {script}'",
             "nice sh {path}/{script}", "env --chdir={path} sh {script}", "{link}/python3 -m {script}",
             "./npm --prefix {link} {script}", "sh {link}/{script}")
PYTHON = os.path.realpath(sys.executable) + " -S"
HERE = Path(__file__).resolve().parent
Json = dict[str, Any]


class Version(NamedTuple):
    release: int
    settings: int  # counts the edits of the app's section


class Entry(NamedTuple):
    moment: float
    what: str
    app: str
    version: Version
    pid: int


def write(path: Path, text: str) -> None:
    """Replaces a file as git does, so that nobody reads half of it."""
    new = path.with_name(f".new{threading.get_ident()}")
    new.write_text(text)
    new.chmod(0o755 if text.startswith("#!") else 0o644)
    new.rename(path)


def is_free(address: str) -> bool:
    with contextlib.suppress(OSError), socket.create_server((address.split(":")[0], int(address.split(":")[1]))):
        return True
    return False


class Project:
    def __init__(self, top: Path, seed: int, layout: str) -> None:
        self.top, self.root, self.seed, self.layout = top, top / "shop", seed, layout
        for name in "shop", "notes", "counts", "logs", "shared", "home", "db":
            (top / name).mkdir()
        for name, text in ("notes/schema", "0\n"), ("notes/refusals", "0\n"), ("notes/bugs", ""), ("notes/journal", ""):
            write(top / name, text)
        write(top / "db/release", "0 good 0")
        shutil.copy(HERE / "app.py", top / "db")
        self.ledger = Ledger(top / "notes/transcript")
        self.has_migration_app, self.has_own_conf = seed % 2 == 0, layout in ("own-conf", "no-link", "built")
        self.link_name = "live" if layout == "spelled" and seed % 3 != 1 else "current"
        self.kinds: dict[int, str] = {}
        self.link = self.schema = 0  # `link` is the release that a deploy would take, in any layout
        self.settings, self.workers = dict.fromkeys(APPS, 1), dict(WORKERS)
        self.has_extra, self.has_typo, self.jobs_log = False, False, "jobs.log"
        self.commands: list[subprocess.Popen[str]] = []
        self.entries: list[Entry] = []
        self.journal_file, self.journal_lock = (top / "notes/journal").open(), threading.RLock()
        # Ports are free during a reboot, so each run has its own loopback address, and avoids lib/ports.c's range.
        host = socket.inet_ntoa((0x7F010000 + os.getpid()).to_bytes(4, "big"))
        free = filter(is_free, (f"{host}:{port}" for port in random.sample(range(10000, 12000), 200)))
        self.address = {app: next(free) for app in (*SERVERS, "page")} | {"sock": f"{top}/shared/app.sock"}
        self.environment = {k: v for k, v in os.environ.items() if k in (
            "PATH", "BROOD_STEER_SWAP", "BROOD_BROODD", "BROOD_LIBEXEC_DIR", "BADMASTER") or "SAN_OPT" in k} | {
            "HOME": f"{top}/home", "BROOD_RUN_DIR": f"{top}/run", "BROOD_STATE_DIR": f"{top}/state",
            "BROOD_SCOPE": "no", "BROOD_BUG_LOG": f"{top}/notes/bugs"}

    def apps(self) -> list[str]:
        return [app for app in APPS if app != "extra" or self.has_extra]

    def directory(self, release: int) -> Path:
        name = ("v{}", "10:0{}", "{}")[self.seed % 3 if self.layout == "spelled" else 2].format(release)
        return self.root if self.layout == "in-place" else self.root / "releases" / name

    def holds(self, directory: str, release: int) -> bool:
        return directory == str(self.directory(release))

    def history_of_deploy(self) -> dict[str, str]:
        """Returns what the history must say about the deploy that has just ended."""
        return {"release": str(self.directory(self.link)), "commit": f"{self.link:040x}"}

    def needs_build(self) -> bool:
        """Returns whether `apply` has to build a release, which makes it a deploy."""
        return False

    def cwd(self) -> Path:
        return {"own-conf": self.root / "current", "no-link": self.directory(self.link)}.get(self.layout, self.root)

    def breaks(self, release: int, app: str) -> bool:
        return BROKEN.get(self.kinds[release]) == app

    def is_sandboxed(self, app: str, settings: int) -> bool:
        return app in ("web", "site", "nap", "jobs") and settings % 2 == 0 and self.layout != "spelled"

    def command(self, app: str) -> str:
        if self.layout != "spelled" or app == "web":
            return "node web.cjs" if app == "web" else f"{PYTHON} {'site_' * (app == 'site')}app.py {app}"
        spelling = SPELLINGS[(self.seed * 4 + (*APPS, "cron", "migrate").index(app)) % len(SPELLINGS)]
        return spelling.format(link=self.link_name, path=self.root / self.link_name, script=f"{app}.sh")

    def conf_text(self) -> str:
        top, rotate = self.top, "log_rotate = 64K\nlog_keep = 30"
        logs = "log" if self.has_own_conf else f"{top}/logs"  # a link in each release, as with Capistrano
        keys = {
            "web": "ready = http:/readyz\nprobe = http:/livez\nprobe_interval = 2s\nprobe_timeout = 15s\n"
                   f"watchdog = 20s\nmin_uptime = 3s\nlog = file:{top}/logs/web.log\n{rotate}\nlog_compress = no\n"
                   "log_lines = json\nafter = " + (
                       "migrate" if self.has_migration_app else
                       "db\nrelease = " + (f"{PYTHON} app.py migrate" if self.layout == "spelled"
                                           else self.command("migrate"))),
            "site": f"watchdog = 15s\nlog = file:{top}/logs/site.log",
            "sock": f"listen = unix:{self.address['sock']}",
            "single": "mode = single",
            "nap": f"listen = {self.address['nap']}\nidle_stop = 3s",
            "extra": f"listen = {self.address['extra']}\nlog = file:{top}/logs/extra.log",
            "jobs": f"listen = none\nafter = web\nlog = file:{logs}/{self.jobs_log}\n{rotate}",
            "cron": "schedule = every 1m",
            "migrate": "restart = never\nafter = db",
        }
        text = (f"[http]\nlisten = {self.address['page']}\nkeep_history = yes\n\n[app:db]\nmode = single\n"
                f"command = {PYTHON} {top}/db/app.py db\nlisten = none\nready = fd:3\nredeploy = no\n"
                f"[env:db]\nTOP = {top}\nSETTINGS = 1\n")
        for app in [*self.apps(), "cron"] + ["migrate"] * self.has_migration_app:
            text += f"\n[app:{app}]\ncommand = {self.command(app)}\n{keys[app]}\n"
            if self.layout == "link" or (self.layout, app) == ("spelled", "web"):
                text += f"directory = {self.link_name}\n"
            if app in APPS:
                text += f"workers = {self.workers[app]}\nready_timeout = 30s\nlimit_core = 0\n"
            if self.is_sandboxed(app, settings := self.settings.get(app, 1)):
                text += f"sandbox = try\nsandbox_write = {top}/notes {top}/counts\n"
            text += f"[env:{app}]\nTOP = {top}\nSETTINGS = {settings}\nADDRESS = {self.address.get(app, '-')}\n"
        return text

    def write_conf(self) -> None:
        directory = self.directory(self.link) if self.has_own_conf else self.root
        write(directory / "brood.conf", self.conf_text() + "[app:oops\n" * self.has_typo)

    def add_release(self, kind: str) -> None:
        """The kind `schema` is a good release, after which the migrations of older ones refuse to run."""
        self.schema += kind == "schema"
        self.kinds[number := len(self.kinds) + 1] = "good" if kind == "schema" else kind
        self.write_release(number)
        self.move_link(number)

    def write_release(self, number: int) -> None:
        files = {name: read(HERE / name.removeprefix("site_")) for name in ("web.cjs", "app.py", "site_app.py")}
        (directory := self.directory(number)).mkdir(parents=True, exist_ok=True)
        if self.layout == "spelled":  # python3 and npm are stand-ins, which find the code as the real programs do
            files |= {f"{app}.sh": f'cd -P "$(dirname "$0")"\nexec {PYTHON} {"site_" * (app == "site")}app.py {app}\n'
                      for app in (*APPS, "cron", "migrate")} | {"python3": '#!/bin/sh\nexec sh "${0%/*}/$2"\n'}
            write(self.root / "npm", '#!/bin/sh\nexec sh "$2/$3"\n')
        if self.has_own_conf and not (directory / "log").exists():
            (directory / "log").symlink_to(self.top / "logs")
        for name, text in files.items():
            if number % 2 or not (directory / name).exists():  # an update in place may leave the programs alone
                write(directory / name, text)
        write(directory / "REVISION", f"{number:040x}\n")
        write(directory / "release", f"{number} {self.kinds[number]} {self.schema}")
        if self.kinds[number] == "site-missing":
            (directory / "site_app.py").unlink()

    def move_link(self, number: int) -> None:
        self.link = number
        if self.has_own_conf:
            self.write_conf()
        if self.layout not in ("in-place", "no-link"):
            (new := self.root / f".link{threading.get_ident()}").symlink_to(f"releases/{self.directory(number).name}")
            new.rename(self.root / self.link_name)
        self.ledger.record(f"switch to release {number}    # {self.kinds[number]}")

    def brood(self, *words: str, quiet: bool = False, cwd: Path | None = None) -> tuple[int, str]:
        """Returns the exit code and the output. A command that does not end is killed."""
        cwd, commands = cwd or self.cwd(), [] if quiet else self.commands
        if not quiet:
            self.ledger.record("$ brood " + " ".join(words))
        with subprocess.Popen(["brood", *words], cwd=cwd, env=self.environment | {"PWD": str(cwd)}, text=True,
                              errors="replace", stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL if quiet else subprocess.STDOUT) as command:
            commands.append(command)
            try:
                output = command.communicate(timeout=2 * PATIENCE_S)[0]
            except subprocess.TimeoutExpired:
                command.kill()
                output = "(it did not return)"
            commands.remove(command)
        if not quiet:
            self.ledger.totals["Exit codes"][str(command.returncode)] += 1
            self.ledger.record("\n      | ".join([f"exit {command.returncode} from {words[0]}", *output.splitlines()]))
        return command.returncode, output

    def query(self, verb: str) -> Json:
        """Returns the JSON of a command, or an empty object if no master answers."""
        answer: Json = json.loads(self.brood(verb, "--json", quiet=True)[1] or "{}")
        return {} if "error" in answer else answer

    def journal(self, since: float = 0) -> list[Entry]:
        with self.journal_lock:
            for moment, what, app, *numbers in map(str.split, self.journal_file):
                release, settings, pid = map(int, numbers)
                self.entries.append(Entry(float(moment), what, app, Version(release, settings), pid))
            return [entry for entry in self.entries if entry.moment >= since]
