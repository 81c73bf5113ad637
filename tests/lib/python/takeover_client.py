# SPDX-License-Identifier: Apache-2.0
"""What the programs that use a mount during a takeover have in common.

Each is a puppet of its script (tests/lib/sh/puppet.sh): it reads a command a line
and answers with a line. A broken promise ends it with a traceback.
"""
import fcntl
import os
import struct
import sys
import time
import traceback
from contextlib import contextmanager

from deadline import DEADLINE

LOCK_KINDS = ("flock", "posix", "ofd")


class Wrong(Exception):
    """A promise is broken."""


def expect(what, found, wanted):
    if found != wanted:
        raise Wrong(f"{what}: {found!r:.300} instead of {wanted!r:.300}")


def wait_for(what, holds, seconds=DEADLINE):
    end = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > end:
            raise Wrong(f"waited in vain until {what}")
        time.sleep(0.01)


def answer(text="ok"):
    print(text, flush=True)


def run_in_parts(begin, cases):
    """begin(case) returns a generator. Each line of input runs the next part of all."""
    try:
        running = [begin(case) for case in cases]
        for _ in sys.stdin:
            for case in running:
                next(case, None)
            answer()
    except Exception:
        traceback.print_exc()
        os._exit(1)  # an ordinary exit would wait for the threads that wait in the mount


def create(path, flags=0):
    return os.open(path, os.O_RDWR | os.O_CREAT | flags, 0o644)


@contextmanager
def opened(path, flags=0):
    fd = create(path, flags)
    try:
        yield fd
    finally:
        os.close(fd)


def lock(fd, kind, waits=False):
    if kind == "ofd":
        whole_file = struct.pack("hhqqi4x", fcntl.F_WRLCK, os.SEEK_SET, 0, 0, 0)
        fcntl.fcntl(fd, fcntl.F_OFD_SETLKW if waits else fcntl.F_OFD_SETLK, whole_file)
    else:
        call = fcntl.flock if kind == "flock" else fcntl.lockf
        call(fd, fcntl.LOCK_EX | (0 if waits else fcntl.LOCK_NB))
