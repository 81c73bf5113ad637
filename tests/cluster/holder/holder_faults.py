# SPDX-License-Identifier: Apache-2.0
"""The containers of holder_faults.sh. Arguments: MOUNT NAME VOLUME.

Each is a puppet (tests/lib/sh/puppet.sh) with a mount namespace of its own. There it has
only MOUNT/app, as VOLUME. Its commands are the public methods of Container.
"""
import ctypes
import errno
import os
import random
import sqlite3
import struct
import subprocess
import sys
import threading
import time
from collections import Counter
from contextlib import closing
from pathlib import Path

from deadline import SLOW
from takeover_client import Wrong, answer, expect, wait_for

LIBC = ctypes.CDLL(None)
CLONE_NEWNS, IN_CREATE = 0x20000, 0x100
PAUSE_SECONDS = 0.1 * SLOW
# What a call may get while its node is away. After a lost session, EIO is possible, too.
OUTAGE_ERRORS = (errno.ETIMEDOUT, errno.ENOMEM, errno.EROFS, errno.EIO)


def mount(*words):
    subprocess.run(["mount", *words], check=True)


def mounts():
    """Return the type of each mount point, without a call into any mount."""
    lines = Path("/proc/self/mounts").read_text().splitlines()
    return {Path(line.split()[1]): line.split()[2] for line in lines}


class Worker(threading.Thread):
    """Repeats step() with rising numbers, and records which of them have succeeded."""

    def __init__(self, name, path):
        super().__init__(name=name, daemon=True)
        self.path, self.number, self.acknowledged = path, 0, []
        self.errors, self.longest, self.wrong = 0, 0, None
        self.ends = threading.Event()

    def timed(self, call, *arguments):
        began = time.monotonic()
        try:
            return call(*arguments)
        finally:
            self.longest = max(self.longest, time.monotonic() - began)

    def run(self):
        while not self.ends.wait(random.uniform(0, 2 * PAUSE_SECONDS)):
            self.number += 1
            try:
                if self.step():
                    self.acknowledged.append(self.number)
            except Exception as error:
                self.errors += 1
                if getattr(error, "errno", None) not in OUTAGE_ERRORS:
                    self.wrong = self.wrong or f"{time.strftime('%T')} {self.name}: {error!r}"

    def check(self):
        found = self.stored()
        expect(f"{self.name}: doubled", [n for n, c in Counter(found).items() if c > 1], [])
        expect(f"{self.name}: lost", sorted(set(self.acknowledged) - set(found)), [])
        acknowledged = set(self.acknowledged)
        expect(f"{self.name}: order", [n for n in found if n in acknowledged], self.acknowledged)


class Appender(Worker):
    """Opens the file for each line, as `echo >>file` does."""

    def open(self):
        return self.timed(os.open, self.path, os.O_WRONLY | os.O_APPEND | os.O_CREAT)

    def append(self, fd):
        line = f"{self.name} {self.number}\n".encode()
        expect("bytes written", self.timed(os.write, fd, line), len(line))
        return True

    def step(self):
        fd = self.open()
        try:
            return self.append(fd)
        finally:
            self.timed(os.close, fd)

    def stored(self):
        lines = [line.split(" ") for line in self.path.read_text().splitlines()]
        return [int(number) for name, number in lines if name == self.name]


class OpenAppender(Appender):
    """Keeps one descriptor from the first fault to the last."""

    def run(self):
        self.fd = self.open()
        super().run()

    def step(self):
        return self.append(self.fd)


class Inserter(Worker):
    """Inserts a row and counts it in one transaction. The locks are often lost."""

    def connect(self):
        return closing(sqlite3.connect(self.path, timeout=1, isolation_level=None))

    def step(self):
        began = time.monotonic()
        try:
            with self.connect() as database:
                database.executescript(f"""BEGIN IMMEDIATE;
                    CREATE TABLE IF NOT EXISTS rows (name, number, filler);
                    CREATE TABLE IF NOT EXISTS total AS SELECT 0 AS count;
                    INSERT INTO rows VALUES ('{self.name}', {self.number}, randomblob(200));
                    UPDATE total SET count = count + 1;
                    COMMIT""")
        except (sqlite3.OperationalError, MemoryError):  # "malformed" is not among them
            return False
        # SQLite has no queue, so on a slow machine two writers would starve the third.
        self.ends.wait(min(2 * (time.monotonic() - began), 1))
        return True

    def stored(self):
        with self.connect() as database:
            expect("integrity", database.execute("PRAGMA integrity_check").fetchall(), [("ok",)])
            rows = database.execute("SELECT name, number FROM rows").fetchall()
            expect("total", database.execute("SELECT * FROM total").fetchall(), [(len(rows),)])
        return [number for name, number in rows if name == self.name]


