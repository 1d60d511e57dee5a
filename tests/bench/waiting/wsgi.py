"""The gunicorn app of waiting.py. It serves /sleep/MS and /compute/MS."""
import os
import time
from collections.abc import Callable


def application(environ: dict[str, str], start_response: Callable[..., object]) -> list[bytes]:
    _, kind, ms = environ["PATH_INFO"].split("/")
    if kind == "sleep":
        time.sleep(float(ms) / 1000)
    else:
        end = time.process_time() + float(ms) / 1000
        while time.process_time() < end:
            pass
    start_response("200 OK", [])
    return [b"pid=%d" % os.getpid()]
