# SPDX-License-Identifier: Apache-2.0
"""Signals for `raftfsctl run`, and the end of the command's processes; see run.sh."""
import os
import shutil
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

from cases import NODES, frozen, play_all
from deadline import DEADLINE
from runners import (AS_NOBODY, IN_A_PID_NAMESPACE, LAST_SIGNAL, LISTENER, RAFTFSCTL, SLEEP,
                     STUBBORN, WITHOUT_CAP_KILL, is_gone, with_job)
from takeover_client import expect, wait_for

DAEMON = "(trap '' TERM; setsid sleep 300 &); "
POLITE = "(setsid sleep 300 &); sleep 300 & trap 'note TERM; exit' TERM; note up; wait"
HOPPER = f"""{sys.executable} -S -c '
import os, signal
signal.signal(signal.SIGTERM, signal.SIG_IGN)
while os.path.exists("notes") and os.fork() == 0:
    os.setsid()'; """
KEEPER_DEATHS = 100
MAIN_PROCESS_OF_A_UNIT = ["sh", "-c", 'export SYSTEMD_EXEC_PID=$$; exec "$@"', "sh"]
WITH_HIDEPID = ["unshare", "--mount", "sh", "-ec", """mount -t proc -o hidepid=2 proc /proc
    exec setpriv --reuid 65534 --regid 65534 --clear-groups "$@" """, "sh"]


def expect_only(job, runner, *notes):
    runner.send_signal(LAST_SIGNAL)
    runner.expect_end(0)
    expect("the notes", job.notes(), ["up", *notes])


# --- Signals -------------------------------------------------------------------


@with_job
def signals_are_passed_on_once(job):
    runner = job.start_up(LISTENER)
    names = ["HUP", "INT", "QUIT", "USR1", "USR2", "TERM"]
    for count, name in enumerate(names, 1):
        runner.send_signal(signal.Signals["SIG" + name])
        job.await_notes("up", *names[:count])
    with frozen(runner.keeper()):
        os.killpg(runner.pid, signal.SIGTERM)
        expect("the command's group", os.getpgid(job.command()), job.command())
    job.await_notes("up", *names, "TERM")
    expect_only(job, runner, *names, "TERM")


@with_job
def signal_reaches_only_the_command(job, number):
    runner = job.start_up(f"""trap 'note command' TERM INT QUIT; trap 'kill -{LAST_SIGNAL} $!' USR1
        ({LISTENER}) & until wait; do :; done""")
    runner.send_signal(number)
    job.await_notes("up", "command")
    runner.send_signal(signal.SIGUSR1)
    runner.expect_end(0)
    expect("the notes", job.notes(), ["up", "command"])


@with_job
def child_of_a_terminated_shell_gets_sigterm(job):
    runner = job.start_up(f"({POLITE}); note next", "--grace", 300)
    runner.terminate()
    runner.expect_end(-signal.SIGTERM)
    expect("the notes", job.notes(), ["up", "TERM"])
    job.expect_free()


@with_job
def refused_signal_is_reported_and_the_lock_is_kept(job):
    runner = job.start_up(f"exec {AS_NOBODY}", prefix=WITHOUT_CAP_KILL)
    try:
        runner.terminate()
        runner.await_line("not permitted to pass signal 15 on")
        job.start("", "--wait", 0, node=NODES[1]).expect_end(75, "not free")
    finally:
        os.kill(job.command(), signal.SIGKILL)
    runner.expect_end(137)


@with_job
def sigterm_for_the_process_in_locks_is_passed_on(job):
    runner = job.start_up(SLEEP)
    expect("locks shows the agent", str(runner.agent()) in job.locks().split(), True)
    os.kill(runner.agent(), signal.SIGTERM)
    runner.expect_end(-signal.SIGTERM)
    job.expect_free()


@with_job
def stop_of_a_unit_gives_one_sigterm(job, mode):
    runner = job.start_up(LISTENER, prefix=MAIN_PROCESS_OF_A_UNIT)
    others = [runner.agent(), runner.keeper(), job.command()]
    with frozen(runner.keeper()):
        runner.terminate()
        if mode == "control-group":
            for pid in others:
                os.kill(pid, signal.SIGTERM)
            job.await_notes("up", "TERM")
    expect_only(job, runner, "TERM")
    job.expect_free()


