"""How much does the sandbox add to the start of a worker? The goal is less than 5 ms.

Usage: sandbox.py [ROUNDS], with broodd in PATH.

Two masters differ only in the key `sandbox`. Each round kills the worker of each and times until its
replacement has executed the program. The second measurement adds 100 other apps, whose files the
sandbox has to consider.
"""
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import time

ROUNDS = int(sys.argv[1]) if len(sys.argv) > 1 else 100
APP = """[app:{name}]
command = sh -c "echo $$$$; exec sleep 600"
directory = {top}/{name}
workers = {workers}
ready = delay:1ms
crash_burst = 1000
restart_delay = 1ms
restart_delay_max = 1ms
log = pass
sandbox = {sandbox}
"""


def time_restart(master, pid):
    """Returns the new worker's pid and the time in milliseconds."""
    time.sleep(0.02)  # the worker becomes ready
    began = time.perf_counter()
    os.kill(pid, signal.SIGKILL)
    pid = int(master.stdout.readline())
    return pid, (time.perf_counter() - began) * 1000


def start_master(top, sandbox, others):
    """Returns the master, whose output is the pid of each worker that starts."""
    path = f"{top}/{sandbox}.conf"
    with open(path, "w", encoding="utf-8") as conf:
        conf.write(f"[master]\nrun_dir = {top}/run\nlog = none\n")
        for i in range(others + 1):
            os.makedirs(f"{top}/app{i}", exist_ok=True)
            conf.write(APP.format(name=f"app{i}", top=top, workers=int(i == 0), sandbox=sandbox))
    return subprocess.Popen(["broodd", "-c", path], stdout=subprocess.PIPE)


def measure(others):
    with tempfile.TemporaryDirectory() as top:
        masters = [start_master(top, sandbox, others) for sandbox in ("no", "yes")]
        try:
            pids = [int(master.stdout.readline()) for master in masters]
            times = [[], []]
            for _ in range(ROUNDS):
                for i, master in enumerate(masters):
                    pids[i], ms = time_restart(master, pids[i])
                    times[i].append(ms)
        finally:
            for master in masters:
                master.terminate()
                master.wait()
    plain, confined = map(statistics.median, times)
    print(f"sandbox, {others:3} other apps: a start takes {plain:.2f} ms without it and "
          f"{confined:.2f} ms with it: {confined - plain:+.2f} ms (goal: under 5 ms)")


measure(0)
measure(100)
