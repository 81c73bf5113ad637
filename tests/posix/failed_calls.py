# SPDX-License-Identifier: Apache-2.0
"""The cases of failed_calls.sh."""
import ctypes
import errno
import fcntl
import itertools
import mmap
import os
import struct
import sys
import threading
from contextlib import ExitStack, contextmanager

import ioctls
from cases import CLUSTER, LIBC, NODES, NotReached, append, checked, error_of, play_all
from takeover_client import create, expect, lock, opened, wait_for
from wal_format import FRAME, HEADER, NODE_LOCK, PAGE, SALTS, WRITE_LOCK, header_of

NODE, = NODES
OLD = b"old content"


class Fault(ctypes.Structure):
    _fields_ = [(name, ctypes.c_int) for name in ("count", "first", "last")]


class Faults(ctypes.Structure):
    """See tests/lib/fakes/fake_kv_faults.h."""
    _fields_ = [("barriers", Fault), ("proposals", Fault), ("reads", Fault),
                ("holds_proposals", ctypes.c_int), ("held_count", ctypes.c_int)]


FAULTS = Faults.from_buffer(mmap.mmap(create(CLUSTER / "faults"), 0))
ERRORS = {"barriers": "EAGAIN", "proposals": "ENOSPC", "reads": "EIO"}


@contextmanager
def failing(fault, nth=1, count=1 << 30):
    fault.first = fault.count + nth
    fault.last = fault.first + count - 1
    try:
        yield
    finally:
        fault.last = 0


@contextmanager
def held_proposals():
    (NODE / "idle").mkdir()  # this carries the closes, which would be a proposal of their own
    (NODE / "idle").rmdir()
    FAULTS.holds_proposals = True
    try:
        yield
    finally:
        FAULTS.holds_proposals = False


def await_held(count):
    wait_for(f"{count} proposals are held", lambda: FAULTS.held_count >= count)


def outcome_of(call, *arguments):
    """Return the result of the call, or the name of its error."""
    try:
        return call(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]


class Call(threading.Thread):
    """A call that runs in the background."""

    def __init__(self, *call):
        super().__init__(daemon=True)
        self.call = call
        self.start()

    def run(self):
        self.result = outcome_of(*self.call)

    def outcome(self):
        wait_for("the call returns", lambda: not self.is_alive())
        return self.result


def old_file(directory):
    path = NODE / directory / "f"
    path.write_bytes(OLD)
    return path


# --- Each step of each call fails ----------------------------------------------


def replace(fd):
    version = ioctls.version(fd)
    ioctls.draft(fd, b"new")
    ioctls.replace(fd, version, 3)


# Each runs in a directory with the file f and the symbolic link l, and gets a descriptor of f.
CALLS = {
    "stat": lambda fd: os.stat("f").st_size,
    "fstat": lambda fd: os.fstat(fd).st_size,
    "open": lambda fd: os.close(os.open("f", os.O_RDWR)),
    "read": lambda fd: os.pread(fd, 100, 0),
    "lseek": lambda fd: os.lseek(fd, 0, os.SEEK_HOLE),
    "readlink": lambda fd: os.readlink("l"),
    "list": lambda fd: sorted(os.listdir()),
    "getxattr": lambda fd: os.getxattr(fd, "user.a"),
    "listxattr": os.listxattr,
    "getlk": lambda fd: fcntl.fcntl(fd, fcntl.F_GETLK, bytes(32)),
    "flock": lambda fd: lock(fd, "flock"),
    "write": lambda fd: os.pwrite(fd, b"new", 0),
    "ftruncate": lambda fd: os.ftruncate(fd, 1),
    "fallocate": lambda fd: os.posix_fallocate(fd, 0, 20),
    "copy": lambda fd: os.copy_file_range(fd, fd, 3, 0, len(OLD)),
    "replace": replace,
    "chmod": lambda fd: os.chmod(fd, 0o600),
    "setxattr": lambda fd: os.setxattr(fd, "user.b", b"2"),
    "mkdir": lambda fd: os.mkdir("g"),
    "link": lambda fd: os.link("f", "g"),
    "rename": lambda fd: os.rename("f", "l"),
    "unlink": lambda fd: os.unlink("f"),
}


