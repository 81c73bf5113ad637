# SPDX-License-Identifier: Apache-2.0
"""Nodes, commands and memory maps for the cases that tests/lib/sh/cases.sh runs.

A case is a function that gets a new directory, and raises Wrong if a promise is
broken. If it did not reach the state in which it proves something, it raises
NotReached, and is repeated. A case that was wrong is never repeated.
"""
import ctypes
import errno
import glob
import itertools
import mmap
import multiprocessing
import os
import signal
import socket
import subprocess
import sys
import time
import traceback
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path

from deadline import DEADLINE, SLOW
from takeover_client import Wrong, wait_for

CLUSTER = Path(os.environ["CLUSTER_DIR"])
BUILD = Path(os.environ["BUILD"])
LONG = bool(os.environ.get("LONG"))
PAGE = mmap.PAGESIZE
LIBC = ctypes.CDLL(None, use_errno=True)
LIBC.mmap.restype = ctypes.c_long
LIBC.mmap.argtypes = [ctypes.c_long] * 6


class NotReached(Exception):
    """The state in which the case would prove something did not come about."""


def checked(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def error_of(call, *arguments):
    """Return the name of the error with which the call fails, or None."""
    try:
        call(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]
    return None


# --- Processes -----------------------------------------------------------------


def run_directly(command):
    try:
        return subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE,
                              stdin=subprocess.DEVNULL, check=False)
    except subprocess.TimeoutExpired:
        raise Wrong(f"{' '.join(command)} hangs") from None


# A child closes the descriptors that it inherits, which writes dirty pages back.
# So commands are started by a process that was forked before any file was open.
LAUNCHER = ProcessPoolExecutor(1, multiprocessing.get_context("fork"))
LAUNCHER.submit(int).result()


def attempt(*command):
    return LAUNCHER.submit(run_directly, [str(word) for word in command]).result()


def run(*command):
    done = attempt(*command)
    if done.returncode != 0:
        raise Wrong(f"{' '.join(done.args)}: exit code {done.returncode}: {done.stderr}")
    return done.stdout


def fork(function, *arguments):
    """Call the function in a child, whose exit code tells whether it returned."""
    pid = os.fork()
    if pid == 0:
        try:
            function(*arguments)
            os._exit(0)
        except BaseException:
            traceback.print_exc()
        os._exit(1)
    return pid


def join(what, pid):
    code = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    if code != 0:
        raise Wrong(f"{what} " + (f"died of {signal.Signals(-code).name}" if code < 0
                                  else "failed"))


def states_of(pid):
    """Return the states of the threads of a process, as letters."""
    states = set()
    for task in glob.glob(f"/proc/{pid}/task/*/stat"):  # Path.glob() fails if the process exits.
        with suppress(FileNotFoundError, ProcessLookupError):
            states.add(Path(task).read_text().rpartition(") ")[2][0])
    return states


@contextmanager
def frozen(*pids):
    try:
        for pid in pids:
            os.kill(pid, signal.SIGSTOP)
        wait_for("the processes stop", lambda: all(states_of(pid) == {"T"} for pid in pids))
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


# --- Nodes ---------------------------------------------------------------------


