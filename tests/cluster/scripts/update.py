# SPDX-License-Identifier: Apache-2.0
"""The cases of update.sh. n3 has `--reads local`."""
import fcntl
import os
import pty
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from threading import Event

from cases import CLUSTER, LONG, NODES, NotReached, attempt, frozen, play_all, run, states_of
from deadline import DEADLINE, WORK_DEADLINE
from takeover_client import expect, wait_for

N1, N2, N3 = NODES
CTL = os.environ["RAFTFSCTL"]
MIB = 1 << 20
ADD_ONE = "read n; echo $((n + 1))"
AS_USER = ["setpriv", "--reuid", "60001", "--regid", "60001", "--clear-groups"]


def command(path, script):
    return [CTL, "update", "--print", str(path), "--", "sh", "-c", script]


def update(path, script):
    return run(*command(path, script))


def start(path, script):
    return subprocess.Popen(command(path, script), stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE, text=True)


def finish(process):
    """Return the exit code, stdout and stderr."""
    texts = process.communicate(timeout=DEADLINE)
    return (process.returncode, *texts)


def expect_refusal(code, phrase, *words):
    done = attempt(*words)
    expect(f"the result of {words}",
           (done.returncode, done.stdout, len(done.stderr.splitlines()), phrase in done.stderr
            or done.stderr), (code, "", 1, True))


def local(d, name):
    return CLUSTER / f"{d}.{name}"


@contextmanager
def paused_update(d, path, script="cat; echo mine"):
    """The block runs while the filter waits. It gets the process."""
    began, go = local(d, "began"), local(d, "go")
    process = start(path, f"touch {began}; until [ -e {go} ]; do sleep 0.02; done; {script}")
    try:
        wait_for("the filter runs", began.exists)
        yield process
    finally:
        go.touch()


# --- One update ----------------------------------------------------------------


def inode_owner_and_mode_stay(d):
    expect("a missing file", update(N1 / d / "f", ADD_ONE), "1\n")
    expect("its mode", (N1 / d / "f").stat().st_mode, 0o100644)
    os.chown(N1 / d / "f", 7, 8)
    os.chmod(N1 / d / "f", 0o640)
    os.link(N1 / d / "f", N1 / d / "hard")
    expect("without --print", run(CTL, "update", N2 / d / "f", "--", "tr", "1", "2"), "")
    found = (N1 / d / "hard").stat()
    expect("the other name", ((N1 / d / "hard").read_text(), found.st_uid, found.st_gid,
                              found.st_mode), ("2\n", 7, 8, 0o100640))


def symbolic_links_are_followed(d):
    os.symlink("f", N1 / d / "link")
    os.symlink(N1 / d / "link", local(d, "outside"))
    update(N1 / d / "link", ADD_ONE)
    update(local(d, "outside"), ADD_ONE)
    expect("the target", (N2 / d / "f").read_text(), "2\n")


def a_filter_may_read_and_write_any_amount(d):
    content = os.urandom(MIB)
    (N1 / d / "f").write_bytes(content)
    run(CTL, "update", N1 / d / "f", "--", "tr", "a", "b")
    expect("all was filtered", (N2 / d / "f").read_bytes() == content.replace(b"a", b"b"), True)
    expect("unread input, late output", update(N1 / d / "f", "(sleep 0.1; echo late) &"), "late\n")
    expect("all is filtered out", finish(start(N1 / d / "f", "sed d")), (0, "", ""))
    (N1 / d / "f").write_text("old\n")
    expect_refusal(0, "warning: sh seems to have read nothing", *command(N1 / d / "f", "true"))
    expect("no output", (N2 / d / "f").read_bytes(), b"")


