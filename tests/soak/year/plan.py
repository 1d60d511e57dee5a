"""Draws the steps of a run. They depend on nothing but the seed and the layout."""

import itertools
import random
import re
from typing import Iterator

from model import CHANGERS
from project import APPS, BROKEN

# The weight of each step when it comes first, and when it happens during another one.
WEIGHTS = {
    "deploy good": (16, 2), "deploy {broken}": (7, 1), "deploy {broken} keep": (3, 0), "deploy again": (1, 0),
    "deploy old": (1, 0), "canary {server}": (2.5, 0), "canary {server} {server}-crash": (1, 0), "reload": (2, 0.7),
    "reload {app}": (5, 1.3), "hup": (2, 1), "apply": (1, 0), "restart": (1, 0.4), "restart {app}": (3, 1.1),
    "rollback": (4, 1.3), "rollback {app}": (2, 0.7), "scale {many} {count}": (6, 2), "stop {app}": (1.5, 1),
    "pause {app} 1": (3, 0), "pause db 0": (0.5, 0), "drain {many}": (0.7, 0), "drain {many}.0": (0.7, 0),
    "drain {many}.0 upgrade": (0.5, 0), "edit env {app}": (2, 0), "edit workers {many} {count}": (1.5, 0),
    "edit extra": (3, 0), "edit log": (1.5, 0), "edit typo": (1.5, 0), "run-now": (2, 0), "flush": (0.5, 0.2),
    "flush {logger}": (1, 0.3), "reopen": (2, 1), "prune": (3, 0), "look": (2, 1), "upgrade": (4, 3),
    "crash {app}": (7, 6), "crash jobs TERM": (1, 0), "crash db": (0.5, 0), "hang {watched}": (1.2, 0),
    "kill keeper": (1, 1), "kill writer": (2, 2), "kill httpd": (1, 1), "kill-master": (4, 8), "ctrl-c": (0, 4),
    "wipe": (1.5, 1), "freeze 3": (0.5, 0.5), "freeze 22": (0.2, 0.2), "reboot hard": (1.5, 1.5),
    "reboot clean": (0.7, 0), "reboot hard late": (0.4, 0), "reboot clean new": (0.3, 0),
    "during build restart good": (1, 0), "during build restart {broken} {app}": (1, 0),
    "during build rollback good": (4, 0), "during build shutdown good": (1.5, 0),
    "during trial restart good {app}": (2, 0), "during trial restart {broken}": (2, 0),
    "during trial restart {broken} {app}": (3, 0), "during trial reload {broken}": (1, 0),
    "during trial rollback good": (4, 0), "during trial rollback {broken}": (1, 0),
    "during trial shutdown good": (4, 0), "during trial shutdown {broken}": (1.5, 0),
}
# In the other layouts, the model can follow only a project whose apps all run one release.
ONLY_WITH_LINK = r"canary|stop|rollback \{|keep|old| new"
ERA = 150  # every third era of this many steps has one master throughout, so that a leak can add up


def draw(seed: int, layout: str) -> Iterator[str]:
    dice, due = random.Random(seed), list[str]()
    # After an update in place, a bad release takes down an app with `mode = single`.
    kinds = [kind for kind in BROKEN if (layout, kind) != ("in-place", "single-crash")]

    def pick(column: int, has_one_master: bool) -> str:
        steps = [step for step in WEIGHTS if layout == "built" or not step.startswith("during")]
        if has_one_master:
            steps = [step for step in steps if not re.search("kill-master|upgrade|reboot|shutdown", step)]
        if layout != "link":
            steps = [s for s in steps if not re.search(ONLY_WITH_LINK, s) and not (column and s.split()[0] in CHANGERS)]
        return dice.choices(steps, [WEIGHTS[step][column] for step in steps])[0].format(
            app=dice.choice(APPS), many=dice.choice(("web", "site", "sock", "jobs")), count=dice.randint(1, 3),
            server=dice.choice(("web", "site", "sock")), logger=dice.choice(("web", "jobs")),
            watched=dice.choice(("web", "site")),
            broken=dice.choices(kinds, [0.25 if kind in ("web-500", "web-hang") else 1 for kind in kinds])[0])

    for count in itertools.count(1):
        if count % 50 == 0:
            yield "baseline"
        has_one_master = (count // ERA + seed) % 3 == 0
        step = due.pop(0) if due and dice.random() < 0.6 else pick(0, has_one_master)
        name, second = step.split()[0], pick(1, has_one_master)
        if layout == "in-place" and step.split()[-1] in BROKEN:  # the next crash would start the bad files
            yield from (step, "deploy good")
            continue
        if layout == "built" and name == "edit" and "typo" not in step:  # no other command would read the edit
            yield from (step, dice.choice(("apply", "deploy good")))
            continue
        if name == "edit" and "typo" not in step:
            due.append(dice.choice(("apply", "apply", "deploy good", "reload", "hup")))
        if name in CHANGERS - {"stop", "reboot"} and dice.random() < 0.4:
            is_long = step in ("deploy good", "reload", "rollback", "hup") or "single-crash" in step
            step += f" + {dice.uniform(0.02, dice.choice((1, 4, 9, 9) if is_long else (0.5, 2, 3))):.2f} {second}"
        elif re.match("crash (?!db|jobs TERM)|hang|kill|upgrade|scale|stop|flush", step) and dice.random() < 0.4:
            # A master recovers only while it has a keeper, so neither is killed before the other is back.
            is_risky = {step, second} == {"kill-master", "kill keeper"} or step == second
            if not re.match("reboot|hup|stop|flush|freeze|wipe", second):
                step += f" + {dice.uniform(0, dice.choice((0.03, 0.2, 1))) + 1.5 * is_risky:.2f} {second}"
        due += [f"start {app}" for app in re.findall(r"stop (\w+)", step)]
        yield "asleep " * (dice.random() < 0.08) + step
