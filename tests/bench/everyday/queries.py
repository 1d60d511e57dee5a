"""The sections about looking at many apps, and about what their manager costs while it is idle."""

import os
import time
from functools import partial
from typing import NamedTuple

from client import free_port, get
from fixtures import (CTL, SLEEP, access_line, sleepers, start_supervisord, write_brood_conf, write_pm2_sleepers,
                      write_supervisord_conf)
from processes import cpu_ms, managers, pss_mb, run, spawn, terminal, wakeups
from timing import timed
from trials import Bench, Column

LISTS = ["ls", "status", "why"]
PM2_LISTS = ["pm2 list", "pm2 jlist"]
SINGLES = ["status a0", "describe a0", "why a0", "logs a0", "pid a0"]
WITHOUT_PEER = ["history", "events", "__complete apps"]
WORD_IN_COMMAND_LINE = {"brood": "brood", "supervisord": "supervisord", "PM2": "God"}
TOP_REFRESH_S = 2


class Size(NamedTuple):
    apps: int
    workers: int  # of each app

    def __str__(self) -> str:
        return f"{self.apps} apps" if self.workers == 1 else f"{self.workers} workers"

    def is_big(self) -> bool:
        return self.apps * self.workers > 20


def measure_idle(column: Column, size: str, seconds: float = 3) -> None:
    pids = managers(WORD_IN_COMMAND_LINE[column.who])
    woke, used = wakeups(pids), cpu_ms(pids)
    time.sleep(seconds)
    column.note(f"idle: wake-ups a second, {size}", (wakeups(pids) - woke) / seconds)
    column.note(f"idle: CPU ms a second, {size}", (cpu_ms(pids) - used) / seconds)
    column.note(f"memory of the manager, PSS MB, {size}", pss_mb(pids))


def cpu_ms_of_top_refresh(refreshes: int = 2) -> float:
    with terminal(bytearray()) as tty:
        top = spawn("env TERM=xterm LINES=50 COLUMNS=160 brood top", stdin=tty, stdout=tty)
        time.sleep(TOP_REFRESH_S / 2)
        cost = timed(lambda: time.sleep(refreshes * TOP_REFRESH_S))
        top.kill()
        top.wait()
    return cost.cpu / refreshes


def time_why_with_log(column: Column, size: Size) -> None:
    row, log = f"why with 10 MB of recent log, {size}", os.environ["BROOD_STATE_DIR"] + "/brood.log"
    stamp = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime())
    with open(log, "a") as file:
        file.writelines(f"{stamp} a{i % size.apps}.0 out {access_line(i)}" for i in range(110000))
    column.cpu(row, "brood why")
    column.beside("grep").cpu(row, f"grep -i error {log} > found; :")


def time_brood_queries(column: Column, size: Size) -> None:
    port = free_port()
    write_brood_conf(sleepers(size.apps, f"listen = none\nworkers = {size.workers}\n"),
                     f"[http]\nlisten = 127.0.0.1:{port}\n")
    column.cpu(f"start, {size}", "brood deploy")
    if size.is_big():
        time.sleep(2)
        measure_idle(column, str(size))
    for command in LISTS + PM2_LISTS + SINGLES + WITHOUT_PEER:
        column.cpu(f"{command}, {size}", f"brood {command}", repeat=3)
    for path in "/metrics", "/status.json", "/readyz", "/":
        column.cpu(f"GET {path}, {size}", partial(get, port, path), repeat=3)
    if size.is_big():
        column.note(f"top, each refresh, {size}", cpu_ms_of_top_refresh(), "cpu")
        column.cpu(f"upgrade, {size}", "brood upgrade")
    if size.apps > 1:
        column.cpu(f"restart one app, {size}", "brood restart a0")
        time_why_with_log(column, size)
    column.cpu(f"shut down, {size}", "brood shutdown")


def time_supervisord_queries(column: Column, size: Size) -> None:
    group = f"numprocs={size.workers}\nprocess_name=w%(process_num)d" if size.workers > 1 else ""
    write_supervisord_conf(sleepers(size.apps, group))
    column.cpu(f"start, {size}", partial(start_supervisord, size.apps * size.workers))
    for commands, status in (LISTS, "status"), (SINGLES, "status a0:" if group else "status a0"):
        cost = timed(f"{CTL} {status}")
        for command in commands:
            column.note_cost(f"{command}, {size}", cost)
    if size.is_big():
        measure_idle(column, str(size))
    if size.apps > 1:
        column.cpu(f"restart one app, {size}", f"{CTL} restart a0")


def time_pm2_queries(column: Column, size: Size) -> None:
    write_pm2_sleepers(size.apps)
    column.cpu(f"start, {size}", "pm2 start ecosystem.config.js")
    for command in PM2_LISTS:
        column.cpu(f"{command}, {size}", command)
    if size.is_big():
        measure_idle(column, str(size))


def queries(bench: Bench) -> None:
    """looking at 1, 20 and 200 apps of one master, and at one app with 500 workers"""
    for size in Size(1, 1), Size(20, 1), Size(200, 1), Size(1, 500):
        bench.trial("brood", partial(time_brood_queries, size=size))
        bench.trial("supervisord", partial(time_supervisord_queries, size=size))
        if size.workers == 1 and (size.apps < 200 or bench.large):
            bench.trial("PM2", partial(time_pm2_queries, size=size))


def time_brood_masters(column: Column, count: int) -> None:
    size = f"{count} masters"
    column.cpu(f"start them all, {size}",
               *(f"brood start -l none --set ready=delay:1ms -a a{i} -- {SLEEP}" for i in range(count)))
    for command in "ls", "status a0", "logs a0", "__complete apps", "pm2 jlist":
        column.cpu(f"{command}, {size}", f"brood {command}", repeat=3)
    column.note(f"processes of the manager, {size}", len(managers("brood")))
    measure_idle(column, size, 2)
    column.cpu(f"stop all, {size}", "brood stop all")


def time_supervisord_programs(column: Column, count: int) -> None:
    size = f"{count} masters"
    write_supervisord_conf(sleepers(count))
    column.cpu(f"start them all, {size}", partial(start_supervisord, count))
    for row, command in ("ls", "status"), ("status a0", "status a0"), ("supervisorctl status", "status"):
        column.cpu(f"{row}, {size}", f"{CTL} {command}")
    column.note(f"processes of the manager, {size}", 1)
    measure_idle(column, size, 2)
    column.cpu(f"stop all, {size}", f"{CTL} stop all")


def time_brood_supervisorctl(column: Column, count: int) -> None:
    write_supervisord_conf(sleepers(count, "startsecs=0\nbrood.ready=delay:1ms"))
    run("brood apply supervisord.conf")
    column.cpu(f"supervisorctl status, {count} masters", f"brood {CTL} status", repeat=3)


def masters(bench: Bench) -> None:
    """50 apps that were started one by one, or from a supervisord.conf, so that each has its own master"""
    for count in 5, 50:
        bench.trial("brood", partial(time_brood_masters, count=count))
        bench.trial("supervisord", partial(time_supervisord_programs, count=count))
        bench.trial("brood", partial(time_brood_supervisorctl, count=count))
