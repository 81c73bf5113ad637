#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs $SERVICE with these arguments as systemd would: with a store of descriptors at
$NOTIFY_SOCKET, and again if it dies of a signal."""
import fcntl
import os
import select
import signal
import socket
import sys

FIRST_FD = 3
stored = {}


def start():
    pid = os.fork()
    if pid == 0:
        copies = [fcntl.fcntl(fd, fcntl.F_DUPFD_CLOEXEC, 100) for fd in stored.values()]
        for number, fd in enumerate(copies, FIRST_FD):
            os.dup2(fd, number)
        os.environ.update(LISTEN_PID=str(os.getpid()), LISTEN_FDS=str(len(stored)),
                          LISTEN_FDNAMES=":".join(stored))
        os.execv(os.environ["SERVICE"], [os.environ["SERVICE"], *sys.argv[1:]])
    return pid


notify = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
notify.bind(os.environ["NOTIFY_SOCKET"])
daemon = start()
signal.signal(signal.SIGTERM, lambda number, _: os.kill(daemon, number))
while True:
    while select.select([notify], [], [], 0.05)[0]:
        text, fds, _, _ = socket.recv_fds(notify, 4096, 1)
        name = text.decode().partition("FDNAME=")[2]
        if name in stored:
            os.close(stored.pop(name))
        if fds:
            os.set_inheritable(fds[0], False)
            stored[name] = fds[0]
    ended, status = os.waitpid(daemon, os.WNOHANG)
    if ended and os.WIFEXITED(status):
        os.unlink(os.environ["NOTIFY_SOCKET"])
        sys.exit(os.WEXITSTATUS(status))
    if ended:
        daemon = start()
