# SPDX-License-Identifier: Apache-2.0
"""The case of pruning.sh."""
import ctypes
import os
import select
from pathlib import Path

from cases import CLUSTER, LIBC, NODES, checked, play_all
from deadline import DEADLINE
from takeover_client import expect, opened, wait_for

HERE, THERE, _ = NODES
FAN_MARK_ADD, FAN_MARK_EVICTABLE, MODIFY = 0x1, 0x200, 0x2


def mark_until_evicted(path: Path) -> Path:
    """Return a file that lists the inode for as long as the kernel has it."""
    fd = checked(LIBC.fanotify_init(0, os.O_RDONLY))
    checked(LIBC.fanotify_mark(fd, FAN_MARK_ADD | FAN_MARK_EVICTABLE, ctypes.c_uint64(MODIFY),
                               -1, bytes(path)))
    return Path(f"/proc/self/fdinfo/{fd}")


def make_many_files(directory: Path) -> None:
    source = CLUSTER / "source"
    source.mkdir()
    for number in range(1000):
        (source / str(number)).touch()
    for number in range(35):
        THERE.ctl("apply", source, f"/{directory}/{number}")


def only_unused_inodes_are_evicted(directory: Path) -> None:
    here, there = HERE / directory, THERE / directory
    for name in "unused", "open", "watched":
        (here / name).write_text("old")
    (here / "cwd").mkdir()
    os.chdir(here / "cwd")
    mark = mark_until_evicted(here / "unused")
    watch = checked(LIBC.inotify_init())
    checked(LIBC.inotify_add_watch(watch, bytes(here / "watched"), MODIFY))
    expect("the inode is listed", "fanotify ino:" in mark.read_text(), True)
    with opened(here / "open") as fd:
        (here / "open").unlink()
        # Only now, because the kernel may learn of some through their events.
        make_many_files(directory)
        expect("the files", sum(path.is_file() for path in here.glob("*/*")), 35000)
        wait_for("the unused inode is evicted", lambda: "fanotify ino:" not in mark.read_text())
        expect("the open file", os.read(fd, 9), b"old")
    expect("the working directory", Path.cwd(), here / "cwd")
    for name in "unused", "watched":
        (there / name).write_text("new")
    expect("an event", select.select([watch], [], [], DEADLINE)[0], [watch])
    expect("the evicted file", (here / "unused").read_text(), "new")


play_all([only_unused_inodes_are_evicted])
