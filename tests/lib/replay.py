#!/usr/bin/env python3
"""Checks that a command's output does not depend on the master's wording.

usage: replay.py SOCKET BROOD ARGUMENT...

Runs the command against the master at SOCKET, and records the replies. Then replays them to the
same command, both as they were and with every sentence in a cipher, on a pipe and on a terminal.
The deciphered output must be the same. Prints the first run's output and exits with its code, or
with 99 after a difference.

If REPLAY_BASELINE names another brood, the unchanged replies go to both programs instead. That
shows whether a refactoring has changed the output.
"""

import contextlib
import difflib
import fcntl
import json
import os
import pty
import re
import socket
import socketserver
import struct
import subprocess
import sys
import tempfile
import termios
import threading

PROSE = {"failure", "hint", "message", "reason", "summary", "text", "why"}
CIPHER = {c: c + 0x100 for c in range(ord(" "), ord("~") + 1)}
DECIPHER = {secret: plain for plain, secret in CIPHER.items()}
NOT_PROSE = re.compile(r"(\w+\.\d+|\d+)")  # slot names and numbers
DURATION = re.compile(r"\d+ ?ms|(\d+m)?[\d.]+s\b")


def scramble(value: object, key: str = "") -> object:
    if isinstance(value, dict):
        return {name: scramble(member, name) for name, member in value.items()}
    if isinstance(value, list):
        return [scramble(item) for item in value]
    if isinstance(value, str) and key in PROSE:
        parts = NOT_PROSE.split(value)
        return "".join(p if i % 2 else p.translate(CIPHER) for i, p in enumerate(parts))
    return value


class Recorder(socketserver.StreamRequestHandler):
    """Forwards each request, and adds the notifications and the answer to the server's tape."""

    def handle(self) -> None:
        with socket.socket(socket.AF_UNIX) as master:
            master.connect(sys.argv[1])
            replies = master.makefile("rb")
            for request in self.rfile:
                messages = []
                self.server.tape.append((json.loads(request)["method"], messages))
                master.sendall(request)
                while not messages or "method" in messages[-1]:
                    line = replies.readline()
                    messages.append(json.loads(line))
                    self.wfile.write(line)


class Player(socketserver.StreamRequestHandler):
    """Answers each request with the first unused entry for its method on the server's tape."""

    def handle(self) -> None:
        for request in map(json.loads, self.rfile):
            entry = next(e for e in self.server.tape if e[0] == request["method"])
            self.server.tape.remove(entry)
            *notifications, answer = entry[1]
            messages = notifications + [{**answer, "id": request["id"]}]
            self.wfile.write("".join(json.dumps(m) + "\n" for m in messages).encode())


def run_command(program: str, run_dir: str, on_terminal: bool) -> tuple[int, str]:
    reader, writer = pty.openpty() if on_terminal else os.pipe()
    if on_terminal:
        fcntl.ioctl(writer, termios.TIOCSWINSZ, struct.pack("4H", 50, 1000, 0, 0))
    env = {**os.environ, "BROOD_RUN_DIR": run_dir, "TERM": "xterm", "LC_ALL": "C.UTF-8"}
    child = subprocess.Popen([program, *sys.argv[3:]], stdout=writer, stderr=writer, env=env)
    os.close(writer)
    output = b""
    with contextlib.suppress(OSError):  # a terminal ends with EIO
        while chunk := os.read(reader, 65536):
            output += chunk
    os.close(reader)
    return child.wait(), output.decode(errors="replace")


def comparable(code: int, output: str) -> list[str]:
    """Removes what depends on the clock: durations, and a wait that redraws the terminal."""
    lines = DURATION.sub("TIME", output.translate(DECIPHER)).split("\n")
    lines = [re.sub(r"\033\[\d*[A-Za-z]|\r", "", line) for line in lines]
    if "\033[K" in output:
        lines = list(dict.fromkeys(lines))
    return [line for line in lines if not line.lstrip().startswith("waiting for ")] + [str(code)]


def check(run_dir: str) -> int:
    program, baseline = sys.argv[2], os.environ.get("REPLAY_BASELINE")
    path = os.path.join(run_dir, os.path.basename(sys.argv[1]))
    server = socketserver.ThreadingUnixStreamServer(path, Recorder)
    server.tape = tape = []
    threading.Thread(target=server.serve_forever, daemon=True).start()
    code, output = run_command(program, run_dir, False)
    print(output, end="")
    assert tape, "the command did not talk to the master"

    server.RequestHandlerClass = Player
    for on_terminal in False, True:
        server.tape = list(tape)
        wanted = comparable(*run_command(baseline or program, run_dir, on_terminal))
        server.tape = [(method, said if baseline else scramble(said)) for method, said in tape]
        got = comparable(*run_command(program, run_dir, on_terminal))
        if got != wanted or got[-1] != str(code):
            print("The replay differs:", *difflib.ndiff(wanted, got), sep="\n")
            return 99
    return code


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(dir=os.path.dirname(os.path.dirname(sys.argv[1]))) as directory:
        sys.exit(check(directory))