def failures_and_equal_output_change_nothing(d):
    path = N1 / d / "f"
    path.write_text("old\n")
    (N1 / d / "large").write_bytes(bytes(MIB + 1))
    os.mkfifo(N1 / d / "fifo")
    before = path.stat().st_ctime_ns
    expect("equal output", update(path, "cat"), "old\n")
    for name in "f", "missing":
        target = N1 / d / name
        expect("a failure", finish(start(target, "echo new; exit 7")), (7, "", ""))
        expect_refusal(137, "died of signal 9", *command(target, "echo new; kill -9 $$"))
        expect_refusal(1, "more than 1 MiB", *command(target, "yes"))
        expect_refusal(127, "cannot run", CTL, "update", target, "--", "no-such-program")
    for target, phrase in ((N1 / d / "large", "more than 1 MiB"), (N1 / d, "Is a directory"),
                           (N1 / d / "fifo", "not a regular file"),
                           (N1 / d / "no/f", "directory does not exist"),
                           (N1 / d / "no/../f", "directory does not exist"),
                           (N1 / d / "no/../g", "directory does not exist"),
                           (N1 / ".raftfs/status", "not permitted"),
                           (local(d, "outside"), "not on a mount of raftfs")):
        expect_refusal(1, phrase, *command(target, "echo ran >&2"))
    for words in [], [path], [path, "--"], [path, "cat"], ["--", "cat"], [path, path, "--", "cat"]:
        expect_refusal(2, "FILE -- FILTER", CTL, "update", *words)
    expect_refusal(2, "FILE -- FILTER", CTL, "update", path, "sort", "-h")
    expect("the ctime", path.stat().st_ctime_ns, before)
    expect("the names", sorted(os.listdir(N1 / d)), ["f", "fifo", "large"])


def a_user_needs_only_the_rights_of_a_write(d):
    (N1 / d / "f").write_text("1\n")
    for name in "f", "g":
        expect_refusal(1, "Permission denied", *AS_USER, *command(N1 / d / name, "echo ran >&2"))
    os.chmod(N1 / d / "f", 0o666)
    expect("a writable file", run(*AS_USER, *command(N1 / d / "f", ADD_ONE)), "2\n")
    os.chmod(N1 / d, 0o733)
    run(*AS_USER, *command(N1 / d / "g", ADD_ONE))
    expect("the owner of a new file", (N2 / d / "g").stat().st_uid, 60001)


def bind_mounts_get_clear_errors(d):
    def below(options, then):
        return ["unshare", "--mount", "sh", "-c",
                f'mount -o {options} {N1 / d / "f"} {inside} && {then} && exec "$@"', "-",
                *command(inside, ADD_ONE)]

    inside = local(d, "inside")
    inside.touch()
    (N1 / d / "f").write_text("1\n")
    expect("a file that is a mount", run(*below("bind", "true")), "2\n")
    expect_refusal(1, "Read-only", *below("bind,ro", "true"))
    expect_refusal(1, "deleted or replaced", *below("bind", f'rm {N2 / d / "f"}'))


def closed_descriptors_do_no_harm(d):
    run("sh", "-c", '"$@" <&- >&- 2>&-', "-", CTL, "update", N1 / d / "f", "--", "echo", "1")
    expect_refusal(74, "is stored", "sh", "-c", '"$@" >/dev/full', "-",
                   *command(N1 / d / "f", ADD_ONE))
    expect("the content", (N1 / d / "f").read_text(), "2\n")


def a_signal_ends_all_of_the_filter(d):
    pid_file = local(d, "pid")
    process = start(N1 / d / "f",
                    f"echo new; sh -c 'echo $$ >{pid_file}; exec sleep {WORK_DEADLINE}'; true")
    wait_for("the filter runs", lambda: pid_file.exists() and pid_file.read_text())
    process.terminate()
    expect("the result", finish(process)[0], -signal.SIGTERM)
    wait_for("its child ends", lambda: states_of(int(pid_file.read_text())) <= {"Z"})
    expect("the names", os.listdir(N1 / d), [])


def ctrl_c_ends_it(d):
    pid, terminal = pty.fork()
    if pid == 0:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        os.execv(CTL, command(N1 / d / "f", "echo new; echo ready >/dev/tty; read x </dev/tty"))
    expect("the filter's word", os.read(terminal, 5), b"ready")
    os.write(terminal, b"\3")
    expect("the result", os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), -signal.SIGINT)
    os.close(terminal)
    expect("the names", os.listdir(N1 / d), [])


# --- Concurrent changes --------------------------------------------------------


def a_change_during_the_filter_is_kept(d, script, lines):
    wanted = "".join(f"{line}\n" for line in lines)
    (N1 / d / "sub").mkdir()
    (N1 / d / "sub/f").write_text("old\n")
    with paused_update(d, N1 / d / "sub/f") as process:
        run("sh", "-c", f"cd {N2 / d} && {script}")
    expect("the result", finish(process), (0, wanted, ""))
    expect("the content", (N2 / d / "sub/f").read_text(), wanted)


def a_file_that_appears_is_kept(d):
    with paused_update(d, N1 / d / "f") as process:
        (N2 / d / "f").write_text("other\n")
    expect("the result", finish(process), (0, "other\nmine\n", ""))


