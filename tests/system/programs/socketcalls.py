"""socketcalls.py PORT: makes the calls in calls.json, writes report.json, and serves. See addresswalk.py."""
import errno
import json
import os
import select
import socket
import sys

sockets, servers = {}, {}


def locate(address):
    if address.endswith(".sock"):
        return socket.AF_UNIX, address
    return socket.AF_INET6 if ":" in address else socket.AF_INET, (address, int(sys.argv[1]))


def connects(address):
    family, target = locate({"0.0.0.0": "127.0.0.1", "::": "::1"}.get(address, address))
    with socket.socket(family) as client:
        return client.connect_ex(target) == 0


def call(name, number, address):
    family, target = locate(address)
    if name == "connect":
        return connects(address)
    if name == "bind":
        s = socket.socket(family)
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        if family == socket.AF_UNIX and os.path.exists(target):
            os.unlink(target)
        s.bind(target)
        sockets[number] = s
    elif number not in sockets:
        return "unbound"
    elif name == "listen":
        sockets[number].listen()
        sockets[number].setblocking(False)
        servers[sockets[number]] = number, address
    else:
        servers.pop(sockets[number], None)
        sockets.pop(number).close()
    return "ok"


results = []
with open("calls.json") as file:
    for words in json.load(file):
        try:
            results.append(call(*words))
        except OSError as error:
            results.append(errno.errorcode[error.errno])
results += [connects(address) for _, address in servers.values()]
with open("report.tmp", "w") as file:
    json.dump({"pid": os.getpid(), "results": results}, file)
os.rename("report.tmp", "report.json")
while True:
    for server in select.select(servers, [], [])[0]:
        try:
            with server.accept()[0] as client:
                client.sendall(b"%d %d" % (os.getpid(), servers[server][0]))
        except OSError:
            pass
