# SPDX-License-Identifier: Apache-2.0
"""The options, exit codes and errors of `raftfsctl run`; see run.sh."""
import fcntl
import os
import signal
import subprocess
import time

from cases import NODES, NotReached, play_all, run
from deadline import DEADLINE
from runners import NOBODY, RAFTFSCTL, SLEEP, TAKES_OVER, WAITS, Runner, with_job
from takeover_client import expect, wait_for


@with_job
def exit_code_is_that_of_the_command(job):
    for script, code in ("exit 7", 7), ("kill -KILL $$", 137), ("kill $$", -signal.SIGTERM):
        job.start(script, "--wait", 0).expect_end(code)
    job.expect_free()


@with_job
def fence_rises_with_every_run(job):
    for node in NODES[0], NODES[1], NODES[0]:
        job.start("note $RAFTFS_FENCE", node=node).expect_end(0)
    first, second, third = map(int, job.notes())
    expect("the fences rise", 0 < first < second < third, True)


@with_job
def missing_fence_is_reported(job):
    job.start("exit 3", node=NODES[2]).expect_end(3, "cannot recognize")


@with_job
def bad_command_changes_nothing(job):
    (job.local / "broken").write_text("#!/no/shell -e\n")
    (job.local / "broken").chmod(0o755)
    for program, code in (("no-such-program", 127), ("", 127), ("./broken", 127),
                          ("broken", 127), ("./notes", 126), ("notes", 126), ("/", 126)):
        Runner([RAFTFSCTL, "run", "--cooldown", "1h", NODES[0] / job.path, "--", program],
               cwd=job.local, env={"PATH": "/bin::/usr/bin"}).expect_end(code, "cannot run")
    expect("the directory was made", (NODES[0] / job.path.parent).exists(), False)


@with_job
def bad_arguments_change_nothing(job):
    lock = NODES[0] / job.path
    os.mkfifo(lock.parents[1] / "fifo")
    for words, code, text in (
            ([lock], 2, "needs LOCKFILE -- COMMAND"),
            ([lock, "--"], 2, "needs LOCKFILE -- COMMAND"),
            ([lock, "true"], 2, "needs LOCKFILE -- COMMAND"),
            (["--", "true"], 2, "needs LOCKFILE -- COMMAND"),
            (["--wait", "-1", lock, "--", "true"], 2, "--wait needs a time"),
            (["--cooldown=1y", lock, "--", "true"], 2, "--cooldown needs a time"),
            (["--grace", "61m", lock, "--", "true"], 2, "at most one hour"),
            ([job.local / "new/lock", "--", "true"], 1, "not on a mount of raftfs"),
            ([lock.parents[1], "--", "true"], 1, "Is a directory"),
            ([lock.parents[1] / "fifo", "--", "true"], 1, "not a regular file"),
            ([NODES[0] / ".raftfs/status", "--", "true"], 1, ".raftfs/status")):
        Runner([RAFTFSCTL, "run", *words]).expect_end(code, text)
    expect("a directory was made", lock.parent.exists() or (job.local / "new").exists(), False)


@with_job
def wait_ends_with_75(job):
    job.start_up(SLEEP)
    job.start("note ran", "--wait", 0, node=NODES[1]).expect_end(75, "not free\n")
    began = time.monotonic()
    job.start("note ran", "--wait", 0.3, node=NODES[1]).expect_end(75, "not free")
    expect("it has waited", time.monotonic() - began >= 0.3, True)
    expect("a request is left", job.waiter_count() > 0, False)
    job.await_notes("up")


@with_job
def waiter_runs_after_the_holder(job, *options):
    first = job.start_up(SLEEP)
    second = job.start_waiting("note second", *options)
    first.terminate()
    second.expect_end(0)
    job.await_notes("up", "second")


@with_job
def standby_says_once_that_it_waits_and_then_that_it_runs(job, *options):
    """A job with a cooldown has waited even longer, and says nothing."""
    first = job.start_up(SLEEP)
    cron_job = job.start_waiting("", "--cooldown", "1ms")
    standby = job.start("", *options, node=NODES[1])
    standby.await_line(WAITS)
    first.terminate()
    cron_job.expect_end(0)
    standby.may_stand_by = first.may_stand_by = False
    standby.expect_end(0, TAKES_OVER)
    first.expect_end(-signal.SIGTERM)


