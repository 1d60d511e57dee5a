"""The sections about writing and reading logs."""

import os
import subprocess
import time
from functools import partial
from typing import Callable

from fixtures import SLEEP, access_line, write, write_brood_conf
from processes import Failure, cpu_ms, managers, read, run, spawn, terminal
from timing import timed, until, until_quiet
from trials import Bench, Column

BLOCK_WRITER = """while [ ! -e go ]; do sleep .2; done
for i in 0 1 2 3 4 5 6 7 8 9; do cat lines; done; touch done; exec sleep 999
"""
STEADY_THEN_BURST = """while [ ! -e go ]; do sleep .2; done
for i in $(seq 100); do cat lines; sleep .01; done; sleep .5; echo last
while [ ! -e more ]; do sleep .2; done
seq -f 'burst %g' 50000; sleep 1; echo end; exec sleep 999
"""
TO_FILE = "log = file:out.log\n"
NEEDLE = "ERROR: order 4711 needle"
DAY_S = 86400


def deploy_writer(keys: str, command: str = "sh w.sh") -> None:
    write_brood_conf([("w", command, "listen = none\nworkers = 1\nready = delay:1ms\n" + keys)])
    run("brood deploy")


def pipe_writer_to(command: str) -> None:
    with open("out.log", "wb") as log:
        spawn(command, stdin=spawn("sh w.sh", stdout=subprocess.PIPE).stdout, stdout=log)


def start_svlogd(config: str) -> None:
    write("log/config", config)
    pipe_writer_to("svlogd -tt -b 65536 -l 4000 log")


def time_logger(column: Column, row: str, lines: str, start: Callable[[], None]) -> None:
    write("lines", lines)
    write("w.sh", BLOCK_WRITER)
    start()
    cost = timed(partial(write, "go"), lambda: until("the writer", lambda: os.path.exists("done"), pause=0.02),
                 partial(until_quiet, 0.15, 3))
    column.note(row, cost.cpu, "cpu")


def logging(bench: Bench) -> None:
    """CPU time to log 100 MB, which the program writes in blocks"""
    for width, kind in (0, "short"), (1000, "1 kB"):
        lines = "".join(access_line(i, width) for i in range(10_000_000 // len(access_line(12345, width))))
        for form, who, start in (("timestamps", "brood", partial(deploy_writer, TO_FILE)),
                                 ("raw", "brood", partial(deploy_writer, TO_FILE + "log_lines = raw\n")),
                                 ("rotated, gzip", "brood", partial(deploy_writer, "")),
                                 ("JSON", "brood", partial(deploy_writer, TO_FILE + "log_lines = json\n")),
                                 ("raw", "cat", partial(pipe_writer_to, "cat")),
                                 ("timestamps", "svlogd", partial(start_svlogd, "s0\n")),
                                 ("rotated, gzip", "svlogd", partial(start_svlogd, "s50000000\n!gzip\n"))):
            bench.trial(who, partial(time_logger, row=f"log 100 MB of {kind} lines, {form}", lines=lines, start=start))


def write_log_of_one_day(mb: int) -> None:
    """Only the first line has the needle, so a search has to read everything."""
    def stamp(seconds: float) -> str:
        return time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(seconds))

    block = "".join(f"@ w.0 out {access_line(i)}" for i in range(1000))
    began = time.time() - 60 - DAY_S
    blocks = mb * 10**6 // len(block.replace("@", stamp(began)))
    with open("out.log", "w") as log:
        log.write(f"{stamp(began)} w.0 out {NEEDLE}\n")
        for i in range(blocks):
            log.write(block.replace("@", stamp(began + DAY_S * i / blocks)))


def check_found(command: str, output: str) -> None:
    if "4711" not in output:
        raise Failure(f"{command} did not find the line")


def time_search_at_terminal(column: Column, row: str, command: str) -> None:
    screen = bytearray()
    with terminal(screen) as tty:
        cost = timed(partial(run, command, tty))
    check_found(command, screen.decode(errors="replace"))
    column.note_cost(row, cost)


def time_readers(column: Column, mb: int) -> None:
    write_log_of_one_day(mb)
    deploy_writer(TO_FILE, SLEEP)
    for options, tool in (("-n 100", "tail -n 100"), ("-n 50000", "tail -n 50000"), ("--grep needle", "grep needle"),
                          ("--grep 'ord.r [0-9]+'", "grep -E 'ord.r [0-9]+'"), ("--level error", "grep -i error"),
                          ("--err", "grep ' err '"), ("--since 1h", f"tail -c {mb * 10**6 // 24}")):
        row, command = f"logs {options}, {mb} MB", f"brood logs w {options}"
        cost = timed(f"{command} > found")  # grep stops at the first match if its output is /dev/null
        if options.startswith("--grep"):
            check_found(command, read("found"))
        column.note_cost(row, cost)
        column.beside(tool.split()[0]).cpu(row, f"{tool} out.log > found; :")
    # At a terminal, brood also prints the stack trace around a match, so it searches differently.
    row = f"logs --grep needle at a terminal, {mb} MB"
    time_search_at_terminal(column, row, "brood logs w --grep needle")
    time_search_at_terminal(column.beside("grep"), row, "grep needle out.log")
    column.cpu(f"why, {mb} MB", "brood why w")


def time_follower(column: Column, command: str) -> None:
    write("lines", "".join(access_line(i) for i in range(500)))
    write("w.sh", STEADY_THEN_BURST)
    deploy_writer(TO_FILE)
    with open("seen", "wb") as seen:
        follower = spawn(command, stdout=seen)
    time.sleep(0.5)
    pids = [follower.pid] + managers("broodd")
    before = cpu_ms(pids)
    write("go")
    until("the last line", lambda: read("seen").endswith("last\n"), pause=0.2)
    column.note("logs -f, 50,000 lines (master and follower)", cpu_ms(pids) - before, "cpu")
    write("more")
    until("the end of the burst", lambda: read("seen").endswith("end\n"), pause=0.2)
    column.note("logs -f, lines missing of 50,000 in one burst", 50000 - read("seen").count("burst"))


def reading(bench: Bench) -> None:
    """brood logs, on a small and a large file"""
    for mb in 10, 1000 if bench.large else 200:
        bench.trial("brood", partial(time_readers, mb=mb))
    bench.trial("brood", partial(time_follower, command="brood logs -f -n 0 w"))
    bench.trial("tail -f", partial(time_follower, command="tail -f -n 0 out.log"))
