# SPDX-License-Identifier: Apache-2.0
"""job.py DIRECTORY RUNNER RESULTS - the command of the runners of run_faults.py.

It has two processes, which append their fence to RESULTS on the mount. The second
leaves the session and ignores SIGTERM, so it runs for as long as it is allowed to.

The kernel judges whether two commands run at once. Each process locks a byte of the
local file DIRECTORY/judge, and then looks for the bytes of other commands. Of two
processes that live at the same time, at least one therefore finds the other.
"""
import fcntl
import os
import signal
import struct
import sys
import time

FLOCK = "hhqqi4x"
PROCESSES = 2
END = 1 << 62
PF_EXITING = 4


def can_run(pid):
    """A killed process keeps its locks while it waits for a frozen daemon, but it
    never executes another instruction."""
    try:
        with open(f"/proc/{pid}/status") as status:
            pending = [int(line.split()[1], 16) for line in status
                       if line.startswith(("SigPnd", "ShdPnd"))]
        with open(f"/proc/{pid}/stat") as stat:
            flags = int(stat.read().rpartition(") ")[2].split()[6])
    except (FileNotFoundError, ProcessLookupError):
        return False
    return not flags & PF_EXITING and not any(
        signals >> (signal.SIGKILL - 1) & 1 for signals in pending)


def living(judge, start=0, end=END):
    """Return the fence and the process ID of each other process of any command."""
    if start >= end:
        return []
    wanted = struct.pack(FLOCK, fcntl.F_WRLCK, os.SEEK_SET, start, end - start, 0)
    kind, _, byte, _, pid = struct.unpack(FLOCK, fcntl.fcntl(judge, fcntl.F_GETLK, wanted))
    if kind == fcntl.F_UNLCK:
        return []
    found = [(byte // PROCESSES, pid)] if can_run(pid) else []
    return living(judge, start, byte) + found + living(judge, byte + 1, end)


class Job:
    def __init__(self, directory, runner, results):
        self.runner, self.results = runner, results
        self.fence = int(os.environ["RAFTFS_FENCE"])
        self.judge = os.open(f"{directory}/judge", os.O_RDWR)
        self.story = os.open(f"{directory}/story", os.O_WRONLY | os.O_APPEND)

    def tell(self, text):
        os.write(self.story, f"{time.monotonic():.3f} job {self.runner} {self.fence} {text}\n"
                 .encode())

    def enter(self, process):
        fcntl.lockf(self.judge, fcntl.LOCK_EX | fcntl.LOCK_NB, 1,
                    self.fence * PROCESSES + process)
        for fence, pid in living(self.judge):
            if fence != self.fence:
                self.tell(f"meets {fence} {pid}")

    def write_for_ever(self, reopens):
        fd = None
        while True:
            try:
                if fd is None:
                    fd = os.open(self.results, os.O_WRONLY | os.O_APPEND)
                os.write(fd, b"%d\n" % self.fence)
                self.tell("wrote")
                if reopens:
                    fd, used = None, fd
                    os.close(used)
            except OSError as error:
                self.tell(f"fails {error.strerror}")
            time.sleep(0.15)

    def run(self):
        self.enter(0)
        self.tell(f"begins {os.getpid()} {os.getppid()}")
        if os.fork() != 0:
            self.write_for_ever(reopens=True)
        os.setsid()
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        self.enter(1)
        self.write_for_ever(reopens=False)


if __name__ == "__main__":
    Job(*sys.argv[1:]).run()
