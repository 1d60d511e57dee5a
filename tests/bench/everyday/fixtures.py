"""Writes the programs that are run, and the same configuration for brood, PM2 and supervisord."""

import json
import os
import shutil
import sys
from pathlib import Path
from typing import Iterable

from processes import read, run
from timing import until

PYTHON = "/usr/bin/python3" if os.path.exists("/usr/bin/python3") else sys.executable
SLEEP_PATH = shutil.which("sleep") or "/bin/sleep"
SLEEP = f"{SLEEP_PATH} 9999"
CTL = "supervisorctl -c supervisord.conf"

Program = tuple[str, str, str]  # name, command, and further lines of its section


def write(path: str, text: str = "") -> None:
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(text)


def write_source_tree(files: int) -> None:
    for i in range(files):
        write(f"src/{i // 1000}/{i // 20}/f{i}.js")


def node_server(port: int, boot_ms: int = 0) -> str:
    """Returns a server that answers with its pid."""
    return ('setTimeout(() => require("http").createServer((q, r) => r.end(`${process.pid}`))'
            f'.listen({port}, "127.0.0.1"), {boot_ms});\n')


def access_line(i: int, width: int = 0) -> str:
    line = f'10.0.{i % 251}.{i * 7 % 253} "GET /item/{i * 7919 % 100003} HTTP/1.1" 200 {i * 31 % 9973} {i % 97}ms'
    while len(line) < width:
        line += f" k{len(line)}={(i + len(line)) * 2654435761 % 4294967291:x}"
    return line + "\n"


def sleepers(count: int, keys: str = "") -> list[Program]:
    return [(f"a{i}", SLEEP, keys) for i in range(count)]


def write_brood_conf(apps: Iterable[Program], more: str = "") -> None:
    write("brood.conf", "".join(f"[app:{name}]\ncommand = {command}\n{keys}\n" for name, command, keys in apps) + more)


def write_supervisord_conf(programs: Iterable[Program]) -> None:
    here = os.getcwd()
    write("supervisord.conf",
          f"[supervisord]\nlogfile={here}/sd.log\npidfile={here}/sd.pid\nchildlogdir={here}\nminfds=8000\n"
          f"[unix_http_server]\nfile={here}/s\n[supervisorctl]\nserverurl=unix://{here}/s\n[rpcinterface:supervisor]\n"
          "supervisor.rpcinterface_factory=supervisor.rpcinterface:make_main_rpcinterface\n" +
          "".join(f"[program:{name}]\ncommand={command}\ndirectory={here}\n{keys}\n"
                  for name, command, keys in programs))


def start_supervisord(processes: int = 0) -> None:
    """Returns once so many processes are running."""
    run("supervisord -c supervisord.conf")
    until("supervisord's programs", lambda: read("sd.log").count("entered RUNNING state") >= processes, pause=0.01)


def write_ecosystem(apps: list[dict[str, str]]) -> None:
    write("ecosystem.config.js", "module.exports = " + json.dumps({"apps": apps}, indent=1))


def write_pm2_sleepers(count: int) -> None:
    write_ecosystem([{"name": f"a{i}", "script": SLEEP_PATH, "args": "9999", "interpreter": "none"}
                     for i in range(count)])
