# SPDX-License-Identifier: Apache-2.0
"""The cases of request_counts.sh."""
import itertools
import os
import re
import time
from collections import Counter
from pathlib import Path

from cases import CLUSTER, NODES, error_of, play_all, run
from takeover_client import Wrong, expect, wait_for

NODE = NODES[0]
KIB, MIB = 1 << 10, 1 << 20
LABEL = "security.selinux"


def requests():
    found = re.findall(r'^raftfs_request_seconds_count\{op="(\w+)"\} (\d+)$',
                       (NODE / ".raftfs/metrics").read_text(), re.MULTILINE)
    return Counter({kind: int(count) for kind, count in found})


def requests_of(call, *arguments):
    before = requests()
    call(*arguments)
    return requests() - before


def expect_at_most(what, found, limit):
    if found > limit:
        raise Wrong(f"{what}: {found} instead of at most {limit}")


# --- st_blksize ----------------------------------------------------------------


def cp_writes_whole_entries(directory):
    source, target = CLUSTER / "large", NODE / directory / "f"
    source.write_bytes(os.urandom(8 * MIB))
    for what in "a new file", "a small file":
        made = requests_of(run, "cp", source, target)
        expect_at_most(f"changes by cp to {what}",
                       made["create"] + made["setattr"] + made["write"], 10)
        expect("the copy is equal", target.read_bytes() == source.read_bytes(), True)
        target.write_text("small")


def only_a_writer_is_told_to_use_a_large_buffer(directory):
    path = NODE / directory / "f"

    def block_size(mode):
        with open(path, mode, buffering=0) as file:
            return os.fstat(file.fileno()).st_blksize

    expect("a new database", block_size("w+b"), 64 * KIB)
    os.truncate(path, 8 * MIB)
    expect("a reader", block_size("rb"), 64 * KIB)
    expect("a program that appends", block_size("ab"), MIB)
    with open(path, "ab"):
        expect("a database beside a writer", block_size("r+b"), 64 * KIB)


# --- Labels --------------------------------------------------------------------


def ls_does_not_ask_each_file_for_a_label(directory):
    for number in range(20):
        os.mknod(NODE / directory / str(number))
    expect_at_most("requests for extended attributes",
                   requests_of(run, "ls", "-l", NODE / directory)["xattr"], 2)


def only_a_missing_label_is_unsupported(directory):
    path = NODE / directory / "f"
    path.touch()
    expect("no label", error_of(os.getxattr, path, LABEL), "ENOTSUP")
    expect("a status file", error_of(os.getxattr, NODE / ".raftfs/status", LABEL), "ENOTSUP")
    expect("another name", error_of(os.getxattr, path, "security.ima"), "ENODATA")
    os.setxattr(path, LABEL, b"a:b:c")
    expect("a stored label", os.getxattr(path, LABEL), b"a:b:c")


# --- Directories ---------------------------------------------------------------


def a_deep_path_costs_one_lookup(directory):
    deep = NODE / directory / "a/b/c"
    names = (deep / str(number) for number in itertools.count())

    def look_slowly():
        for _ in range(4):
            time.sleep(0.027)  # a file would be out of constant use
            for name in itertools.islice(names, 25):
                name.exists()

    deep.mkdir(parents=True)
    # Each of the four directories is looked up again after every other pause.
    wait_for("100 paths cost at most 112 look-ups",
             lambda: requests_of(look_slowly)["lookup"] <= 112)


def a_cached_listing_comes_in_small_parts(directory):
    """Otherwise its names would expire before a busy machine has examined them. The first reply
    has at most 800 names and caches none, and the last one is empty."""
    source = CLUSTER / "applied/many"
    source.mkdir(parents=True)
    for number in range(2400):
        os.mknod(source / str(number))
    NODE.ctl("apply", source.parent, f"/{directory}")
    wait_for("1,600 names take seven replies",
             lambda: requests_of(run, "ls", "-l", NODE / directory / "many")["readdir"] >= 9)


CASES = [cp_writes_whole_entries, only_a_writer_is_told_to_use_a_large_buffer,
         a_deep_path_costs_one_lookup, a_cached_listing_comes_in_small_parts]
if not Path("/sys/fs/selinux/enforce").exists():  # which would answer by itself
    CASES += [ls_does_not_ask_each_file_for_a_label, only_a_missing_label_is_unsupported]
play_all(CASES)
