# SPDX-License-Identifier: Apache-2.0
"""A deleted inode lives while a kernel uses it, and is freed soon afterwards.

This is a case of inodes.sh. No inode is freed within LIMIT_ORPHAN_MS of its
deletion, so all combinations share one wait. The daemon of n2 is killed and that
of n3 is upgraded in between.
"""
import itertools
import os
import shutil
import stat
import subprocess
import time
from contextlib import ExitStack
from pathlib import Path

from cases import BUILD, CLUSTER, LIBC, NODES, SLOW, checked, play_all, run
from takeover_client import Wrong, expect

STEADY, KILLED, UPGRADED = NODES
GRACE_SECONDS = 10  # LIMIT_ORPHAN_MS
SOON_SECONDS = 8 * SLOW


def next_to(node):
    return NODES[NODES.index(node) - 1]


def stored_inodes():
    backup, unpacked = CLUSTER / "backup", CLUSTER / "unpacked"
    shutil.rmtree(unpacked, ignore_errors=True)
    STEADY.ctl("snapshot", "save", backup)
    return set(map(int, run(BUILD / "tests/cluster/stored_inodes", backup, unpacked).split()))


def wait_until_freed(names, seconds):
    """names: what each inode number stands for."""
    end = time.monotonic() + seconds
    while left := stored_inodes() & names.keys():
        if time.monotonic() > end:
            raise Wrong(f"not freed: {sorted(str(names[number]) for number in left)}")
        time.sleep(0.5)


def make(path, kind):
    if kind == "directory":
        path.mkdir()
    elif kind == "symlink":
        path.symlink_to("target")
    else:
        path.write_bytes(b"old")
    return path.lstat().st_ino


# Each of these keeps the inode in use until the stack is closed, without opening
# it, and returns a path that leads to it.


def by_bind_mount(stack, path):
    ms_bind, mnt_detach = 4096, 2
    target = CLUSTER / "bound" / path.name
    target.parent.mkdir(exist_ok=True)
    make(target, "directory" if path.is_dir() else "file")
    with open(os.environ["CLUSTER_STATE"], "a") as state:
        print("mount", target, file=state)
    checked(LIBC.mount(bytes(path), bytes(target), None, ms_bind, None))
    stack.callback(lambda: checked(LIBC.umount2(bytes(target), mnt_detach)))
    return target


def by_working_directory(stack, path):
    process = stack.enter_context(subprocess.Popen(["cat"], stdin=subprocess.PIPE, cwd=path))
    return Path(f"/proc/{process.pid}/cwd")


def by_o_path(stack, path):
    fd = os.open(path, os.O_PATH | os.O_NOFOLLOW)
    stack.callback(os.close, fd)
    return Path(f"/proc/self/fd/{fd}")


USES = [(by_bind_mount, "file"), (by_bind_mount, "directory"),
        (by_working_directory, "directory"),
        (by_o_path, "file"), (by_o_path, "directory"), (by_o_path, "symlink")]


class Used:
    """An inode that a node uses, and that the same node or another one deletes."""

    def __init__(self, stack, directory, node, use, where, how, when):
        hold, self.kind = use
        self.node, self.how, self.when = node, how, when
        self.deleter = node if where == "here" else next_to(node)
        self.path = directory / "-".join([str(node), hold.__name__, self.kind, how, where, when])
        self.number = make(node / self.path, self.kind)
        self.access = hold(stack, node / self.path)

    def __str__(self):
        return self.path.name

    def delete(self):
        path = self.deleter / self.path
        if self.how == "replaced":
            make(path.with_name("new"), self.kind)
            path.with_name("new").rename(path)
        elif self.kind == "directory":
            path.rmdir()
        else:
            path.unlink()

    def check(self):
        try:
            found = self.access.stat()
            expect(f"{self}: inode and links", (found.st_ino, found.st_nlink), (self.number, 0))
            if self.kind == "file":
                with open(self.access, "ab") as file:
                    file.write(b"er")
                expect(f"{self}: the content", self.access.read_bytes(), b"older")
            elif self.kind == "directory":
                self.access.chmod(0o700)
                expect(f"{self}: the mode", self.access.stat().st_mode, stat.S_IFDIR | 0o700)
            else:
                expect(f"{self}: the target", os.readlink("", dir_fd=int(self.access.name)),
                       "target")
        except OSError as error:
            raise Wrong(f"{self}: {error.strerror}") from error


def delete_cached(directory):
    """Delete inodes that all kernels have cached, but do not use. Return their names."""
    names = {}
    for path, kind in [("tree", "directory"), ("tree/inner", "directory"),
                       ("tree/inner/leaf", "file"), ("listed", "directory"),
                       ("listed/entry", "file"), ("symlink", "symlink"), ("was-read", "file"),
                       ("linked", "file"), ("moved", "file"), ("replaced", "file")]:
        names[make(STEADY / directory / path, kind)] = path
    here = STEADY / directory
    os.link(here / "linked", here / "second-name")
    for node in NODES:
        for path in "tree/inner/leaf", "symlink", "linked", "second-name", "moved", "replaced":
            (node / directory / path).lstat()
        (node / directory / "was-read").read_bytes()
        os.listdir(node / directory / "listed")
    (here / "moved").rename(here / "tree/moved")
    make(here / "new", "file")
    (here / "new").rename(here / "replaced")
    for path in "tree", "listed":
        shutil.rmtree(here / path)
    for path in "symlink", "was-read", "linked", "second-name":
        (here / path).unlink()
    return names


def inodes_live_while_they_are_used(directory):
    STEADY.lead()
    with ExitStack() as stack:
        used = [Used(stack, directory, node, use, where, how, when)
                for node, use, where in itertools.product(NODES, USES, ("here", "there"))
                for how, when in [("removed", "before"), ("replaced", "after")]]
        for inode in used:
            if inode.when == "before":
                inode.delete()
        with KILLED.killed():
            pass
        UPGRADED.upgrade()
        for inode in used:
            if inode.when == "after":
                inode.delete()

        # These are deleted last. When they are freed, the time of the others is over, too.
        cached = delete_cached(directory)
        time.sleep(GRACE_SECONDS)
        wait_until_freed(cached, SOON_SECONDS)
        stored = stored_inodes()
        expect("freed while in use", [str(one) for one in used if one.number not in stored], [])
        for inode in used:
            inode.check()

    # A daemon that has taken over does not know which names the kernel has cached.
    def may_stay_cached(inode):
        return inode.node is not STEADY and inode.deleter is not inode.node

    wait_until_freed({one.number: one for one in used if not may_stay_cached(one)}, SOON_SECONDS)
    KILLED.evict()
    UPGRADED.evict()
    wait_until_freed({one.number: one for one in used}, SOON_SECONDS)


play_all([inodes_live_while_they_are_used])
