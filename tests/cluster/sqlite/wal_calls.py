# SPDX-License-Identifier: Apache-2.0
"""The cases of wal_calls.sh. They make the calls of SQLite, and those that it never makes.

Each descriptor of NAME-shm takes OFD locks, so it stands for a process.
"""
import fcntl
import json
import mmap
import os
import random
import struct
import threading
from contextlib import ExitStack
from fcntl import F_RDLCK, F_UNLCK, F_WRLCK

from cases import CLUSTER, NODES, Map, error_of, frozen, play_all
from takeover_client import expect, wait_for
from wal_format import FRAME, HEADER, NODE_LOCK, PAGE, SALTS, WRITE_LOCK, header_of

HERE, THERE, THIRD = NODES
FLOCK = struct.Struct("hhqqi4x")


def opened(path):
    """Return a file, which is closed when the case has ended."""
    return open(os.open(path, os.O_RDWR | os.O_CREAT), "r+b", buffering=0)


def lock(file, kind, first, count=1, command=fcntl.F_OFD_SETLK):
    """Return the name of the error, or None."""
    return error_of(fcntl.fcntl, file, command, FLOCK.pack(kind, 0, first, count, 0))


def is_free(file, kind, first, count=1):
    found = fcntl.fcntl(file, fcntl.F_OFD_GETLK, FLOCK.pack(kind, 0, first, count, 0))
    return FLOCK.unpack(found)[0] == F_UNLCK


def attached(path, command=fcntl.F_OFD_SETLK):
    file = opened(path)
    expect("the node lock", lock(file, F_RDLCK, NODE_LOCK, 1, command), None)
    return file


def listed(node, directory):
    return [row for row in json.loads(node.ctl("locks", "--json"))["locks"]
            if row["path"] == f"/{directory}/db-shm"]


# --- Locks ---------------------------------------------------------------------


def a_local_lock_is_known_to_its_node_and_the_next_daemon(directory):
    first, second = (attached(HERE / directory / "db-shm") for _ in range(2))
    expect("the lock", lock(first, F_WRLCK, 121, 2), None)
    with HERE.killed():
        pass
    expect("a rival", lock(second, F_RDLCK, 122), "EAGAIN")
    expect("the locks here", len(listed(HERE, directory)), 3)
    expect("the locks in the tree", len(listed(THERE, directory)), 2)
    first.close()
    expect("the rival after the close", lock(second, F_RDLCK, 122), None)


def locks_of_other_nodes_and_local_ones_see_each_other(directory):
    far = opened(THERE / directory / "db-shm")
    expect("a read-only connection", lock(far, F_RDLCK, 123), None)
    near = attached(HERE / directory / "db-shm")
    expect("its byte", lock(near, F_WRLCK, 123), "EAGAIN")
    expect("another byte", lock(near, F_WRLCK, 124), None)
    expect("the test of that byte", is_free(far, F_RDLCK, 124), False)
    expect("that byte", lock(far, F_RDLCK, 124), "EAGAIN")
    os.link(HERE / directory / "db-shm", HERE / directory / "link")
    expect("another name", lock(opened(THIRD / directory / "link"), F_RDLCK, 124), "EAGAIN")
    expect("the unlock of the node lock", lock(near, F_UNLCK, NODE_LOCK), None)
    expect("that byte without the node lock", lock(far, F_RDLCK, 124), "EAGAIN")
    expect("a free byte", lock(far, F_RDLCK, 125), None)


def a_request_waits_for_a_local_lock(directory):
    first, second = (attached(HERE / directory / "db-shm") for _ in range(2))
    expect("the lock", lock(first, F_WRLCK, WRITE_LOCK), None)
    waiter = threading.Thread(target=lock, daemon=True,
                              args=(second, F_WRLCK, WRITE_LOCK, 1, fcntl.F_OFD_SETLKW))
    waiter.start()
    wait_for("the request waits", lambda: len(listed(THERE, directory)) == 4)
    expect("the unlock", lock(first, F_UNLCK, WRITE_LOCK), None)
    expect("passing the request", lock(first, F_WRLCK, WRITE_LOCK), "EAGAIN")
    wait_for("the request returns", lambda: not waiter.is_alive())


