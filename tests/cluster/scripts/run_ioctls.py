# SPDX-License-Identifier: Apache-2.0
"""The cases of run_ioctls.sh and run_time.sh."""
import fcntl
import json
import os
import struct
import subprocess
import sys
import time
from contextlib import contextmanager

from cases import CLUSTER, LONG, NODES, NotReached, Wrong, error_of, frozen, play_all, run, wait_for
from deadline import SLOW

N1, N2, N3 = NODES
RUN = struct.Struct("QQII256s")
CHECK = 0x4000d710 | RUN.size << 16
BEGIN = 0xc000d711 | RUN.size << 16
CONFIRM, END = 0xd712, 0xd713
HOUR_MS = 3600 * 1000


def expect(what, found, wanted):
    if found != wanted:
        raise Wrong(f"{what}: {found!r} instead of {wanted!r}")


def call(file, request, delay_ms=0, cooldown_ms=0, flags=0, command=b"job 1"):
    """Return the fence."""
    argument = bytearray(RUN.pack(cooldown_ms, 0, delay_ms, flags, command))
    fcntl.ioctl(file, request, argument)
    return RUN.unpack(argument)[1]


def opened(path):
    return open(os.open(path, os.O_RDONLY | os.O_CREAT, 0o644), "rb")


def try_lock(file):
    return error_of(fcntl.flock, file, fcntl.LOCK_EX | fcntl.LOCK_NB)


def begin(file, delay_ms):
    fcntl.flock(file, fcntl.LOCK_EX)
    return call(file, BEGIN, delay_ms)


def listed(directory):
    return [(lock["state"], lock["command"], lock["fence"])
            for lock in json.loads(N3.ctl("locks", "--json"))["locks"]
            if lock["path"] == f"/{directory}/job"]


def the_end_of_a_run_frees_the_lock_at_once(directory):
    with opened(N1 / directory / "job") as first, opened(N2 / directory / "job") as second:
        fence = begin(first, HOUR_MS)
        call(first, CONFIRM)
        expect("the list", listed(directory), [("holds", "job 1", fence)])
        expect("a rival", try_lock(second), "EAGAIN")
        call(second, END)
        call(first, CONFIRM)
        call(first, END)
        expect("after the end", error_of(call, first, CONFIRM), "EIO")
        expect("the rival", try_lock(second), None)
        expect("a check", error_of(call, second, CHECK, 0, HOUR_MS), "EALREADY")
        expect("a begin", error_of(call, second, BEGIN, 0, 2**64 - 1), "EALREADY")
        expect("no run", error_of(call, second, CONFIRM), "ENOLCK")
        expect("the fence rises", call(second, BEGIN) > fence, True)
        os.unlink(N1 / directory / "job")
        expect("a deleted file", error_of(call, second, CONFIRM), "ESTALE")


def bad_arguments_change_nothing(directory):
    with opened(N1 / directory / "job") as file:
        expect("no lock", error_of(call, file, BEGIN), "ENOLCK")
        fcntl.flock(file, fcntl.LOCK_SH)
        expect("a shared lock", error_of(call, file, BEGIN), "ENOLCK")
        fcntl.flock(file, fcntl.LOCK_EX)
        expect("a long delay", error_of(call, file, BEGIN, 2 * HOUR_MS + 1), "EINVAL")
        expect("flags", error_of(call, file, BEGIN, 0, 0, 1), "EINVAL")
        expect("flags", error_of(call, file, CHECK, 0, 0, 2), "EINVAL")
        expect("no NUL", error_of(call, file, BEGIN, 0, 0, 0, b"x" * 256), "EINVAL")
        expect("the list", listed(directory), [("holds", None, None)])
        call(file, CHECK, 0, HOUR_MS)
    fd = os.open(N1 / directory, os.O_RDONLY)
    expect("a directory", error_of(call, fd, BEGIN), "ENOLCK")
    expect("a directory", error_of(call, fd, CONFIRM), "EIO")
    call(fd, END)
    os.close(fd)


def a_closed_lock_waits_out_its_delay(directory):
    with opened(N1 / directory / "job") as file:
        fence = begin(file, 1500 * SLOW)
        deadline = time.monotonic() + 1.5 * SLOW
        call(file, CONFIRM)
    wait_for("the lock is closed", lambda: listed(directory) != [("holds", "job 1", fence)])
    found = listed(directory)
    if not found and time.monotonic() > deadline:
        raise NotReached("the delay was over before the lock was listed")
    expect("the list", found, [("lost", "job 1", fence)])
    run("flock", N2 / directory / "job", "true")
    expect("flock(1) came after the deadline", time.monotonic() > deadline, True)