@with_job
def signal_ends_a_waiter(job, number):
    job.start_up(SLEEP)
    waiter = job.start_waiting("note ran")
    waiter.send_signal(number)
    waiter.expect_end(-number)
    wait_for("the request is withdrawn", lambda: job.waiter_count() == 0)


@with_job
def signal_that_races_with_the_grant_leaves_nothing(job, number):
    """The signal comes ever later, until it finds the command running."""
    delay = 0.001
    while "up" not in job.notes():
        runner = job.start(SLEEP)
        time.sleep(delay)
        delay *= 1.25
        runner.send_signal(number)
        runner.expect_end(-number)
        job.start("note next", node=NODES[1]).expect_end(0)
    expect("the commands overlap", "OVERLAP" in job.notes(), False)


@with_job
def inherited_signal_settings_reach_the_command(job):
    """SIGTERM is the exception, because the grace period needs it."""
    def prepare():
        for number in signal.SIGHUP, signal.SIGTERM, signal.SIGCHLD:
            signal.signal(number, signal.SIG_IGN)
        signal.pthread_sigmask(signal.SIG_SETMASK, [signal.SIGUSR1, signal.SIGTERM,
                                                    signal.SIGCHLD, signal.SIGALRM])

    holder = job.start_up(SLEEP)
    job.start("", "--wait", 0.1, preexec_fn=prepare).expect_end(75, "not free")
    waiter = job.start_waiting("", preexec_fn=prepare)
    waiter.send_signal(signal.SIGHUP)
    holder.terminate()
    waiter.expect_end(0)
    lines = subprocess.check_output(
        [RAFTFSCTL, "run", NODES[0] / job.path, "--", "grep", "-E", "Sig(Blk|Ign)",
         "/proc/self/status"], preexec_fn=prepare, timeout=DEADLINE).splitlines()
    blocked, ignored = (int(line.split()[1], 16) for line in lines)
    expect("the blocked signals", blocked, mask(signal.SIGUSR1, signal.SIGCHLD, signal.SIGALRM))
    expect("the ignored signals", ignored & mask(signal.SIGHUP, signal.SIGTERM, signal.SIGCHLD),
           mask(signal.SIGHUP, signal.SIGCHLD))


def mask(*numbers):
    return sum(1 << (number - 1) for number in numbers)


# --- The end of the processes --------------------------------------------------


@with_job
def leftovers_are_stopped_before_the_lock_is_free(job, kind):
    first = job.start_up({"daemon": DAEMON, "hopper": HOPPER}[kind] +
                         "trap 'exit 4' USR1; note up; sleep 300 & wait", "--grace", 0.2)
    second = job.start_waiting("note second")
    first.send_signal(signal.SIGUSR1)
    first.expect_end(4, "left processes behind")
    second.expect_end(0)
    job.await_notes("up", "second")


@with_job
def shell_gets_sigterm_before_its_child_after_the_ids_have_wrapped(job):
    """Otherwise it goes on with its next command. The IDs of the sleepers lie between."""
    last_pid = "/proc/sys/kernel/ns_last_pid"
    job.start(f"""echo 1000 >{last_pid}; for i in $(seq 200); do sleep 300 & done
        (echo 500 >{last_pid}; sh -c 'echo up >>notes; exec sleep 300'; note next) &
        until [ -s notes ]; do sleep 0.01; done""",
              prefix=IN_A_PID_NAMESPACE).expect_end(0, "left processes behind")
    expect("the notes", job.notes(), ["up"])


@with_job
def killed_process_is_covered(job, victim):
    first = job.start_up(f"({POLITE}) & wait", "--grace", 300)
    second = job.start_waiting("note second")
    pids = {"runner": first.pid, "group": -first.pid, "keeper": first.keeper()}
    os.kill(pids[victim], signal.SIGKILL)
    second.expect_end(0)
    job.await_notes("up", "TERM", "second")
    first.expect_end(*((76, "was killed") if victim == "keeper" else (-signal.SIGKILL,)))


