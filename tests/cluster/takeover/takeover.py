# SPDX-License-Identifier: Apache-2.0
"""The cases of takeover.sh. Arguments: HERE THERE LOCKS-COMMAND...

HERE is a new directory on the node whose daemon is replaced, and THERE is the
same directory on another node. Each case gets a directory in it, with the file
f. A case has three parts, separated by yield: before the takeover, during it,
and after it. The second part must not use HERE. Each line of input runs the
next part of all cases.
"""
import ctypes
import errno
import mmap
import os
import struct
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from takeover_client import (LOCK_KINDS, create, expect, lock, opened, run_in_parts,
                             wait_for)

HERE, THERE = Path(sys.argv[1]), Path(sys.argv[2])
LIBC = ctypes.CDLL(None, use_errno=True)
IN_CREATE = 0x100
RWF_NOAPPEND = 0x20


def checked(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def working_directory_stays(here, there):
    os.chdir(here)
    yield
    yield
    expect("getcwd", Path.cwd(), here.resolve())
    Path("f").write_bytes(b"new")
    expect("content", (there / "f").read_bytes(), b"new")
    os.chdir("/")


def open_file_is_not_truncated_again(here, there):
    with opened(here / "f", os.O_TRUNC) as fd:
        os.write(fd, b"one")
        yield
        yield
        with opened(here / "other"):  # its handle must not be one that is in use
            os.write(fd, b"two")
        os.fsync(fd)
        expect("content here", os.pread(fd, 99, 0), b"onetwo")
    expect("content there", (there / "f").read_bytes(), b"onetwo")


def open_file_still_appends(here, there):
    with opened(here / "f", os.O_APPEND) as fd, opened(there / "f", os.O_APPEND) as other:
        yield
        os.write(other, b" there")
        yield
        os.write(fd, b" here")
    expect("content", (there / "f").read_bytes(), b"old there here")


def write_in_place_does_not_append(here, there):
    with opened(here / "f", os.O_APPEND) as fd:
        yield
        yield
        try:
            os.pwritev(fd, [b"O"], 0, RWF_NOAPPEND)
        except OSError as error:
            expect("the error before Linux 6.9", error.errno, errno.EOPNOTSUPP)
            return
    expect("content", (there / "f").read_bytes(), b"Old")


def unlinked_files_stay(here, there):
    (here / "g").write_bytes(b"old")
    with opened(here / "f") as early, opened(here / "g") as late:
        os.unlink(here / "f")
        yield
        os.unlink(there / "g")
        yield
        for fd in early, late:
            os.pwrite(fd, b"er", 3)
            expect("content", os.pread(fd, 99, 0), b"older")
            expect("links", os.fstat(fd).st_nlink, 0)


def next_names(fd):
    """Read a few names. readdir(3) would fetch all of them at once."""
    buffer = ctypes.create_string_buffer(128)
    size = checked(LIBC.getdents64(fd, buffer, ctypes.c_size_t(len(buffer))))
    names, pos = [], 0
    while pos < size:
        names.append(buffer.raw[pos + 19:].split(b"\0")[0].decode())
        pos += struct.unpack_from("H", buffer, pos + 16)[0]
    return names


def listing_goes_on(here, _there):
    for name in "ghijklmnop":
        os.mkdir(here / name)
    fd = os.open(here, os.O_DIRECTORY)
    names = next_names(fd)
    expect("names in the first part", len(names), 5)
    yield
    yield
    while more := next_names(fd):
        names += more
    expect("names", sorted(names), [".", "..", *"fghijklmnop"])
    os.close(fd)


def status_goes_on(_here, _there):
    with open(HERE.parent / ".raftfs/status", "rb", buffering=0) as file:
        file.read(20)
        rest = os.pread(file.fileno(), 1 << 16, 20)
        expect("the rest has the commit index", b"\ncommit: " in rest, True)
        yield
        yield
        expect("the rest", file.read(), rest)


def is_free(path, kind):
    with opened(path) as fd:
        try:
            lock(fd, kind)
        except BlockingIOError:
            return False
    return True


def free_kinds(directory):
    return [kind for kind in LOCK_KINDS if is_free(directory / kind, kind)]


def close_frees(fd: int, remote: Path, kind: str) -> None:
    os.close(fd)
    if kind == "posix":
        expect("close has freed the posix lock", is_free(remote, kind), True)
    else:  # the kernel reports the last close asynchronously
        wait_for(f"close frees the {kind} lock", lambda: is_free(remote, kind))


def locks_hold_until_close(here, there):
    held = {kind: create(here / kind) for kind in LOCK_KINDS}
    for kind, fd in held.items():
        lock(fd, kind)
    yield
    expect("lost during the takeover", free_kinds(there), [])
    yield
    expect("lost after the takeover", free_kinds(there), [])
    for kind, fd in held.items():
        os.write(fd, b"not fenced")
        close_frees(fd, there / kind, kind)


def is_awaited(path):
    lines = subprocess.check_output(sys.argv[3:], text=True).splitlines()
    name = str(path.relative_to(HERE.parent))
    return any(line.startswith("waits") and name in line for line in lines)


class Waiter:
    """A thread that waits here for a lock that is held there."""

    def __init__(self, here, there, kind):
        self.kind, self.remote = kind, there / kind
        self.holder, self.fd = create(self.remote), create(here / kind)
        lock(self.holder, kind)
        self.call = ThreadPoolExecutor().submit(self.wait)
        wait_for(f"the {kind} waiter is listed", lambda: is_awaited(here / kind))

    def wait(self):
        return lock(self.fd, self.kind, waits=True)

    def release_holder(self):
        ended = self.call.done() and (self.call.exception() or "with the lock")
        expect(f"the {self.kind} waiter has ended", ended, False)
        os.close(self.holder)

    def expect_lock(self):
        wait_for(f"the {self.kind} waiter returns", self.call.done)
        self.call.result()
        expect(f"its {self.kind} lock is free", is_free(self.remote, self.kind), False)
        close_frees(self.fd, self.remote, self.kind)


def waiters_go_on_waiting(here, there):
    waiters = [Waiter(here, there, kind) for kind in LOCK_KINDS]
    yield
    yield
    for waiter in waiters:
        waiter.release_holder()
        waiter.expect_lock()


def waiters_get_what_was_freed_meanwhile(here, there):
    waiters = [Waiter(here, there, kind) for kind in LOCK_KINDS]
    yield
    for waiter in waiters:
        waiter.release_holder()
    yield
    for waiter in waiters:
        waiter.expect_lock()


def pages_follow(there, read):
    """Nothing may open or stat the file here, because that would refresh it."""
    with opened(there / "f") as other:
        expect("content", read(), b"old")
        yield
        os.pwrite(other, b"mid", 0)
        yield
        wait_for("it shows the change during the takeover", lambda: read() == b"mid")
        os.pwrite(other, b"new", 0)
        wait_for("it shows the change after the takeover", lambda: read() == b"new")


def memory_map_follows(here, there):
    with opened(here / "f") as fd, mmap.mmap(fd, 3, mmap.MAP_PRIVATE, mmap.PROT_READ) as pages:
        yield from pages_follow(there, lambda: pages[:])


def sendfile_follows(here, there):
    source, sink = os.pipe()
    with opened(here / "f") as fd:
        yield from pages_follow(there, lambda: os.read(source, os.sendfile(sink, fd, 0, 3)))


def inotify_watch_stays(here, _there):
    fd = checked(LIBC.inotify_init1(os.O_NONBLOCK))
    watch = checked(LIBC.inotify_add_watch(fd, bytes(here), IN_CREATE))
    yield
    yield
    (here / "new").touch()
    expect("event", struct.unpack_from("iI8x4s", os.read(fd, 999)), (watch, IN_CREATE, b"new\0"))


def use_constantly(path):
    end = time.monotonic() + 0.2  # reads bring a lease, and then the kernel caches
    while time.monotonic() < end:
        os.stat(path)


def cached_names_and_sizes_follow(here, there):
    use_constantly(here / "f")
    yield
    (there / "g").write_bytes(b"another")
    os.rename(there / "g", there / "f")
    yield
    expect("size", os.stat(here / "f").st_size, 7)
    expect("content", (here / "f").read_bytes(), b"another")
    use_constantly(here / "f")
    os.truncate(there / "f", 2)
    expect("later size", os.stat(here / "f").st_size, 2)


def deferred_truncations_happen(here, there):
    names = "written", "closed", "idle"
    for name in names:
        (here / name).write_bytes(b"old and long")
    written, closed, idle = (create(here / name, os.O_TRUNC) for name in names)
    yield
    yield
    os.write(written, b"new")
    expect("content", (there / "written").read_bytes(), b"new")
    os.close(closed)
    expect("content after the close", (there / "closed").read_bytes(), b"")
    wait_for("the idle file is empty", lambda: (there / "idle").read_bytes() == b"")
    os.close(written)
    os.close(idle)


CASES = (
    working_directory_stays,
    open_file_is_not_truncated_again,
    open_file_still_appends,
    write_in_place_does_not_append,
    unlinked_files_stay,
    listing_goes_on,
    status_goes_on,
    locks_hold_until_close,
    waiters_go_on_waiting,
    waiters_get_what_was_freed_meanwhile,
    memory_map_follows,
    sendfile_follows,
    inotify_watch_stays,
    # These come last, because what they prepare lasts only for a moment.
    cached_names_and_sizes_follow,
    deferred_truncations_happen,
)


def begin(case):
    here = HERE / case.__name__
    here.mkdir(parents=True)
    (here / "f").write_bytes(b"old")
    return case(here, THERE / case.__name__)


ONLY = os.environ.get("ONLY")
run_in_parts(begin, [globals()[ONLY]] if ONLY else CASES)
