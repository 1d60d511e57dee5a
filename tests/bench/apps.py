#!/usr/bin/env python3
"""Measures what an installation of many apps costs the master: CPU time and memory for starting
them, for reloading each one twice, and for applying a file in which one has changed.

usage: apps.py [APPS...]      brood comes from PATH; the default is 30 and 300 apps

The goal is that the master ends below 12 MB.
"""
import os
import subprocess
import sys
import tempfile

LIMIT_KB = 12 * 1024


def brood(*args):
    return subprocess.run(["brood", *args], check=True, capture_output=True, text=True).stdout


def write_conf(apps, version):
    with open("brood.conf", "w") as f:
        for i in range(apps):
            f.write(f"[app:a{i}]\ncommand = sleep 3600\nworkers = 1\nlisten = none\n"
                    f"ready = delay:1ms\nmin_uptime = 1ms\n"
                    f"[env:a{i}]\nVERSION = {version if i == 0 else 1}\n")


def cpu_ms(pid):
    with open(f"/proc/{pid}/schedstat") as f:
        return int(f.read().split()[0]) / 1e6


def memory_kb(pid):
    with open(f"/proc/{pid}/status") as f:
        return next(int(line.split()[1]) for line in f if line.startswith("VmRSS:"))


def measure(apps):
    write_conf(apps, 1)
    brood("start")
    try:
        pid = int(brood("pid"))
        started, first_kb = cpu_ms(pid), memory_kb(pid)
        for i in range(2 * apps):
            brood("reload", f"a{i % apps}")
        reloaded = cpu_ms(pid)
        write_conf(apps, 2)
        brood("apply")
        last_kb = memory_kb(pid)
        print(f"{apps:5} {started:9.0f} {(reloaded - started) / (2 * apps):11.1f} "
              f"{cpu_ms(pid) - reloaded:9.0f} {first_kb / 1024:11.1f} {last_kb / 1024:9.1f}")
        return last_kb
    finally:
        brood("delete", "-i", "brood")


def main():
    with tempfile.TemporaryDirectory() as directory:
        os.chdir(directory)
        os.environ.update(BROOD_RUN_DIR=f"{directory}/run", BROOD_STATE_DIR=f"{directory}/state")
        print(" apps  start ms  reload ms  apply ms  MB at start  MB at end")
        most_kb = max(measure(int(apps)) for apps in sys.argv[1:] or [30, 300])
    print(f"most memory: {most_kb / 1024:.1f} MB (goal: 12): {'MISSED' if most_kb > LIMIT_KB else 'met'}")


if __name__ == "__main__":
    main()
