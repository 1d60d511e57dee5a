"""Checks that generated JSON values arrive equal and in order, unless they exceed a limit.

usage: check.py SEED CONTROL_SOCKET

Slots 0, 1 and 2 of the app web run worker.c, worker.cjs and worker.py. On the message "go", a
worker broadcasts each line of values.SLOT. It prints any other message to heard.SLOT.
"""

import json
import random
import socket
import sys
import time
from pathlib import Path

COUNT = 150
NODE = "web.1"
CHARACTERS = [
    *"a {}[],:/\x7f\xe9\u2028\uffff\U0001f600",
    *r"\u0000 \ud83d \uDE00 \ud83d\ude00 \u00e9 \u001f \" \\ \/ \n \r u0000".split(),
]
KEYS = ['"brood"', '"data"', '"to"', '"cmd"']
SCALARS = ["null", "true", "false", "-0", "0.1", "1E+2", "5e-324", str(2**63), '"NODE_HANDLE"']
OVER_LIMITS = ["[" * 16 + "]" * 16, "[" * 300 + "]" * 300, json.dumps("x" * 70000)]
rng = random.Random(int(sys.argv[1]))


def make_string() -> str:
    return '"' + "".join(rng.choices(CHARACTERS, k=rng.randrange(6))) + '"'


def make_value(depth: int) -> str:
    kind = rng.randrange(5 if depth else 3)
    if kind == 0:
        return rng.choice(SCALARS)
    if kind == 1:
        return str(rng.choice([1, -1]) * rng.getrandbits(rng.randrange(1, 100)))
    if kind == 2:
        return make_string()
    comma = rng.choice([",", ", ", "\t,"])
    items = [make_value(depth - 1) for _ in range(rng.randrange(5))]
    if kind == 3:
        return "[" + comma.join(items) + "]"
    return "{" + comma.join(f"{rng.choice([*KEYS, make_string()])}: {v}" for v in items) + "}"


def send(data: str, slot: int) -> None:
    target = f'"app":"web","slot":{slot}'
    request = f'{{"jsonrpc":"2.0","id":1,"method":"send","params":{{{target},"data":{data}}}}}\n'
    with socket.socket(socket.AF_UNIX) as control:
        control.connect(sys.argv[2])
        control.sendall(request.encode())
        answer = json.loads(control.makefile().readline())
    assert "result" in answer, (data, answer)


def wait_for_lines(slot: int, sender: str) -> list[bytes]:
    deadline = time.monotonic() + 60
    while True:
        lines = Path(f"heard.{slot}").read_bytes().splitlines()
        lines = [line for line in lines if line.startswith(f'["{sender}",'.encode())]
        if lines and lines[-1].endswith(b'"end"]'):
            return lines
        assert time.monotonic() < deadline, f"web.{slot} got {len(lines)} messages from {sender}"
        time.sleep(0.05)


def compare(slot: int, sender: str, values: list[str]) -> None:
    lines = wait_for_lines(slot, sender)
    # JavaScript has only doubles.
    integer = float if NODE in (sender, f"web.{slot}") else int
    assert len(lines) == len(values), (sender, slot, len(lines))
    for i, line in enumerate(lines):
        sent = json.loads(values[i], parse_int=integer)
        assert json.loads(line, parse_int=integer) == [sender, sent], (slot, values[i], line)


def check_sender(sender: str) -> None:
    values = [make_value(4) for _ in range(COUNT)] + ["[" * 15 + "]" * 15, '"end"']
    if sender == "brood":
        for value in values:
            send(value, 1)
        compare(1, sender, values)
        # Only Node.js gets unpaired surrogates from the control socket.
        values = [value for value in values if r"\ud" not in value.lower()]
        for slot in (0, 2):
            for value in values:
                send(value, slot)
            compare(slot, sender, values)
    else:
        lines = list(values)
        for value in OVER_LIMITS:
            lines.insert(rng.randrange(COUNT), value)
        Path(f"values.{sender[-1]}").write_text("\n".join(lines), encoding="utf-8")
        send('"go"', int(sender[-1]))
        for slot in range(3):
            if sender != f"web.{slot}":
                compare(slot, sender, values)


for name in ["web.0", "web.1", "web.2", "brood"]:
    check_sender(name)