class Container:
    def __init__(self, tree, name, volume):
        self.volume, self.seen = Path(volume), set()
        # A thread stays in the namespace in which it was started.
        self.workers = [Appender(f"{name}-host", Path(tree, "host-lines"))]
        self.workers[0].start()
        self._enter(Path(tree, "app"))
        self.workers += [Appender(f"{name}-echo", self.volume / "lines"),
                         OpenAppender(f"{name}-open", self.volume / "lines"),
                         Inserter(f"{name}-sqlite", self.volume / "database")]
        for worker in self.workers[1:]:
            worker.start()
        self.watch = LIBC.inotify_init1(os.O_NONBLOCK)
        expect("watch", LIBC.inotify_add_watch(self.watch, bytes(self.volume / "marks"),
                                               IN_CREATE), 1)

    def _enter(self, source):
        """The mounts on names in the tree are those that a failed look-up would detach."""
        expect("unshare", LIBC.unshare(CLONE_NEWNS), 0)
        mount("--make-rprivate", "/")
        inherited = [path for path, kind in mounts().items() if kind == "fuse.raftfs"]
        mount("--bind", source, self.volume)
        mount("--types", "tmpfs", "tmpfs", self.volume / "etc/tmp")
        mount("--bind", "/etc/passwd", self.volume / "etc/config")
        for path in inherited:
            subprocess.run(["umount", "--lazy", "--no-canonicalize", path], check=False)
        self.mounts = [self.volume, self.volume / "etc/tmp", self.volume / "etc/config"]

    def walk(self):
        """Look the mount points up without a pause, for a moment. Without a daemon, a path
        fails before its look-up, so a fault has to hit one that is under way."""
        def repeat(path):
            end = time.monotonic() + 3 * PAUSE_SECONDS
            while time.monotonic() < end and os.access(path, os.F_OK):
                pass
        for path in self.mounts[1:] * 2:
            threading.Thread(target=repeat, args=(path,), daemon=True).start()

    def _check(self):
        for worker in self.workers:
            if worker.wrong:
                raise Wrong(worker.wrong)
        expect("detached", [path for path in self.mounts if path not in mounts()], [])

    def _has_seen(self, name):
        try:
            events = os.read(self.watch, 65536)
        except BlockingIOError:
            events = b""
        while events:
            size = 16 + struct.unpack_from("iIII", events)[3]
            self.seen.add(events[16:size].rstrip(b"\0").decode())
            events = events[size:]
        return name in self.seen

    def sees(self, name):
        wait_for(f"the watch reports {name}", lambda: self._has_seen(name))

    def works(self):
        """Wait until all workers succeed again. Return the count of the failed appends since
        the last call, and the longest call in milliseconds."""
        wanted = [len(worker.acknowledged) + 2 for worker in self.workers]
        for worker, count in zip(self.workers, wanted):
            wait_for(f"{worker.name} succeeds",
                     lambda: self._check() or len(worker.acknowledged) >= count)
        errors = sum(worker.errors for worker in self.workers)
        longest = max(worker.longest for worker in self.workers)
        for worker in self.workers:
            worker.errors = worker.longest = 0
        return f"{errors} {int(longest * 1000)}"

    def stop(self):
        for worker in self.workers:
            worker.ends.set()
            worker.join()

    def verify(self):
        """Return how many lines and rows were acknowledged."""
        self._check()
        self.workers[0].path = self.volume / "host-lines"  # another link to its file
        for worker in self.workers:
            worker.check()
        return " ".join(str(len(worker.acknowledged)) for worker in self.workers)


def serve(*arguments):
    container = Container(*arguments)
    for line in sys.stdin:
        command, *words = line.split()
        try:
            answer(getattr(container, command)(*words) or "ok")
        except Wrong as story:
            answer(story)


serve(*sys.argv[1:])
