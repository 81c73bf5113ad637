# SPDX-License-Identifier: Apache-2.0
"""Existing files can be used through an NFS export of n1.

These are the cases of nfs.sh. Ganesha opens everything by file handle, and the
kernel asks the daemon only for an inode that it has forgotten. So each case makes
it forget.
"""
import os
import random
from ctypes import c_uint64

from cases import NODES, play_all, run
from nfs_client import Client
from takeover_client import expect

EXPORTED, OTHER, _ = NODES
NFS = Client()


def existing(path, content):
    """Another node makes the file. Ganesha learns its handle, and the kernel forgets it."""
    (OTHER / path).parent.mkdir(exist_ok=True)
    (OTHER / path).write_bytes(content)
    NFS.call("access", path, os.F_OK)
    EXPORTED.evict()
    return path


def listing(path):
    lines = run("nsenter", "--target", os.environ["GANESHA"], "--net",
                "nfs-ls", f"nfs://127.0.0.1/tree/{path}?version=4").splitlines()
    return sorted(line.split()[-1] for line in lines)


def directory_is_listed(directory):
    """The listing needs several replies."""
    names = [f"{number:03}" for number in range(300)]
    for name in names[1:]:
        (OTHER / directory / name).touch()
    existing(directory / names[0], b"")
    for when in "at first", "again":
        expect(f"the listing {when}", listing(directory), names)
        EXPORTED.evict()


def file_is_read(directory):
    content = random.Random(1).randbytes(300_000)
    path = existing(directory / "d/f", content)
    expect("the content", NFS.content_of(path), content)
    (OTHER / path).write_bytes(b"shorter")
    EXPORTED.evict()
    expect("the content that another node has written", NFS.content_of(path), b"shorter")


def file_is_changed_in_place(directory):
    old, new = random.Random(1).randbytes(100_000), random.Random(2).randbytes(70_000)
    path = existing(directory / "d/f", old)
    number = (OTHER / path).stat().st_ino
    with NFS.opened(path) as file:
        NFS.write(file, 50_000, new)
    expect("the content after a write", (OTHER / path).read_bytes(), old[:50_000] + new)
    EXPORTED.evict()
    NFS.call("truncate", path, c_uint64(10))
    expect("the content after a truncation", (OTHER / path).read_bytes(), old[:10])
    EXPORTED.evict()
    with NFS.opened(path, os.O_WRONLY | os.O_TRUNC) as file:
        NFS.write(file, 0, b"new")
    expect("the content after O_TRUNC", (OTHER / path).read_bytes(), b"new")
    EXPORTED.evict()
    NFS.call("chmod", path, 0o600)
    found = (OTHER / path).stat()
    expect("inode and mode", (found.st_ino, found.st_mode), (number, 0o100600))


def names_are_changed(directory):
    old, new = existing(directory / "a/f", b"one"), existing(directory / "b/g", b"two")
    NFS.call("rename", old, new)
    expect("the content under the new name", (OTHER / new).read_bytes(), b"one")
    EXPORTED.evict()
    NFS.call("link", new, old)
    EXPORTED.evict()
    NFS.call("unlink", new)
    EXPORTED.evict()
    NFS.call("rmdir", new.parent)
    expect("what is left", (os.listdir(OTHER / directory), (OTHER / old).read_bytes()),
           (["a"], b"one"))


def open_file_is_moved_and_deleted(directory):
    path = existing(directory / "d/f", b"one")
    with NFS.opened(path) as file:
        (OTHER / path).rename(OTHER / directory / "moved")
        EXPORTED.evict()
        NFS.write(file, 3, b" two")
        expect("the content there", (OTHER / directory / "moved").read_bytes(), b"one two")
        (OTHER / directory / "moved").unlink()
        EXPORTED.evict()
        NFS.write(file, 7, b" three")
        expect("the content after the deletion", NFS.read(file), b"one two three")


def files_outlive_the_daemon(directory):
    path, closed = existing(directory / "d/f", b"one"), existing(directory / "e/g", b"closed")
    with NFS.opened(path) as file:
        with EXPORTED.killed():
            pass
        NFS.write(file, 3, b" kill")
        EXPORTED.upgrade()
        NFS.write(file, 8, b" upgrade")
        expect("the content", NFS.read(file), b"one kill upgrade")
    expect("the content there", (OTHER / path).read_bytes(), b"one kill upgrade")
    EXPORTED.evict()
    expect("the file that was not open", NFS.content_of(closed), b"closed")


play_all([directory_is_listed, file_is_read, file_is_changed_in_place, names_are_changed,
          open_file_is_moved_and_deleted, files_outlive_the_daemon])