def a_lagging_node_gives_no_old_content(d):
    """The update begins as soon as n3 runs again, before it has caught up."""
    N1.lead()
    wait_for("n3 has the directory", (N3 / d).exists)
    for count in range(3):
        with frozen(N3.daemon()):
            process = start(N3 / d / "f", f"grep -x {count}")
            (N1 / d / "large").write_bytes(bytes(4 * MIB))
            (N1 / d / "new").write_text(f"{count}\n")
            os.rename(N1 / d / "new", N1 / d / "f")
        expect("the result", finish(process), (0, f"{count}\n", ""))


def count_until(stop, path, codes, numbers):
    while not stop.is_set():
        code, text, _ = finish(start(path, ADD_ONE))
        codes.append(code)
        numbers += text.split()


@contextmanager
def loops(path, nodes):
    """Yield the exit codes of each loop. Afterwards, check the counter."""
    stop, numbers, codes = Event(), [], [[] for _ in nodes]
    with ThreadPoolExecutor(len(nodes)) as threads:
        results = [threads.submit(count_until, stop, node / path, own, numbers)
                   for node, own in zip(nodes, codes)]
        try:
            yield codes
        finally:
            stop.set()
    for result in results:
        result.result()
    print("successes of each loop:", [own.count(0) for own in codes], flush=True)
    expect("other exit codes", set(sum(codes, [])) - {0, 69, 74}, set())
    expect("numbers that were drawn twice", len(numbers) - len(set(numbers)), 0)
    extra = int((N1 / path).read_text()) - len(numbers)
    expect(f"a difference of {extra} is in doubt", 0 <= extra <= sum(codes, []).count(74), True)


def await_progress(codes, count):
    goals = [own.count(0) + count for own in codes]
    wait_for("every loop makes progress",
             lambda: all(own.count(0) >= goal for own, goal in zip(codes, goals)), WORK_DEADLINE)


def twelve_loops_lose_nothing(d):
    with loops(d / "counter", NODES * 4) as codes:
        await_progress(codes, 30 if LONG else 3)
        for node in NODES * 3 if LONG else [N2]:
            with node.killed():
                pass
            await_progress(codes, 2)


def a_slow_filter_gets_its_turn(d):
    with loops(d / "counter", [N1, N1]) as codes:
        await_progress(codes, 1)
        update(N2 / d / "counter", "sleep 0.3; sed 's/$/ /'")


def waits_for_turn(path):
    process, has_waited = start(path, ADD_ONE), False
    while process.poll() is None:
        has_waited = has_waited or "waits" in N1.ctl("locks")
        time.sleep(0.1)
    expect("the exit code", finish(process)[0], 0)
    return has_waited


def a_stopped_holder_of_the_turn_delays_once(d):
    with open(N2 / d / "f", "wb") as file:
        fcntl.lockf(file, fcntl.LOCK_EX, int(time.time() * 1000) + 3000, 1 << 62)
        if not waits_for_turn(N1 / d / "f"):
            raise NotReached("the turn was over at once")
        expect("the second update waits", waits_for_turn(N1 / d / "f"), False)


def the_filter_gets_no_mixture(d):
    def alternate():
        while not stop.is_set():
            for content in b"a" * 8192, b"b" * 16384:
                (N1 / d / "f").write_bytes(content)

    stop = Event()
    (N1 / d / "f").write_bytes(b"a" * 8192)
    with ThreadPoolExecutor() as threads:
        threads.submit(alternate)
        try:
            found = {update(N2 / d / "f", "cat") for _ in range(200)}
        finally:
            stop.set()
    expect("mixtures", [len(text) for text in found if len(set(text)) > 1], [])


def a_record_lock_of_the_caller_is_no_obstacle(d):
    with open(N1 / d / "f", "wb") as file:
        fcntl.lockf(file, fcntl.LOCK_EX)
        update(N1 / d / "f", f'read n; [ "$n" = 4 ] || echo $((n + 1)) >{N2 / d / "f"}; echo end')
    expect("the content", (N2 / d / "f").read_text(), "end\n")


def a_filter_that_changes_its_file_is_given_up(d):
    path = N1 / d / "f"
    for script, count in ((f"sed -i '$a x' {path}", 1),
                          (f"grep -q x {path} || echo x >>{path}", 1),
                          (f"echo x | tee -a {path}", 5)):
        path.write_text("old\n")
        expect_refusal(75, f"itself, and has run {count} time", *command(path, script))
        expect("the content", path.read_text(), "old\n" + "x\n" * count)


