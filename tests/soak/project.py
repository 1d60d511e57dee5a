#!/usr/bin/env python3
"""A seeded walk through the life of a project: deploys, rollbacks, restarts, crashes, boots and pruning.

The simulator cannot see launching or saving, so this uses the real programs: brood, badworker and
freeport must be in PATH. The project has a web app, a queue worker, a scheduled job, a database without
`directory`, and a migration that refuses a schema newer than its own files, as Alembic does.

A small model predicts which release serves. After every step, these must agree with it:

  - the exit code of the command,
  - the answers of the web app, the worker and the job,
  - `brood status`, `brood history` and /readyz,
  - the journal, in which every program notes its start. No code starts before its migration has
    succeeded, and none starts that the step did not ask for.

The seed also selects the layout and the way the migration is written, so any eight seeds in a row
cover every combination. From 8 on, every fourth seed also spells the commands, the link and the releases
in other ways; 8, 12 and 16 cover those. A failure prints the seed and the steps so far, and
keeps its directory.
"""

import argparse
import collections
import http.client
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path

DEADLINE_S = 60
APPS = ("web", "worker", "job")
LAYOUTS = (
    "shared-conf",  # brood.conf is beside the link "current"
    "own-conf",  # each release has a brood.conf, and commands are typed in "current"
    "no-link",  # each release has a brood.conf, and commands are typed in releases/N
    "in-place",  # there is one directory, which each version overwrites
)
MIGRATIONS = ("release", "app")
# With shared-conf: the link, the name of a release, and the commands that the programs take turns with.
# Without commands, the apps have `directory`.
SPELLINGS = (
    ("current", "{}", ()),
    ("live", "v{}", ("bash --noprofile -lc 'cd {path} && exec sh {script}'", "env -C {link} sh {script}",
                     "bash -euo pipefail -c 'exec sh {link}/{script}'")),
    ("current", "10:0{}", ("sh -c 'cd {link} && exec sh {script}'", "nice sh {path}/{script}",
                           "env --chdir={path} sh {script}")),
    ("live", "{}", ("{link}/python3 -m {script}", "./npm --prefix {link} {script}", "sh {link}/{script}")),
)

# --- the project -------------------------------------------------------------------------------

# Each script begins by reading module.sh, which is all that differs between versions.
MODULE = """
version={code.version} schema={code.schema} broken={code.broken} data={data}
identity="$version $COLOR $(pwd -P)"
note() {{ echo "$1 $version" >> $data/journal; }}
start() {{ note $1; [ "$broken" != $1 ] || {{ echo "$1 is broken" >&2; exit 1; }}; }}
"""
SCRIPTS = {
    "web": 'start web; exec badworker --body "$identity"',
    "extra": "start extra; echo >&3; exec sleep 3600",
    "job": 'start job; echo "$identity" >> $data/job-answers',
    "worker": """
start worker
exec 4<> $data/queue
echo >&3
while read -r task <&4; do
    [ $task = answer ] || exit $task
    echo "$identity" >> $data/worker-answers
done
""",
    "migrate": """
fail() { echo "$1" >&2; exit 1; }
note migrate
while [ -e $data/slow ]; do sleep 0.05; done
read -r late < $data/late
[ $late = 0 ] || { echo $((late - 1)) > $data/late; fail "the database is starting up"; }
read -r pid _ < $data/db && kill -0 $pid || fail "the database is down"
read -r stored < $data/schema
[ $stored -le $schema ] || fail "cannot locate revision $stored"
[ "$broken" != migrate ] || fail "syntax error in revision $schema"
echo $schema > $data/schema
note migrated
""",
}
DATABASE = 'echo "$$ $(pwd -P)" > {data}/db; echo >&3; exec sleep 3600\n'
# Stand-ins, which find the code as the real programs do.
PYTHON = '#!/bin/sh\nexec sh "${0%/*}/$2"\n'
NPM = '#!/bin/sh\nexec sh "$2/$3"\n'
QUICK = "min_uptime = 1ms\nrestart_delay = 10ms\nrestart_delay_max = 50ms\n"


