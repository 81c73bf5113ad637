# SPDX-License-Identifier: Apache-2.0
"""The cases of fence.sh. The runs are on n1, and their successors on n2."""
import fcntl
import functools
import itertools
import os
import re
import signal
import subprocess
import sys
import time
from contextlib import ExitStack, suppress
from multiprocessing.connection import Listener
from pathlib import Path

from cases import CLUSTER, LONG, NODES, NotReached, attempt, frozen, play_all, run, states_of
from deadline import DEADLINE
from takeover_client import Wrong, expect, wait_for
from tracing import traced

N1, N2, N3 = NODES
RAFTFSCTL = os.environ["RAFTFSCTL"]
LISTENER = Listener(str(CLUSTER / f"fence.{os.getpid()}"), backlog=8)
os.chmod(LISTENER.address, 0o777)
PROGRAM = [sys.executable, "-B", Path(__file__).with_name("fence_process.py"), LISTENER.address]
MAPS = tuple(map(int, os.uname().release.split(".")[:2])) >= (6, 6)
USER = 60001


class Process:
    """The next fence_process.py that connects."""
    everyone = []

    def __init__(self):
        self.connection = LISTENER.accept()
        self.pid = self.connection.recv()
        self.everyone.append(self)

    def tell(self, *call):
        self.call = call
        self.connection.send(call)

    def outcome(self):
        if not self.connection.poll(DEADLINE):
            raise Wrong(f"{self.call} hangs")
        return self.connection.recv()

    def fails(self, error, *call):
        self.tell(*call)
        expect(f"the outcome of {call}", self.outcome(), error)

    def does(self, *call):
        self.fails(None, *call)
        return self

    def child(self, *number):
        self.does("spawn", *number)
        return Process()

    def kill(self):
        self.everyone.remove(self)
        os.kill(self.pid, signal.SIGKILL)
        wait_for("a process dies", lambda: states_of(self.pid) <= {"Z"})


def outsider():
    subprocess.Popen(PROGRAM)
    return Process()


def runner_of(d, name="lock"):
    return outsider().does("begin", N1 / d / name).does("enroll")


def lose(runner):
    runner.does("flock", fcntl.LOCK_UN)


def snapshot(d):
    def describe(path):
        st = path.lstat()
        return (st.st_mode, st.st_uid, st.st_ctime_ns, path.is_file() and path.read_bytes())
    return {str(path): describe(path) for path in (N2 / d).rglob("*")}


def expect_unchanged(d, before):
    after = snapshot(d)
    expect("what has changed", [path for path in before.keys() | after.keys()
                                if before.get(path) != after.get(path)], [])


# --- Each kind of change ---------------------------------------------------------

CTL = ("command", RAFTFSCTL, "--data", N1.data)
# Each gets its own file, as a path on n1 and in the tree. It is open as "file".
CHANGES = {
    "write": lambda f, _: ("write", "file"),
    "thread": lambda f, _: ("in_thread", "write", "file"),
    "append": lambda f, _: ("append", f),
    "echo": lambda f, _: ("echo", f),
    "open": lambda f, _: ("hold", "other", f, os.O_WRONLY | os.O_TRUNC),
    "create": lambda f, _: ("hold", "other", f"{f}.new", os.O_WRONLY | os.O_CREAT),
    "allocate": lambda f, _: ("allocate", "file"),
    "copy": lambda f, _: ("copy", "file"),
    "truncate": lambda f, _: ("system", "truncate", f, 1),
    "chmod": lambda f, _: ("system", "chmod", f, 0o600),
    "chown": lambda f, _: ("system", "chown", f, USER, 0),
    "utime": lambda f, _: ("system", "utime", f),
    "setxattr": lambda f, _: ("system", "setxattr", f, "user.b", b"late"),
    "removexattr": lambda f, _: ("system", "removexattr", f, "user.a"),
    "rename": lambda f, _: ("system", "rename", f, f"{f}.new"),
    "link": lambda f, _: ("system", "link", f, f"{f}.new"),
    "symlink": lambda f, _: ("system", "symlink", "late", f"{f}.new"),
    "mknod": lambda f, _: ("system", "mkfifo", f"{f}.new"),
    "mkdir": lambda f, _: ("system", "mkdir", f"{f}.new"),
    "unlink": lambda f, _: ("system", "unlink", f),
    "rmdir": lambda f, _: ("system", "rmdir", f.parent / "empty"),
    "replace": lambda f, _: ("replace", "file"),
    "whole": lambda f, _: ("create", Path(f"{f}.new")),
    "register": lambda f, _: ("create", Path(f"{f}.new"), 1),
    "nested": lambda f, _: ("begin", f),
    "ctl-set": lambda _, path: (*CTL, "set", path, "late"),
    "ctl-rm": lambda _, path: (*CTL, "rm", path),
    "ctl-mkdir": lambda _, path: (*CTL, "mkdir", f"{path}.new"),
    "ctl-apply": lambda f, path: (*CTL, "apply", f.parent / "source", f"{path}.new"),
    "ctl-restore": lambda f, path: (*CTL, "restore", emptied(f, path)),
    **({"map": lambda f, _: ("store",)} if MAPS else {}),
}


