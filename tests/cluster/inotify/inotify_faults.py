# SPDX-License-Identifier: Apache-2.0
"""The cases of inotify_faults.sh. HERE is the leader. After the arguments of inotify_client.py
come the process ids of the daemons of THERE and of the third node."""
import os
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from inotify_client import PID, Watch, child_of, error_of, run_cases, stopped
from takeover_client import create, expect, wait_for

THERE_DAEMON, THIRD_DAEMON = int(sys.argv[4]), int(sys.argv[5])


def a_failed_call_raises_its_event_when_it_takes_effect(here, there):
    """The leader appends the changes to its log before it notices that it is alone. When one
    follower returns, only the leader can be elected, so it commits them."""
    (here / "d").mkdir()
    (here / "d/old").touch()
    written, changed, moved = create(here / "written"), create(here / "changed"), here / "d/old"
    calls = ((os.write, written, b"x"), (os.fchmod, changed, 0o600),
             (os.rename, moved, here / "d/new"))
    watch = Watch(here, here / "d")
    watch.rest(there)
    with ThreadPoolExecutor(len(calls)) as pool, stopped(THIRD_DAEMON):
        for path in here / "written", here / "changed", moved:
            path.stat()  # this renews the lease under which the calls look up their files
        with stopped(THERE_DAEMON):
            expect("errors", list(pool.map(lambda call: error_of(*call), calls)),
                   ["ETIMEDOUT"] * len(calls))
        wait_for("there is a quorum", lambda: error_of(os.utime, there / "d") == "none")
        expect("effects", ((there / "written").read_text(), (there / "changed").stat().st_mode,
                           os.listdir(there / "d")), ("x", 0o100600, ["new"]))
    missing = {"MODIFY written", "ATTRIB changed", "MOVED_FROM old", "MOVED_TO new"}
    while missing:
        event = watch.next()
        expect(f"{missing} have come", event != "nothing", True)
        missing.discard(event)


def an_event_waits_for_the_end_of_an_outage(here, there):
    """With strict reads, the injector's calls need a quorum, and time out like ours."""
    def times_out():
        return error_of(os.fstat, fd) == "ETIMEDOUT"

    os.mknod(here / "f")
    fd, watch = os.open(here / "f", os.O_PATH), Watch(here)
    watch.rest(there)
    with ExitStack() as outage:
        with stopped(child_of(PID, "raftfs-inotify")):
            (there / "f").chmod(0o600)
            expect("mode", os.fstat(fd).st_mode, 0o100600)
            outage.enter_context(stopped(THERE_DAEMON, THIRD_DAEMON))
            wait_for("the quorum is lost", times_out)
        expect("further calls time out", (times_out(), times_out()), (True, True))
    watch.sees("ATTRIB f")


def the_end_of_a_session_closes_its_files(here, there):
    for name in "read", "written":
        os.mknod(there / name)  # this leaves no close to be recorded
    watch = Watch(here)
    watch.rest(there)
    create(there / "read")
    create(there / "empty")
    os.write(create(there / "written"), b"half")
    expect("events", watch.rest(there), ["CREATE empty", "MODIFY written"])
    os.kill(THERE_DAEMON, signal.SIGKILL)
    expect("events", {watch.next(), watch.next()}, {"CLOSE_WRITE empty", "CLOSE_WRITE written"})
    expect("content", (here / "written").read_text(), "half")


run_cases([a_failed_call_raises_its_event_when_it_takes_effect,
           an_event_waits_for_the_end_of_an_outage, the_end_of_a_session_closes_its_files])
