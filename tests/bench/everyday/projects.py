"""The sections about configuration files with many apps."""

from functools import partial

from client import free_port, serves
from fixtures import (CTL, Program, node_server, sleepers, start_supervisord, write, write_brood_conf, write_ecosystem,
                      write_pm2_sleepers, write_supervisord_conf)
from processes import have
from timing import Step, timed
from trials import Bench, Column

MOST_SUPERVISORD_PROGRAMS = 500  # that brood applies from one file


def time_deploys(column: Column, count: int, are_servers: bool) -> None:
    ports = [free_port() for _ in range(count)] if are_servers else []
    for i, port in enumerate(ports):
        write(f"a{i}.js", node_server(port))
    programs: list[Program] = [(f"a{i}", f"node a{i}.js", "") for i in range(count)] if ports else sleepers(count)
    kind = f"{count} Node.js servers" if ports else f"{count} programs without a port"
    first, again, unchanged = f"first deploy of {kind}", f"deploy {kind} again", f"apply with {count} unchanged"
    up = serves(*ports)
    if column.who == "brood":
        keys = "workers = 1\n" if ports else "workers = 1\nlisten = none\n"
        write_brood_conf((name, command, keys) for name, command, _ in programs)
        column.wall(first, "brood deploy")
        column.wall(again, "brood deploy")
        if ports:
            column.wall(unchanged, "brood apply", repeat=3)
    elif column.who == "PM2":
        write_ecosystem([{"name": name, "script": f"{name}.js", "exec_mode": "cluster"} for name, _, _ in programs])
        column.wall(first, "pm2 start ecosystem.config.js", up)
        column.wall(again, "pm2 reload ecosystem.config.js", up)
    else:
        write_supervisord_conf(programs)
        column.wall(first, partial(start_supervisord, count), up)
        column.wall(again, f"{CTL} restart all", up)
        if ports:
            column.wall(unchanged, f"{CTL} update")


def deploy(bench: Bench) -> None:
    """projects of 1, 5 and 20 apps, with one worker each"""
    for count in (1, 5, 20) if have("node") else ():
        for who in "brood", "PM2", "supervisord":
            if who != "PM2" or count < 20 or bench.large:
                bench.trial(who, partial(time_deploys, count=count, are_servers=True))
    for who in "brood", "supervisord":
        bench.trial(who, partial(time_deploys, count=20, are_servers=False))


def time_pm2_commands(column: Column, count: int) -> None:
    pm2 = "brood pm2" if column.who == "brood" else "pm2"
    write_pm2_sleepers(count)
    for command in "start ecosystem.config.js", "restart all", "delete all":
        column.wall(f"pm2 {command}, {count} apps", f"{pm2} {command}")


def time_supervisorctl_commands(column: Column, count: int) -> None:
    start: Step = partial(start_supervisord, count)
    ctl = CTL
    if column.who == "brood":
        start, ctl = "brood apply supervisord.conf", f"brood {CTL}"
    write_supervisord_conf(sleepers(count))
    column.wall(f"start a supervisord.conf, {count} programs", start)
    for command in "restart all", "update", "stop all":
        column.wall(f"supervisorctl {command}, {count} programs", f"{ctl} {command}")


def foreign(bench: Bench) -> None:
    """a PM2 file and a supervisord.conf, run as they are, with programs that have no port"""
    for count in (1, 5, 20) if bench.large else (20,):
        for who in ("brood", "PM2") if have("node") else ():
            bench.trial(who, partial(time_pm2_commands, count=count))
        for who in "brood", "supervisord":
            bench.trial(who, partial(time_supervisorctl_commands, count=count))


def time_brood_files(column: Column, count: int) -> None:
    write_supervisord_conf(sleepers(count, "autostart=false"))
    write_pm2_sleepers(count)
    column.cpu(f"import a supervisord.conf of {count}", "brood import supervisord supervisord.conf")
    if have("node"):
        column.cpu(f"import a PM2 file of {count}", "brood import pm2 ecosystem.config.js")
        column.beside("node").cpu(f"import a PM2 file of {count}", "node ecosystem.config.js")
    if count <= MOST_SUPERVISORD_PROGRAMS:
        column.cpu(f"apply --dry-run, supervisord.conf of {count}", "brood apply --dry-run supervisord.conf")
    write_brood_conf(sleepers(count, "listen = none\nworkers = 1\nautostart = no\n"))
    column.cpu(f"check {count} apps", "brood check")
    column.cpu(f"load {count} stopped apps", "brood apply")
    column.cpu(f"apply {count} unchanged apps", "brood apply")


def time_supervisord_files(column: Column, count: int) -> None:
    write_supervisord_conf(sleepers(count, "autostart=false"))
    column.cpu(f"load {count} stopped apps", start_supervisord, f"{CTL} pid")
    reread = timed(f"{CTL} reread")
    column.note_cost(f"check {count} apps", reread)
    column.note_cost(f"import a supervisord.conf of {count}", reread)
    if count <= MOST_SUPERVISORD_PROGRAMS:
        column.note_cost(f"apply --dry-run, supervisord.conf of {count}", reread)
    column.cpu(f"apply {count} unchanged apps", f"{CTL} update")


def files(bench: Bench) -> None:
    """check, import and apply, with 10, 100 and 1,000 programs"""
    for count in 10, 100, 1000:
        bench.trial("brood", partial(time_brood_files, count=count))
        bench.trial("supervisord", partial(time_supervisord_files, count=count))
