# SPDX-License-Identifier: Apache-2.0
"""The load of takeover_once.sh and stops_once.sh. Arguments: HERE THERE LOG.

HERE is a new directory on the node whose daemon is replaced, and THERE is the
same directory on another node. LOG is the output of that daemon. Each worker is
a process that repeats a step at full speed. If a change is lost or made twice,
a call fails or the worker reads something that it does not expect.

The command "advance" waits until each worker has begun and ended a step.
The command "finish" ends the workers and checks the shared counter.
If LOSES_LOCKS is set, a step whose lock was lost is repeated.
"""
import errno
import itertools
import multiprocessing
import os
import sys
from pathlib import Path

from takeover_client import answer, expect, lock, opened, wait_for

HERE, THERE, LOG = map(Path, sys.argv[1:])
PROCESSES = multiprocessing.get_context("fork")
is_finished = PROCESSES.RawValue("b")
published = PROCESSES.RawValue("q")  # the last version whose write has returned
log_pos = PROCESSES.RawValue("q")  # what the log says before here is over


def record(number):
    return b"%09d\n" % number


# --- Steps: each gets the worker's own directory and counts from 0 --------------


def append(own, number):
    with opened(own / "f", os.O_APPEND) as fd:
        os.write(fd, record(number))
        expect("the end of the file", os.pread(fd, 99, 10 * number), record(number))


def create_and_unlink(own, number):
    with opened(own / "f", os.O_EXCL) as fd:
        os.write(fd, record(number))
    os.unlink(own / "f")


def mkdir_and_rmdir(own, _number):
    os.mkdir(own / "d")
    os.rmdir(own / "d")


def rename(own, number):
    if number == 0:
        (own / "0").touch()
    os.rename(own / str(number), own / str(number + 1))


def link_and_unlink(own, number):
    if number == 0:
        (own / "f").touch()
    os.link(own / "f", own / "g")
    expect("links", os.stat(own / "f").st_nlink, 2)
    os.unlink(own / "g")


def symlink_and_unlink(own, number):
    os.symlink(str(number), own / "s")
    expect("target", os.readlink(own / "s"), str(number))
    os.unlink(own / "s")


def create_and_remove_xattr(own, number):
    os.setxattr(own, "user.a", record(number), os.XATTR_CREATE)
    expect("value", os.getxattr(own, "user.a"), record(number))
    os.removexattr(own, "user.a")


def shrinking(number):
    """Content that is mostly shorter than the last, so a lost truncation shows."""
    return record(number) * (20 - number % 20)


def overwrite(own, number):
    with opened(own / "f", os.O_TRUNC) as fd:
        os.write(fd, shrinking(number))
        os.write(fd, b"end")  # this one must not truncate
    expect("content", (own / "f").read_bytes(), shrinking(number) + b"end")


def copy_range(own, number):
    with opened(own / "f") as source:
        size = os.write(source, shrinking(number))
        with opened(own / "g", os.O_TRUNC) as target:
            expect("bytes copied", os.copy_file_range(source, target, size, 0, 0), size)
    expect("content", (own / "g").read_bytes(), shrinking(number))


def append_and_copy_much(own, number):
    """The write is too large for a cell of the takeover state, and the copy takes three entries."""
    content = record(number) * 2000
    size = 2 * 2**20 + len(content)
    with opened(own / "f", os.O_APPEND) as source, opened(own / "g", os.O_TRUNC) as target:
        os.ftruncate(source, size - len(content))
        os.write(source, content)
        expect("bytes copied", os.copy_file_range(source, target, 2 * size, 0, 0), size)
        expect("the end of the copy", os.pread(target, size, size - len(content)), content)


def count(own, kind):
    try:
        with opened(own.parent / kind) as fd:
            lock(fd, kind, waits=True)
            os.pwrite(fd, record(int(os.pread(fd, 99, 0)) + 1), 0)
    except OSError as error:
        if error.errno != errno.EIO or not os.environ.get("LOSES_LOCKS"):
            raise
        count(own, kind)


def count_under_flock(own, _number):
    count(own, "flock")


def count_under_posix(own, _number):
    count(own, "posix")


def publish(own, _number):
    with opened(own.parent / "published") as fd:
        os.write(fd, record(published.value + 1) * 1000)
    published.value += 1


def was_cut_off():
    return "reads fall back to the applied state" in LOG.read_text()[log_pos.value:]


def read_published(own, _number):
    oldest = published.value
    with opened(own.parent / "published") as fd:
        versions = {int(line) for line in os.read(fd, 10000).split()}
    expect("versions in one read", len(versions), 1)
    # A node that has heard no leader for a second may answer from an old state.
    if min(versions) < oldest:
        wait_for(f"the log explains version {versions} after {oldest}", was_cut_off)


def send_published(own, _number):
    """This fills the kernel's pages, so that the daemon is busy dropping them."""
    with opened(own.parent / "published") as fd, opened(os.devnull) as sink:
        for _ in range(10):
            os.sendfile(sink, fd, 0, 10000)


COUNTERS = {"flock": count_under_flock, "posix": count_under_posix}
STEPS_THERE = (publish, *COUNTERS.values())
STEPS_HERE = (append, append, create_and_unlink, mkdir_and_rmdir, rename, link_and_unlink,
              symlink_and_unlink, create_and_remove_xattr, overwrite, copy_range,
              append_and_copy_much, read_published, send_published, *COUNTERS.values())


class Worker(PROCESSES.Process):
    def __init__(self, top, step):
        super().__init__(name=f"{step.__name__} on {top.parent.name}", daemon=True)
        self.top, self.step = top, step
        self.done = PROCESSES.RawValue("q")
        self.start()

    def run(self):
        own = self.top / str(self.pid)
        own.mkdir()
        for number in itertools.count():
            if is_finished.value:
                return
            self.step(own, number)
            self.done.value += 1

    def has_done(self, steps):
        expect(f"exit code of {self.name}", self.exitcode, None)
        return self.done.value >= steps


def advance(workers):
    for worker, steps in [(worker, worker.done.value + 2) for worker in workers]:
        wait_for(f"{worker.name} goes on", lambda: worker.has_done(steps))
    log_pos.value = max(0, LOG.read_text().rfind("reads are fresh again"))


def finish(workers):
    is_finished.value = True
    for worker in workers:
        wait_for(f"{worker.name} ends", lambda: not worker.is_alive())
        expect(f"exit code of {worker.name}", worker.exitcode, 0)
    for kind, step in COUNTERS.items():
        done = sum(worker.done.value for worker in workers if worker.step is step)
        expect(f"the {kind} counter", int((THERE / kind).read_bytes()), done)
    print(sum(worker.done.value for worker in workers), "steps", file=sys.stderr)


def main():
    HERE.mkdir()
    for name in "published", *COUNTERS:
        (HERE / name).write_bytes(record(0))
    workers = [Worker(HERE, step) for step in STEPS_HERE]
    workers += [Worker(THERE, step) for step in STEPS_THERE]
    for line in sys.stdin:
        {"advance": advance, "finish": finish}[line.strip()](workers)
        answer()


main()
