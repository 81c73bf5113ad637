# SPDX-License-Identifier: Apache-2.0
"""A change clears the setgid bit of a file that its group may not execute, unless the caller is
root or in that group. The arguments are two mounts of one tree, or twice a local directory."""
import ctypes
import itertools
import os
import sys
from pathlib import Path

USER, SUPPLEMENTARY, FOREIGN = 1234, 77, 78
KEEP_SIZE, PUNCH_HOLE, ZERO_RANGE = 1, 2, 16
HERE, THERE = (Path(mount) / "setgid" for mount in sys.argv[1:])


def fallocate(fd, mode, size):
    assert ctypes.CDLL(None).fallocate(fd, mode, ctypes.c_long(0), ctypes.c_long(size)) == 0


CHANGES = {
    "write": lambda fd: os.write(fd, b"x"),
    "ftruncate": lambda fd: os.ftruncate(fd, 1),
    "O_TRUNC": lambda fd: HERE.write_text(""),
    "allocate within": lambda fd: fallocate(fd, 0, 1),
    "allocate beyond": lambda fd: fallocate(fd, 0, 100),
    "punch": lambda fd: fallocate(fd, PUNCH_HOLE | KEEP_SIZE, 1),
    "zero": lambda fd: fallocate(fd, ZERO_RANGE, 1),
    "copy": lambda fd: os.copy_file_range(fd, fd, 1, 0, 2),
    "chgrp": lambda fd: os.fchown(fd, -1, USER),
}
# The caller, the group of the file, and its mode before and after the change.
CASES = [
    (USER, FOREIGN, 0o2666, 0o666),
    (USER, FOREIGN, 0o6666, 0o666),
    (USER, USER, 0o2666, 0o2666),
    (USER, SUPPLEMENTARY, 0o6666, 0o2666),
    (0, FOREIGN, 0o2666, 0o2666),
]


def wrong_modes():
    for name, (uid, gid, before, after) in itertools.product(CHANGES, CASES):
        HERE.write_text("content")
        os.chown(HERE, USER, gid)
        HERE.chmod(before)
        os.seteuid(uid)
        with HERE.open("r+") as file:
            CHANGES[name](file.fileno())
        os.seteuid(0)
        mode = THERE.stat().st_mode & 0o7777
        if mode != after:
            yield f"{name} by {uid}, group {gid}: {before:o} became {mode:o}, not {after:o}"


os.setgroups([SUPPLEMENTARY])
os.setgid(USER)
sys.exit("\n".join(wrong_modes()) or 0)
