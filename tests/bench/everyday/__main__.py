#!/usr/bin/env python3
"""Times what users do every day, beside the fastest peer or a plain tool.

brood comes from PATH. These are used if they are there too: node, git, pm2, supervisord and svlogd.
A row is skipped if this brood lacks its command.

"wall" is the time that the user waits. "cpu" is the user and system time of every process involved: the command,
the master or daemon, its helpers, and the workers. Both are in ms, unless the row names a unit. The ratio is
brood / peer, so above 1 brood is worse. A star marks the figure that the ratio uses. Only "cpu" means
anything on a busy machine. All traffic goes to 127.0.0.1, and all files to one temporary directory.

If brood or a peer fails, the other rows are still measured, and the exit code is 1.
"""

import argparse
import os
import resource
import signal
import sys
import time
from typing import Callable

import lifecycle
import logs
import nodejs
import projects
import queries
import releases
import scratch
import table
from processes import adopt_orphans, have
from trials import Bench

SECTIONS: dict[str, Callable[[Bench], None]] = {section.__name__: section for section in (
    lifecycle.life, lifecycle.waits, projects.deploy, releases.releases, projects.foreign, queries.queries,
    queries.masters, logs.logging, logs.reading, nodejs.messages, projects.files, nodejs.watch, nodejs.preload,
    nodejs.recording)}


def parse_options() -> argparse.Namespace:
    sections = "".join(f"\n  {name:<11}{section.__doc__}" for name, section in SECTIONS.items())
    parser = argparse.ArgumentParser(prog="everyday", description=__doc__, epilog="sections:" + sections,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("sections", nargs="*", metavar="SECTION", help="run only these sections")
    parser.add_argument("--list", action="help", help="the same as --help")
    parser.add_argument("--all-peers", action="store_true", help="show every peer, not only the best one")
    parser.add_argument("--large", action="store_true",
                        help="read a log of 1 GB instead of 200 MB, and add the slowest peers' rows")
    options = parser.parse_intermixed_args()
    for name in options.sections:
        if name not in SECTIONS:
            parser.error(f"there is no section {name}; --list shows them")
    if not have("brood"):
        parser.error("brood is not in PATH")
    return options


def prepare_process() -> None:
    adopt_orphans()
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    for variable in "NODE_EXTRA_CA_CERTS", "NODE_OPTIONS", "WEB_CONCURRENCY", "PORT":
        os.environ.pop(variable, None)
    os.environ.update(BROOD_SCOPE="no", PM2_DISABLE_VERSION_CHECK="true", PM2_DISCRETE_MODE="true", LC_ALL="C.UTF-8")


def main() -> int:
    options = parse_options()
    began, failed = time.monotonic(), False
    prepare_process()
    print(table.HEADING)
    with scratch.root_directory() as root:
        for name in options.sections or SECTIONS:
            print(f"-- {name}: {SECTIONS[name].__doc__} "
                  f"(at {time.monotonic() - began:.0f} s, load {os.getloadavg()[0]:.1f})", flush=True)
            bench = Bench(root, options.large)
            SECTIONS[name](bench)
            bench.table.show(options.all_peers)
            failed |= bench.failed
    print(f"-- {time.monotonic() - began:.0f} s")
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
