# SPDX-License-Identifier: Apache-2.0
"""Relays one control connection, and holds back one request until SOCKET is removed.

Part of the tests of apply. Arguments: SOCKET DAEMON_SOCKET NUMBER
A small directory takes two requests for each pass: its steps, and its COMMIT.
SOCKET.paused exists during the pause.
"""
import os
import select
import socket
import sys
import time
from pathlib import Path

path, number = sys.argv[1], int(sys.argv[3])
listener, daemon = socket.socket(socket.AF_UNIX), socket.socket(socket.AF_UNIX)
daemon.connect(sys.argv[2])
listener.bind(path + ".new")
listener.listen()
os.rename(path + ".new", path)
client, _ = listener.accept()
count, last = 0, daemon
try:
    while True:
        source = select.select([client, daemon], [], [])[0][0]
        if not (data := source.recv(65536)):
            break
        count += source is client and last is daemon
        last = source
        if count == number and os.path.exists(path):
            Path(path + ".paused").touch()
            while os.path.exists(path):
                time.sleep(0.02)
            os.unlink(path + ".paused")
            hangup = select.poll()
            hangup.register(client, select.POLLRDHUP)
            if hangup.poll(0):
                break  # the client was killed, and its request is lost with it
        (daemon if source is client else client).sendall(data)
except ConnectionError:
    pass  # one side was killed; exiting tells the other
