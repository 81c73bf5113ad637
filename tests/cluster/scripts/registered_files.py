# SPDX-License-Identifier: Apache-2.0
"""The cases of registered_files.sh."""
import os
import resource
import select
import signal
import struct
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

from cases import LIBC, LONG, NODES, NotReached, checked, error_of, fork, frozen, play_all
from ioctls import CREATE_REGISTER, create, draft, permit, register_end, register_wait
from takeover_client import expect, wait_for

N1, N2, N3 = NODES
IN_DELETE = 0x200


def register_through(handle, path):
    permit(path.parent, draft(handle, b"value\n"))
    create(handle, path.name, len(b"value\n"), CREATE_REGISTER)


@contextmanager
def opened(path):
    fd = os.open(path, os.O_RDONLY)
    try:
        yield fd
    finally:
        os.close(fd)


@contextmanager
def registered(path):
    with opened(path.parent) as handle:
        register_through(handle, path)
        yield handle


def metric(name):
    return int(N1.ctl("metrics").partition(f"{name} ")[2].split()[0])


def used(resource_name):
    return metric(f'raftfs_resource_used{{resource="{resource_name}"}}')


@contextmanager
def waiting(*handles):
    """Each of these handles of n1 has a thread that waits. Yield their futures."""
    before = used("lock_waits")
    with ThreadPoolExecutor(len(handles)) as threads:
        futures = [threads.submit(register_wait, handle) for handle in handles]
        try:
            wait_for("all wait", lambda: used("lock_waits") == before + len(handles))
            yield futures
        finally:
            for handle, future in zip(handles, futures):
                if not future.done():
                    register_end(handle)


def await_end(futures):
    wait_for("the waits end", lambda: all(future.done() for future in futures))
    for future in futures:
        future.result()


class Deletions:
    """The names that inotify reports as deleted from a directory."""

    def __init__(self, directory):
        self.fd, self.names = checked(LIBC.inotify_init()), []
        checked(LIBC.inotify_add_watch(self.fd, bytes(directory), IN_DELETE))

    def read(self):
        while select.select([self.fd], [], [], 0)[0]:
            data = os.read(self.fd, 65536)
            while data:
                size = struct.unpack_from("iIII", data)[3]
                self.names.append(data[16:16 + size].rstrip(b"\0").decode())
                data = data[16 + size:]
        return self.names

    def expect(self, names):
        wait_for("inotify reports all", lambda: len(self.read()) >= len(names))
        os.close(self.fd)
        expect("the deleted names", sorted(self.names), sorted(names))


# --- Handles -------------------------------------------------------------------


def every_node_hears_of_an_end_and_of_a_close(d):
    watches = [Deletions(node / d) for node in NODES]
    with registered(N1 / d / "ended") as handle, opened(N2 / d / "ended") as reader:
        expect("a link", error_of(os.link, N2 / d / "ended", N2 / d / "link"), "EPERM")
        expect("a second file", error_of(register_through, handle, N1 / d / "x"), "EALREADY")
        with waiting(handle) as futures:
            register_end(handle)
            await_end(futures)
        expect("the listings", [os.listdir(node / d) for node in NODES], [[], [], []])
        expect("the open file", os.read(reader, 100), b"value\n")
        register_end(handle)
        register_through(handle, N1 / d / "closed")
    for watch in watches:
        watch.expect(["ended", "closed"])
    expect("the deletions in the log", N3.ctl("log", f"/{d}").count(" delete "), 2)


def only_a_directory_can_hold_a_file(d):
    (N1 / d / "plain").touch()
    with opened(N1 / d / "plain") as handle:
        expect("the error", error_of(register_through, handle, N1 / d / "f"), "ENOTDIR")


def a_restart_does_not_meet_its_own_file(d):
    for node in [N1] * 20 + [N2, N1] * 10:
        with registered(node / d / "f"):
            pass
    with registered(N1 / d / "f"), opened(N2 / d) as other:
        expect("a second holder", error_of(register_through, other, N2 / d / "f"), "EBUSY")


def a_rename_over_the_file_ends_the_wait(d):
    with registered(N1 / d / "f") as handle, waiting(handle) as futures:
        (N2 / d / "f").write_text("written")
        (N2 / d / "new").write_text("theirs")
        expect("the wait has ended", futures[0].done(), False)
        os.rename(N2 / d / "new", N2 / d / "f")
        await_end(futures)
        register_end(handle)
    expect("the new file", (N3 / d / "f").read_text(), "theirs")


def a_restore_does_not_bring_it_back(d):
    (N1 / d / "plain").touch()
    with registered(N1 / d / "f") as handle, waiting(handle) as futures:
        time.sleep(1.1)  # a revision counts from the next second
        N2.ctl("restore", f"/{d}@{time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime())}")
        await_end(futures)
        expect("the listing", os.listdir(N3 / d), ["plain"])


