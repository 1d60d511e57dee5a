"""The sections about starting, replacing and stopping one app."""

import os
import signal
import threading
import time
from typing import Optional

from client import free_port, get, serves, serving_pid
from fixtures import CTL, PYTHON, SLEEP, SLEEP_PATH, node_server, start_supervisord, write, write_supervisord_conf
from processes import have, run
from timing import Step, until, wall_ms
from trials import Bench, Column, is_installed

BUSY_PROGRAM = """import time
while True:
    began = time.process_time()
    while time.process_time() < began + .02: pass
    time.sleep(.08)
"""

START_IDLE = "start a program without a port"
START_IDLE_AGAIN = "start it a second time (no port)"
BOOT_IDLE = "start it after a shutdown (no port)"
START_BUSY = "start a program that uses 20% of a CPU"
START_BUSY_AGAIN = "start it a second time (busy)"
BOOT_BUSY = "start it after a shutdown (busy)"
RESTART_BUSY = "restart the busy program"
START_SLOW = "start a server that boots in 3 s"
RELOAD_SLOW = "reload that server"
START_BUSY_DECLARED = "start the busy program with -l none"

Link = tuple[Optional[str], list[Step]]  # a row and its steps; without a row, they only prepare the next link


def write_node_programs(port: int) -> None:
    for release in "r1", "r2":
        write(f"{release}/shop.js", node_server(port))
    os.symlink("r1", "current")
    write("pool.js", node_server(port) + "setInterval(() => {}, 1e6);\n")
    write("job.js", "setInterval(() => {}, 1e6);\n")


def time_crash(column: Column, port: int) -> None:
    time.sleep(1.1)  # an earlier exit would count as a failed start
    pid = serving_pid(port)

    def crash() -> None:
        os.kill(pid, signal.SIGKILL)
        time.sleep(0.01)  # PM2 can hand a connection to the dead worker, and that one hangs
        until("a new worker", lambda: get(port, timeout=0.5) not in (None, b"%d" % pid), pause=0.002)
    column.wall("from a crash to the next answer", crash)


def time_node_life(column: Column) -> None:
    is_brood, port = column.who == "brood", free_port()
    tool, two, no_port = ("brood", "-n 2", "-l none") if is_brood else ("pm2", "-i 2", "")
    up = serves(port)
    write_node_programs(port)
    if not is_brood:
        run("pm2 ping")
    column.wall("start a Node.js server, 2 workers", f"{tool} start {two} current/shop.js", up)
    column.wall("restart it", f"{tool} restart shop", up)
    run("ln -sfn r2 current")
    reload = column.wall("reload it", f"{tool} reload shop", up)
    if is_brood:
        column.wall("roll it back", "brood rollback shop", up)
    else:
        column.beside("PM2 reload").note_cost("roll it back", reload, "wall")
    for workers in 4, 1:
        column.wall(f"scale it to {workers}", f"{tool} scale shop {workers}")
    time_crash(column, port)
    column.wall("stop it", f"{tool} stop shop")
    wall_ms(f"{tool} start shop", up)
    column.wall("delete it", f"{tool} delete shop")
    wall_ms(f"{tool} start {two} pool.js", up)
    column.wall("restart a Node.js server that has a timer or a pool", f"{tool} restart pool", up)
    run(f"{tool} delete pool")
    run(f"{tool} start {no_port} job.js")
    column.wall("restart a Node.js program without a port", f"{tool} restart job")
    column.wall("reload it (no port)", f"{tool} reload job")
    column.wall("stop it (no port)", f"{tool} stop job")


def time_python_life(column: Column) -> None:
    port = free_port()
    arguments, up = f"-m http.server -b 127.0.0.1 {port}", serves(port)
    tool, start_server, start_sleep = {
        "brood": ("brood", f"-a py -- {PYTHON} {arguments}", f"-l none -- {SLEEP}"),
        "PM2": ("pm2", f"{PYTHON} --name py --interpreter none -- {arguments}",
                f"{SLEEP_PATH} --interpreter none -- 9999"),
        "supervisord": (CTL, "py", "s"),
    }[column.who]
    if column.who == "PM2":
        run("pm2 ping")
    elif column.who == "supervisord":
        write_supervisord_conf([("py", f"{PYTHON} {arguments}", "autostart=false"), ("s", SLEEP, "autostart=false")])
        start_supervisord()
    column.wall("start a Python server", f"{tool} start {start_server}", up)
    column.wall("restart it (Python)", f"{tool} restart py", up)
    if column.who != "supervisord":
        column.wall("reload it (Python)", f"{tool} reload py", up)
    column.wall("stop it (Python)", f"{tool} stop py")
    column.wall("start a program with -l none", f"{tool} start {start_sleep}")