@dataclass(frozen=True)
class Code:
    version: int
    schema: int
    broken: str = ""  # the program that fails


@dataclass(frozen=True)
class Release:
    directory: Path
    color: str  # stands for the settings


class Mismatch(Exception):
    pass


def expect(what, found, wanted):
    if found != wanted:
        raise Mismatch(f"{what}: expected {wanted}, found {found}")


def eventually(check):
    """Repeats check() until it raises no Mismatch, and returns its result."""
    deadline, pause = time.monotonic() + DEADLINE_S, 0.01
    while True:
        try:
            return check()
        except Mismatch:
            if time.monotonic() > deadline:
                raise
        time.sleep(pause)
        pause = min(pause * 1.5, 0.5)


def write(path, text):
    """Replaces a file as git does, so that a running shell keeps reading the old one."""
    path.with_suffix(".new").write_text(text)
    path.with_suffix(".new").rename(path)


def fetch(port, path):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=DEADLINE_S)
    try:
        connection.request("GET", path, headers={"Connection": "close"})
        response = connection.getresponse()
        return response, response.read().decode().strip()
    except (OSError, http.client.HTTPException) as error:
        raise Mismatch(f"GET {path} on port {port}: {error!r}") from error
    finally:
        connection.close()


class Project:
    """The files of the project, and the operator's shell."""

    def __init__(self, layout, migration, spelling):
        self.link, self.release_name, self.commands = spelling if layout == "shared-conf" else SPELLINGS[0]
        self.layout, self.migration = layout, migration
        self.has_link = layout in ("shared-conf", "own-conf")
        self.has_one_conf = layout in ("shared-conf", "in-place")
        # A test cannot set TMPDIR instead: freeport would miss the ports that other tests have claimed.
        self.top = Path(tempfile.mkdtemp(prefix="project.", dir=os.environ.get("BROOD_TEST_DIR"))).resolve()
        self.root, self.data = self.top / "shop", self.top / "data"
        self.cwd = self.root
        self.web_port, self.page_port = (int(subprocess.check_output("freeport")) for _ in range(2))
        self.env = dict(os.environ, HOME=str(self.top), BROOD_RUN_DIR=str(self.top / "run"),
                        BROOD_STATE_DIR=str(self.top / "state"), BROOD_SCOPE="no", BROOD_BUG_LOG=str(self.top / "bugs"))
        (self.top / "bugs").touch()
        self.transcript = []
        for directory in self.root, self.data:
            directory.mkdir()
        for name in "journal", "job-answers", "worker-answers":
            self.set(name, "")
        for name in "schema", "late":
            self.set(name, "0\n")
        self.set("db.sh", DATABASE.format(data=self.data))
        os.mkfifo(self.data / "queue")
        self.queue = os.open(self.data / "queue", os.O_RDWR)

    def set(self, name, text):
        write(self.data / name, text)

    def lines(self, name):
        return (self.data / name).read_text().splitlines()

    def send(self, task):
        os.write(self.queue, f"{task}\n".encode())

    def directory_of(self, version):
        return self.root if self.layout == "in-place" else self.root / "releases" / self.release_name.format(version)

    def write_code(self, code, only_module):
        directory = self.directory_of(code.version)
        directory.mkdir(parents=True, exist_ok=True)
        write(directory / "module.sh", MODULE.format(code=code, data=self.data))
        write(directory / "REVISION", f"{code.version:040x}\n")
        for name, text in SCRIPTS.items():
            if not only_module or not (directory / f"{name}.sh").exists():
                write(directory / f"{name}.sh", f'cd -P "$(dirname "$0")"\n. ./module.sh\n{text}\n')
        for path, text in (directory / "python3", PYTHON), (self.root / "npm", NPM):
            if self.commands and not path.exists():
                write(path, text)
                path.chmod(0o755)
        return directory

    def command(self, name):
        commands = self.commands or ["sh {script}"]
        return commands[(*APPS, "migrate", "extra").index(name) % len(commands)].format(
            link=self.link, path=self.root / self.link, script=f"{name}.sh")

    def write_conf(self, release, with_extra=False):
        def app(name, keys, color=release.color):
            directory = "directory = current\n" if self.layout == "shared-conf" and not self.commands else ""
            env = f"[env:{name}]\nCOLOR = {color}\n" if color else ""
            return f"[app:{name}]\ncommand = {self.command(name)}\n{directory}{keys}\n{env}\n"

        portless = f"workers = 1\nlisten = none\nready = fd:3\n{QUICK}"
        web = f"workers = 2\nlisten = 127.0.0.1:{self.web_port}\nready = notify\nstall_after = 10s\n{QUICK}"
        text = f"[http]\nlisten = 127.0.0.1:{self.page_port}\n\n"
        text += f"[app:db]\ncommand = sh {self.data}/db.sh\nredeploy = no\n{portless}\n"
        if self.migration == "app":
            text += app("migrate", "restart = never\nrestart_delay = 10ms\nrestart_delay_max = 50ms\nafter = db", None)
            text += app("web", web + "after = migrate")
        else:
            text += app("web", web + "after = db\nrelease = " + self.command("migrate"))
        after = "after = migrate" if self.migration == "app" else "after = web"
        text += app("worker", portless + after) + app("job", "schedule = 0 0 29 2 *")
        if with_extra:
            text += app("extra", portless + after)
        write((self.root if self.has_one_conf else release.directory) / "brood.conf", text)
        self.transcript.append(f"# brood.conf has {release.color}" + (" and the app extra" if with_extra else ""))

    def switch_to(self, directory):
        if self.has_link:
            (self.root / "next").symlink_to(directory.relative_to(self.root))
            (self.root / "next").rename(self.root / self.link)
            self.transcript.append(f"$ ln -sfn releases/{directory.name} {self.link}")
        self.cwd = {"own-conf": self.root / "current", "no-link": directory}.get(self.layout, self.root)

    def remove(self, directory):
        shutil.rmtree(directory)
        self.transcript.append(f"$ rm -r releases/{directory.name}")

    def begin(self, *words, cwd=None):
        cwd = cwd or self.cwd
        self.transcript.append(f"{os.path.relpath(cwd, self.top)}$ brood {' '.join(words)}")
        return subprocess.Popen(["brood", *words], cwd=cwd, env=dict(self.env, PWD=str(cwd)), text=True,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def finish(self, command, *codes):
        try:
            output = command.communicate(timeout=DEADLINE_S)[0]
        except subprocess.TimeoutExpired:
            command.kill()
            output = command.communicate()[0] + "(it did not return)"
        self.transcript += ["  " + line for line in output.splitlines()]
        if command.returncode not in codes:
            expect(f"exit code of {' '.join(command.args)}", command.returncode, " or ".join(map(str, codes)))

    def brood(self, *words, code=0):
        self.finish(self.begin(*words), code)

    def query(self, *words):
        """Returns the exit code and the JSON of a command that changes nothing."""
        done = subprocess.run(["brood", *words, "--json"], cwd=self.cwd, env=dict(self.env, PWD=str(self.cwd)),
                              capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        answer = json.loads(done.stdout or "{}")
        if not answer or "error" in answer:
            raise Mismatch(f"brood {' '.join(words)} exited with {done.returncode}: {done.stderr}")
        return done.returncode, answer

    def close(self):
        os.close(self.queue)
        (self.data / "slow").unlink(missing_ok=True)
        self.finish(self.begin("shutdown", "--all", cwd=self.top), 0)
        self.verify_no_bugs()

    def verify_no_bugs(self):
        expect("bugs in the master", (self.top / "bugs").read_text().splitlines(), [])


# --- the model ---------------------------------------------------------------------------------


class Model:
    """What brood must remember about the project, and what it finds on disk."""

    def __init__(self):
        self.serving = self.previous = None
        self.rejected = {}  # by directory: whether it failed, or else was rolled back
        self.disk = None  # the release that a deploy would take
        self.code = {}  # by directory; a pruned one has none
        self.version = None  # that the workers run: code that is overwritten in place is ahead of it
        self.schema = 0

    def accept(self, release, may_overwrite=False):
        if release != self.serving:
            self.previous, self.serving = self.serving, release
        elif may_overwrite and self.previous and self.previous.directory == release.directory:
            self.previous = None
        self.rejected.pop(release.directory, None)
        self.version = self.code[release.directory].version

    def reject(self, directory, has_failed=False):
        if directory != self.serving.directory:
            self.rejected[directory] = has_failed

    def can_migrate(self, code):
        return code.broken != "migrate" and code.schema >= self.schema

    def is_deployable(self, release):
        code = self.code[release.directory]
        # The release that serves may refuse a schema that a later one has left behind.
        return not code.broken and (self.can_migrate(code) or release.directory == self.serving.directory)

    def deploy(self, is_interrupted=False):
        """Returns the exit code."""
        code = self.code[self.disk.directory]
        succeeds = not is_interrupted and self.is_deployable(self.disk)
        if not is_interrupted and self.can_migrate(code):
            self.schema = code.schema
        if succeeds:
            self.accept(self.disk, may_overwrite=True)
        else:
            self.reject(self.disk.directory, has_failed=True)
        return 0 if succeeds else 1

    def rollback(self):
        """Returns the exit code."""
        left = self.serving
        if not self.previous or self.previous.directory not in self.code:
            return 1
        self.accept(self.previous)
        self.reject(left.directory)
        return 0


# --- the walk ----------------------------------------------------------------------------------


class Walk:
    """Each step_NAME method acts on the project and on the model. It returns False if it does not apply now."""

    WEIGHTS = {
        "good_deploy": 8, "bad_deploy": 8, "repeated_deploy": 3, "old_deploy": 2, "slow_migration": 4,
        "late_migration": 2, "deploy_without_database": 1, "rollback": 10, "restart": 4, "reload": 2,
        "stop_and_start": 3, "apply": 3, "crash": 3, "worker_exits": 2, "killed_master": 3, "upgrade": 3,
        "boot": 6, "late_boot": 3, "boot_into_new_release": 1, "boot_without_files": 6, "link_back": 4, "prune": 3,
        "return_after_rollback": 12,
    }

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.project = Project(LAYOUTS[seed % 4], MIGRATIONS[seed // 4 % 2],
                               SPELLINGS[max(seed // 4 - 1, 0) % len(SPELLINGS)])
        self.model = Model()
        self.steps = []
        self.last_version = self.last_schema = 0
        self.journal_read = 0
        self.migrated = set()  # versions
        self.may_start = set()  # versions, besides the one that serves after the step
        self.may_replace = set()  # the apps, or "master", whose processes this step may replace
        self.history = []  # the entries that this step must add, with the members that are certain
        self.last_history_id = 0
        self.pids = {}
        self.master = self.db_directory = None

    # Helpers for the steps.

    def new_version(self, broken="", with_extra=False):
        model, project = self.model, self.project
        self.last_version += 1
        self.last_schema += self.random.random() < 0.5
        code = Code(self.last_version, self.last_schema, broken)
        color = model.disk.color if model.disk and self.random.random() < 0.7 else f"color{code.version}"
        model.disk = Release(project.write_code(code, only_module=self.random.random() < 0.5), color)
        model.code[model.disk.directory] = code
        project.transcript.append(f"# {code}")
        project.write_conf(model.disk, with_extra)
        project.switch_to(model.disk.directory)

    def switch_to(self, release):
        self.model.disk = release
        if self.project.has_one_conf:
            self.project.write_conf(release)
        self.project.switch_to(release.directory)

    def expect_entry(self, command, code=0, release=None):
        entry = {"command": command, "uid": os.getuid(), "outcome": "failed" if code else "ok"}
        if release:
            entry.update(release=str(release.directory), commit=f"{self.model.code[release.directory].version:040x}")
        self.history.append(entry)

    def expect_deploy(self, is_interrupted=False):
        """Moves the model through a deploy, and returns its exit code."""
        model = self.model
        self.may_start |= {model.version, model.code[model.disk.directory].version}
        self.may_replace |= set() if is_interrupted else {"web", "worker"}
        code = model.deploy(is_interrupted)
        self.expect_entry("deploy" if self.master else "start", code, model.disk)
        return code

    def deploy(self, is_late=False):
        names = self.random.choice([(), (), APPS]) if self.model.serving and not self.has_extra() else ()
        before = len(self.project.lines("journal"))
        self.project.brood("deploy", *names, code=self.expect_deploy(is_late))
        runs = [line for line in self.project.lines("journal")[before:] if line.startswith("migrate ")]
        expect("migrations run by the deploy", runs, [f"migrate {self.model.code[self.model.disk.directory].version}"])

    def has_extra(self):
        return "[app:extra]" in (self.project.cwd / "brood.conf").read_text()

    def after_failed_deploy(self):
        """In place, the old workers outlive their files, so the operator must fix forward at once."""
        if self.project.layout == "in-place":
            self.verify()
            self.step_good_deploy()

    def reread(self):
        """The release that restart, reload and start find. Without a link, they stay in the directory that serves."""
        model = self.model
        if self.project.layout == "no-link":
            return model.serving
        if not model.is_deployable(model.disk) or model.code[model.disk.directory].version not in self.migrated:
            self.switch_to(model.serving)  # as the operator would, or the app would go down
        return model.disk

    def follow_link(self, *commands):
        """Runs the commands on web, and on the other apps too if that changes the release."""
        model, release = self.model, self.reread()
        if release != model.serving and release.directory == model.serving.directory:
            return False  # each command would be a change of its own, and a rollback would undo only the last
        for app in APPS if release != model.serving else ["web"]:
            for command in commands:
                self.project.brood(command, app)
            self.expect_entry(commands[-1], release=release)
            self.may_replace.add(app)
            if app == "web" and release != model.serving:
                eventually(lambda: self.verify_two_releases(release))
        return model.accept(release, may_overwrite="restart" in commands)

    def boot(self, while_down=lambda: None, failures=0):
        model, project = self.model, self.project
        project.brood("shutdown")
        # The keeper can outlive the master for a moment, and holds the instance's name along with its lock.
        for lock in (project.top / "run").glob("*.lock"):
            subprocess.run(["flock", "--timeout", str(DEADLINE_S), lock, "true"], check=True)
        shutil.rmtree(project.top / "run")
        while_down()
        if project.layout == "no-link":
            release = model.serving
        elif model.disk.directory not in model.rejected or model.serving.directory not in model.code:
            release = model.disk
        else:
            release = replace(model.serving, color=model.disk.color) if project.has_one_conf else model.serving
        code = model.code[release.directory]
        is_retried = failures or not model.can_migrate(code)
        project.set("late", f"{failures}\n")
        # On a busy machine, the command may stop waiting before the last attempt.
        project.finish(project.begin("start", "all", cwd=project.top), *((0, 1) if is_retried else (0,)))
        model.accept(release)
        model.schema = max(model.schema, code.schema)
        self.expect_entry("start", release=release)
        self.may_replace |= {"web", "worker", "db", "master"}

    def kill_master(self):
        self.project.transcript.append("$ kill -KILL $(brood pid)")
        self.may_replace.add("master")
        os.kill(self.master, signal.SIGKILL)
        eventually(lambda: expect("a new master", self.project.query("status")[1]["pid"] != self.master, True))

    def replaced(self, app, end_it):
        self.may_replace |= {app}
        end_it()
        eventually(lambda: expect(f"a new process of {app}", self.read_status()[1][app] != self.pids[app], True))

    # The steps.

    def step_good_deploy(self):
        self.new_version()
        self.deploy()

    def step_bad_deploy(self):
        with_extra = self.random.random() < 0.25
        self.new_version(self.random.choice(["web", "worker", "migrate"]), with_extra)
        self.deploy()
        if with_extra and self.project.has_one_conf:
            self.project.write_conf(self.model.disk)  # a boot would read it
        self.after_failed_deploy()

    def step_repeated_deploy(self):
        self.deploy()

    def step_old_deploy(self):
        """Deploys any release that is still on disk, whether it served, failed or was rolled back."""
        if self.project.layout == "in-place":
            return False
        directory = self.random.choice(sorted(self.model.code))
        conf = (self.project.root if self.project.has_one_conf else directory) / "brood.conf"
        self.switch_to(Release(directory, conf.read_text().split("COLOR = ")[1].split()[0]))
        return self.deploy()

    def step_slow_migration(self):
        model, project = self.model, self.project
        meanwhile = self.random.choice(["nothing", "upgrade", "killed master", "rollback"])
        self.new_version()
        project.set("slow", "")
        deploy = project.begin("deploy")
        try:
            started = f"migrate {self.last_version}"
            eventually(lambda: expect("the migration has started", started in project.lines("journal"), True))
            self.verify_answers(["web", "worker"])
            self.verify_readyz()
            if project.migration == "app":
                step = next(app for app in project.query("status")[1]["apps"] if app["name"] == "migrate")
                expect("the state of the migration", step["state"], "running")
            if meanwhile == "upgrade":
                upgrade = project.begin("upgrade")  # it waits for the deploy
            elif meanwhile == "killed master":
                self.kill_master()
            elif meanwhile == "rollback":
                project.brood("rollback")
                project.finish(deploy, self.expect_deploy(is_interrupted=True))
                model.reject(model.disk.directory)
                self.expect_entry("rollback")
        finally:
            (project.data / "slow").unlink()
        if meanwhile == "rollback":
            self.after_failed_deploy()
        else:
            # A client can lose its connection with the master, but the deploy continues.
            project.finish(deploy, self.expect_deploy(), *([69] if meanwhile == "killed master" else []))
        if meanwhile == "upgrade":
            project.finish(upgrade, 0)

    def step_late_migration(self):
        """In a deploy, a migration gets one attempt."""
        self.new_version()
        self.project.set("late", "1\n")
        self.deploy(is_late=True)
        self.after_failed_deploy()

    def step_deploy_without_database(self):
        self.project.brood("stop", "db")
        self.may_replace |= {"db"}
        self.step_good_deploy()

    def step_rollback(self):
        code = self.model.rollback()
        self.project.brood("rollback", code=code)
        self.expect_entry("rollback", code, None if code else self.model.serving)
        self.may_replace |= set() if code else {"web", "worker"}

    def step_restart(self):
        return self.follow_link("restart")

    def step_stop_and_start(self):
        return self.follow_link("stop", "start")

    def step_return_after_rollback(self):
        """The link still leads to a good release, so an operator's command takes it again."""
        model = self.model
        if not self.project.has_link or model.disk.directory not in model.rejected:
            return False
        steps = [self.step_restart, self.step_stop_and_start, self.step_reload]
        return model.is_deployable(model.disk) and self.random.choice(steps)()

    def step_reload(self):
        self.model.accept(self.reread(), may_overwrite=True)
        self.project.brood("reload")
        self.expect_entry("reload", release=self.model.serving)
        self.may_replace |= {"web", "worker"}

    def step_apply(self):
        """Configuration management runs this at any time. With the same file, it must change nothing."""
        model = self.model
        if self.project.has_one_conf and model.disk.color != model.serving.color:
            return False
        if self.project.layout == "no-link":
            self.switch_to(model.serving)
        code = 1 if model.rejected.get(model.disk.directory) else 0
        self.expect_entry("apply", code)
        return self.project.brood("apply", code=code)

    def step_crash(self):
        app = self.random.choice(["web", "worker", "db"])
        self.project.transcript.append(f"$ kill -KILL $(brood pid {app}.0)")
        self.replaced(app, lambda: os.kill(self.pids[app][0], signal.SIGKILL))

    def step_worker_exits(self):
        self.project.transcript.append("# the worker exits with 0")
        self.replaced("worker", lambda: self.project.send(0))

    def step_killed_master(self):
        self.kill_master()

    def step_upgrade(self):
        self.project.brood("upgrade")

    def step_boot(self):
        self.boot()

    def step_late_boot(self):
        self.boot(failures=self.random.randint(1, 3))

    def step_boot_into_new_release(self):
        return self.project.layout != "no-link" and self.boot(self.new_version)

    def step_boot_without_files(self):
        """The release that served was pruned, so the rejected one is all there is."""
        model = self.model
        gone = model.serving.directory
        if not self.project.has_link or gone in (model.disk.directory, self.db_directory):
            return False
        return model.is_deployable(model.disk) and self.boot(lambda: self.remove(gone))

    def step_link_back(self):
        model = self.model
        return self.project.has_link and model.disk != model.serving and self.switch_to(model.serving)

    def step_prune(self):
        model = self.model
        kept = {model.serving.directory, model.disk.directory, self.db_directory}
        if model.previous and self.random.random() < 0.7:
            kept.add(model.previous.directory)
        old = sorted(set(model.code) - kept)
        for directory in old:
            self.remove(directory)
        return bool(old)

    def remove(self, directory):
        self.project.remove(directory)
        del self.model.code[directory]

    # The checks.

    def read_status(self):
        """Returns the apps and their process IDs, if the project is healthy and at rest."""
        code, status = self.project.query("status")
        apps = {app["name"]: app for app in status["apps"]}
        states = {"db": "ready", "web": "ready", "worker": "ready", "job": "scheduled"}
        expect("states", {name: app["state"] for name, app in apps.items() if not app.get("step")}, states)
        expect("steps", [name for name, app in apps.items() if app.get("step")],
               ["migrate"] if self.project.migration == "app" else [])
        expect("busy apps", [name for name, app in apps.items() if app["leaving"] or app["rollout"] != "none"], [])
        expect("exit code of status", code, 0)
        if "master" not in self.may_replace and self.master:
            expect("the master's process ID", status["pid"], self.master)
        self.master = status["pid"]
        return apps, {name: [slot["worker"]["pid"] for slot in apps[name]["slots"]] for name in ("db", "web", "worker")}

    def verify_status(self):
        model = self.model
        apps, pids = self.read_status()
        is_rejected = self.project.has_link and model.disk.directory in model.rejected
        for name in APPS:
            expect(f"release of {name} in status", apps[name].get("release"), str(model.serving.directory))
            expect(f"other_release of {name}", apps[name].get("other_release"), None)
            expect(f"rejected_release of {name}", apps[name].get("rejected_release"),
                   str(model.disk.directory) if is_rejected else None)
        return pids

    def verify_two_releases(self, of_web):
        apps = self.read_status()[0]
        expect("releases of web and worker in status", [apps[name].get("release") for name in ("web", "worker")],
               [str(of_web.directory), str(self.model.serving.directory)])
        expect("the answer of web", fetch(self.project.web_port, "/")[1],
               f"{self.model.code[of_web.directory].version} {of_web.color} {of_web.directory}")

    def next_line(self, name, cause):
        count = len(self.project.lines(name))
        cause()
        eventually(lambda: expect(f"lines in {name}", len(self.project.lines(name)), count + 1))
        return self.project.lines(name)[-1]

    def verify_answers(self, apps):
        model, project = self.model, self.project
        settings = f"{model.serving.color} {model.serving.directory}"
        silent = set(self.pids["web"])
        deadline = time.monotonic() + DEADLINE_S
        while silent and time.monotonic() < deadline:
            response, body = fetch(project.web_port, "/")
            expect("the answer of web", body, f"{model.version} {settings}")
            silent.discard(int(response.getheader("X-Worker")))
        expect("workers of web that never answer", silent, set())
        expect("the answer of worker", self.next_line("worker-answers", lambda: project.send("answer")),
               f"{model.version} {settings}")
        if "job" in apps:
            expect("the answer of job", self.next_line("job-answers", lambda: project.query("run-now", "job")),
                   f"{model.code[model.serving.directory].version} {settings}")

    def verify_readyz(self):
        eventually(lambda: expect("/readyz", fetch(self.project.page_port, "/readyz")[0].status, 200))

    def verify_journal(self):
        lines = self.project.lines("journal")
        for line in lines[self.journal_read:]:
            program, version = line.split()[0], int(line.split()[1])
            if version not in self.may_start | {self.model.version}:
                raise Mismatch(f"{program} of version {version} ran, although nothing asked for that version")
            if program == "migrated":
                self.migrated.add(version)
            elif program in ("web", "worker", "extra") and version not in self.migrated:
                raise Mismatch(f"{program} of version {version} started before its migration had succeeded")
        self.journal_read = len(lines)
        expect("the schema", self.project.lines("schema"), [str(self.model.schema)])

    def verify_database(self):
        pid, directory = self.project.lines("db")[0].split(maxsplit=1)
        self.db_directory = self.db_directory or Path(directory)
        expect("the database", ([int(pid)], Path(directory)), (self.pids["db"], self.db_directory))

    def verify_history(self):
        entries = [entry for entry in self.project.query("history")[1]["history"] if entry["id"] > self.last_history_id]
        expect("new commands in the history", [entry["command"] for entry in entries],
               [entry["command"] for entry in self.history])
        for entry, wanted in zip(entries, self.history):
            expect("the history", {name: entry.get(name) for name in wanted}, wanted)
            expect(f"{entry} has a cause", "cause" in entry, entry["outcome"] == "failed")
        return entries[-1]["id"] if entries else self.last_history_id

    def verify(self):
        self.last_history_id = eventually(self.verify_history)  # also waits for a deploy that has lost its client
        before, self.pids = self.pids, eventually(self.verify_status)
        for name in sorted(set(before) - self.may_replace):
            expect(f"processes of {name}", self.pids[name], before[name])
        self.verify_answers(APPS)
        self.verify_readyz()
        self.verify_database()
        self.verify_journal()
        self.project.verify_no_bugs()
        self.may_start, self.may_replace, self.history = set(), set(), []

    def take_step(self):
        while True:
            name = self.random.choices(list(self.WEIGHTS), self.WEIGHTS.values())[0] if self.steps else "good_deploy"
            self.steps.append(name)
            self.project.transcript.append(f"\n== step {len(self.steps)}: {name}")
            if getattr(self, "step_" + name)() is not False:
                return self.verify()
            self.steps.pop()
            self.project.transcript.pop()


def attempt(act):
    """Returns a list with the reason that act() failed, or an empty one."""
    try:
        act()
    except Mismatch as error:
        return [str(error)]
    except Exception:  # such as a member missing from the JSON; the report must still give the seed
        return [traceback.format_exc()]
    return []


def run_seed(seed, count):
    """Returns whether the walk passed, the names of its steps, and its report."""
    walk = Walk(seed)
    project, began = walk.project, time.monotonic()
    title = f"seed {seed} ({project.layout}, migration as {project.migration})"
    errors = []
    while not errors and len(walk.steps) < count:
        errors += attempt(walk.take_step)
    errors += attempt(project.close)
    if errors:
        report = [*project.transcript, "", f"{title} failed at step {len(walk.steps)}: {errors[0]}",
                  f"steps: {' '.join(walk.steps)}", f"files and logs: {project.top}"]
        return False, walk.steps, "\n".join(report)
    shutil.rmtree(project.top)
    return True, walk.steps, f"{title}: {count} steps passed in {time.monotonic() - began:.0f} s"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("seeds", type=int, nargs="+", metavar="seed")
    parser.add_argument("--steps", type=int, default=100, help="for each seed (default: 100)")
    parser.add_argument("--jobs", type=int, default=1, help="seeds to run at a time (default: 1)")
    options = parser.parse_args()
    os.umask(0o022)  # brood refuses a configuration file that others can write
    taken, failures = collections.Counter(), 0
    with ProcessPoolExecutor(options.jobs) as pool:
        for has_passed, steps, report in pool.map(run_seed, options.seeds, [options.steps] * len(options.seeds)):
            print(report, flush=True)
            taken.update(steps)
            failures += not has_passed
    print(f"{sum(taken.values())} steps:", ", ".join(f"{count} {name}" for name, count in taken.most_common()))
    print(f"{failures} of {len(options.seeds)} seeds failed")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
