"""Checks `brood import systemd` against the systemd that is installed.

against_systemd.py keys SYSTEMD       every key that systemd knows is converted, declared irrelevant or noted
against_systemd.py timers NEXT_RUNS   random OnCalendar= values give systemd's times, or a note
"""
import calendar
import json
import os
import random
import re
import subprocess
import sys
import time

SERVICE = "[Service]\nExecStart=/bin/true\n"
DAYS = "Mon Tue Wed Thu Fri Sat Sun".split()


def run(*argv):
    return subprocess.run(argv, capture_output=True, text=True, env={**os.environ, "TZ": "UTC"})


def convert(**units):
    """Returns the configuration and the notes for a service with these units, or None for a refusal."""
    for kind in ("service", "socket", "timer"):
        with open("a." + kind, "w") as file:
            file.write(units.get(kind, ""))
    result = json.loads(run("brood", "import", "--json", "systemd", "./a.service").stdout)
    if "cannot enforce" in json.dumps(result.get("error")):
        return None, []
    return result["config"], result["notes"]


def check_keys(systemd):
    places = {
        "Unit": ("service", {"service": SERVICE}),
        "Service": ("service", {"service": SERVICE}),
        "Install": ("service", {"service": SERVICE}),
        "Socket": ("socket", {"service": SERVICE, "socket": "[Socket]\nListenStream=8000\n"}),
        "Timer": ("timer", {"service": SERVICE, "timer": "[Timer]\nOnCalendar=daily\n"}),
    }
    values = {"UNIT [...]": "b.service", "SOCKETS": "b.socket"}
    before = {section: convert(**units)[0] for section, (_, units) in places.items()}
    lost, checked = [], 0
    for line in run(systemd, "--dump-configuration-items").stdout.splitlines():
        if line.startswith("["):
            section = line.strip("[]")
        elif "=" in line and section in places:
            key, kind = line.split("=", 1)
            name, units = places[section]
            text = "[%s]\n%s=%s\n" % (section, key, values.get(kind, "1"))
            checked += 1
            if convert(**{**units, name: units[name] + text})[0] == before[section]:
                lost.append(section + "." + key)
    assert checked > 300, "only %d keys were checked" % checked
    assert not lost, "dropped silently: " + " ".join(lost)


def field(rng, least, most):
    def part():
        first, last = sorted(rng.choices(range(least, most + 1), k=2))
        step = rng.randint(1, (most - least) // 2)
        return rng.choice(["%d" % first, "%02d" % first, "%d..%d" % (first, last), "%d/%d" % (first, step),
                           "%d/%d" % (least, step), "%d..%d/%d" % (first, last, step)])

    return "*" if rng.random() < 0.4 else ",".join(part() for _ in range(rng.choice([1, 1, 2, 3])))


def expression(rng):
    def weekdays():
        first, last = sorted(rng.choices(range(7), k=2))
        return rng.choice([DAYS[first], DAYS[first] + rng.choice(["..", "-"]) + DAYS[last]])

    words = []
    if rng.random() < 0.4:
        words.append(",".join(weekdays() for _ in range(rng.choice([1, 2]))))
    if rng.random() < 0.6:
        words.append(rng.choice(["*-"] * 8 + ["", "2031-"]) + field(rng, 1, 12) + rng.choice("-" * 15 + "~") +
                     field(rng, 1, 31))
    if rng.random() < 0.9 or not words:
        words.append(field(rng, 0, 23) + ":" + field(rng, 0, 59) + rng.choice(["", ":00"] * 6 + [":30", ":*"]))
    return " ".join(words)


def check_timers(next_runs):
    seed = int(os.environ.get("BROOD_SEED", 1))
    rng = random.Random(seed)
    base, compared, noted = 1900000000, 0, 0
    for _ in range(120):
        event = expression(rng)
        analyzed = run("systemd-analyze", "calendar", "--iterations=10", "--base-time=@%d" % base, event)
        if analyzed.returncode != 0:
            continue
        theirs = [calendar.timegm(time.strptime(text, "%Y-%m-%d %H:%M:%S"))
                  for text in re.findall(r"(?:elapse|#\d+): \w+ (\S+ \S+) UTC", analyzed.stdout)]
        config, notes = convert(service=SERVICE, timer="[Timer]\nOnCalendar=%s\n" % event)
        if any(note["key"] == "OnCalendar" for note in notes):
            noted += 1
            continue
        schedule = re.search(r"^schedule = (.*)", config, re.M).group(1)
        ours = [int(text) for text in run(next_runs, schedule, str(base)).stdout.split()]
        assert ours == theirs, "seed %d: %s became %s\n%s\n%s" % (seed, event, schedule, ours, theirs)
        compared += 1
    print("%d match, %d have a note" % (compared, noted))
    assert compared >= 50


{"keys": check_keys, "timers": check_timers}[sys.argv[1]](sys.argv[2])
