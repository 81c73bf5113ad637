# SPDX-License-Identifier: Apache-2.0
"""resources.py MOUNT WATCHES RAFTFSCTL... - the work of resources.sh."""
import errno
import fcntl
import multiprocessing
import os
import resource
import signal
import subprocess
import sys
import threading
import time

MOUNT, WATCHES = sys.argv[1], int(sys.argv[2])
CTL = sys.argv[3:]
METRICS = MOUNT + "/.raftfs/metrics"


def ctl(*words):
    return subprocess.run(CTL + list(words), stdout=subprocess.PIPE, text=True).stdout


def metric(name, kind):
    prefix = f'raftfs_resource_{name}{{resource="{kind}"}} '
    return int(ctl("metrics").split(prefix)[1].split()[0])


def await_used(kind, amount):
    while metric("used", kind) != amount:
        time.sleep(0.05)


def open_as(uid, path):
    os.seteuid(uid)
    try:
        return os.open(path, os.O_RDONLY)
    finally:
        os.seteuid(0)


def is_refused(uid, held):
    try:
        held.append(open_as(uid, METRICS))
    except OSError as error:
        assert error.errno == errno.EMFILE, error
        return True
    return False


def status_files_are_bounded_for_each_user():
    held = []
    while not is_refused(60001, held):
        assert len(held) < 1000, "there is no bound"
    for _ in range(2):
        assert is_refused(60001, held)
        assert not is_refused(60002, held) and not is_refused(0, held)
        assert "WARNING: uid 60001 holds" in ctl("health"), ctl("health")
        assert metric("top_uid", "status_bytes") == 60001
        subprocess.run(CTL + ["upgrade"], check=True)
    for fd in held:
        os.close(fd)
    await_used("status_bytes", 0)
    assert ctl("health").startswith("OK")


def open_files_and_waiting_locks_are_counted():
    ctl("set", "/lock", "")
    holder, waiter = (open_as(60003, MOUNT + "/lock") for _ in range(2))
    assert metric("top_used", "open_files") == 2
    assert metric("top_uid", "open_files") == 60003
    fcntl.flock(holder, fcntl.LOCK_EX)
    thread = threading.Thread(target=fcntl.flock, args=(waiter, fcntl.LOCK_EX))
    thread.start()
    await_used("lock_waits", 1)
    os.close(holder)
    thread.join()
    os.close(waiter)
    await_used("lock_waits", 0)
    await_used("open_files", 0)


def unfinished_listings_are_bounded_for_each_user():
    os.mkdir(MOUNT + "/long")
    for i in range(200):
        os.mknod(f"{MOUNT}/long/{i:0>200}")

    def begin_listing(uid):
        os.seteuid(uid)
        listing = os.scandir(MOUNT + "/long")
        next(listing)
        os.seteuid(0)
        return listing

    listings = [begin_listing(60004) for _ in range(300)]
    assert metric("used", "listings") == 192
    listings.append(begin_listing(60005))
    assert metric("used", "listings") == 193
    for listing in listings:
        listing.close()
    await_used("listings", 0)


def open_files_are_bounded_for_each_user():
    def hold_files():
        os.setuid(60006)
        try:
            for _ in range(10000):
                os.open(MOUNT + "/lock", os.O_RDONLY)
        except OSError as error:
            print(errno.errorcode[error.errno], file=report)
        else:
            print("more", file=report)
        signal.pause()

    reports, report = os.pipe()
    reports, report = os.fdopen(reports), os.fdopen(report, "w", buffering=1)
    holders, said = [], "more\n"
    while said == "more\n":
        assert len(holders) < 80, "there is no bound"
        holders.append(multiprocessing.Process(target=hold_files, daemon=True))
        holders[-1].start()
        said = reports.readline()
    assert said == "EMFILE\n" and metric("top_used", "open_files") == 786432, said
    os.close(open_as(60007, MOUNT + "/lock"))
    for holder in holders:
        holder.kill()
    await_used("open_files", 0)


def waiting_locks_are_bounded():
    def wait_for(path):
        fd = os.open(path, os.O_RDONLY)
        fcntl.flock(fd, fcntl.LOCK_SH)
        os.close(fd)

    paths = [f"{MOUNT}/lock{i}" for i in range(512)]
    holders = [os.open(path, os.O_CREAT) for path in paths]
    for fd in holders:
        fcntl.flock(fd, fcntl.LOCK_EX)
    threading.stack_size(1 << 18)
    threads = [threading.Thread(target=wait_for, args=(path,), daemon=True)
               for path in paths * 16]
    for thread in threads:
        thread.start()
    await_used("lock_waits", 8192)
    try:
        fcntl.flock(holders[0], fcntl.LOCK_EX)
        assert False, "there is no bound"
    except OSError as error:
        assert error.errno == errno.ENOLCK, error
    assert "uid 0 holds 8192" in ctl("health")
    for fd in holders:
        os.close(fd)
    for thread in threads:
        thread.join()
    await_used("lock_waits", 0)


def wake_count(processes):
    """Return how often the processes have gone to sleep."""
    count = 0
    for process in processes:
        with open(f"/proc/{process.pid}/status") as status:
            count += int(status.read().split("\nvoluntary_ctxt_switches:")[1].split()[0])
    return count


def watches_sleep_until_their_event(watches):
    for i in range(WATCHES):
        watches.append(subprocess.Popen(CTL + ["watch", f"/f{i}"], text=True,
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE))
    for watch in watches:
        assert "no such path" in watch.stderr.readline()
    await_used("watches", WATCHES)
    before = wake_count(watches)
    for i in range(12):  # a watch that polled would have asked again by then
        ctl("set", "/other", str(i))
        assert ctl("health").startswith("OK")
        time.sleep(0.1)
    assert wake_count(watches) - before < WATCHES // 2
    for i in range(WATCHES):
        os.mknod(f"{MOUNT}/f{i}")
    for i, watch in enumerate(watches):
        assert watch.stdout.readline().endswith(f" create /f{i}\n")
        watch.stdout.close()
    for watch in watches:
        assert watch.wait() == 1
    await_used("watches", 0)


limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
status_files_are_bounded_for_each_user()
open_files_and_waiting_locks_are_counted()
unfinished_listings_are_bounded_for_each_user()
if os.environ.get("LONG"):
    open_files_are_bounded_for_each_user()
    waiting_locks_are_bounded()
started = []
try:
    watches_sleep_until_their_event(started)
finally:
    for each in started:
        each.kill()
