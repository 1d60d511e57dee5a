#!/usr/bin/env python3
"""tests/lib/client.py PORT FILE [PAUSE]: sends requests to 127.0.0.1, one half over new connections, the other half
over one that is kept. Makes FILE after the first two, and ends when somebody has removed it. Prints how
many were answered, and ends with 1 if one was not. PAUSE is the seconds between two pairs of requests."""

import http.client
import os
import sys
import time


def get(connection):
    connection.request("GET", "/")
    response = connection.getresponse()
    response.read()
    return response.status == 200


def connect():
    return http.client.HTTPConnection("127.0.0.1", int(sys.argv[1]), timeout=20)


answered, failed, kept = 0, 0, connect()
while answered + failed == 0 or os.path.exists(sys.argv[2]):
    fresh = connect()
    for connection in fresh, kept:
        try:
            good = get(connection)
        except (OSError, http.client.HTTPException) as error:
            print(repr(error))
            good = False
            connection.close()
        answered, failed = answered + good, failed + (not good)
    fresh.close()
    if answered + failed == 2:
        open(sys.argv[2], "w").close()
    if len(sys.argv) > 3:
        time.sleep(float(sys.argv[3]))
print(answered, "requests answered,", failed, "failed")
sys.exit(failed > 0)
