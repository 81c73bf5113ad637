# SPDX-License-Identifier: Apache-2.0
"""usage: lock_load.py ROW COUNT DIRECTORY PID...

Uses COUNT locks or open files on the mount DIRECTORY/n1. For each step, it prints the
processor time of the daemons: "count TAB step TAB milliseconds". The first PID is that of n1.
"""
import errno
import fcntl
import os
import signal
import sys
import time
from collections.abc import Iterable, Iterator
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import contextmanager
from multiprocessing import get_context
from pathlib import Path

row, count, cluster = sys.argv[1], int(sys.argv[2]), Path(sys.argv[3])
daemons = [int(pid) for pid in sys.argv[4:]]
THREADS = ThreadPoolExecutor(8)


def busy_ms() -> float:
    """The clocks are those of clock_getcpuclockid(3), which include threads that have exited."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in daemons) * 1e3


@contextmanager
def step(title: str) -> Iterator[None]:
    before = busy_ms()
    yield
    print(count, title, busy_ms() - before, sep="\t", flush=True)


def create(name: str | Path) -> int:
    return os.open(name, os.O_RDWR | os.O_CREAT)


def create_many(prefix: str) -> list[int]:
    return list(THREADS.map(create, (f"{prefix}{i}" for i in range(count))))


def lock_all(fds: Iterable[int], kind: int) -> None:
    for fd in fds:
        fcntl.flock(fd, kind)


def close_all(fds: Iterable[int]) -> None:
    for fd in fds:
        os.close(fd)


def await_unlocked(name: str | Path) -> None:
    """close(2) returns before its flock is released."""
    fcntl.flock(create(name), fcntl.LOCK_EX)


def flocks() -> None:
    fds = create_many("file")
    with step("take a flock on each of N files"):
        lock_all(fds, fcntl.LOCK_EX)
    with step("close N files with a flock each"):
        close_all(fds)
        await_unlocked(f"file{count - 1}")


def shared() -> None:
    fds = [create("file") for _ in range(count)]
    with step("take N shared flocks on one file"):
        lock_all(fds, fcntl.LOCK_SH)
    with step("close N shared flocks on one file"):
        close_all(fds)
        await_unlocked("file")


def records() -> None:
    fd = create("file")
    for verb, kind in ("take", fcntl.LOCK_EX), ("free", fcntl.LOCK_UN):
        with step(f"{verb} N record locks in one file"):
            for i in range(count):
                fcntl.lockf(fd, kind, 1, 2 * i)  # Adjacent ranges would be merged.


def truncations() -> None:
    Path("file").write_bytes(b"old")
    with step("open one file N times with O_TRUNC, then close all"):
        close_all([os.open("file", os.O_WRONLY | os.O_TRUNC) for _ in range(count)])
        os.chmod("file", 0o600)  # This waits for all truncations.


def losses() -> None:
    """This process loses its locks. Threads of another one have opened the other files."""
    with ProcessPoolExecutor(1, get_context("fork")) as other:
        other.submit(create_many, "open").result()
        fds = create_many("locked")
        lock_all(fds, fcntl.LOCK_EX)
        os.kill(daemons[0], signal.SIGSTOP)
        await_unlocked(cluster / "n2/locked0")
        with step("lose N locks beside N open files"):
            os.kill(daemons[0], signal.SIGCONT)
            other.submit(os.mkdir, "returned").result()
            try:
                os.write(fds[-1], b"late")
                sys.exit("the process has not lost its locks")
            except OSError as error:
                if error.errno != errno.EIO:
                    raise


os.chdir(cluster / "n1")
{load.__name__: load for load in (flocks, shared, records, truncations, losses)}[row]()