# --- Takeovers -----------------------------------------------------------------


def hold(path):
    with registered(path) as handle:
        register_wait(handle)


def a_crash_changes_neither_files_nor_waits(d):
    N3.lead()
    session = N1.status("session")
    holder = fork(hold, N1 / d / "killed")
    try:
        wait_for("the holder waits", lambda: used("lock_waits") == 1)
        with registered(N1 / d / "kept") as kept, waiting(kept) as futures:
            with ExitStack() as closed:
                closed.enter_context(registered(N1 / d / "closed"))
                with N1.killed():
                    closed.close()
            if N1.status("session") != session:
                raise NotReached("the takeover took longer than the session")
            os.kill(holder, signal.SIGKILL)
            wait_for("two files are gone", lambda: os.listdir(N2 / d) == ["kept"])
            expect("the wait has ended", futures[0].done(), False)
            os.unlink(N2 / d / "kept")
            await_end(futures)
    finally:
        os.kill(holder, signal.SIGKILL)
        os.waitpid(holder, 0)


def a_wait_outlasts_many_daemons(d):
    """Other requests fail after ten daemons, because they may be what crashes them."""
    N3.lead()
    session = N1.status("session")
    with registered(N1 / d / "f") as handle, waiting(handle) as futures:
        for _ in range(11):
            N1.upgrade()
        if N1.status("session") != session:
            raise NotReached("a takeover took longer than the session")
        os.listdir(N1 / d)  # the last daemon has served what it has inherited
        expect("the calls that wait", used("lock_waits"), 1)
        timed = metric('raftfs_request_seconds_count{op="other"}')
        os.unlink(N2 / d / "f")
        await_end(futures)
        expect("the timed requests", metric('raftfs_request_seconds_count{op="other"}'), timed)


def a_removal_in_flight_survives_a_crash(d):
    N3.lead()
    leader = N3.daemon()
    with ExitStack() as closed:
        closed.enter_context(registered(N1 / d / "f"))
        with ExitStack() as thaw:
            thaw.enter_context(frozen(leader))
            closed.close()
            with N1.killed():
                thaw.close()
    wait_for("the file is gone", lambda: os.listdir(N2 / d) == [])


# --- Many files ----------------------------------------------------------------


def ticks_of(pid):
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].split()
    return int(fields[11]) + int(fields[12])


def is_quiet():
    """Has nothing been committed for longer than a round of garbage collection?"""
    commit = N3.status("commit")
    time.sleep(1.5)
    return N3.status("commit") == commit


def a_session_takes_all_its_files_in_one_entry(d, count):
    names = [f"f{number}" for number in range(count)]
    resource.setrlimit(resource.RLIMIT_NOFILE, (count + 1000, count + 1000))
    N3.lead()
    daemon = N1.daemon()
    watches = [Deletions(node / d) for node in NODES]
    with ExitStack() as held:
        held.enter_context(registered(N2 / d / "other"))
        handles = [held.enter_context(registered(N1 / d / name)) for name in names]
        futures = held.enter_context(waiting(*handles))
        expect("the metric", used("registered_files"), count + 1)
        if LONG:
            wait_for("nothing is committed", is_quiet)
            ticks = ticks_of(daemon)
            expect("still nothing is committed", is_quiet(), True)
            print(f"{count} waits: {ticks_of(daemon) - ticks} ticks in 1.5 s", flush=True)
        reader = held.enter_context(opened(N2 / d / names[0]))
        with frozen(daemon):
            wait_for("the leader ends the session", lambda: os.fstat(reader).st_nlink == 0
                     or len(os.listdir(N3 / d)) == 1)
            expect("the cached link count", os.fstat(reader).st_nlink, 0)
            expect("the listing", os.listdir(N2 / d), ["other"])
        await_end(futures)
        for watch in watches:
            watch.expect(names)
        entries = {line.split()[0].partition(".")[0]
                   for line in N3.ctl("log", f"/{d}").splitlines() if " delete " in line}
        expect("the number of entries that have deleted", len(entries), 1)
        N3.ctl("verify")


play_all([(a_session_takes_all_its_files_in_one_entry, 1000 if LONG else 100),
          every_node_hears_of_an_end_and_of_a_close, only_a_directory_can_hold_a_file,
          a_restart_does_not_meet_its_own_file, a_rename_over_the_file_ends_the_wait,
          a_restore_does_not_bring_it_back, a_crash_changes_neither_files_nor_waits,
          a_wait_outlasts_many_daemons, a_removal_in_flight_survives_a_crash])