def emptied(file, path):
    """Fill a directory beside the file, and empty it. Return what `restore` needs."""
    Path(f"{file}.old").mkdir()
    Path(f"{file}.old/file").touch()
    return re.search(r"/\S+@\d+", N1.ctl("apply", file.parent / "source", f"{path}.old"))[0]


def prepare_changes(d, parent):
    """Return a child of the parent for each kind, with the call that it is to make."""
    calls = {}
    (N1 / d / "empty").mkdir()
    (N1 / d / "source").mkdir()
    for kind, call in CHANGES.items():
        file, path = N1 / d / kind, f"/{d}/{kind}"
        file.write_text("base")
        os.setxattr(file, "user.a", b"")
        process = parent.child().does("hold", "file", file, os.O_RDWR)
        if kind == "map":
            process.does("open_map", "file")
        calls[process] = call(file, path)
    return calls


def expect_outcomes(calls, wanted):
    outcomes = {kind: process.outcome() for kind, process in zip(CHANGES, calls)}
    expect(f"the changes whose outcome is not {wanted}",
           {kind: found for kind, found in outcomes.items() if found != wanted}, {})


def tell_all(calls):
    for process, call in calls.items():
        process.tell(*call)


def all_changes_work_under_the_lock(d):
    calls = prepare_changes(d, runner_of(d).child())
    tell_all(calls)
    expect_outcomes(calls, None)


def succeed(d):
    """Run a command on n2, which waits for the lock, and return what it leaves."""
    run(RAFTFSCTL, "run", N2 / d / "lock", "--", "sh", "-c", f"echo next >{N2 / d}/result")
    return snapshot(d)


def resume_daemon(daemon):
    os.kill(daemon, signal.SIGCONT)
    wait_for("n1 can write again",
             lambda: attempt(RAFTFSCTL, "--data", N1.data, "set", "/alive", "1").returncode == 0)


def a_paused_machine_changes_nothing(d, first):
    """Runner and keeper only enroll here, so nothing but the fence stops the command."""
    calls = prepare_changes(d, runner_of(d).child().does("enroll").child())
    daemon = N1.daemon()
    N2.lead()
    with frozen(daemon):
        with frozen(*(process.pid for process in Process.everyone)):
            tell_all(calls)
            before = succeed(d)
            if first == "daemon":
                resume_daemon(daemon)
        wait_for("the changes wait or are done", lambda: all(
            "R" not in states_of(process.pid) for process in calls))
    expect_outcomes(calls, "EIO")
    expect_unchanged(d, before)


def a_paused_runner_lets_no_change_through(d, *order):
    """This is `raftfsctl run`. It kills the command, if that is not faster."""
    (N1 / d / "log").touch()
    with open(N1 / d / "log", "a") as log:
        started = subprocess.Popen([RAFTFSCTL, "run", "--grace", "0.2", N1 / d / "lock", "--",
                                    *PROGRAM], stdout=log, stderr=log, stdin=subprocess.DEVNULL)
    calls = prepare_changes(d, Process())
    children = {Path(f"/proc/{pid}/comm").read_text().strip(): int(pid)
                for pid in run("pgrep", "--parent", started.pid).split()}
    keeper = children.pop("raftfs-keeper")
    parts = {"runner": [started.pid, *children.values()], "keeper": [keeper],
             "command": [process.pid for process in Process.everyone], "daemon": [N1.daemon()]}
    N2.lead()
    try:
        with ExitStack() as tracing:
            tracing.enter_context(traced(keeper))
            send(signal.SIGSTOP, *itertools.chain(*parts.values()))
            tell_all(calls)
            before = succeed(d)
            for part in order:
                if part == "keeper":
                    tracing.close()
                resume(part, parts[part])
    finally:
        send(signal.SIGCONT, *itertools.chain(*parts.values()))
    expect("the exit code", started.wait(DEADLINE), 76)
    if "lock" not in (N2 / d / "log").read_text():
        raise Wrong("the runner's message has not reached its stderr")
    before[str(N2 / d / "log")] = snapshot(d)[str(N2 / d / "log")]
    expect_unchanged(d, before)


