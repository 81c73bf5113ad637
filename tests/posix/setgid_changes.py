# SPDX-License-Identifier: Apache-2.0
"""A change clears the setgid bit of a file that its group may not execute, unless the caller is
root, root of a user namespace that has the file, or in that group.

The arguments are two mounts of one tree, or twice a local directory."""
import ctypes
import itertools
import os
import signal
import subprocess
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


def change_as_root_of_a_namespace(change):
    """The namespace has the user USER and the groups USER and FOREIGN."""
    new_user_namespace = 0x10000000
    pid = os.fork()
    if pid == 0:
        assert ctypes.CDLL(None).unshare(new_user_namespace) == 0
        os.kill(os.getpid(), signal.SIGSTOP)
        os.setuid(0)
        with HERE.open("r+") as file:
            change(file.fileno())
        os._exit(0)
    os.waitpid(pid, os.WUNTRACED)
    Path(f"/proc/{pid}/uid_map").write_text(f"0 {USER} 1")
    Path(f"/proc/{pid}/gid_map").write_text(f"0 {USER} 1\n1 {FOREIGN} 1")
    os.kill(pid, signal.SIGCONT)
    assert os.waitpid(pid, 0)[1] == 0


def wrong_modes_in_a_namespace():
    changes = {"write": CHANGES["write"], "ftruncate": CHANGES["ftruncate"],
               "an ACL": lambda _: subprocess.check_call(["setfacl", "-m", "u:0:rw", HERE])}
    for name, (gid, after) in itertools.product(changes, [(FOREIGN, 0o2666), (FOREIGN + 1, 0o666)]):
        HERE.unlink()
        HERE.write_text("content")
        os.chown(HERE, USER, gid)
        HERE.chmod(0o2666)
        change_as_root_of_a_namespace(changes[name])
        mode = THERE.stat().st_mode & 0o7777
        if mode != after:
            yield f"{name} in a namespace, group {gid}: the mode is {mode:o}, not {after:o}"


os.setgroups([SUPPLEMENTARY])
os.setgid(USER)
sys.exit("\n".join([*wrong_modes(), *wrong_modes_in_a_namespace()]) or 0)
