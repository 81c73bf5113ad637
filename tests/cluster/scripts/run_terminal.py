# SPDX-License-Identifier: Apache-2.0
"""`raftfsctl run` in a terminal, below an interactive bash; see run.sh."""
import os
import shlex
import signal
from contextlib import contextmanager, suppress

from cases import NODES, frozen, play_all, states_of
from runners import LAST_SIGNAL, LISTENER, SLEEP, Runner, child_of, with_job
from takeover_client import expect, wait_for

CTRL_C, CTRL_D, CTRL_Z = "\x03", "\x04", "\x1a"
COPY = 'note up; while read -r line; do note "$line"; done'


class Terminal:
    def __init__(self, job, words):
        self.job = job
        self.master, slave = os.openpty()
        self.leader = Runner(["setsid", "--ctty", "sh", "-c", 'exec "$@" 2>&1', "sh", *words],
                             stdin=slave, stdout=slave, cwd=job.local, start_new_session=False,
                             preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
        job.runners.append(self.leader)
        os.close(slave)

    def type(self, text):
        os.write(self.master, text.encode())

    def hang_up(self):
        master, self.master = self.master, -1
        os.close(master)

    def start(self, line, script, *options):
        """RUN in the line stands for the runner. Return its process ID."""
        (self.job.local / "run").write_text("exec " + shlex.join(self.job.words(script, *options)))
        self.type(line.replace("RUN", "sh run") + "\n")
        self.job.await_notes("up")
        return child_of(self.leader.pid, "raftfsctl")

    def has_foreground(self, group):
        return os.tcgetpgrp(self.master) == group


@contextmanager
def terminal(job, words=("bash", "--norc", "--noediting", "+o", "history", "-i")):
    opened = Terminal(job, words)
    try:
        yield opened
    finally:
        with suppress(OSError):
            opened.hang_up()


@with_job
def ctrl_c_arrives_once(job):
    with terminal(job) as t:
        runner = t.start("RUN; echo $? >>notes", LISTENER)
        with frozen(child_of(runner, "raftfs-keeper")):  # so two signals cannot merge
            t.type(CTRL_C)
            job.await_notes("up", "INT")
        os.kill(runner, LAST_SIGNAL)
        job.await_notes("up", "INT", "0")


@with_job
def ctrl_c_reaches_the_child_of_a_shell(job):
    with terminal(job) as t:
        runner = t.start("RUN", f"trap : INT; ({LISTENER}); :")
        t.type(CTRL_C)
        job.await_notes("up", "INT")
        os.kill(runner, signal.SIGTERM)
        wait_for("the shell is back", lambda: t.has_foreground(t.leader.pid))
        job.expect_free()


@with_job
def ctrl_c_reaches_a_command_that_has_left_the_group(job):
    with terminal(job) as t:
        t.start("RUN", "exec timeout 300 sh -c 'echo up >>notes; exec sleep 300'")
        t.type(CTRL_C)
        wait_for("the shell is back", lambda: t.has_foreground(t.leader.pid))
        job.expect_free()


@with_job
def ctrl_c_ends_a_loop_of_the_shell(job):
    with terminal(job) as t:
        t.start("for i in 1 2; do RUN; done", "note up; exec sleep 300")
        t.type(CTRL_C)
        wait_for("the shell is back", lambda: t.has_foreground(t.leader.pid))
        t.type("echo $? >>notes\n")
        job.await_notes("up", "130")
        job.expect_free()


@with_job
def ctrl_z_keeps_the_lock_and_fg_goes_on(job):
    with terminal(job) as t:
        runner = t.start("RUN", COPY)
        t.type(CTRL_Z)
        wait_for("the job stops", lambda: states_of(runner) | states_of(job.command()) == {"T"}
                 and t.has_foreground(t.leader.pid))
        expect("the agent is stopped", "T" in states_of(child_of(runner, "raftfs-agent")), False)
        job.start("", "--wait", 0, node=NODES[1]).expect_end(75, "not free")
        t.type("fg; echo $? >>notes\n")
        wait_for("the job is back", lambda: t.has_foreground(runner))
        t.type("typed\n" + CTRL_D)
        job.await_notes("up", "typed", "0")


@with_job
def background_job_stops_at_its_first_read(job):
    with terminal(job) as t:
        runner = t.start("RUN &", COPY)
        wait_for("the job stops", lambda: states_of(runner) == {"T"})
        t.type("wait; fg; echo $? >>notes\n")
        wait_for("the job is back", lambda: t.has_foreground(runner))
        t.type("typed\n" + CTRL_D)
        job.await_notes("up", "typed", "0")


@with_job
def pipeline_keeps_the_terminal(job):
    with terminal(job) as t:
        t.start("RUN | { read -r a; read -r b </dev/tty; echo $a $b >>notes; }",
                "echo piped; " + SLEEP)
        t.type("typed\n")
        job.await_notes("up", "piped typed")


@with_job
def hangup_reaches_the_command_of_a_session_leader(job):
    """As after `ssh -t`, there is no shell, so Ctrl-Z must not stop anything."""
    with terminal(job, job.words(COPY + "; sleep 300")) as t:
        job.await_notes("up")
        t.type(CTRL_Z + "typed\n")
        job.await_notes("up", "typed")
        t.hang_up()
        t.leader.expect_end(-signal.SIGHUP)
        job.expect_free()


play_all([
    ctrl_c_arrives_once,
    ctrl_c_reaches_the_child_of_a_shell,
    ctrl_c_reaches_a_command_that_has_left_the_group,
    ctrl_c_ends_a_loop_of_the_shell,
    ctrl_z_keeps_the_lock_and_fg_goes_on,
    background_job_stops_at_its_first_read,
    pipeline_keeps_the_terminal,
    hangup_reaches_the_command_of_a_session_leader,
])