def send(number, *pids):
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, number)


def resume(part, pids):
    if part == "daemon":
        resume_daemon(*pids)
    else:
        send(signal.SIGCONT, *pids)
        wait_for(f"the {part} has done what it can",
                 lambda: all("R" not in states_of(pid) for pid in pids))


def the_fence_survives_a_takeover(d):
    runner = runner_of(d)
    calls = prepare_changes(d, runner.child())
    N2.lead()
    with N1.killed():
        pass
    N1.upgrade()
    runner.child().does("append", N1 / d / "result")
    lose(runner)
    before = succeed(d)
    tell_all(calls)
    expect_outcomes(calls, "EIO")
    expect_unchanged(d, before)


# --- Changes without a caller ----------------------------------------------------


def a_deferred_truncation_is_fenced(d, how):
    file = d / "file"
    (N1 / file).write_text("base")
    runner = runner_of(d)
    process = runner.child()
    daemon = N1.daemon()
    N2.lead()
    process.does("truncate_and_stop", N1 / file, daemon)
    with N1.killed() if how == "killed" else frozen(daemon):
        succeed(d)
        if (N2 / file).read_text() != "base":
            raise NotReached("the truncation was sent in time")
        (N2 / file).write_text("next")
        runner.tell("end")
    expect("the end of the run", runner.outcome(), None)
    process.does("hold", "other", N1 / file, os.O_RDONLY).tell("close", "file")
    process.outcome()
    with open(N1 / file, "a") as later:  # it waits for any truncation
        later.write("!")
    expect("the content", (N2 / file).read_text(), "next!")


def a_deferred_truncation_precedes_the_end_of_its_run(d):
    (N1 / d / "file").write_text("base")
    runner = runner_of(d)
    runner.child().does("hold", "file", N1 / d / "file", os.O_WRONLY | os.O_TRUNC)
    runner.does("end")
    expect("the content", (N2 / d / "file").read_text(), "")


def inherited_descriptors_are_fenced_by_who_uses_them(d):
    (N1 / d / "log").write_text("base")
    runner = runner_of(d).does("hold", "log", N1 / d / "log", os.O_RDWR)
    keeper = runner.child().does("enroll")
    process = keeper.child()
    if MAPS:
        process.does("open_map", "log")
    lose(runner)
    process.fails("EIO", "write", "log")
    if MAPS:
        process.fails("EIO", "store")
    expect("the content", (N2 / d / "log").read_text(), "base")
    runner.does("write", "log")
    keeper.does("write", "log")


def many_runs_may_map_one_file(d):
    for name in "file", "other":
        (N1 / d / name).write_text("base")
    top = outsider()
    runners = [top.child().does("begin", N1 / d / f"lock{i}").does("enroll") for i in range(10)]
    for runner in runners:
        process = runner.child().does("hold", "file", N1 / d / "file", os.O_RDWR)
        process.does("hold", "other", N1 / d / "other", os.O_RDWR)
    process.does("open_map", "file").does("store", b"good")
    lose(runners[0])
    process.fails("EIO", "store")
    runners[0].does("end")
    expect("the content", (N2 / d / "file").read_text(), "good")
    process.does("open_map", "other").does("store")


def write_backs_precede_the_end_of_their_run(d):
    """Before Linux 6.16, munmap(2) and exit do not wait for them."""
    size = 2 << 20
    (N1 / d / "file").write_bytes(b"." * size)
    runner = runner_of(d)
    process = runner.child().does("hold", "file", N1 / d / "file", os.O_RDWR).does("dirty", "file")
    with frozen(N1.daemon()):
        process.tell("unmap")
        wait_for("the kernel has sent the pages", lambda: process.connection.poll()
                 or "D" in states_of(process.pid))
        runner.tell("end")
    expect("the end of the run", runner.outcome(), None)
    expect("the stores that have arrived", (N2 / d / "file").read_bytes().count(b"!"), size)
    expect("the outcome of munmap", process.outcome(), None)


