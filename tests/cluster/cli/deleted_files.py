# SPDX-License-Identifier: Apache-2.0
"""deleted_files.py HERE THERE - part of directory_limits.sh. Both are the same directory on two
nodes. Each of its subdirectories is limited to 64 KiB and 10 inodes, but `many` to 70."""
import errno
import os
import sys
import time

HERE, THERE = sys.argv[1:]
ROUNDS = 30
held = []


def write(path, size):
    with open(path, "wb") as file:
        file.write(bytes(size))


def replace(path):
    write(path + ".new", 0)
    os.rename(path + ".new", path)


def count_kept(name, size=60000, holder=HERE, flags=os.O_RDONLY, delete=os.unlink, rounds=ROUNDS):
    """Return how many deleted files can be kept in use."""
    for count in range(rounds):
        try:
            write(f"{HERE}/{name}/f", size)
        except OSError as error:
            assert error.errno == errno.ENOSPC, error
            return count
        held.append(os.open(f"{holder}/{name}/f", flags))
        delete(f"{HERE}/{name}/f")
    return rounds


def a_closed_file_leaves_its_room_at_once():
    for _ in range(ROUNDS):
        write(HERE + "/closed/f", 60000)
        with open(HERE + "/closed/f", "rb"):
            os.unlink(HERE + "/closed/f")


def files_in_use_soon_fill_the_directory():
    assert count_kept("open") <= 3
    assert count_kept("replaced", delete=replace) <= 3
    assert count_kept("path", flags=os.O_PATH) <= 3
    assert count_kept("empty", size=0) <= 12
    assert count_kept("many", size=0, rounds=150) <= 70 + 64  # a node follows 64 files
    assert count_kept("remote", holder=THERE) < ROUNDS  # that node's proposal races with writes


def closing_them_makes_room_again():
    for fd in held:
        os.close(fd)
    for name in os.listdir(HERE):
        while os.statvfs(f"{HERE}/{name}").f_ffree < 9:
            time.sleep(0.05)


a_closed_file_leaves_its_room_at_once()
files_in_use_soon_fill_the_directory()
closing_them_makes_room_again()
