# SPDX-License-Identifier: Apache-2.0
"""Relays one control connection, and pauses after its tenth request.

Part of apply.sh and apply_faults.sh. Arguments: SOCKET DAEMON_SOCKET
The pause lasts until SOCKET is removed. Each request must fit in one read.
"""
import os
import select
import socket
import sys
import time

path = sys.argv[1]
listener, daemon = socket.socket(socket.AF_UNIX), socket.socket(socket.AF_UNIX)
daemon.connect(sys.argv[2])
listener.bind(path + ".new")
listener.listen()
os.rename(path + ".new", path)
client, _ = listener.accept()
count = 0
try:
    while True:
        source = select.select([client, daemon], [], [])[0][0]
        if not (data := source.recv(65536)):
            break
        (daemon if source is client else client).sendall(data)
        count += source is client
        while count == 10 and os.path.exists(path):
            time.sleep(0.02)
except ConnectionError:
    pass  # one side was killed; exiting tells the other
