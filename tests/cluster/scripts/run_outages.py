# SPDX-License-Identifier: Apache-2.0
"""`raftfsctl run` when evidence of its lock is missing; see run_outages.sh."""
import os
import signal
import time

from cases import LONG, NODES, frozen, play_all
from deadline import SLOW
from runners import (AS_NOBODY, IN_A_PID_NAMESPACE, SLEEP, STUBBORN, WITHOUT_CAP_KILL, Runner,
                     child_of, is_gone, with_job)
from takeover_client import expect, wait_for
from tracing import traced

LEADER, OTHER, OWN = NODES
GRACE = ("--grace", SLOW)
SESSION_SECONDS = 3 * SLOW


def start_both(job):
    LEADER.lead()
    return job.start_up(STUBBORN, *GRACE, node=OWN), job.start_waiting("note second", node=OTHER)


def await_quorum():
    wait_for("all have a quorum", lambda: all(node.status("quorum") == "yes" for node in NODES))


@with_job
def frozen_daemon_stops_the_command(job, stopped):
    """Either of runner and keeper is enough for that."""
    first, second = start_both(job)
    halt = {"nobody": frozen(), "runner": frozen(first.pid), "keeper": traced(first.keeper())}
    with halt[stopped], frozen(OWN.daemon()):
        second.expect_end(0)
        job.await_notes("up", "TERM", "second")
        if stopped != "runner":
            first.expect_end(76, "no leader has confirmed")
        if stopped == "nobody":
            expect("the rest of stderr", os.read(first.stderr.fileno(), 1), b"")
    if stopped == "runner":
        first.expect_end(76, "no leader has confirmed")
    await_quorum()


@with_job
def command_that_may_not_be_killed_ends_with_its_container(job):
    first = job.start_up(f"exec {AS_NOBODY}", "--grace", 0,
                         prefix=IN_A_PID_NAMESPACE + WITHOUT_CAP_KILL)
    os.kill(child_of(child_of(first.pid, "raftfsctl"), "raftfs-agent"), signal.SIGSTOP)
    first.expect_end(76, "it can run beside the next instance")
    expect("a process of the command is left", job.is_alive(), False)


@with_job
def command_is_killed_if_all_are_stopped(job):
    first, second = start_both(job)
    with frozen(first.pid, first.agent()):
        os.kill(first.keeper(), signal.SIGSTOP)
        with frozen(OWN.daemon()):
            second.expect_end(0)
    first.expect_end(76, "no leader has confirmed")
    expect("the commands overlap", "OVERLAP" in job.notes(), False)
    await_quorum()


@with_job
def stopped_agent_stops_the_command(job):
    first, second = start_both(job)
    with frozen(first.agent()):
        first.expect_end(76, "no leader has confirmed")
    second.expect_end(0)
    job.await_notes("up", "TERM", "second")


@with_job
def paused_machine_gives_no_grace(job):
    first, second = start_both(job)
    command = job.command()
    os.kill(command, signal.SIGSTOP)
    with frozen(OWN.daemon(), first.pid, first.agent()):
        with traced(first.keeper()):
            second.expect_end(0)
        wait_for("the command is killed", lambda: is_gone(command))
    first.expect_end(76, "the command was stopped")
    job.await_notes("up", "OVERLAP", "second")
    await_quorum()


@with_job
def suspended_job_outlives_its_first_deadline(job):
    runner = job.start_up(SLEEP, "--grace", 0, node=OWN)
    with frozen(runner.pid, job.command()):
        time.sleep(SESSION_SECONDS)
    runner.terminate()
    runner.expect_end(-signal.SIGTERM)


@with_job
def short_outage_stops_nothing(job, kind):
    LEADER.lead()
    runner = job.start_up(SLEEP, *GRACE, node=OWN)
    if kind == "upgrade":
        OWN.upgrade()
    elif kind == "crash":
        with OWN.killed():
            pass
    else:
        with frozen(OWN.daemon()):
            time.sleep(0.4 * SESSION_SECONDS)
    time.sleep(SESSION_SECONDS)
    runner.terminate()
    runner.expect_end(-signal.SIGTERM)
    job.expect_free()


@with_job
def lock_file_must_keep_its_name(job, how):
    runner = job.start_up(SLEEP, node=OWN)
    lock = OTHER / job.path
    if how == "removed":
        lock.unlink()
    else:
        lock.rename(lock.with_name("old"))
    runner.expect_end(76, "removed or replaced")


@with_job
def only_wait_gives_up_without_a_quorum(job):
    with frozen(LEADER.daemon(), OTHER.daemon()):
        patient = job.start("note ran", node=OWN)
        job.start("note hasty", "--wait", 0, node=OWN).expect_end(69, "no quorum")
        wait_for("the other says why it waits", lambda: "no quorum; waiting" in patient.said())
    patient.expect_end(0)
    job.await_notes("ran")
    await_quorum()


@with_job
def waiter_outlives_its_session(job):
    """Meanwhile, the frozen daemon keeps no runner from exiting."""
    LEADER.lead()
    first = job.start_up(SLEEP)
    second = job.start_waiting("note second", node=OWN)
    with frozen(OWN.daemon()):
        signaled = job.start("note signaled", node=OWN)
        in_tree = Runner([*job.words("", "--wait", 0, node=OWN)[:-3], OWN / job.path.parent / "x"])
        job.runners.append(in_tree)
        job.start("note hasty", "--wait", 0, node=OWN).expect_end(69, "does not answer")
        in_tree.expect_end(69, "does not answer")
        signaled.terminate()
        signaled.expect_end(-signal.SIGTERM)
        wait_for("the session ends", lambda: job.waiter_count() == 0)
    await_quorum()
    first.terminate()
    second.expect_end(0)
    job.await_notes("up", "second")


@with_job
def stopped_daemon_ends_holder_and_waiter(job):
    """This is the last case, because the node stays down."""
    first, second = start_both(job)
    third = job.start("note third", node=OWN)
    wait_for("both wait", lambda: job.waiter_count() == 2)
    os.kill(OWN.parent, signal.SIGTERM)
    first.expect_end(76, "the command was stopped")
    third.expect_end(69, "the daemon has stopped")
    second.expect_end(0)
    job.await_notes("up", "TERM", "second")
    expect("the directory below the mount", os.listdir(OWN.mount), [])


play_all([
    (lock_file_must_keep_its_name, "removed"),
    (lock_file_must_keep_its_name, "renamed"),
    (frozen_daemon_stops_the_command, "nobody"),
    command_that_may_not_be_killed_ends_with_its_container,
    *([(frozen_daemon_stops_the_command, "runner"),
       (frozen_daemon_stops_the_command, "keeper"),
       command_is_killed_if_all_are_stopped,
       stopped_agent_stops_the_command,
       paused_machine_gives_no_grace,
       suspended_job_outlives_its_first_deadline,
       (short_outage_stops_nothing, "freeze"),
       (short_outage_stops_nothing, "upgrade"),
       (short_outage_stops_nothing, "crash"),
       only_wait_gives_up_without_a_quorum,
       waiter_outlives_its_session,
       stopped_daemon_ends_holder_and_waiter] if LONG else []),
])
