# SPDX-License-Identifier: Apache-2.0
"""The cases of redundant_changes.sh. HERE follows, and its reads may be old."""
import fcntl
import os
import time
from pathlib import Path
from typing import Callable

from cases import NODES, NotReached, error_of, frozen, play_all
from takeover_client import expect, opened, wait_for

HERE, THERE, THIRD = NODES
SLACK_NS = 50_000_000
ACL = "system.posix_acl_access"
ACL_OF_644 = bytes.fromhex("02000000 01000600ffffffff 04000400ffffffff 20000400ffffffff")
CHANGES: dict[str, Callable[[int], None]] = {
    "chmod": lambda fd: os.fchmod(fd, 0o644),
    "chown": lambda fd: os.fchown(fd, 0, 0),
    "set-acl": lambda fd: os.setxattr(fd, ACL, ACL_OF_644),
    "remove-acl": lambda fd: os.removexattr(fd, ACL),
}


def new_file(directory: Path) -> Path:
    (HERE / directory / "f").touch(0o644)
    return directory / "f"


def only_an_old_ctime_is_renewed(directory: Path, change: str) -> None:
    with opened(HERE / new_file(directory)) as fd:
        made = os.fstat(fd).st_ctime_ns
        CHANGES[change](fd)
        if time.time_ns() - made > 0.9 * SLACK_NS:
            raise NotReached("the call comes in time")
        expect("the young ctime", os.fstat(fd).st_ctime_ns, made)
        wait_for("the ctime is old", lambda: time.time_ns() - made > SLACK_NS)
        CHANGES[change](fd)
        expect("the old ctime is renewed", os.fstat(fd).st_ctime_ns > made, True)


def chmod_undoes_one_that_this_node_has_not_seen(directory: Path) -> None:
    """THIRD neither reads nor writes before its call, so it learns of commits late."""
    path = new_file(directory)
    wait_for("the file appears", (THIRD / path).exists)
    with opened(THERE / path) as there, opened(THIRD / path) as third:
        for _ in range(200):
            os.utime(there)
        os.fchmod(there, 0o666)
        os.fchmod(third, 0o644)
        THERE.ctl("set", f"/{directory}/barrier", "passed")
        expect("the mode", os.fstat(there).st_mode & 0o777, 0o644)


def it_fails_after_a_lost_lock(directory: Path) -> None:
    """HERE is a hard mount, which refuses every change of such a process."""
    path = new_file(directory)
    with opened(HERE / path) as here, opened(THERE / path) as there:
        fcntl.flock(here, fcntl.LOCK_EX)
        with frozen(HERE.daemon()):
            fcntl.flock(there, fcntl.LOCK_EX)
        expect("a real change", error_of(os.utime, here), "EIO")
        for _ in range(20):
            os.utime(there)
            expect("chmod", error_of(os.fchmod, here, 0o644), "EIO")


THERE.lead()
play_all([*((only_an_old_ctime_is_renewed, change) for change in CHANGES),
          chmod_undoes_one_that_this_node_has_not_seen, it_fails_after_a_lost_lock])