@contextmanager
def example(directory):
    directory.mkdir()
    os.chdir(directory)  # a long path would add only more steps of the same kind
    os.symlink("f", "l")
    with opened("f") as fd:
        os.write(fd, OLD)
        os.setxattr(fd, "user.a", b"1")
        yield fd


def state_of(fd):
    return sorted(os.listdir()), os.fstat(fd).st_mode, os.pread(fd, 100, 0), os.listxattr(fd)


def a_call_is_right_or_fails_without_effect(directory, name):
    with example(NODE / directory / "model") as fd:
        before = state_of(fd)
        right = CALLS[name](fd), state_of(fd)
    failures = 0
    for kind, error in ERRORS.items():
        fault = getattr(FAULTS, kind)
        for nth in itertools.count(1):
            with example(NODE / directory / f"{kind}.{nth}") as fd:
                with failing(fault, nth, 1):
                    outcome = outcome_of(CALLS[name], fd)
                    was_hit = fault.count >= fault.first
                expect(f"with a failure of number {nth} of the {kind}",
                       (outcome, state_of(fd)), (error, before) if outcome == error else right)
            failures += outcome == error
            if not was_hit:
                break
    if failures == 0:
        raise NotReached("no fault has made the call fail")


# --- A refused barrier does not show that the quorum is lost -------------------


def a_refused_reader_does_not_pass_a_truncation(directory):
    path = old_file(directory)
    with opened(path) as earlier, ExitStack() as files, held_proposals():
        files.enter_context(opened(path, os.O_TRUNC))
        with failing(FAULTS.barriers):
            expect("a read", outcome_of(os.read, earlier, 100), "EAGAIN")
            expect("an open", error_of(os.open, path, os.O_RDONLY), "EAGAIN")


def a_refused_reader_does_not_pass_kept_frames(directory):
    with opened(NODE / directory / "db-shm") as memory, opened(NODE / directory / "db-wal") as fd:
        fcntl.lockf(memory, fcntl.LOCK_SH | fcntl.LOCK_NB, 1, NODE_LOCK)
        fcntl.lockf(memory, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, WRITE_LOCK)
        os.write(fd, header_of())
        with held_proposals(), failing(FAULTS.barriers):
            os.write(fd, struct.pack(">II8s8x", 1, 0, SALTS))
            os.write(fd, bytes(PAGE))
            size = Call(lambda: os.fstat(fd).st_size)
            wait_for("a second barrier is refused",
                     lambda: FAULTS.barriers.count > FAULTS.barriers.first or not size.is_alive())
        expect("the size", size.outcome(), HEADER + FRAME)


def a_refused_writer_stays_out_of_a_berkeley_database(directory):
    path, memory = old_file(directory), NODE / directory / "__db.001"
    os.mknod(memory)
    with failing(FAULTS.barriers):
        expect("an open", error_of(append, path, b"x"), "EAGAIN")
        expect("a new file", error_of(append, path.with_name("new"), b"x"), "EAGAIN")
        expect("the removal of its memory", error_of(memory.unlink), "EAGAIN")
    memory.unlink()


def a_proposal_proves_the_quorum_for_o_trunc(directory):
    path = old_file(directory)
    with failing(FAULTS.barriers):
        with failing(FAULTS.proposals):
            expect("the open", error_of(create, path, os.O_TRUNC), "ENOSPC")
        expect("the content after the refusal", path.read_bytes(), OLD)
        path.write_bytes(b"new")
    expect("the content", path.read_bytes(), b"new")


# --- A truncation is late ------------------------------------------------------


def the_opener_never_sees_the_old_content(directory):
    path = old_file(directory)
    with opened(path.with_name("copy")) as target, ExitStack() as files, held_proposals():
        fd = files.enter_context(opened(path, os.O_TRUNC))
        expect("a read", os.read(fd, 100), b"")
        expect("a copy", os.copy_file_range(fd, target, 100), 0)
        expect("sendfile", os.sendfile(target, fd, 0, 100), 0)
        expect("lseek", outcome_of(os.lseek, fd, 0, os.SEEK_DATA), "ENXIO")


def a_write_waits_for_a_truncation_in_flight(directory):
    path = old_file(directory)
    with opened(path, os.O_APPEND) as earlier, ExitStack() as files:
        with held_proposals():
            files.enter_context(opened(path, os.O_TRUNC))
            write = Call(os.write, earlier, b"new")
            await_held(1)
        expect("the write", write.outcome(), 3)
    expect("the content", path.read_bytes(), b"new")


