# SPDX-License-Identifier: Apache-2.0
"""The nodes of run_faults.py, their processes, and the story of what happened."""
import os
import shutil
import signal
import subprocess
import threading
import time
from collections import namedtuple
from contextlib import suppress
from pathlib import Path

from deadline import DEADLINE
from takeover_client import Wrong

TOP = Path(os.environ["CLUSTER_DIR"])
PROGRAMS = TOP / "programs"
RAFTFSCTL = PROGRAMS / "raftfsctl"
SESSION_SECONDS = 2


def wait_for(what, holds):
    """Return the first true result."""
    end = time.monotonic() + DEADLINE
    while not (result := holds()):
        if time.monotonic() > end:
            raise Wrong(f"waited in vain until {what}")
        time.sleep(0.03)
    return result


# --- Processes -----------------------------------------------------------------


def send(pid, number):
    with suppress(ProcessLookupError):
        os.kill(pid, number)


def read_tasks(pid, name):
    texts = []
    with suppress(FileNotFoundError, ProcessLookupError):
        for task in os.listdir(f"/proc/{pid}/task"):
            with suppress(FileNotFoundError, ProcessLookupError):
                texts.append(Path(f"/proc/{pid}/task/{task}/{name}").read_text())
    return texts


def children_of(pid):
    return [int(child) for text in read_tasks(pid, "children") for child in text.split()]


def states_of(pid):
    return {text.rpartition(") ")[2][0] for text in read_tasks(pid, "stat")}


def is_keeper(pid):
    return read_tasks(pid, "comm") == ["raftfs-keeper\n"] and states_of(pid) != {"Z"}


def stop_family(pid):
    """Stop a process and its descendants. Return their IDs, parents first."""
    send(pid, signal.SIGSTOP)
    wait_for(f"process {pid} stops", lambda: "R" not in states_of(pid))
    return [pid] + [each for child in children_of(pid) for each in stop_family(child)]


# --- The story -----------------------------------------------------------------

Event = namedtuple("Event", "time runner fence kind words")


class Story:
    """A local file to which the test and all commands append lines."""

    def __init__(self, path):
        self.path = path
        self.file = open(path, "ab", buffering=0)
        self.reader = open(path, "rb")
        self.rest = b""
        self.events = []

    def tell(self, text):
        now = time.monotonic()
        self.file.write(f"{now:.3f} {text}\n".encode())
        return now

    def read(self):
        """Return the events of the jobs since forget()."""
        *lines, self.rest = (self.rest + self.reader.read()).split(b"\n")
        for words in (line.decode().split() for line in lines):
            if words[1:2] == ["job"]:
                self.events.append(
                    Event(float(words[0]), words[2], int(words[3]), words[4], words[5:]))
        return self.events

    def forget(self):
        self.events = []

    def last_lines(self, count):
        """Of the writes of a job in a row, only the first is shown."""
        lines, writer = [], None
        for line in self.path.read_text().splitlines():
            if line.endswith(" wrote"):
                if line.split()[3] == writer:
                    continue
                writer = line.split()[3]
            lines.append(line)
        return "\n".join(lines[-count:])


class Loop(threading.Thread):
    """Calls self.step() until it is ended, or until a promise is broken."""

    def __init__(self, name, node, story):
        super().__init__(name=name, daemon=True)
        self.node, self.story = node, story
        self.process = None
        self.is_ending = False
        self.error = None

    def run(self):
        try:
            while not self.is_ending:
                self.step()
        except Exception as error:
            self.error = error

    def raftfsctl(self, *words):
        """Return the exit code. Messages go into the story."""
        self.process = subprocess.Popen([RAFTFSCTL, *map(str, words)], stdin=subprocess.DEVNULL,
                                        stderr=self.story.file, start_new_session=True)
        return self.process.wait()

    def has_ended(self):
        self.is_ending = True
        if self.process is not None:
            self.process.terminate()
        return not self.is_alive()


# --- Nodes ---------------------------------------------------------------------


class Node:
    """A guard and its daemon, in a network namespace that run_faults.sh has made."""

    def __init__(self, number, peers):
        self.number, self.name = number, f"n{number}"
        self.peers = ",".join(f"n{peer}=10.77.0.{peer}:7420" for peer in peers)
        self.mount, self.data = TOP / self.name, TOP / f"d{number}"
        self.program = PROGRAMS / self.name / "raftfs"
        self.program.parent.mkdir()
        self.install()
        self.guard = None

    def __str__(self):
        return self.name

    def __truediv__(self, path):
        return self.mount / path

    def install(self):
        os.rename(shutil.copy(PROGRAMS / "raftfs", f"{self.program}.new"), self.program)

    def start(self):
        with open(TOP / f"{self}.log", "ab") as log:
            self.guard = subprocess.Popen(
                ["nsenter", f"--net=/run/netns/{os.environ['NET_PREFIX']}{self.number}",
                 self.program, "-f", "--supervise", "--insecure", "--id", self.name,
                 "--data", self.data, "--peers", self.peers,
                 "--session-timeout", str(SESSION_SECONDS), self.mount],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def daemon(self):
        return wait_for(f"{self} has a daemon", lambda: children_of(self.guard.pid))[0]

    def stop(self):
        self.guard.terminate()
        wait_for(f"{self} has stopped", lambda: self.guard.poll() is not None)
        if self.guard.returncode != 0:
            raise Wrong(f"{self} exits with {self.guard.returncode}")

    def kill(self):
        daemon = self.daemon()
        self.guard.kill()
        self.guard.wait()
        send(daemon, signal.SIGKILL)

    def link(self, state):
        subprocess.run(["ip", "-n", os.environ["NET_PREFIX"] + "0", "link", "set",
                        f"to{self.number}", state], check=True)

    def ctl(self, *words):
        return subprocess.run([RAFTFSCTL, "--data", self.data, *words], capture_output=True,
                              text=True, timeout=DEADLINE, check=False)

    def status(self, key):
        """None: there is no mount."""
        try:
            lines = (self / ".raftfs/status").read_text().splitlines()
        except OSError:
            return None
        return dict(line.split(": ", 1) for line in lines)[key]