class Node:
    def __init__(self, number, parent):
        self.name = f"n{number}"
        self.mount = CLUSTER / self.name
        self.data = CLUSTER / f"d{number}"
        self.parent = parent  # of the daemon

    def __str__(self):
        return self.name

    def __truediv__(self, path):
        return self.mount / path

    def ctl(self, *words):
        return run(os.environ["RAFTFSCTL"], "--data", self.data, *words)

    def status(self, key):
        lines = (self / ".raftfs/status").read_text().splitlines()
        return dict(line.split(": ", 1) for line in lines)[key]

    def daemon(self):
        """On a busy machine, pgrep would take longer than an election."""
        for child in Path(f"/proc/{self.parent}/task/{self.parent}/children").read_text().split():
            with suppress(FileNotFoundError, ProcessLookupError):
                if Path(f"/proc/{child}/comm").read_text() == "raftfs\n":
                    return int(child)
        raise Wrong(f"{self} has no daemon")

    def lead(self):
        """An election may undo a transfer, which is then repeated."""
        def is_followed() -> bool:
            if self.status("role") != "leader":
                attempt(os.environ["RAFTFSCTL"], "--data", self.data, "transfer", self.name)
            return all(node.status("leader") == self.name for node in NODES)

        wait_for(f"all nodes follow {self}", is_followed)

    def upgrade(self):
        run("install", os.environ["RAFTFS"], os.environ["RAFTFS"] + ".new")
        os.rename(os.environ["RAFTFS"] + ".new", os.environ["RAFTFS"])
        self.ctl("upgrade", os.environ["RAFTFS"])

    def unkept_holders(self):
        """The list is empty if the mount is kept. The socket's peer is known in any namespace."""
        mounts = [line.split() for line in Path("/proc/self/mountinfo").read_text().splitlines()]
        devices = [fields[2] for fields in mounts if fields[4] == str(self.mount)]
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as holder:
            if not devices or holder.connect_ex(f"/run/raftfs/unkept-mount-{devices[-1]}") != 0:
                return []
            return [holder.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED)]

    @contextmanager
    def killed(self):
        """The block runs between two daemons. Without keep-mount, no call fails meanwhile."""
        daemon = self.daemon()
        with frozen(self.parent, *self.unkept_holders()):
            os.kill(daemon, signal.SIGKILL)
            wait_for("the daemon is dead", lambda: states_of(daemon) <= {"Z"})
            yield
        wait_for(f"{self} has a quorum again", lambda: self.status("quorum") == "yes")

    def evict(self):
        """Make the kernel forget the unused names and inodes of this mount only."""
        run("mount", "--internal-only", "--options", "remount", "--target", self.mount)


NODES = [Node(number, int(pid))
         for number, pid in enumerate(os.environ["NODE_PIDS"].split(), 1)]


# --- Files ---------------------------------------------------------------------


def write_at(path, offset, data):
    fd = os.open(path, os.O_WRONLY)
    try:
        os.pwrite(fd, data, offset)
    finally:
        os.close(fd)


def append(path, data):
    with open(path, "ab", buffering=0) as file:
        file.write(data)


class Map:
    """A memory map. Unlike mmap.mmap, it neither calls fstat(2) nor keeps a descriptor."""

    def __init__(self, fd, size, protection=mmap.PROT_READ | mmap.PROT_WRITE,
                 flags=mmap.MAP_SHARED):
        self.address = checked(LIBC.mmap(0, size, protection, flags, fd, 0))
        self.range = ctypes.c_void_p(self.address), ctypes.c_size_t(size)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        checked(LIBC.munmap(*self.range))

    def load(self, offset, size=1):
        return ctypes.string_at(self.address + offset, size)

    def store(self, offset, data):
        ctypes.memmove(self.address + offset, data, len(data))

    def sync(self):
        ms_sync = 4
        checked(LIBC.msync(*self.range, ms_sync))


# --- Running the cases ---------------------------------------------------------

DIRECTORIES = (Path(f"case.{os.getpid()}.{count}") for count in itertools.count())


def play(case, *arguments):
    """The case gets its directory as a path within the tree. Return True if it passes."""
    if os.environ.get("ONLY", "") not in ("", case.__name__):
        return True
    title = " ".join([case.__name__, *map(str, arguments)])
    began, attempts = time.monotonic(), 0
    while attempts < 10 * SLOW or time.monotonic() < began + DEADLINE:
        attempts += 1
        directory = next(DIRECTORIES)
        (NODES[0] / directory).mkdir()
        try:
            case(directory, *arguments)
        except NotReached as state:
            print(f"not reached: {title}: {state}", flush=True)
            continue
        except (Wrong, OSError) as story:
            lines = [str(frame.lineno) for frame in traceback.extract_tb(story.__traceback__)
                     if frame.filename == case.__code__.co_filename]
            print(f"FAILED: {title}: {story} (line {', '.join(lines)})", flush=True)
            return False
        print(f"ok {title} ({time.monotonic() - began:.1f} s)", flush=True)
        return True
    print(f"FAILED: {title}: no attempt proved anything", flush=True)
    return False


def play_all(cases):
    """Each of the cases is a function, or a tuple of one and its further arguments."""
    os.umask(0o022)
    results = [play(*case) if isinstance(case, tuple) else play(case) for case in cases]
    sys.exit(0 if all(results) else 1)