@with_job
def short_wait_is_silent(job):
    (NODES[0] / job.path.parent).mkdir()
    with open(NODES[0] / job.path, "wb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        began = time.monotonic()
        runner = job.start_waiting("")
    runner.wait(DEADLINE)
    said = runner.said()
    if said and time.monotonic() - began >= 1:
        raise NotReached("the wait took a second")
    expect("stderr", said, "")


@with_job
def same_cron_line_runs_once_and_silently(job):
    for runner in [job.start(SLEEP, "--wait", 0, "--cooldown", "1h", node=NODES[i % 2])
                   for i in range(6)]:
        wait_for("five have exited",
                 lambda: sum(runner.poll() is not None for runner in job.runners) == 5)
        if runner.returncode is not None:
            runner.expect_end(0)
    job.await_notes("up")


@with_job
def holder_that_begins_no_run_is_no_cooldown(job):
    job.start("").expect_end(0)
    os.unlink(NODES[0] / job.path)
    with open(NODES[0] / job.path, "wb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        commit = int(NODES[0].status("commit"))
        runner = job.start("note ran", "--wait", 0, "--cooldown", "1h", node=NODES[1])
        wait_for("the runner has found the lock taken",
                 lambda: int(NODES[0].status("commit")) > commit + 4 or runner.poll() is not None)
    runner.expect_end(0)
    job.await_notes("ran")


@with_job
def cooldown_is_judged_again_at_the_grant(job):
    (NODES[0] / job.path.parent).mkdir()
    with open(NODES[0] / job.path, "wb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        runners = [job.start("note ran", "--cooldown", "1h", node=node) for node in NODES[:2]]
        wait_for("both wait", lambda: job.waiter_count() == 2)
    for runner in runners:
        runner.expect_end(0)
    job.await_notes("ran")


@with_job
def waiter_locks_the_file_that_has_the_name(job):
    lock = NODES[0] / job.path
    lock.parent.mkdir()
    with open(lock, "wb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        job.start_waiting(SLEEP)
        lock.rename(lock.with_name("old"))
    job.await_notes("up")
    job.start("", "--wait", 0).expect_end(75, "not free")


@with_job
def permission_to_read_is_enough(job):
    job.start("", **NOBODY).expect_end(1, "Permission denied")
    job.start("").expect_end(0)
    job.start("note $(id -u)", "--cooldown", "1ms", **NOBODY).expect_end(0)
    job.await_notes("65534")
    (NODES[0] / job.path).chmod(0o600)
    job.start("", **NOBODY).expect_end(1, "Permission denied")


@with_job
def only_a_writer_starts_the_cooldown_of_root(job):
    lock = NODES[0] / job.path
    lock.parent.mkdir()
    for acl, may_write in (("o::r", False), ("o::rw", False), ("g::rw", True), ("g:6:rw", True),
                           ("u:65534:rw", True), ("g::rw,u:65534:r", False), ("g:8:rw", False)):
        print("rights:", acl, flush=True)
        lock.touch(0o644)
        os.chown(lock, 0, 7)
        run("setfacl", "-m", acl, lock)
        for code in 5, 0:
            job.start("exit 5", "--cooldown", "1h",
                      **{**NOBODY, "extra_groups": [6, 7]}).expect_end(code)
        job.start("exit 5", "--cooldown", "1h", node=NODES[1]).expect_end(0 if may_write else 5)
        lock.unlink()


@with_job
def delay_names_its_user_and_ends_with_the_file(job):
    job.start("").expect_end(0)
    runner = job.start_up(SLEEP, "--grace", "1h", **NOBODY)
    os.kill(runner.agent(), signal.SIGKILL)
    wait_for("the lock is lost", lambda: "(uid 65534) (delay " in job.locks())
    expect("JSON names the user", '"uid": 65534' in NODES[0].ctl("locks", "--json"), True)
    job.start("", "--wait", 0).expect_end(75, "not free")
    run("install", "-m", "600", "/dev/null", NODES[0] / job.path)
    job.start("exit 5", "--wait", 0).expect_end(5)


@with_job
def closed_descriptors_stay_closed(job):
    job.start("for i in 0 1 2; do [ -e /proc/$$/fd/$i ] && note $i; done; exit 5",
              prefix=["sh", "-c", 'exec "$@" <&- >&- 2>&-', "sh"]).expect_end(5)
    expect("the open descriptors", job.notes(), [])


@with_job
def input_and_output_are_the_command_s(job):
    runner = job.start("tr a b", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    expect("the output", runner.communicate("aa\n"), ("bb\n", ""))


@with_job
def works_in_a_container_with_one_directory(job, *proc):
    """The runner is the first process, which no signal kills by default."""
    (NODES[0] / job.path.parent).mkdir()
    enter = f'mount --bind {NODES[0] / job.path.parent} box; umount -l {NODES[0].mount}; exec "$@"'
    (job.local / "box").mkdir()
    words = job.words(f"setsid sleep 300 & {SLEEP}")
    words[2] = "box/job"
    outer = Runner(["unshare", "--pid", "--kill-child", "--mount", *proc, "sh", "-ec", enter,
                    "sh", *words], cwd=job.local)
    job.runners.append(outer)
    job.await_notes("up")
    job.start("", "--wait", 0).expect_end(75, "not free")
    os.kill(int(run("pgrep", "--parent", outer.pid)), signal.SIGTERM)
    outer.expect_end(143)
    job.expect_free()


@with_job
def missing_proc_is_refused(job):
    hide = ["unshare", "--mount", "sh", "-ec", 'mount -t tmpfs none /proc; exec "$@"', "sh"]
    job.start("note ran", prefix=hide).expect_end(1, "/proc is not mounted")


play_all([
    exit_code_is_that_of_the_command,
    fence_rises_with_every_run,
    missing_fence_is_reported,
    bad_command_changes_nothing,
    bad_arguments_change_nothing,
    wait_ends_with_75,
    waiter_runs_after_the_holder,
    (waiter_runs_after_the_holder, "--wait", "1h"),
    standby_says_once_that_it_waits_and_then_that_it_runs,
    (standby_says_once_that_it_waits_and_then_that_it_runs, "--wait", "1h"),
    short_wait_is_silent,
    same_cron_line_runs_once_and_silently,
    holder_that_begins_no_run_is_no_cooldown,
    cooldown_is_judged_again_at_the_grant,
    waiter_locks_the_file_that_has_the_name,
    permission_to_read_is_enough,
    only_a_writer_starts_the_cooldown_of_root,
    delay_names_its_user_and_ends_with_the_file,
    closed_descriptors_stay_closed,
    input_and_output_are_the_command_s,
    (works_in_a_container_with_one_directory, "--mount-proc"),
    works_in_a_container_with_one_directory,
    missing_proc_is_refused,
])
