"""web.py PORT: binds its own port and answers with its pid. On SIGTERM it takes a second to stop, and then
writes the name of the process that sent the signal to stopped.PORT."""

import os
import signal
import socket
import sys
import threading
import time


def serve(listener):
    while True:
        with listener.accept()[0] as client:
            client.recv(4096)
            client.sendall(b"HTTP/1.0 200 OK\r\n\r\n%d\n" % os.getpid())


signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
threading.Thread(target=serve, args=[socket.create_server(("", int(sys.argv[1])))], daemon=True).start()
with open("/proc/%d/comm" % signal.sigwaitinfo({signal.SIGTERM}).si_pid) as comm:
    sender = comm.read()
time.sleep(1)
with open("stopped." + sys.argv[1], "w") as note:
    note.write(sender)
