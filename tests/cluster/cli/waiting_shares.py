# SPDX-License-Identifier: Apache-2.0
"""waiting_shares.py KIND MOUNT DAEMON OTHER-DAEMON RAFTFSCTL...

One outage of waiting_shares.sh.
"""
import errno
import multiprocessing
import os
import signal
import subprocess
import sys
import threading
import time
from contextlib import contextmanager
from pathlib import Path

from aio import Writes
from takeover_client import wait_for

KIND, MOUNT, DAEMON, OTHER = sys.argv[1], sys.argv[2], sys.argv[3], int(sys.argv[4])
CTL = sys.argv[5:]
GREEDY, MODEST, ROOT = 60001, 60002, 0
DATA = bytes(1000000)
WRITE_COST = len(DATA) + (16 << 10)
RESOURCE, COST, SHARE = {"hard_writes": ("waiting_bytes", WRITE_COST, 224 << 20),
                         "soft_writes": ("waiting_bytes", WRITE_COST, 80 << 20),
                         "tiny_writes": ("waiting_bytes", 1 + (16 << 10), 224 << 20),
                         "reads": ("waiting_reads", 1, 8192)}[KIND]


def ctl(*words):
    return subprocess.run(CTL + list(words), stdout=subprocess.PIPE, text=True).stdout


def waiting_count():
    prefix = f'raftfs_resource_used{{resource="{RESOURCE}"}} '
    return int(ctl("metrics").split(prefix)[1].split()[0]) // COST


class User:
    """A process that makes one call for each of the files, all at once."""

    def __init__(self, uid, files):
        self.done, self.refused = multiprocessing.Value("i"), multiprocessing.Value("i")
        self.process = multiprocessing.Process(target=self.run, args=(uid, files), daemon=True)
        expected = waiting_count() + len(files)
        self.process.start()
        wait_for("all calls have arrived", lambda: waiting_count() + self.refused.value >= expected)

    def run(self, uid, files):
        os.setuid(uid)
        threading.stack_size(1 << 18)
        threads = [threading.Thread(target=self.call, args=(fd,)) for fd in files]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()

    def call(self, fd):
        counter = self.done
        try:
            if KIND == "reads":
                os.listxattr(fd)
            else:
                os.write(fd, DATA)
        except OSError as error:
            assert error.errno == errno.EAGAIN, error
            counter = self.refused
        with counter.get_lock():
            counter.value += 1


def new_file(name):
    return os.open(f"{MOUNT}/{KIND}.{name}", os.O_WRONLY | os.O_CREAT, 0o666)


@contextmanager
def outage():
    os.kill(OTHER, signal.SIGSTOP)
    try:
        wait_for("the quorum is lost", lambda: "quorum: no" in ctl("status"))
        yield
    finally:
        os.kill(OTHER, signal.SIGCONT)


def only_the_greedy_user_is_refused():
    count = SHARE // COST + 10
    # The kernel lets one write into a file at a time.
    many = [new_file("all")] * count if KIND == "reads" else [new_file(i) for i in range(count)]
    single = {uid: new_file(f"of-{uid}") for uid in (MODEST, ROOT)}
    with outage():
        greedy = User(GREEDY, many)
        others = [User(uid, [fd]) for uid, fd in single.items()]
        assert [user.refused.value for user in others] == [0, 0], "others are refused"
        assert greedy.refused.value == 10, greedy.refused.value
        assert f"uid {GREEDY} holds" in ctl("health"), ctl("health")
        greedy.process.kill()
        wait_for("only the others wait", lambda: waiting_count() == 2)
    for user in others:
        user.process.join()
        assert user.done.value == 1


def read_calls_of_daemon():
    return int(Path("/proc", DAEMON, "io").read_text().split("syscr:")[1].split()[0])


def waiting_writes_do_not_occupy_the_daemon():
    """The daemon reads /proc to see whether their caller was killed."""
    count = 8000
    writes = Writes(b"x", count)
    fd = os.open(f"{MOUNT}/{KIND}", os.O_WRONLY | os.O_CREAT | os.O_DIRECT)
    os.ftruncate(fd, 1)
    with outage():
        for _ in range(count):
            writes.submit(fd)
        wait_for("all writes wait", lambda: waiting_count() == count)
        began, before = time.monotonic(), read_calls_of_daemon()
        wait_for("the daemon reads /proc", lambda: read_calls_of_daemon() > before + 5 * count)
        rate = 5 * count / (time.monotonic() - began)
        assert rate < 20000, f"the daemon makes {rate:.0f} reads a second"
    assert [writes.result() for _ in range(count)] == [1] * count


if KIND == "tiny_writes":
    waiting_writes_do_not_occupy_the_daemon()
else:
    only_the_greedy_user_is_refused()
wait_for("no call waits", lambda: waiting_count() == 0)
