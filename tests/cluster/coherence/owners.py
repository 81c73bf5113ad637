# SPDX-License-Identifier: Apache-2.0
"""Calls that need the owner's rights have the results of a local disk after a remote chown.

These are the cases of owners.sh.
"""
import itertools
import os
import stat
import struct
from contextlib import contextmanager
from pathlib import Path
from typing import Callable, Iterator

from cases import CLUSTER, NODES, error_of, play_all
from takeover_client import expect, opened

USER, OTHER, TEAM, FOREIGN = range(1234, 1238)
ACL = "system.posix_acl_access"
OPEN_TO_ALL = struct.pack("<I" + 3 * "HHi", 2, 0x1, 7, -1, 0x4, 7, -1, 0x20, 7, -1)

Target = int | str
CALLS: dict[str, Callable[[Target], None]] = {
    "chmod": lambda file: os.chmod(file, 0o640),
    "chmod g+s": lambda file: os.chmod(file, 0o2755),
    "chown": lambda file: os.chown(file, USER, -1),
    "chgrp": lambda file: os.chown(file, -1, TEAM),
    "chgrp to a foreign group": lambda file: os.chown(file, -1, FOREIGN),
    "set the times": lambda file: os.utime(file, (7, 7)),
    "touch": os.utime,
    "set an ACL": lambda file: os.setxattr(file, ACL, OPEN_TO_ALL),
    "remove the ACL": lambda file: os.removexattr(file, ACL),
}


@contextmanager
def as_user() -> Iterator[None]:
    os.setgroups([TEAM])
    os.setegid(USER)
    os.seteuid(USER)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(0)


def compare(directory: Path, old: tuple[int, int], new: tuple[int, int], way: str) -> None:
    def outcome(here: Path, there: Path, call: str, mode: int) -> tuple[object, ...]:
        (here.mkdir if stat.S_ISDIR(mode) else here.touch)()
        fd = os.open(here, os.O_RDONLY)
        try:
            os.chmod(fd, mode)
            os.chown(fd, *old)
            os.chown(there, *new)
            if way == "fstat":
                os.fstat(fd)
            with as_user():
                error = error_of(CALLS[call], str(here) if way == "path" else fd)
        finally:
            os.close(fd)
        status = there.stat()
        (here.rmdir if stat.S_ISDIR(mode) else here.unlink)()
        return error, oct(status.st_mode), status.st_uid, status.st_gid, status.st_mtime == 7

    for call, mode in itertools.product(CALLS, (0o640, 0o660, stat.S_IFDIR | 0o750)):
        expect(f"{call}, with mode {mode:o}",
               outcome(NODES[0] / directory / "f", NODES[1] / directory / "f", call, mode),
               outcome(CLUSTER / "local", CLUSTER / "local", call, mode))


def the_former_owner_is_refused(directory: Path, way: str) -> None:
    compare(directory, (USER, USER), (OTHER, TEAM), way)


def the_former_group_gives_no_rights(directory: Path, group: int) -> None:
    compare(directory, (USER, group), (USER, OTHER), "descriptor")


def the_new_owner_is_admitted(directory: Path, way: str) -> None:
    compare(directory, (OTHER, OTHER), (USER, USER), way)


def any_writer_clears_setuid(directory: Path) -> None:
    with opened(NODES[0] / directory / "f", os.O_RDWR | os.O_CREAT) as fd:
        for change in (lambda: os.write(fd, b"x"), lambda: os.ftruncate(fd, 5),
                       lambda: os.posix_fallocate(fd, 0, 9)):
            os.chmod(fd, 0o6777)
            with as_user():
                change()
            expect("the mode", oct(os.fstat(fd).st_mode), "0o100777")


play_all([
    (the_former_owner_is_refused, "descriptor"),
    (the_former_owner_is_refused, "path"),
    (the_former_group_gives_no_rights, USER),
    (the_former_group_gives_no_rights, FOREIGN),
    (the_new_owner_is_admitted, "fstat"),
    (the_new_owner_is_admitted, "path"),
    any_writer_clears_setuid,
])
