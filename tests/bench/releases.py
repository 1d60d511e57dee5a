#!/usr/bin/env python3
"""Measures brood's own share of a deploy with [releases]: the command's time, less that of the build and that of
a reload. Each round also times `cp -a` of the tracked files, and one `find` over a release that reads each file's
size and time.

usage: releases.py [TRACKED BUILT ASSETS]

brood comes from PATH. The default is 20,000 tracked files, 100,000 built files and 2,000 assets. Each build renames
all of the assets, so brood has to lend every one of them.

The goal is that brood's share is at most twice the time of those two commands.
"""
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROUNDS = 3  # fewer than `keep`, so that no pruning runs in the background
GOAL = 2
FILES_PER_DIRECTORY = 20


def timed(*command: str) -> float:
    os.sync()  # an earlier command's writes must not slow this one down
    began = time.monotonic()
    result = subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
    if result.returncode:
        sys.exit(f"{' '.join(command)} failed: {result.stderr}")
    return time.monotonic() - began


def write_files(top: Path, count: int, size: int) -> None:
    for i in range(count):
        directory = top / str(i // FILES_PER_DIRECTORY // 50) / str(i // FILES_PER_DIRECTORY)
        directory.mkdir(parents=True, exist_ok=True)
        (directory / f"{i}.js").write_text(str(i).ljust(size))


def write_assets(top: Path, count: int, release: int) -> None:
    shutil.rmtree(top, ignore_errors=True)
    top.mkdir()
    for i in range(count):
        (top / f"chunk{i}-{release:08x}.js").touch()


def commit(version: int) -> None:
    Path("version").write_text(str(version))
    timed("git", "add", "--all")
    timed("git", "-c", "user.name=bench", "-c", "user.email=bench@example.com", "-c", "gc.auto=0", "commit", "-m", ".")


def measure_round(top: Path, release: int, assets: int) -> tuple[float, float, float]:
    """Returns the seconds of brood's share, of cp and of find."""
    commit(release)
    write_assets(top / "assets", assets, release)
    deploy = timed("brood", "deploy")
    if len(os.listdir(top / "shop.brood/current/assets")) != assets * release:
        sys.exit("the new release lacks the assets of earlier ones")
    began, ended = map(float, (top / "build-times").read_text().split())
    share = deploy - (ended - began) - timed("brood", "reload")
    return (share, timed("cp", "-a", "src", f"{top}/copy{release}"),
            timed("find", f"{top}/shop.brood/releases/{release}", "-printf", "%s %T@ %p\n"))


def main() -> None:
    tracked, built, assets = map(int, sys.argv[1:] or (20000, 100000, 2000))
    os.umask(0o022)
    with tempfile.TemporaryDirectory() as directory:
        top = Path(directory)
        os.environ.update(HOME=directory, BROOD_RUN_DIR=f"{top}/run", BROOD_STATE_DIR=f"{top}/state", BROOD_SCOPE="no")
        write_files(top / "shop/src", tracked, 4000)
        write_files(top / "modules", built, 0)
        write_assets(top / "assets", assets, 1)
        (top / "build").write_text(f"(date +%s.%N; cp -al {top}/modules node_modules; cp -al {top}/assets .; "
                                   f"date +%s.%N) > {top}/build-times")
        os.chdir(top / "shop")
        Path("brood.conf").write_text(f"[releases]\nbuild = sh {top}/build\n[app:idle]\ncommand = sleep 3600\n"
                                      "workers = 1\nlisten = none\nready = delay:1ms\nmin_uptime = 1ms\n")
        timed("git", "init")
        commit(1)
        try:
            timed("brood", "deploy")  # the later ones also have to check the live release
            rounds = [measure_round(top, release, assets) for release in range(2, 2 + ROUNDS)]
        finally:
            subprocess.run(["brood", "shutdown"], stdout=subprocess.DEVNULL)
    share, copy, find = (statistics.median(r[i] for r in rounds) for i in range(3))
    ratio = share / (copy + find)
    print(f"{'tracked':>8} {'built':>8} {'assets':>7} {'brood, s':>9} {'cp -a, s':>9} {'find, s':>8} {'ratio':>6}")
    print(f"{tracked:8} {built:8} {assets:7} {share:9.2f} {copy:9.2f} {find:8.2f} {ratio:6.2f}",
          "ok" if ratio <= GOAL else f"MISSED: the goal is {GOAL}")


if __name__ == "__main__":
    main()
