# SPDX-License-Identifier: Apache-2.0
"""A file handle opens its file for as long as that exists, and never another one.

These are cases of inodes.sh. An NFS server uses such handles. The kernel asks the
daemon only for an inode that it has forgotten, so each case makes it forget.
"""
import ctypes
import os
import stat
import struct
import sys
from contextlib import contextmanager

from cases import CLUSTER, LIBC, NODES, checked, error_of, play_all
from takeover_client import expect, opened

THERE, HERE, _ = NODES
HANDLE_BYTES_MAX = 128


def handle_of(path):
    at_fdcwd, mount_id = -100, ctypes.c_int()
    handle = ctypes.create_string_buffer(struct.pack("I", HANDLE_BYTES_MAX), 8 + HANDLE_BYTES_MAX)
    checked(LIBC.name_to_handle_at(at_fdcwd, bytes(HERE / path), handle,
                                   ctypes.byref(mount_id), 0))
    return handle.raw


@contextmanager
def reopened(handle, flags=os.O_RDONLY):
    HERE.evict()
    mount = os.open(HERE.mount, os.O_DIRECTORY)
    try:
        fd = checked(LIBC.open_by_handle_at(mount, handle, flags))
    finally:
        os.close(mount)
    try:
        yield fd
    finally:
        os.close(fd)


def content_of(handle):
    with reopened(handle) as fd:
        return os.read(fd, 99)


def new_file(path):
    (THERE / path).parent.mkdir(parents=True, exist_ok=True)
    (THERE / path).write_bytes(b"one")
    return handle_of(path)


def forgotten_file_is_read_and_written(directory):
    handle = new_file(directory / "f")
    expect("the content", content_of(handle), b"one")
    (THERE / directory / "f").write_bytes(b"longer")
    with reopened(handle, os.O_RDWR | os.O_APPEND) as fd:
        expect("the size", os.fstat(fd).st_size, 6)
        os.write(fd, b" still")
    expect("the content there", (THERE / directory / "f").read_bytes(), b"longer still")
    expect("a later handle", handle_of(directory / "f"), handle)


def handle_follows_its_file(directory):
    handle = new_file(directory / "a/f")
    for node, old, new in (THERE, "a/f", "a/g"), (HERE, "a/g", "h"), (THERE, "h", "a/f"):
        (node / directory / old).rename(node / directory / new)
        (THERE / directory / old).write_bytes(b"another file")
        expect(f"the content after {node} has moved it to {new}", content_of(handle), b"one")
    os.link(THERE / directory / "a/f", THERE / directory / "link")
    (THERE / directory / "a/f").unlink()
    expect("the content under its other name", content_of(handle), b"one")


def directory_finds_its_place(directory):
    """The kernel asks for each parent, and searches it for the name."""
    new_file(directory / "a/b/c/f")
    (THERE / directory / "x").mkdir()
    handle = handle_of(directory / "a/b/c")
    for place in "a/b", "x/moved":
        (THERE / directory / "a/b").rename(THERE / directory / place)
        with reopened(handle, os.O_DIRECTORY) as fd:
            expect("the listing", os.listdir(fd), ["f"])
            expect("the path", os.readlink(f"/proc/self/fd/{fd}"),
                   str((HERE / directory / place / "c").resolve()))
            expect("the parent", os.stat("..", dir_fd=fd).st_ino,
                   (THERE / directory / place).stat().st_ino)


def other_kinds_have_handles(directory):
    (THERE / directory / "symlink").symlink_to("target")
    os.mkfifo(THERE / directory / "fifo")
    symlink, fifo = handle_of(directory / "symlink"), handle_of(directory / "fifo")
    with reopened(symlink, os.O_PATH) as fd:
        expect("the target", os.readlink("", dir_fd=fd), "target")
    with reopened(fifo, os.O_PATH) as fd:
        expect("the type", stat.S_IFMT(os.fstat(fd).st_mode), stat.S_IFIFO)
    with reopened(handle_of("."), os.O_DIRECTORY) as fd:
        expect("the root lists it", directory.name in os.listdir(fd), True)


def deleted_file_is_stale(directory):
    handles = {name: new_file(directory / name) for name in ("here", "there", "replaced", "stays")}
    (THERE / directory / "directory").mkdir()
    handles["directory"] = handle_of(directory / "directory")
    (HERE / directory / "here").unlink()
    (THERE / directory / "there").unlink()
    (THERE / directory / "directory").rmdir()
    (THERE / directory / "stays").rename(THERE / directory / "replaced")
    new_file(directory / "there")
    expect("the file that replaced another", content_of(handles.pop("stays")), b"one")
    for name, handle in handles.items():
        expect(f"the handle of '{name}'", error_of(content_of, handle), "ESTALE")


def deleted_file_that_is_open_is_not_stale(directory):
    handle = new_file(directory / "f")
    expect("the content", content_of(handle), b"one")
    with opened(HERE / directory / "f"):
        (THERE / directory / "f").unlink()
        expect("the content after the deletion", content_of(handle), b"one")


def handle_of_no_file_is_stale(directory):
    """A handle has its size and type, then the halves of the node ID, and a generation."""
    handle = new_file(directory / "f")
    expect("the content", content_of(handle), b"one")
    header, (high, low, generation) = handle[:8], struct.unpack_from("3I", handle, 8)
    for words in [(high, low + 10**6, generation), (high, low, generation + 1), (0, 0, 0),
                  (1 << 30, low, generation), (2**32 - 1, 2**32 - 1, generation)]:
        expect(f"the handle {words}", error_of(content_of, header + struct.pack("3I", *words)),
               "ESTALE")


def handle_outlives_the_daemon(directory):
    handles = new_file(directory / "d/f"), handle_of(directory / "d")

    def check(when):
        expect(f"the content after {when}", content_of(handles[0]), b"one")
        with reopened(handles[1], os.O_DIRECTORY) as fd:
            expect(f"the listing after {when}", os.listdir(fd), ["f"])

    with HERE.killed():
        pass
    check("a kill")
    HERE.upgrade()
    check("an upgrade")


def handle_outlives_the_mount(directory, when):
    """The script stops and starts the node between the two calls."""
    saved = CLUSTER / "handle"
    if when == "before":
        saved.write_bytes(new_file(directory / "f"))
    expect("the content", content_of(saved.read_bytes()), b"one")


if sys.argv[1:] == ["restarted"]:
    play_all([(handle_outlives_the_mount, "after")])
play_all([
    forgotten_file_is_read_and_written, handle_follows_its_file, directory_finds_its_place,
    other_kinds_have_handles, deleted_file_is_stale, deleted_file_that_is_open_is_not_stale,
    handle_of_no_file_is_stale, handle_outlives_the_daemon, (handle_outlives_the_mount, "before"),
])