def a_filter_that_empties_the_file_is_repeated_after_a_loss(d):
    path, began, lost = N1 / d / "queue", local(d, "began"), local(d, "lost")
    path.write_text("old")
    process = start(path, f"touch {began}; until [ -e {lost} ]; do sleep 0.01; done")
    wait_for("the filter runs", began.exists)
    path.write_text("newer")
    lost.touch()
    expect("the exit code", finish(process)[0], 0)
    expect("the content", path.read_text(), "")


def another_writer_is_not_taken_for_the_filter(d):
    """Each of the first seven runs lasts until the other writer has defeated it."""
    path, runs = N1 / d / "f", local(d, "runs")
    path.write_text("x")
    runs.touch()
    process = start(path, f"echo >>{runs}; size=$(wc -c); while [ $(wc -l <{runs}) -le 7 ] && "
                          f"[ $(wc -c <{path}) = $size ]; do sleep 0.01; done; echo mine")
    with open(path, "ab", 0) as file:
        while process.poll() is None and runs.stat().st_size <= 7:
            file.write(b"x")
    expect("the result", finish(process), (0, "mine\n", ""))


# --- No quorum -----------------------------------------------------------------


def is_in_ioctl(pid):
    ioctl = {"x86_64": "16", "aarch64": "29"}[os.uname().machine]
    return Path(f"/proc/{pid}/syscall").read_text().split()[:1] == [ioctl]


def the_exit_code_tells_whether_it_may_be_stored(d):
    """n3 answers reads by itself, so only the proposal waits for the leader."""
    N1.lead()
    wait_for("n3 has the directory", (N3 / d).exists)
    (N3 / d / "f").write_text("0\n")
    with paused_update(d, N3 / d / "f", ADD_ONE) as storing, frozen(N1.daemon(), N2.daemon()):
        local(d, "go").touch()
        readers = [start(N3 / d / name, "echo ran >&2") for name in ("f", "missing")]
        wait_for("it stores", lambda: is_in_ioctl(storing.pid) and time.sleep(0.1) is None
                 and is_in_ioctl(storing.pid))
        storing.terminate()
        for reader in readers:
            code, _, text = finish(reader)
            expect(f"the result of a reader ({text})", (code, "ran" in text), (69, False))
            expect("a hint for any user", "raftfsctl health" in text, False)
        code = finish(storing)[0]
    wait_for("n3 has a quorum", lambda: N3.status("quorum") == "yes")
    if code == -signal.SIGTERM:
        expect("the content", update(N3 / d / "f", "cat"), "0\n")
        raise NotReached("nothing was proposed")
    expect("the exit code", code, 74)


def a_dead_mount_gives_69(d):
    """This is the last case, because the node stays down."""
    wait_for("n3 has the directory", (N3 / d).exists)
    (N3 / d / "f").write_text("1\n")
    daemon = N3.daemon()
    os.kill(N3.parent, signal.SIGSTOP)
    wait_for("the guard stops", lambda: states_of(N3.parent) == {"T"})
    for pid in daemon, N3.parent:
        os.kill(pid, signal.SIGKILL)
    wait_for("both are dead", lambda: states_of(daemon) | states_of(N3.parent) <= {"Z"})
    expect_refusal(69, "the daemon has stopped", *command(N3 / d / "f", ADD_ONE))


play_all([inode_owner_and_mode_stay,
          symbolic_links_are_followed,
          a_filter_may_read_and_write_any_amount,
          failures_and_equal_output_change_nothing,
          a_user_needs_only_the_rights_of_a_write,
          bind_mounts_get_clear_errors,
          closed_descriptors_do_no_harm,
          a_signal_ends_all_of_the_filter,
          ctrl_c_ends_it,
          *[(a_change_during_the_filter_is_kept, script, lines.split()) for script, lines in (
              ("echo other >>sub/f", "old other mine"),
              ("echo other >new; mv new sub/f", "other mine"),
              ("mv sub/f old", "mine"),
              ("rm sub/f", "mine"),
              ("mv sub old; mkdir sub", "mine"))],
          a_file_that_appears_is_kept,
          a_lagging_node_gives_no_old_content,
          a_record_lock_of_the_caller_is_no_obstacle,
          a_filter_that_changes_its_file_is_given_up,
          a_filter_that_empties_the_file_is_repeated_after_a_loss,
          another_writer_is_not_taken_for_the_filter,
          a_slow_filter_gets_its_turn,
          twelve_loops_lose_nothing,
          *([a_stopped_holder_of_the_turn_delays_once,
             the_filter_gets_no_mixture,
             the_exit_code_tells_whether_it_may_be_stored] if LONG else []),
          a_dead_mount_gives_69])
