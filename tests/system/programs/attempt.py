"""Tries operations and prints one word for each: ok, or the name of the error.

Usage: attempt.py OPERATION ARGUMENT [OPERATION ARGUMENT...]
"""
import errno
import os
import resource
import socket
import sys
import time

SHUTDOWN = b'{"jsonrpc": "2.0", "id": 1, "method": "shutdown"}\n'


def connect(address, family=socket.AF_UNIX):
    client = socket.socket(family)
    client.connect(address)
    return client


def control(path):
    """Sends a ping. The master's refusal counts as EPERM."""
    client = connect(path)
    try:
        client.sendall(SHUTDOWN.replace(b"shutdown", b"ping"))
    except BrokenPipeError:
        pass
    if b"sandboxed" in client.recv(4096):
        raise OSError(errno.EPERM, "refused")


def orphan(path):
    """Tries control from a grandchild without a session, an environment or a parent."""
    read_end, write_end = os.pipe()
    if os.fork() == 0:
        os.setsid()
        parent = os.getpid()
        if os.fork() == 0:
            while os.getppid() == parent:
                time.sleep(0.01)
            os.dup2(write_end, 1)
            os.execve(sys.executable, [sys.executable, __file__, "control", path], {})
        os._exit(0)
    os.close(write_end)
    os.wait()
    answer = os.read(read_end, 100).decode().strip()
    if answer != "ok":
        raise OSError(getattr(errno, answer), "refused")


def set_same_limit(pid):
    resource.prlimit(pid, resource.RLIMIT_CORE, resource.prlimit(pid, resource.RLIMIT_CORE))


OPERATIONS = {
    "read": lambda path: open(path, "rb").close(),
    "write": lambda path: open(os.path.expandvars(path), "ab").close(),
    "truncate": lambda path: os.truncate(path, 0),
    "remove": os.unlink,
    "signal": lambda pid: os.kill(int(pid), 0),
    "limit": lambda pid: set_same_limit(int(pid)),
    "unmark": lambda _: resource.setrlimit(10, (resource.RLIM_INFINITY,) * 2),  # RLIMIT_LOCKS
    "tcp": lambda port: connect(("127.0.0.1", int(port)), socket.AF_INET),
    "unix": lambda path: connect(path.replace("@", "\0")),
    "control": control,
    "orphan": orphan,
    "fire": lambda path: connect(path).sendall(SHUTDOWN),  # does not wait for the answer
}


def attempt(operation, argument):
    try:
        OPERATIONS[operation](argument)
    except OSError as error:
        return errno.errorcode[error.errno]
    except ValueError:  # setrlimit() reports EPERM this way
        return "EPERM"
    return "ok"


print(*map(attempt, sys.argv[1::2], sys.argv[2::2]), flush=True)