def the_end_of_a_run_waits_a_second_for_a_map_that_stays(d):
    (N1 / d / "file").write_text("base")
    runner = runner_of(d)
    runner.child().does("hold", "file", N1 / d / "file", os.O_RDWR).does("open_map", "file")
    began = time.monotonic()
    runner.does("end")
    expect("it has waited", time.monotonic() - began > 0.9, True)


def expect_file_fences(count):
    wait_for(f"open files have {count} fences",
             lambda: f'raftfs_resource_used{{resource="file_fences"}} {count}\n'
             in (N1 / ".raftfs/metrics").read_text())


def no_user_can_fill_the_takeover_state_with_fences(d):
    file = N1 / d / "file"
    file.write_text("base")
    for path in file, file.parent:
        path.chmod(0o777)
    process = outsider().does("hold", "inherited", file, os.O_RDWR).does("become", USER)
    for i in range(8):
        process = process.does("begin", N1 / d / f"lock{i}").does("enroll").child()
    process.fails("EMFILE", "hold_many", file, 8200)
    expect_file_fences(12288)
    N1.upgrade()
    expect_file_fences(12288)
    process.fails("EMFILE", "echo", file)
    process.fails("EMFILE", "hold", "new", N1 / d / "new", os.O_RDWR | os.O_CREAT)
    if MAPS:
        process.fails("EFAULT", "fill_page", "inherited")
    expect("the new file exists", (N2 / d / "new").exists(), False)
    expect("the content", (N2 / d / "file").read_text(), "base")
    runner_of(d).child().does("hold", "file", file, os.O_RDWR).does("close", "file")
    process.does("close", 0)
    expect_file_fences(12280)
    process.does("hold", 0, file, os.O_RDWR).kill()
    expect_file_fences(0)


def the_shared_memory_of_a_database_is_not_fenced(d):
    """A write-back that is refused would drop the stores of all its programs."""
    (N1 / d / "db-shm").write_text("base")
    runner = runner_of(d)
    runner.child().does("hold", "file", N1 / d / "db-shm", os.O_RDWR)
    lose(runner)
    process = outsider().does("hold", "file", N1 / d / "db-shm", os.O_RDWR)
    process.does("open_map", "file").does("store")


# --- Who is fenced, and for how long ---------------------------------------------


def a_fenced_process_can_give_everything_up(d):
    runner = runner_of(d)
    nested = runner.child().does("begin", N1 / d / "inner").does("enroll")
    process = nested.child().does("create", N1 / d / "entry", 1)
    lose(runner)
    process.fails("EIO", "append", N1 / d / "file")
    process.does("unregister")
    expect("the entry exists", (N2 / d / "entry").exists(), False)
    nested.does("end").does("flock", fcntl.LOCK_EX).does("flock", fcntl.LOCK_UN)
    nested.does("close", "lock")
    process.fails("EIO", "append", N1 / d / "file")


def the_fence_ends_with_its_run(d, how):
    (N1 / d / "file").write_text("base")
    runner = runner_of(d)
    process = runner.child().does("close", "lock")
    process.does("hold", "file", N1 / d / "file", os.O_RDWR)
    lose(runner)
    process.fails("EIO", "write", "file")
    runner.does(*(("end",) if how == "end" else ("close", "lock")))
    wait_for("no enrollment is left", lambda: 'raftfs_resource_used{resource="enrollments"} 0'
             in (N1 / ".raftfs/metrics").read_text())
    process.does("write", "file")
    if MAPS:
        (N1 / d / "file").write_text("base")
        process.does("open_map", "file").does("store")


def a_lock_file_that_is_replaced_is_a_lost_lock(d, how):
    (N1 / d / "locks").mkdir()
    (N1 / d / "empty").mkdir()
    runner = runner_of(d, "locks/lock")
    if how == "rm":
        (N2 / d / "locks/lock").unlink()
    else:
        N2.ctl("apply", "--yes", N2 / d / "empty", f"/{d}/locks")
    runner.child().fails("EIO", "append", N1 / d / "file")
    runner.fails("ESTALE", "enroll")