def life(bench: Bench) -> None:
    """start, stop, restart, reload, scale, rollback, delete and a crash; each until the server answers"""
    if have("node"):
        for who in "brood", "PM2":
            bench.trial(who, time_node_life)
    for who in "brood", "PM2", "supervisord":
        bench.trial(who, time_python_life)


def three_starts(app: str, first: str, second: str, boot: str) -> list[Link]:
    return [(first, [f"brood start --no-offer {app}.py"]),
            (None, [f"brood stop {app}"]), (second, [f"brood start {app}"]),
            (None, [f"brood -i {app} shutdown"]), (boot, [f"brood start {app}"])]


def prepare_brood_chains() -> list[list[Link]]:
    chains: list[list[Link]] = [
        three_starts("idle", START_IDLE, START_IDLE_AGAIN, BOOT_IDLE),
        three_starts("busy", START_BUSY, START_BUSY_AGAIN, BOOT_BUSY),
        [(START_BUSY_DECLARED, [f"brood start -l none -a b -- {PYTHON} busy.py"]), (RESTART_BUSY, ["brood restart b"])]]
    if have("node"):
        port = free_port()
        write("slow.js", node_server(port, 3000))
        chains.append([(START_SLOW, ["brood start slow.js", serves(port)]), (RELOAD_SLOW, ["brood reload slow"])])
    return chains


def prepare_pm2_chains() -> list[list[Link]]:
    port = free_port()
    write("slow2.js", node_server(port, 3000))
    run("pm2 ping")
    return [[(START_SLOW, ["pm2 start -i max slow2.js --listen-timeout 9000", serves(port)]),
             (RELOAD_SLOW, ["pm2 reload slow2"])]]


def prepare_supervisord_chains() -> list[list[Link]]:
    write_supervisord_conf((name, f"{PYTHON} {name}.py", "autostart=false") for name in ("idle", "busy"))
    start_supervisord()
    return [[(START_IDLE, [f"{CTL} start idle"]), (START_BUSY, [f"{CTL} start busy"]),
             (RESTART_BUSY, [f"{CTL} restart busy"])]]


def time_chain(bench: Bench, who: str, chain: list[Link]) -> None:
    with bench.attempt(who) as column:
        for row, steps in chain:
            wall = wall_ms(*steps)
            if row:
                column.note(row, wall, "wall")


def time_chains(bench: Bench) -> None:
    threads = []
    write("idle.py", "import time\ntime.sleep(9999)\n")
    write("busy.py", BUSY_PROGRAM)
    for who, prepare in (("brood", prepare_brood_chains), ("PM2", prepare_pm2_chains),
                         ("supervisord", prepare_supervisord_chains)):
        if is_installed(who):
            with bench.attempt(who):
                threads += [threading.Thread(target=time_chain, args=(bench, who, chain), daemon=True)
                            for chain in prepare()]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


def waits(bench: Bench) -> None:
    """commands that mostly wait; they run side by side, so there is no CPU time"""
    rows = {name: bench.table.add_row(name, "wall").of for name in (
        START_IDLE, START_IDLE_AGAIN, BOOT_IDLE, START_BUSY, START_BUSY_AGAIN, BOOT_BUSY, RESTART_BUSY, START_SLOW,
        RELOAD_SLOW, START_BUSY_DECLARED)}
    bench.trial("brood", lambda _: time_chains(bench))
    # supervisord remembers nothing, and does not look for a port, so all its starts of a program are alike.
    for first, others in ((START_IDLE, [START_IDLE_AGAIN, BOOT_IDLE]),
                          (START_BUSY, [START_BUSY_AGAIN, BOOT_BUSY, START_BUSY_DECLARED])):
        if "supervisord" in rows[first]:
            for name in others:
                rows[name]["supervisord"] = rows[first]["supervisord"]
