# SPDX-License-Identifier: Apache-2.0
"""Processes of `raftfsctl run`, for the cases of cases.py."""
import fcntl
import os
import re
import select
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

from cases import CLUSTER, NODES, run
from deadline import DEADLINE
from takeover_client import Wrong, expect, wait_for

RAFTFSCTL = os.environ["RAFTFSCTL"]
NOBODY = {"user": 65534, "group": 65534, "extra_groups": []}
WAITS = "somebody else has the lock; waiting for it"
TAKES_OVER = "got the lock; starting the command"

# Prefixes for Job.start().
IN_A_PID_NAMESPACE = ["unshare", "--pid", "--kill-child", "--mount-proc"]
WITHOUT_CAP_KILL = ["setpriv", "--bounding-set", "-kill"]

# Scripts for Job. The first one ends at SIGTERM, and the second one only notes it.
SLEEP = "note up; exec sleep 300"
STUBBORN = "trap 'note TERM' TERM; note up; while [ -e notes ]; do sleep 300 & wait; done"
AS_NOBODY = "setpriv --reuid 65534 sh -c 'echo $$ >pid; echo up >>notes; exec sleep 300'"
# It notes each signal, and exits at the last one that can be delivered.
LAST_SIGNAL = signal.SIGRTMIN
LISTENER = f"""exec {sys.executable} -S -c '
import os, signal
numbers = signal.valid_signals() - {{signal.SIGCONT, signal.SIGTSTP}}
signal.pthread_sigmask(signal.SIG_BLOCK, numbers)
notes = open("notes", "a", 1)
print("up", file=notes)
while (number := signal.sigwait(numbers)) != signal.SIGRTMIN:
    print(number.name[3:], file=notes)'"""

# All processes of a job hold a lock on the local file `alive`.
PROLOGUE = """note() { echo "$*" >>notes; }
exec 9<alive; flock -n 9 || note OVERLAP
echo $$ >pid
"""


class Job:
    """A lock file, and shell scripts that run under it in a local directory."""

    def __init__(self, directory):
        self.path = directory / "locks/job"
        self.local = CLUSTER / directory
        self.local.mkdir()
        for name in "alive", "notes", "pid":
            (self.local / name).touch()
            (self.local / name).chmod(0o666)
        self.runners = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        (self.local / "notes").unlink()
        for runner in self.runners:
            runner.kill()
            runner.wait()
            runner.stderr.close()

    def words(self, script, *options, node=NODES[0]):
        return [RAFTFSCTL, "run", *map(str, options), str(node / self.path), "--",
                "sh", "-c", PROLOGUE + script]

    def start(self, script, *options, node=NODES[0], prefix=(), **how):
        """As under cron, the runner has no terminal."""
        self.runners.append(Runner([*prefix, *self.words(script, *options, node=node)],
                                   cwd=self.local, **how))
        return self.runners[-1]

    def start_up(self, script, *options, **how):
        count = self.notes().count("up")
        runner = self.start(script, *options, **how)
        wait_for("the command runs", lambda: self.notes().count("up") > count)
        return runner

    def start_waiting(self, script, *options, node=NODES[1], **how):
        runner = self.start(script, *options, node=node, **how)
        wait_for("the runner waits", self.waiter_count)
        return runner

    def locks(self):
        return "".join(line for line in NODES[0].ctl("locks").splitlines(True)
                       if str(self.path) in line)

    def waiter_count(self):
        return sum(line.startswith("waits") for line in self.locks().splitlines())

    def notes(self):
        return (self.local / "notes").read_text().splitlines()

    def await_notes(self, *notes):
        wait_for(f"there are the notes {notes}", lambda: len(self.notes()) >= len(notes))
        expect("the notes", self.notes(), list(notes))

    def command(self):
        return int((self.local / "pid").read_text())

    def is_alive(self):
        with open(self.local / "alive", "rb") as alive:
            try:
                fcntl.flock(alive, fcntl.LOCK_SH | fcntl.LOCK_NB)
            except BlockingIOError:
                return True
        return False

    def expect_free(self):
        """No process is left, and the lock has no delay."""
        expect("a process of the command is left", self.is_alive(), False)
        self.start("", "--wait", 0, node=NODES[1]).expect_end(0)


class Runner(subprocess.Popen):
    def __init__(self, words, **how):
        super().__init__([str(word) for word in words], stderr=subprocess.PIPE, text=True,
                         **{"stdin": subprocess.DEVNULL, "start_new_session": True, **how})
        self.may_stand_by = not re.search(" --cooldown | --wait 0 ", " ".join(map(str, words)))

    def agent(self):
        return child_of(self.pid, "raftfs-agent")

    def keeper(self):
        return child_of(self.pid, "raftfs-keeper")

    def said(self):
        """Processes that outlive the runner may keep the pipe open."""
        os.set_blocking(self.stderr.fileno(), False)
        with suppress(BlockingIOError):
            return os.read(self.stderr.fileno(), 65536).decode()
        return ""

    def await_line(self, text):
        """The next line on stderr has the text."""
        if not select.select([self.stderr], [], [], DEADLINE)[0]:
            raise Wrong(f"the runner does not say {text!r}")
        said = self.said()
        if said.count("\n") != 1 or text not in said:
            expect("stderr", said, text)

    def expect_end(self, code, text=None):
        """A negative code is a signal. With a text, one line on stderr has it. Whether a
        waiter prints the lines of a standby depends on time, so those do not count."""
        try:
            self.wait(DEADLINE)
        except subprocess.TimeoutExpired:
            raise Wrong(f"the runner does not exit with {code}: {self.said()!r}") from None
        said = self.said()
        if self.may_stand_by:
            said = re.sub(f".*({WAITS}|{TAKES_OVER})\n", "", said)
        expect(f"the exit code, after {said!r}", self.returncode, code)
        if text is None or said.count("\n") != 1 or text not in said:
            expect("stderr", said, text or "")


def child_of(pid, name):
    return int(run("pgrep", "--parent", pid, "--exact", name))


def is_gone(pid):
    with suppress(FileNotFoundError, ProcessLookupError):
        return "State:\tZ" in Path(f"/proc/{pid}/status").read_text()
    return True


def with_job(case):
    """The case gets a Job in the place of its directory."""
    def played(directory, *arguments):
        with Job(directory) as job:
            case(job, *arguments)
    played.__name__ = case.__name__
    # play() reports the lines of a failure that are in this file.
    played.__code__ = played.__code__.replace(co_filename=case.__code__.co_filename)
    return played