def random_locks_agree_with_a_local_disk(directory, seed):
    chance = random.Random(seed)
    owners = [(attached(HERE / directory / "db-shm"), attached(CLUSTER / "db-shm"))
              for _ in range(3)]
    for step in range(1500):
        ours, model = chance.choice(owners)
        kind = chance.choice([F_RDLCK, F_WRLCK, F_UNLCK, F_UNLCK])
        arguments = kind, chance.randint(119, NODE_LOCK), chance.choice([1, 1, 1, 2, 5])
        call = is_free if kind != F_UNLCK and chance.random() < 0.3 else lock
        if chance.random() < 0.15:
            call, arguments = lock, (F_RDLCK, NODE_LOCK)
        expect(f"step {step}: {call.__name__}{arguments}",
               call(ours, *arguments), call(model, *arguments))


# --- Frames --------------------------------------------------------------------


class Writer:
    """A transaction that has begun. `content` is what a local file would have."""

    def __init__(self, directory, header=header_of(), name="db", command=fcntl.F_OFD_SETLK):
        self.path = directory / f"{name}-wal"
        self.memory = attached(HERE / directory / f"{name}-shm", command)
        self.file = opened(HERE / self.path)
        self.fd = self.file.fileno()
        self.content = bytearray()
        expect("the write lock", lock(self.memory, F_WRLCK, WRITE_LOCK, 1, command), None)
        self.write(0, header)
        os.fsync(self.fd)

    def write(self, offset, data):
        expect("the bytes written", os.pwrite(self.fd, data, offset), len(data))
        self.content[offset:offset + len(data)] = data

    def frame(self, commits=False, salts=SALTS):
        self.write(len(self.content), struct.pack(">II8s8x", 1, commits, salts))
        self.write(len(self.content), os.urandom(PAGE))

    def expect_kept(self, size):
        expect("another node's file", (THERE / self.path).read_bytes(),
               self.content[:len(self.content) - size])


def frames_land_with_their_commit_frame(directory, magic):
    writer = Writer(directory, header_of(magic))
    for _ in range(254 + 2):  # an entry has room for 254
        writer.frame()
    expect("a read below", os.pread(writer.fd, HEADER, 0), writer.content[:HEADER])
    writer.expect_kept(2 * FRAME)
    writer.frame(commits=True)
    writer.expect_kept(0)
    writer.frame()
    writer.expect_kept(0)


def mapped(writer):
    with Map(writer.fd, PAGE, mmap.PROT_READ, mmap.MAP_PRIVATE) as pages:
        return pages.load(0, PAGE)


def copied(writer):
    with opened((HERE / writer.path).with_name("copy")) as copy:
        os.copy_file_range(writer.fd, copy.fileno(), 2 * FRAME, 0, 0)
        return copy.read()


# Each of these returns whether it has seen what it should.
INTERRUPTIONS = {
    "read": lambda w: os.pread(w.fd, 2 * FRAME, 0) == w.content,
    "reader": lambda w: (HERE / w.path).read_bytes() == w.content,
    "stat": lambda w: (HERE / w.path).stat().st_size == len(w.content),
    "hole": lambda w: os.lseek(w.fd, 0, os.SEEK_HOLE) == len(w.content),
    "map": lambda w: mapped(w) == w.content[:PAGE],
    "copy": lambda w: copied(w) == w.content,
    "overwrite": lambda w: w.write(HEADER + 24, bytes(PAGE)) is None,
    "salts": lambda w: w.frame(salts=bytes(8)) is None,
    "truncate": lambda w: os.ftruncate(w.fd, len(w.content)) is None,
    "fsync": lambda w: os.fsync(w.fd) is None,
    "close": lambda w: os.close(os.dup(w.fd)) is None,
    "unlock": lambda w: lock(w.memory, F_UNLCK, WRITE_LOCK) is None,
    "close-lock": lambda w: w.memory.close() is None,
}


