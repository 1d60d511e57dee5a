"""app.py NAME: all of the project's programs but the Node.js app.

The file `release` has the release's number, kind and schema. A program records its start in notes/journal, and each
request in notes/taken. It numbers its log lines, and keeps the last number in counts/. The servers call bind()
themselves and do not handle SIGTERM, so they depend on brood for draining. SIGUSR2 makes them hang.
If the release has a file `tally`, single counts its requests there, and saves it by renaming.
"""

import _thread
import contextlib
import fcntl
import os
import signal
import socket
import sys
import time

APP, TOP, SETTINGS = sys.argv[1], os.environ["TOP"], os.environ["SETTINGS"]
RELEASE, KIND, SCHEMA = open(os.path.join(os.path.dirname(__file__), "release")).read().split()
TALLY, TALLY_LOCK = os.path.join(os.path.dirname(__file__), "tally"), _thread.allocate_lock()


def note(file: str, text: str) -> None:
    with open(f"{TOP}/notes/{file}", "a") as notes:
        notes.write(text + "\n")


def last_note(file: str) -> int:
    with open(f"{TOP}/notes/{file}") as notes:
        return int(notes.read().split()[-1])


def journal(what: str) -> None:
    note("journal", f"{time.time()} {what} {APP} {RELEASE} {SETTINGS} {os.getpid()}")


def take_lock(file: str, kind: int = fcntl.LOCK_EX) -> bool:
    with contextlib.suppress(BlockingIOError):
        fcntl.flock(os.open(f"{TOP}/notes/{file}", os.O_RDWR | os.O_CREAT), kind | fcntl.LOCK_NB)
        return True
    return False


class Log:
    def __init__(self) -> None:
        self.name, self.lines, self.lock = f"{APP}-{os.getpid()}-{int(time.time() * 1000)}", 0, _thread.allocate_lock()
        self.counter = os.open(f"{TOP}/counts/{self.name}", os.O_WRONLY | os.O_CREAT)

    def write(self, lines: int, padding: int) -> None:
        with self.lock:
            for self.lines in range(self.lines + 1, self.lines + 1 + lines):
                line = f"{self.lines} {time.time():.3f}"
                os.write(1, f"LINE {self.name} {line} {'.' * padding}\n".encode())
                os.pwrite(self.counter, line.ljust(40).encode(), 0)


def save_tally() -> None:
    """The file has a line for each of the last workers. notes/saved-PID repeats what that worker has saved."""
    if APP != "single" or not os.path.lexists(TALLY):
        return
    with TALLY_LOCK:
        with open(TALLY) as file:
            tally = dict(map(str.split, file))
        count = tally[str(os.getpid())] = str(int(tally.get(str(os.getpid()), 0)) + 1)
        with open(f"{TALLY}.tmp", "w") as file:
            file.writelines(f"{pid} {n}\n" for pid, n in [*tally.items()][-100:])
        os.rename(f"{TALLY}.tmp", TALLY)
        copy = os.open(f"{TOP}/notes/saved-{os.getpid()}", os.O_WRONLY | os.O_CREAT)
        os.write(copy, count.ljust(12).encode())
        os.close(copy)


def migrate() -> None:
    time.sleep(0.2)
    if refusals := last_note("refusals"):
        note("refusals", str(refusals - 1))
        sys.exit("the database is starting up")
    if take_lock("db", fcntl.LOCK_SH):
        sys.exit("the database is down")
    if last_note("schema") > int(SCHEMA):
        sys.exit("the database has a newer schema")  # as with Alembic
    if KIND == "migration":
        sys.exit("syntax error")
    note("schema", SCHEMA)
    journal("migrated")


def work(log: Log) -> None:
    signals = []
    signal.signal(signal.SIGTERM, lambda number, _: signals.append(number))
    while not signals:
        log.write(3, 200)
        time.sleep(0.5)
    log.write(20, 200)


def answer(connection: socket.socket, log: Log) -> None:
    with connection, connection.makefile("rb") as lines:
        while request := lines.readline():
            while lines.readline().strip():
                pass
            _, _, number, ms = request.split()[1].decode().split("/")
            note("taken", f"{number} {os.getpid()}")
            log.write(1, 1)
            save_tally()
            time.sleep(int(ms) / 1000)
            body = f"{RELEASE} {SETTINGS} {os.getpid()} {number}"
            connection.sendall(f"HTTP/1.1 200 OK\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())


def serve(address: str, log: Log) -> None:
    host, _, port = address.partition(":")
    server = socket.socket(socket.AF_INET if port else socket.AF_UNIX)
    server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    if not port:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(address)
    server.bind((host, int(port)) if port else address)
    server.listen(511)
    signal.signal(signal.SIGUSR2, lambda *_: time.sleep(3600))
    while True:
        _thread.start_new_thread(answer, (server.accept()[0], log))


journal("start")
if APP in ("single", "db") and not take_lock(APP):
    journal("double")
if KIND == f"{APP}-crash":
    sys.exit("this release cannot start")
if APP == "migrate":
    migrate()
elif APP == "db":
    os.write(3, b"\n")
    signal.pause()
elif APP == "jobs":
    work(Log())
elif APP != "cron":
    save_tally()
    serve(os.environ["ADDRESS"], Log())