def either_of_runner_and_keeper_may_die(d, victim):
    runner = runner_of(d)
    keeper = runner.child().does("enroll")
    parent = keeper.child()
    process = parent.child()
    parent.kill()
    {"runner": runner, "keeper": keeper}[victim].kill()
    process.does("append", N1 / d / "file")
    lose(process)
    process.fails("EIO", "append", N1 / d / "file")


def a_reused_process_id_inherits_nothing(d):
    top, other = outsider(), outsider()
    runner = top.child().does("begin", N1 / d / "lock").does("enroll")
    keeper = runner.child().does("enroll")
    process = keeper.child()
    lose(runner)
    process.fails("EIO", "append", N1 / d / "file")
    for dead, parent in (process, keeper), (runner, top):
        dead.kill()
        parent.does("reap")
    harmless = other.child(process.pid).does("append", N1 / d / "file")
    other.child(runner.pid).child().does("append", N1 / d / "file")
    harmless.kill()
    other.does("reap")
    keeper.child(harmless.pid).fails("EIO", "append", N1 / d / "file")


def a_runner_may_be_in_a_container(d):
    runner = outsider().does("enter_pid_namespace").child()
    runner.does("begin", N1 / d / "lock").does("in_thread", "enroll")
    process = runner.child().does("enter_pid_namespace").child()
    lose(runner)
    process.fails("EIO", "append", N1 / d / "file")
    outsider().does("append", N1 / d / "file")


def a_lock_covers_whom_its_runner_could_kill(d):
    (N1 / d).chmod(0o777)
    of_root = runner_of(d, "a")
    of_user = outsider().does("become", USER).does("begin", N1 / d / "b").does("enroll")
    lose(of_root)
    lose(of_user)
    of_root.child().does("become", USER).fails("EIO", "append", N1 / d / "file")
    process = of_user.child()
    process.fails("EIO", "append", N1 / d / "file")
    process.does("become_root").does("append", N1 / d / "file")


def enrolling_needs_the_lock_and_a_view_of_all_processes(d):
    process = outsider().does("hold", "lock", N1 / d / "lock", os.O_RDONLY | os.O_CREAT)
    process.fails("ENOLCK", "enroll")
    process.does("flock", fcntl.LOCK_SH).fails("ENOLCK", "enroll")
    process.does("begin", N3 / d / "other").fails("ESRCH", "enroll")


# --- Running the cases -----------------------------------------------------------


def tidily(case, *arguments):
    """The processes of a case exit with it, because their connections are closed."""
    @functools.wraps(case)
    def play(*rest):
        try:
            case(*rest)
        finally:
            while Process.everyone:
                Process.everyone.pop().connection.close()
    return (play, *arguments)


PARTS = ("daemon", "command", "keeper", "runner")
if len(sys.argv) > 1:  # the part that wakes first
    play_all([tidily(a_paused_runner_lets_no_change_through, *order)
              for order in itertools.permutations(PARTS) if order[0] == sys.argv[1]])
play_all([
    tidily(all_changes_work_under_the_lock),
    tidily(a_deferred_truncation_precedes_the_end_of_its_run),
    tidily(inherited_descriptors_are_fenced_by_who_uses_them),
    *([tidily(many_runs_may_map_one_file),
       tidily(write_backs_precede_the_end_of_their_run),
       tidily(the_end_of_a_run_waits_a_second_for_a_map_that_stays)] if MAPS else []),
    tidily(the_shared_memory_of_a_database_is_not_fenced),
    tidily(a_fenced_process_can_give_everything_up),
    *(tidily(the_fence_ends_with_its_run, how) for how in ("end", "close")),
    *(tidily(a_lock_file_that_is_replaced_is_a_lost_lock, how) for how in ("rm", "apply")),
    *(tidily(either_of_runner_and_keeper_may_die, who) for who in ("runner", "keeper")),
    tidily(a_reused_process_id_inherits_nothing),
    tidily(a_runner_may_be_in_a_container),
    tidily(a_lock_covers_whom_its_runner_could_kill),
    tidily(enrolling_needs_the_lock_and_a_view_of_all_processes),
    tidily(the_fence_survives_a_takeover),
    tidily(no_user_can_fill_the_takeover_state_with_fences),
    tidily(a_deferred_truncation_is_fenced, "killed"),
    tidily(a_paused_machine_changes_nothing, "command"),
    *([tidily(a_deferred_truncation_is_fenced, "frozen"),
       tidily(a_paused_machine_changes_nothing, "daemon")] if LONG else []),
])