@with_job
def sigterm_reaches_the_orphans_of_a_dying_keeper(job):
    """They change their parent twice while the runner looks for them, which is a race."""
    for count in range(1, KEEPER_DEATHS + 1):
        runner = job.start_up(f"({POLITE}) & wait", "--grace", 300)
        os.kill(runner.keeper(), signal.SIGKILL)
        runner.expect_end(76, "was killed")
        expect("the notes", job.notes(), ["up", "TERM"] * count)


@with_job
def killed_agent_stops_the_command(job):
    runner = job.start_up(POLITE, "--grace", 300)
    os.kill(runner.agent(), signal.SIGKILL)
    runner.expect_end(76, "was killed")
    job.await_notes("up", "TERM")
    expect("a process of the command is left", job.is_alive(), False)


def kill_at_once(job, runner):
    pids = runner.pid, runner.keeper(), runner.agent()
    for number in signal.SIGSTOP, signal.SIGKILL:
        for pid in pids[::-1]:
            os.kill(pid, number)
    wait_for("they are dead", lambda: all(map(is_gone, [*pids, job.command()])))


@with_job
def group_of_the_command_dies_if_all_are_killed(job):
    kill_at_once(job, job.start_up(f"({STUBBORN}) & wait"))
    try:
        wait_for("the child of the command is dead", lambda: not job.is_alive())
    finally:
        with suppress(ProcessLookupError):
            os.killpg(job.command(), signal.SIGKILL)


@with_job
def detached_process_keeps_the_lock_if_all_are_killed(job):
    kill_at_once(job, job.start_up(
        "setsid sh -c 'echo $$ >other; echo up >>notes; exec sleep 300' & wait"))
    try:
        expect("the child of the command runs", job.is_alive(), True)
        job.start("", "--wait", 0.2).expect_end(75, "not free")
        expect("the state of the lock", job.locks().split()[0], "holds")
    finally:
        os.kill(int((job.local / "other").read_text()), signal.SIGKILL)


@with_job
def process_that_hidepid_hides_is_stopped(job, victim):
    """A program that its user may not read is not dumpable."""
    shutil.copy("/bin/sh", job.local / "hidden")
    (job.local / "hidden").chmod(0o711)
    job.start("").expect_end(0)
    runner = job.start_up("""exec 3<&0; ./hidden -c 'echo up >>notes; read line <&3' & wait""",
                          prefix=WITH_HIDEPID, stdin=subprocess.PIPE)
    with runner.stdin:
        if victim == "keeper":
            os.kill(runner.keeper(), signal.SIGKILL)
            runner.expect_end(76, "was killed")
        else:
            runner.terminate()
            runner.expect_end(-signal.SIGTERM)
        job.expect_free()


@with_job
def process_that_may_not_be_killed_keeps_the_lock(job):
    first = job.start_up(f"trap 'exit 4' USR1; {AS_NOBODY} & wait", "--grace", 0,
                         prefix=WITHOUT_CAP_KILL)
    survivor = job.command()
    try:
        second = job.start_waiting("note second")
        first.send_signal(signal.SIGUSR1)
        first.expect_end(4, f"process {survivor} may not be killed; nothing is released")
        expect("the notes", job.notes(), ["up"])
    finally:
        os.kill(survivor, signal.SIGKILL)
    second.expect_end(0)
    job.await_notes("up", "second")


@with_job
def earlier_children_of_the_caller_are_spared(job):
    runner = job.start_up(SLEEP, prefix=["sh", "-c", 'sleep 300 & echo $! >other; exec "$@"', "sh"])
    os.kill(runner.keeper(), signal.SIGKILL)
    runner.expect_end(76, "was killed")
    other = int((job.local / "other").read_text())
    expect("the other child is gone", is_gone(other), False)
    os.kill(other, signal.SIGKILL)
    job.expect_free()


@with_job
def stopped_runner_holds_nobody_up(job):
    """Its command ends as usual, and as a waiter it lets others go first."""
    first = job.start_up(SLEEP)
    second = job.start_waiting("note second")
    with frozen(first.pid, second.pid):
        os.killpg(job.command(), signal.SIGTERM)
        job.start("note third").expect_end(0)
    first.expect_end(-signal.SIGTERM)
    second.expect_end(0)
    job.await_notes("up", "third", "second")


