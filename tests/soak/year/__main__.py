#!/usr/bin/env python3
"""A year of operations in an hour: keeps one real project alive, with visitors, through random steps.

brood and node must be in PATH. A step is an action, or two that overlap, as in "deploy good + 0.7 kill-master".
"asleep" before a step first lets the app nap fall asleep. The seed fixes the choices, but not the timing.

    plan.py      draws the steps       commands.py, faults.py   the actions       walk.py      takes a step
    project.py   the files             app.py, web.cjs          the programs      visitors.py  the requests
    model.py     what should run       oracle.py, logs.py       the checks        excuses.py   their exceptions
    built.py     the files, if brood builds the releases        during.py    commands during its builds and trials

The exit code is 0 if brood kept its promises, 1 if not, and 2 if the run could not finish. Unless it is 0, the run's
directory is kept.
"""

import argparse
import ctypes
import itertools
import os
import shutil
import signal
import sys
import tempfile
import time
import traceback
from pathlib import Path

from built import BuiltProject
from plan import draw
from project import LAYOUTS, Project
from system import children, kill
from walk import Walk

PR_SET_CHILD_SUBREAPER = 36


def parse_options() -> argparse.Namespace:
    layouts = "layouts:" + "".join(f"\n  {name:10}{text}" for name, text in LAYOUTS.items())
    parser = argparse.ArgumentParser("year", description=__doc__, epilog=layouts,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--minutes", type=float, default=60, help="how long to draw steps (default: 60)")
    parser.add_argument("--layout", choices=LAYOUTS, default="link", help="(default: link)")
    parser.add_argument("--replay", metavar="'STEP; ...'", help="take these steps instead")
    parser.add_argument("--unsteered", action="store_true", help="as on a kernel that cannot steer")
    parser.add_argument("--keep-going", action="store_true", help="continue after a violation")
    return parser.parse_args()


def run(options: argparse.Namespace, top: Path, init: int) -> int:
    project = (BuiltProject if options.layout == "built" else Project)(top, options.seed, options.layout)
    walk, began = Walk(project, init), time.monotonic()
    if not walk.begin():
        walk.ledger.complain("exit", "the project did not start")
        return int(walk.report())
    title = (f"brood {walk.model.status['version']}, seed {options.seed}, layout {options.layout}, uid {os.getuid()}, "
             f"{'with' if walk.model.is_steered else 'without'} steering")
    print(f"{title}; follow it in {top}/notes/transcript", flush=True)
    drawn = itertools.takewhile(lambda _: time.monotonic() < began + options.minutes * 60,
                                draw(options.seed, options.layout))
    for step in options.replay.split(";") if options.replay else itertools.chain(drawn, ["baseline"]):
        is_settled = walk.take(step.strip())
        if walk.report() and not (options.keep_going and (is_settled or walk.repair())):
            break
    walk.end()
    walk.report()
    for heading, counts in sorted(walk.ledger.totals.items()):
        if heading.startswith("Excused"):
            print(f"{heading}:", *(f"{count:7} {reason}" for reason, count in counts.most_common()), sep="\n")
        else:
            print(f"{heading}:", ", ".join(f"{name}: {count}" for name, count in counts.most_common()))
    print("Sizes, first and last:", ", ".join(f"{key} {n} {walk.oracle.sizes[-1][key]}"
                                              for key, n in walk.oracle.sizes[0].items()))
    print(f"{'FAIL' if walk.reported else 'ok'}: {title}: {len(walk.steps)} steps, "
          f"{sum('+' in step for step in walk.steps)} of them with two actions, in "
          f"{(time.monotonic() - began) / 60:.1f} minutes; {walk.reported} violations")
    return 1 if walk.reported else 0


def main() -> int:
    """This process stands in for init. It reaps orphans, and only its descendants are ever signaled."""
    options, init = parse_options(), os.getpid()
    top = Path(tempfile.mkdtemp(prefix=f"year{options.seed}.", dir=os.environ.get("BROOD_TEST_DIR"))).resolve()
    os.umask(0o022)  # brood refuses a configuration that others can write
    os.environ.update({"BROOD_STEER_SWAP": "no"} if options.unsteered else {})
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    if not (child := os.fork()):
        signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job would pass on "ignored"
        code = 2
        try:
            code = run(options, top, init)
        except BaseException:
            traceback.print_exc()
        sys.stdout.flush()
        os._exit(code)
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda *_: kill(child))
    while (ended := os.wait())[0] != child:
        pass
    while left := children(init):
        for pid in left:
            kill(pid)
        os.wait()
    if ended[1] == 0:
        shutil.rmtree(top)
    return os.WEXITSTATUS(ended[1]) if os.WIFEXITED(ended[1]) else 2


sys.exit(main())
