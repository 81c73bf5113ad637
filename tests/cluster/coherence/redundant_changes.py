# SPDX-License-Identifier: Apache-2.0
"""The cases of redundant_changes.sh. HERE follows, and its reads may be old."""
import fcntl
import os
import time
from pathlib import Path
from typing import Callable

from cases import NODES, error_of, frozen, play_all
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


def is_skipped(fd: int, change: str = "chmod") -> bool:
    """On a busy machine, the call may come too late for that."""
    os.utime(fd)
    before = os.fstat(fd).st_ctime_ns
    CHANGES[change](fd)
    return os.fstat(fd).st_ctime_ns == before


def only_an_old_ctime_is_renewed(directory: Path, change: str) -> None:
    with opened(HERE / new_file(directory)) as fd:
        wait_for("a young ctime stays", lambda: is_skipped(fd, change))
        before = os.fstat(fd).st_ctime_ns
        wait_for("the ctime is old", lambda: time.time_ns() - before > SLACK_NS)
        CHANGES[change](fd)
        expect("the old ctime is renewed", os.fstat(fd).st_ctime_ns > before, True)


def chmod_undoes_that_of_another_node(directory: Path) -> None:
    """HERE learns of a commit later than THERE, so its own chmod looks redundant at first."""
    path = new_file(directory)
    with opened(HERE / path) as here, opened(THERE / path) as there:
        for _ in range(100):
            os.fchmod(there, 0o666)
            os.fchmod(here, 0o644)
            expect("the mode", os.fstat(there).st_mode & 0o777, 0o644)


def leader_does_not_rely_on_its_lease(directory: Path) -> None:
    """THERE is a soft mount."""
    followers = HERE.daemon(), THIRD.daemon()
    THERE.lead()
    with opened(THERE / directory / "f", os.O_CREAT) as fd:
        wait_for("a young ctime stays", lambda: is_skipped(fd))
        with frozen(*followers):
            expect("chmod fails", error_of(os.fchmod, fd, 0o644) in ("EROFS", "ETIMEDOUT"), True)


def it_fails_after_a_lost_lock(directory: Path) -> None:
    """HERE is a hard mount, which refuses every change of such a process."""
    path = new_file(directory)
    expect("the file exists there", (THERE / path).exists(), True)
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
          chmod_undoes_that_of_another_node, it_fails_after_a_lost_lock,
          leader_does_not_rely_on_its_lease])