@with_job
def deadline_counts_the_time_of_a_suspend(job):
    runner = job.start_up(SLEEP)
    for pid in runner.pid, runner.keeper():
        clocks = [line for path in Path(f"/proc/{pid}/fdinfo").iterdir()
                  for line in path.read_text().splitlines() if line.startswith("clockid:")]
        expect("the clocks of its timers", clocks, [f"clockid: {time.CLOCK_BOOTTIME}"])


# --- The command as process 1 --------------------------------------------------


@with_job
def pid_1_gets_signals_and_takes_its_processes_along(job):
    runner = job.start_up("""note $$ $(cat /proc/1/comm); trap 'exit 3' TERM
        (trap '' TERM; note up; exec sleep 300) & wait""", "--as-pid-1", "--grace", 300)
    runner.terminate()
    runner.expect_end(3)
    expect("the notes", job.notes(), ["1 sh", "up"])
    job.expect_free()


@with_job
def pid_1_is_killed_when_it_must_stop(job):
    runner = job.start_up(SLEEP, "--as-pid-1", "--grace", 0)
    os.kill(runner.agent(), signal.SIGKILL)
    runner.expect_end(76, "the command was stopped")
    expect("a process of the command is left", job.is_alive(), False)


@with_job
def pid_1_gains_no_rights_and_leaves_the_mounts_alone(job):
    """The caller's /proc is covered as in a container, and is shared as under systemd."""
    engine = ["unshare", "--mount", "sh", "-ec", """mount --bind -o ro /proc/sys /proc/sys
        mount --bind /dev/null /proc/uptime; mount --make-rshared /proc
        "$@"; cat /proc/self/comm >>notes""", "sh"]
    job.start("""note $(wc -c </proc/uptime)
        [ ! -w /proc/sys/kernel/hostname ] || note writable
        ! unshare --mount true 2>/dev/null || note admin""",
              "--as-pid-1", prefix=engine).expect_end(0)
    expect("the notes", job.notes(), ["0", "cat"])


@with_job
def pid_1_is_refused_before_the_wait(job):
    job.start_up(SLEEP)
    job.start("", "--as-pid-1", prefix=["setpriv", "--bounding-set", "-sys_admin"]).expect_end(
        1, "needs CAP_SYS_ADMIN")


play_all([
    signals_are_passed_on_once,
    (signal_reaches_only_the_command, signal.SIGTERM),
    (signal_reaches_only_the_command, signal.SIGINT),
    (signal_reaches_only_the_command, signal.SIGQUIT),
    child_of_a_terminated_shell_gets_sigterm,
    refused_signal_is_reported_and_the_lock_is_kept,
    sigterm_for_the_process_in_locks_is_passed_on,
    (stop_of_a_unit_gives_one_sigterm, "control-group"),
    (stop_of_a_unit_gives_one_sigterm, "mixed"),
    (signal_ends_a_waiter, signal.SIGTERM),
    (signal_ends_a_waiter, signal.SIGKILL),
    (signal_that_races_with_the_grant_leaves_nothing, signal.SIGTERM),
    (signal_that_races_with_the_grant_leaves_nothing, signal.SIGKILL),
    inherited_signal_settings_reach_the_command,
    (leftovers_are_stopped_before_the_lock_is_free, "daemon"),
    (leftovers_are_stopped_before_the_lock_is_free, "hopper"),
    shell_gets_sigterm_before_its_child_after_the_ids_have_wrapped,
    (killed_process_is_covered, "runner"),
    (killed_process_is_covered, "group"),
    (killed_process_is_covered, "keeper"),
    sigterm_reaches_the_orphans_of_a_dying_keeper,
    killed_agent_stops_the_command,
    group_of_the_command_dies_if_all_are_killed,
    detached_process_keeps_the_lock_if_all_are_killed,
    (process_that_hidepid_hides_is_stopped, "runner"),
    (process_that_hidepid_hides_is_stopped, "keeper"),
    process_that_may_not_be_killed_keeps_the_lock,
    earlier_children_of_the_caller_are_spared,
    stopped_runner_holds_nobody_up,
    deadline_counts_the_time_of_a_suspend,
    pid_1_gets_signals_and_takes_its_processes_along,
    pid_1_is_killed_when_it_must_stop,
    pid_1_gains_no_rights_and_leaves_the_mounts_alone,
    pid_1_is_refused_before_the_wait,
])
