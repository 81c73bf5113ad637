# SPDX-License-Identifier: Apache-2.0
"""The cases of inotify_busy.sh. inotify_client.py explains the arguments."""
import os
import re
import resource
import select
import statistics
import subprocess
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

from inotify_client import Watch, child_of, daemon, lagging, run_cases, stopped
from takeover_client import expect


@contextmanager
def descriptors(count):
    """Processes hold them until their input ends."""
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    fds = [os.open(os.devnull, os.O_RDONLY) for _ in range(min(limit // 2, 10000))]
    with ExitStack() as holders:
        for _ in range(0, count, len(fds)):
            holders.enter_context(subprocess.Popen("cat", stdin=subprocess.PIPE, pass_fds=fds))
        for fd in fds:
            os.close(fd)
        yield


def expect_new_watches_to_hear(here, there):
    """The pauses let the watch begin in different phases of the daemon's search. Return the other
    events."""
    others = []
    for number, pause_seconds in enumerate((0, 0, 0.1, 0.3, 0.5, 1, 3, 0, 6, 0)):
        name = str(number)
        (there / name).mkdir()
        time.sleep(pause_seconds)
        watch = Watch(here / name)
        (there / name / "result").mkdir()
        began = time.monotonic()
        others += watch.until("CREATE result/")
        seconds = time.monotonic() - began
        print(f"watch {number} has heard after {seconds:.3f} s", flush=True)
        expect("it is in time", seconds < 1, True)
        os.close(watch.fd)
    return others


def a_new_watch_hears_on_a_quiet_machine(here, there):
    expect("other events", expect_new_watches_to_hear(here, there), [])


def a_pause_raises_no_events_that_nobody_watches(here, there):
    """They would delay the events of the watches."""
    def injector_calls():
        status = Path(f"/proc/{child_of(daemon(), 'raftfs-inotify')}/status").read_text()
        return int(re.search(r"^voluntary_ctxt_switches:\s*(\d+)", status, re.MULTILINE)[1])

    def change_for(seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            os.utime(there / "a")
            (here / "a").stat()

    (here / "a").touch()
    (here / "watched").mkdir()
    watch = Watch(here / "watched")
    watch.rest(there / "watched")
    before = injector_calls()
    change_for(0.7)
    with stopped(daemon()):
        time.sleep(1)
    change_for(0.7)
    watch.rest(there / "watched")
    calls = injector_calls() - before
    expect(f"the injector has waited only {calls} times", calls < 50, True)


def a_new_watch_hears_on_a_busy_machine(here, there):
    """The parent counts as watched, too, so a directory's own creation may raise ATTRIB."""
    with descriptors(100000):
        expect_new_watches_to_hear(here, there)


def a_backlog_of_events_does_not_slow_down_readers(here, there):
    (here / "end").mkdir()
    (here / "a").touch()
    watch, end, times = Watch(here), Watch(here / "end"), []
    watch.rest(there)
    with lagging(here):
        for _ in range(500):
            (there / "a").rename(there / "b")
            (there / "b").rename(there / "a")
        (there / "end").rmdir()
    while not select.select([end.fd], [], [], 0)[0]:
        began = time.monotonic()
        (here / "a").stat()
        times.append(time.monotonic() - began)
    print(f"{len(times)} calls have taken {sum(times):.3f} s", flush=True)
    expect("most are quick", statistics.median(times) < 0.025, True)


run_cases([a_new_watch_hears_on_a_quiet_machine, a_pause_raises_no_events_that_nobody_watches,
           a_new_watch_hears_on_a_busy_machine, a_backlog_of_events_does_not_slow_down_readers])