def anything_else_commits_the_frames_and_ends_the_keeping(directory, name):
    writer = Writer(directory)
    writer.frame()
    writer.expect_kept(FRAME)
    expect("it sees the frame", INTERRUPTIONS[name](writer), True)
    writer.expect_kept(0)
    writer.frame()
    writer.expect_kept(0)


def an_unknown_format_is_written_at_once(directory):
    for name, header in enumerate([header_of(magic=2), header_of(version=3021000),
                                   header_of()[:-1] + b"?"]):
        writer = Writer(directory, header, name)
        writer.frame()
        writer.expect_kept(0)


def kept_frames_survive_their_daemon(directory):
    writer = Writer(directory)
    writer.frame()
    with HERE.killed():
        pass
    HERE.upgrade()
    writer.expect_kept(FRAME)
    writer.frame(commits=True)
    writer.expect_kept(0)


def no_commit_frame_follows_refused_frames(directory):
    writer = Writer(directory)
    for _ in range(254 + 2):
        writer.frame()
    HERE.ctl("limits", "--max-file", 1 << 20)
    expect("the size", os.fstat(writer.fd).st_size, len(writer.content) - 2 * FRAME)
    HERE.ctl("limits", "--max-file", 1 << 30)
    HERE.upgrade()
    expect("their read", error_of(os.pread, writer.fd, 1, len(writer.content) - 1), "EFBIG")
    expect("a read below", error_of(os.pread, writer.fd, HEADER, 0), None)
    expect("the commit frame", error_of(writer.frame, True), "EFBIG")
    expect("a sync", error_of(os.fsync, writer.fd), "EFBIG")
    writer.expect_kept(2 * FRAME)
    expect("the unlock", lock(writer.memory, F_UNLCK, WRITE_LOCK), None)
    expect("a later write", error_of(writer.frame, True), None)


def a_close_that_costs_the_lock_does_not_hide_a_refusal(directory):
    writer = Writer(directory, command=fcntl.F_SETLK)
    for _ in range(254 + 2):
        writer.frame()
    HERE.ctl("limits", "--max-file", 1 << 20)
    os.close(os.dup(writer.memory.fileno()))
    HERE.ctl("limits", "--max-file", 1 << 30)
    expect("the commit frame", error_of(writer.frame, True), "EFBIG")


def a_look_at_kept_frames_needs_no_quorum(directory):
    writer = Writer(directory)
    writer.frame()
    with frozen(THERE.daemon(), THIRD.daemon()):
        expect("the size", os.fstat(writer.fd).st_size, HEADER)
    writer.frame(commits=True)
    wait_for("the other node has a quorum", lambda: THERE.status("quorum") == "yes")
    writer.expect_kept(0)


def a_user_keeps_frames_of_64_transactions(directory):
    wait_for("the earlier cases have ended",
             lambda: 'resource_used{resource="transactions"} 0' in HERE.ctl("metrics"))
    with ExitStack() as files:
        for name in range(65):
            writer = Writer(directory, name=name)
            files.enter_context(writer.memory)
            writer.frame()
            writer.expect_kept(FRAME if name < 64 else 0)
            files.enter_context(writer.file)


play_all([
    a_local_lock_is_known_to_its_node_and_the_next_daemon,
    locks_of_other_nodes_and_local_ones_see_each_other,
    a_request_waits_for_a_local_lock,
    (random_locks_agree_with_a_local_disk, int(os.environ.get("SEED", 1))),
    (frames_land_with_their_commit_frame, 0x377f0682),
    (frames_land_with_their_commit_frame, 0x377f0683),
    *((anything_else_commits_the_frames_and_ends_the_keeping, name) for name in INTERRUPTIONS),
    an_unknown_format_is_written_at_once,
    kept_frames_survive_their_daemon,
    no_commit_frame_follows_refused_frames,
    a_close_that_costs_the_lock_does_not_hide_a_refusal,
    a_user_keeps_frames_of_64_transactions,
    a_look_at_kept_frames_needs_no_quorum,
])
