# SPDX-License-Identifier: Apache-2.0
"""The cases of inotify_load.sh. inotify_client.py explains the arguments.

Each case delivers certificates to a watcher, which reads them, while other work goes on. A delay
counts from the return of the rename on the other node. TRAFFIC=NAME selects one kind of work.
"""
import itertools
import os
import select
import statistics
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from threading import Event

from inotify_client import PID, Watch, lagging, processes, run_cases
from takeover_client import expect

CPUS = os.sched_getaffinity(0)
SHARED_CPU = {max(CPUS)}
CERTIFICATES, PAUSE_SECONDS, CHANGES_PER_SECOND = 20, 0.25, 200


# --- The machine ---

def pin_node(cpus, pid=PID):
    for task in Path(f"/proc/{pid}/task").iterdir():
        with suppress(ProcessLookupError, FileNotFoundError):
            os.sched_setaffinity(int(task.name), cpus)
            for child in (task / "children").read_text().split():
                pin_node(cpus, child)


@contextmanager
def load(count):
    with ExitStack() as stack:
        for _ in range(count):
            child = stack.enter_context(subprocess.Popen(
                ["taskset", "--cpu-list", str(*SHARED_CPU), "sh", "-c",
                 "while kill -0 $PPID; do :; done"]))
            stack.callback(child.kill)
        yield


# --- Other work: one step of it on the other node ---

def nothing(there, number):
    pass


def unwatched_files(there, number):
    (there / f"other/{number % 20}").write_text("x")


def watched_log(there, number):
    with open(there / "log", "a") as log:
        log.write("x")


def files_of_another_watcher(there, number):
    (there / f"busy/{number % 20}").write_text("x")


TRAFFIC = nothing, unwatched_files, watched_log, files_of_another_watcher


def repeat(step, there, stop):
    began = time.monotonic()
    for number in itertools.count():
        if stop.wait(max(0, began + number / CHANGES_PER_SECOND - time.monotonic())):
            return number / (time.monotonic() - began)
        step(there, number)


# --- Measuring ---

def deliver(there, sent):
    for number in range(CERTIFICATES):
        time.sleep(PAUSE_SECONDS)
        (there / "new").write_text("certificate")
        (there / "new").rename(there / f"{number}.pem")
        sent[f"{number}.pem"] = time.monotonic()


def listen(here, watch, heard, stop):
    os.sched_setaffinity(0, SHARED_CPU)
    while len(heard) < CERTIFICATES and not stop.is_set():
        if watch.unread or select.select([watch.fd], [], [], 0.1)[0]:
            kind, _, name = watch.next().partition(" ")
            if kind == "MOVED_TO":
                heard[name] = time.monotonic()
                for path in here.glob("*.pem"):
                    path.stat()


def measure(here, there, step, limit_seconds):
    """The watch is new, so its first events also wait until the daemon has found it."""
    for name in "", "other", "busy":
        (there / name).mkdir()
        (here / name).stat()
    (there / "log").touch()
    sent, heard, stop = {}, {}, Event()
    watch, other = Watch(here), Watch(here / "busy")
    with ThreadPoolExecutor() as pool:
        rate = pool.submit(repeat, step, there, stop)
        listener = pool.submit(listen, here, watch, heard, stop)
        try:
            deliver(there, sent)
            wait([listener], 2 * limit_seconds)
        finally:
            stop.set()
    listener.result()
    for fd in watch.fd, other.fd:
        os.close(fd)
    delays = [max(0, heard.get(name, float("inf")) - sent[name]) for name in sent]
    print(f"  {step.__name__} ({rate.result():.0f}/s): median {statistics.median(delays):.3f} s, "
          f"longest {max(delays):.3f} s, {len(heard)} of {len(sent)} heard", flush=True)
    return max(delays)


def expect_delays_below(limit_seconds, here, there, machine):
    late = []
    pin_node(SHARED_CPU)
    for step in TRAFFIC:
        if os.environ.get("TRAFFIC", step.__name__) == step.__name__:
            with machine():
                if measure(here / step.__name__, there / step.__name__, step,
                           limit_seconds) >= limit_seconds:
                    late.append(step.__name__)
            Watch(here).rest(there)
    expect(f"what has delayed an event by {limit_seconds} s", late, [])


def a_second_suffices_for_files_that_were_already_seen(here, there):
    """Each of their events must first make sure that nothing is mounted on the name."""
    watch = Watch(here)
    watch.rest(there)
    with processes(2000):
        with lagging(here):
            for number in range(200):
                (there / str(number)).symlink_to("nowhere")
                (here / str(number)).lstat()
        began = time.monotonic()
        watch.sees(*(f"CREATE {number}" for number in range(200)))
        seconds = time.monotonic() - began
    print(f"  200 events: {seconds:.3f} s", flush=True)
    expect("they are in time", seconds < 1, True)


def a_second_suffices_with_2000_processes(here, there):
    with processes(2000):
        expect_delays_below(1, here, there, ExitStack)


def five_seconds_suffice_at_a_load_of_20(here, there):
    with processes(2000):
        expect_delays_below(5, here, there, lambda: load(20))


run_cases([a_second_suffices_for_files_that_were_already_seen,
           a_second_suffices_with_2000_processes, five_seconds_suffice_at_a_load_of_20])