# --- A file appears between LOOKUP and CREATE ----------------------------------


def as_user(uid, gid, call, *arguments):
    """This affects only the calling thread. It has no capabilities, even as root."""
    LIBC.setfsgid(gid)
    LIBC.setfsuid(uid)
    checked(LIBC.capset(struct.pack("Ii", 0x20080522, 0), bytes(24)))
    return call(*arguments)


def create_unseen(directory, fd, mode):
    """The kernel neither locks the directory for this, nor learns of the file."""
    ioctls.permit(directory, ioctls.draft(fd, OLD), mode)
    ioctls.create(fd, "f", len(OLD))


def an_open_that_loses_a_race_obeys_the_mode(directory, mode, user, error):
    """The winner has the user and the group 1. A user of None is root with its capabilities."""
    here = NODE / directory
    here.chmod(0o777)
    with ExitStack() as stack:
        stack.callback(os.umask, os.umask(0))
        fd = os.open(here, os.O_RDONLY)
        stack.callback(os.close, fd)
        with held_proposals():
            winner = Call(as_user, 1, 1, create_unseen, here, fd, int(mode, 8))
            await_held(1)
            loser = Call(*(as_user, *user) if user else (),
                         lambda: os.close(create(here / "f", os.O_TRUNC)))
            await_held(2)
        outcomes = winner.outcome(), loser.outcome()
    if outcomes[0] == "EEXIST":
        raise NotReached("the open has won")
    expect("the outcomes", outcomes, (None, error))
    expect("the content", (here / "f").read_bytes(), OLD if error else b"")


# --- The caller's rights depend on a read that fails ---------------------------


def a_change_fails_if_its_rights_cannot_be_read(directory, name):
    """The caller owns the setgid file, but is not in its group."""
    with example(NODE / directory / "d") as fd:
        os.chown(fd, 1, 1)
        os.chmod(fd, 0o2666)
        before = state_of(fd)
        os.fstat(fd)  # so that the kernel need not ask
        with failing(FAULTS.reads):
            outcome = Call(as_user, 1, 2, CALLS[name], fd).outcome()
        expect("the call", (outcome, state_of(fd)), ("EIO", before))


# --- Arguments that are refused or corrected -----------------------------------


def a_time_out_of_range_becomes_the_nearest_one(directory):
    path = old_file(directory)
    for sign in 1, -1:
        os.utime(path, (0, sign << 40))
        expect("the time", path.stat().st_mtime, sign * 9223372036)


def a_whiteout_is_refused(directory):
    path, whiteout = bytes(old_file(directory)), 4
    expect("the rename", error_of(checked, LIBC.renameat2(0, path, 0, path + b"2", whiteout)),
           "EINVAL")


def status_files_are_only_read(directory):
    expect("mkdir", error_of(os.mkdir, NODE / ".raftfs/new"), "EPERM")
    with open(NODE / ".raftfs/leader", "rb") as leader, opened(NODE / directory / "copy") as fd:
        os.fsync(leader)
        os.copy_file_range(leader.fileno(), fd, 100)
        expect("the copy", os.pread(fd, 100, 0), b"solo\n")


play_all({
    "calls": [
        *((a_call_is_right_or_fails_without_effect, name) for name in CALLS),
        *((an_open_that_loses_a_race_obeys_the_mode, *row) for row in [
            ("600", None, None), ("600", (1, 2), None), ("466", (1, 1), "EACCES"),
            ("660", (2, 1), None), ("626", (2, 1), "EACCES"),
            ("606", (2, 2), None), ("664", (2, 2), "EACCES"),
            ("666", (0, 0), None), ("600", (0, 0), "EACCES")]),
        *((a_change_fails_if_its_rights_cannot_be_read, name) for name in ("chmod", "write")),
        a_time_out_of_range_becomes_the_nearest_one, a_whiteout_is_refused,
        status_files_are_only_read,
    ],
    "order": [
        a_refused_reader_does_not_pass_a_truncation,
        a_refused_reader_does_not_pass_kept_frames,
        a_refused_writer_stays_out_of_a_berkeley_database,
        a_proposal_proves_the_quorum_for_o_trunc,
        the_opener_never_sees_the_old_content,
        a_write_waits_for_a_truncation_in_flight,
    ],
}[sys.argv[1]])
