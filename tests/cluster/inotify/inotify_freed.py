# SPDX-License-Identifier: Apache-2.0
"""The cases of inotify_freed.sh. After the arguments of inotify_client.py come a mount with
`--inotify off` and the program stored_inodes."""
import os
import signal
import sys
import tempfile
import time
from pathlib import Path

from inotify_client import HERE, THERE, Watch, daemon, injector, run, run_cases, stopped
from takeover_client import wait_for

UNWATCHED, STORED_INODES = Path(sys.argv[4]), sys.argv[5]
FILES, DIRECTORIES = ["f", "a/b/f"], ["a", "a/b"]


def furnish(top):
    (top / "a/b").mkdir(parents=True)
    for name in FILES:
        (top / name).write_text("old")
    return {(top / name).stat().st_ino for name in FILES + DIRECTORIES}


def empty(top):
    with tempfile.TemporaryDirectory() as source:
        os.mknod(Path(source, "f"))
        run(os.environ["RAFTFSCTL"], THERE, "apply", source, f"/{top.name}")
    (top / "f").unlink()


def await_freed(inodes):
    def are_freed():
        time.sleep(1)
        with tempfile.TemporaryDirectory() as scratch:
            run(os.environ["RAFTFSCTL"], THERE, "snapshot", "save", f"{scratch}/backup")
            stored = run(STORED_INODES, f"{scratch}/backup", f"{scratch}/unpacked")
        return inodes.isdisjoint(map(int, stored.split()))

    wait_for("the inodes are freed", are_freed)


def watches_end_without_their_events(here, there):
    """fstat(2) tells the kernel that the old inodes still have links."""
    inodes = furnish(here)
    paths = [here / name for name in FILES + DIRECTORIES]
    paths += [UNWATCHED / here.name / name for name in FILES]
    watches, top = [Watch(path) for path in paths], Watch(here)
    fds = [os.open(path, os.O_RDONLY) for path in paths]
    empty(there)
    list(top.until("DELETE f"))
    for fd in fds:
        os.fstat(fd)
        os.close(fd)
    os.kill(injector(), signal.SIGKILL)
    await_freed(inodes)
    for watch in watches:
        list(watch.until("DELETE_SELF"))


def watches_end_if_their_inodes_were_freed_during_an_outage(here, there):
    inodes = furnish(here)
    watches = [Watch(here / name) for name in FILES + DIRECTORIES]
    run(os.environ["RAFTFSCTL"], THERE, "transfer", "n2")
    with stopped(daemon()):
        empty(there)
        await_freed(inodes)
        os.kill(daemon(), signal.SIGKILL)
    for watch in watches:
        list(watch.until("DELETE_SELF"))


def names_that_an_earlier_daemon_gave_keep_nothing(here, there):
    inodes = furnish(here)
    run(os.environ["RAFTFSCTL"], HERE, "upgrade")
    empty(there)
    await_freed(inodes)


run_cases([names_that_an_earlier_daemon_gave_keep_nothing, watches_end_without_their_events,
           watches_end_if_their_inodes_were_freed_during_an_outage])
