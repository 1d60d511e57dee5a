"""The Python worker of check.py, which describes its job."""

import json
import os
import socket

channel = socket.socket(fileno=int(os.environ["BROOD_CHANNEL_FD"]))
channel.setblocking(True)


def send(**members: object) -> None:
    channel.sendall(json.dumps(members).encode() + b"\n")


send(brood="ready")
for line in channel.makefile(encoding="utf-8"):
    message = json.loads(line)
    if message.get("data") == "go":
        with open("values.2", encoding="utf-8") as values:
            for value in values:
                send(data=json.loads(value), to="web", brood="send")
    elif message["brood"] == "message":
        print(json.dumps([message["from"], message["data"]]), flush=True)
    elif message["brood"] == "ping":
        send(brood="pong", id=message["id"])
    elif message["brood"] == "drain":
        break