def a_run_outlives_its_daemon(directory):
    with opened(N1 / directory / "job") as first, opened(N2 / directory / "job") as second:
        fence = begin(first, HOUR_MS)
        N1.upgrade()
        with N1.killed():
            pass
        wait_for("a leader confirms", lambda: error_of(call, first, CONFIRM) != "ETIMEDOUT")
        call(first, CONFIRM)
        expect("the fence", call(first, BEGIN), fence)
        call(first, END)
        expect("a rival", try_lock(second), None)


@contextmanager
def cut_off(node):
    link = ("ip", "-n", os.environ["SWITCH"], "link", "set", f"to{node.name[1]}")
    run(*link, "down")
    try:
        yield
    finally:
        run(*link, "up")


def stopped(node):
    return frozen(node.daemon())


def a_run_outlives_an_outage(directory, outage, leader):
    """The session's time is 10 s. The pauses change the phase of the keep-alives."""
    with opened(N1 / directory / "job") as file:
        begin(file, HOUR_MS)
        for pause in (0.3, 0.7):
            leader.lead()
            time.sleep(pause)
            with outage(N1):
                time.sleep(4.8)
            healed = time.monotonic()
            wait_for("a leader confirms",
                     lambda: error_of(call, file, CONFIRM) != "ETIMEDOUT")
            print(f"confirmed {time.monotonic() - healed:.2f} s after the outage")
            time.sleep(3.5)
            call(file, CONFIRM)
        call(file, END)


def a_lock_that_is_lost_with_the_session_can_be_freed(directory):
    with opened(N1 / directory / "job") as first, opened(N2 / directory / "job") as second:
        fence = begin(first, HOUR_MS)
        N2.lead()
        with cut_off(N1):
            expect("without a quorum", error_of(call, first, CONFIRM), "ETIMEDOUT")
            wait_for("the lock is lost",
                     lambda: listed(directory) == [("lost", "job 1", fence)])
            expect("the holder", error_of(call, first, CONFIRM), "EIO")
            call(first, END)
            first.close()
            expect("a rival", try_lock(second), "EAGAIN")
            N1.upgrade()
        wait_for("the rival gets the lock", lambda: try_lock(second) is None)


@contextmanager
def restored(backup):
    """Run a new cluster of one node, and give its mount."""
    mount = CLUSTER / "restored"
    mount.mkdir()
    with open(os.environ["CLUSTER_STATE"], "a") as state:
        print("mount", mount, file=state)
    daemon = subprocess.Popen([os.environ["RAFTFS"], "-f", "--id", "r", "--restore",
                               backup, "--data", CLUSTER / "restored.data", mount])
    try:
        wait_for("the new cluster serves", (mount / ".raftfs").exists)
        yield mount
    finally:
        subprocess.run(["umount", mount], check=False)
        daemon.terminate()
        daemon.wait()


def a_restored_cluster_ends_the_delay_and_raises_the_fence(directory):
    with opened(N1 / directory / "job") as file:
        begin(file, 1000)
        N1.ctl("snapshot", "save", CLUSTER / "backup")
        for _ in range(20):
            call(file, END)
            fence = begin(file, 1000)
    began = time.monotonic()
    with restored(CLUSTER / "backup") as mount, opened(mount / directory / "job") as file:
        wait_for("the delay ends", lambda: try_lock(file) is None)
        expect("the delay has passed", time.monotonic() > began + 1, True)
        expect("the fence rises", call(file, BEGIN) > fence, True)


CASES = [the_end_of_a_run_frees_the_lock_at_once, bad_arguments_change_nothing,
         a_closed_lock_waits_out_its_delay, a_run_outlives_its_daemon]
LONG_CASES = [a_lock_that_is_lost_with_the_session_can_be_freed,
              a_restored_cluster_ends_the_delay_and_raises_the_fence]
if sys.argv[1:] == ["timed"]:
    play_all((a_run_outlives_an_outage, outage, leader)
             for outage in (cut_off, stopped) for leader in (N1, N2))
play_all(CASES + LONG_CASES if LONG else CASES)
