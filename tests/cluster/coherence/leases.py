# SPDX-License-Identifier: Apache-2.0
"""The cases of leases.sh. Arguments: CLUSTER_DIR GROUP N PID1 PID2 PID3.

Each case gets a new directory with the file f, as the node that reads sees it
(here) and as the node that changes it does (there). It first waits until the
kernel answers alone, so it cannot pass for lack of caching.
"""
import errno
import itertools
import mmap
import os
import resource
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from deadline import SLOW

CLUSTER = Path(sys.argv[1])
PIDS = {f"n{n}": int(pid) for n, pid in enumerate(sys.argv[4:], 1)}
USER = 1234
TRUNCATE_SECONDS = 0.1  # LIMIT_TRUNCATE_MS
ACL = "system.posix_acl_access"


class NotReached(Exception):
    """The state in which the case would prove something did not come about."""


class Wrong(Exception):
    """A promise is broken."""


def expect(what, found, wanted):
    if found != wanted:
        raise Wrong(f"{what}: {found!r} instead of {wanted!r}")


def wait_for(what, holds):
    end = time.monotonic() + 7  # longer than a slow holder goes without a lease
    while not holds():
        if time.monotonic() > end:
            raise NotReached(what)


def run(*command):
    subprocess.run(command, check=True)


def node_of(path):
    return path.relative_to(CLUSTER).parts[0]


# --- Reading -------------------------------------------------------------------


def outcome(call, *arguments):
    try:
        return call(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]


def as_user(call, *arguments):
    os.setresuid(USER, USER, 0)
    try:
        return call(*arguments)
    finally:
        os.setresuid(0, 0, 0)


def size(path):
    return os.stat(path).st_size


def links(path):
    return os.stat(path).st_nlink


def may_read(path):
    return as_user(os.access, path, os.R_OK)


def switches():
    usage = resource.getrusage(resource.RUSAGE_THREAD)
    return usage.ru_nvcsw + usage.ru_nivcsw


def are_cached(paths):
    """A thread that asks the daemon gives up its processor."""
    before = switches()
    for path in paths:
        outcome(os.stat, path)
    return switches() == before


def heat(path):
    wait_for(f"the kernel answers for {path}", lambda: are_cached([path] * 50))


def heat_directory(path):
    """The timeout of its name grows beyond that of a file."""
    def stays_cached():
        heat(path)
        time.sleep(0.03)
        return are_cached([path])

    wait_for(f"the kernel keeps {path}", stays_cached)


@contextmanager
def hot_reader(read, path, wanted):
    """Another process reads all the time. Its first read that begins after the
    block, or after the function given to the block is called, is judged."""
    RUNS, CHANGED = 0, 1
    flags = mmap.mmap(-1, 2)
    parent, child = os.getpid(), os.fork()
    while child == 0:
        is_last = flags[CHANGED] or os.getppid() != parent
        found = outcome(read, path)
        flags[RUNS] = 1
        if is_last:
            os._exit(found != wanted)

    def changed():
        flags[CHANGED] = 1

    try:
        wait_for("the reader runs", lambda: flags[RUNS])
        heat(path)
        yield changed
    finally:
        changed()
        status = os.waitpid(child, 0)[1]
    if status != 0:
        raise Wrong(f"the hot reader of {path} did not find {wanted!r}")


def is_seen(change, read, path, old, new):
    expect(f"{path} before the change", outcome(read, path), old)
    with hot_reader(read, path, new) as changed:
        change()
        changed()
        expect(f"{path} after the change", outcome(read, path), new)


# --- The first read after a change is not stale --------------------------------


def write(here, there):
    is_seen(lambda: (there / "f").write_text("newer"), size, here / "f", 3, 5)


def write_and_read(here, there):
    is_seen(lambda: (there / "f").write_text("new"), Path.read_text, here / "f", "old", "new")


def set_by_raftfsctl(here, there):
    data = CLUSTER / node_of(there).replace("n", "d")
    command = os.environ["RAFTFSCTL"], "--data", data, "set", f"/{there.name}/f", "newer"
    is_seen(lambda: run(*command), size, here / "f", 3, len("newer\n"))


def apply_by_raftfsctl(here, there):
    data, directory = CLUSTER / node_of(there).replace("n", "d"), CLUSTER / "applied"
    command = os.environ["RAFTFSCTL"], "--data", data, "apply", directory, f"/{there.name}"
    directory.mkdir(exist_ok=True)
    (directory / "g").write_text("newer")
    is_seen(lambda: run(*command), size, here / "g", "ENOENT", 5)
    (directory / "g").write_text("newest")
    is_seen(lambda: run(*command), size, here / "g", 5, 6)


def chmod(here, there):
    is_seen(lambda: os.chmod(there / "f", 0o600), may_read, here / "f", True, False)


def chown(here, there):
    """The kernel checks ownership without asking for revoked attributes."""
    for _ in range(3):  # the name may expire during the change
        os.chown(there / "f", USER, 0)
        heat(here / "f")
        os.chown(there / "f", 0, 0)
        found = outcome(as_user, os.chmod, here / "f", 0o666)
        expect("chmod by the former owner", found, "EPERM")


def refusing_acl(directory):
    """Returns an ACL that refuses USER and leaves the mode as it is."""
    (directory / "model").touch()
    run("setfacl", "-m", f"u:{USER}:-", directory / "model")
    return os.getxattr(directory / "model", ACL)


def acl_enforced(here, there):
    acl = refusing_acl(there)
    is_seen(lambda: os.setxattr(there / "f", ACL, acl), may_read, here / "f", True, False)


def acl_read(here, there):
    """The kernel returns a cached ACL without asking for revoked attributes."""
    acl = refusing_acl(there)
    is_seen(lambda: os.setxattr(there / "f", ACL, acl),
            lambda path: os.getxattr(path, ACL), here / "f", "ENODATA", acl)


def create(here, there):
    is_seen(lambda: open(there / "g", "x").close(), size, here / "g", "ENOENT", 0)


def unlink(here, there):
    is_seen((there / "f").unlink, size, here / "f", 3, "ENOENT")


def unlink_of_open_file(here, there):
    with open(here / "f") as file:
        is_seen((there / "f").unlink, links, file.fileno(), 1, 0)


def link(here, there):
    is_seen(lambda: os.link(there / "f", there / "g"), links, here / "f", 1, 2)


def rename_over(here, there):
    (there / "g").write_text("newer")
    is_seen(lambda: os.rename(there / "g", there / "f"), size, here / "f", 3, 5)


def rename_across(here, there):
    (there / "d").mkdir()
    is_seen(lambda: os.rename(there / "f", there / "d/f"), size, here / "f", 3, "ENOENT")
    expect("the new name", size(here / "d/f"), 3)


def rename_of_directory(here, there):
    (there / "d").mkdir()
    (there / "f").rename(there / "d/f")
    heat_directory(here / "d")
    is_seen(lambda: os.rename(there / "d", there / "e"), size, here / "d/f", 3, "ENOENT")
    expect("the new path", size(here / "e/f"), 3)


def replacement_of_directory(here, there):
    (there / "d").mkdir()
    (there / "e").mkdir()
    (there / "f").rename(there / "e/f")
    heat_directory(here / "d")
    is_seen(lambda: os.rename(there / "e", there / "d"), size, here / "d/f", "ENOENT", 3)


def chown_of_directory(here, there):
    (there / "d").mkdir()
    os.chown(there / "d", USER, 0)
    heat_directory(here / "d")
    wait_for("a new timeout begins", lambda: not are_cached([here / "d"]))
    os.chown(there / "d", 0, 0)
    expect("chmod by the former owner", outcome(as_user, os.chmod, here / "d", 0o777), "EPERM")


def change_during_listing(here, there):
    def lists_and_changes():
        with os.scandir(here) as entries:
            while batch := [Path(entry) for entry in itertools.islice(entries, 12)]:
                if len(batch) == 12 and are_cached(batch):
                    grown, removed = batch[:2]
                    os.truncate(there / grown.name, 7)
                    expect("a listed file", size(grown), 7)
                    os.unlink(there / removed.name)
                    expect("a listed name", outcome(size, removed), "ENOENT")
                    return True
        return False

    for number in range(240):  # with long names, these fill more than a reply of 64 KiB
        os.mknod(there / f"{number:0250}")
    wait_for("a listing brings attributes", lists_and_changes)


# --- Other promises ------------------------------------------------------------


def truncate_by_path_is_not_deferred(here, there):
    for count in 1, 2:
        (here / "f").write_text("old")
        heat(here / "f")
        descriptors = [os.open(here / "f", os.O_WRONLY) for _ in range(count)]
        os.truncate(here / "f", 0)
        expect("the size after truncate(2)", size(there / "f"), 0)
        for descriptor in descriptors:
            os.close(descriptor)


def overwriting_is_atomic(here, there):
    def is_in_time():
        (here / "f").write_text("old")
        heat(here / "f")
        began = time.monotonic()
        with open(here / "f", "w") as file:
            between = size(here / "f"), size(there / "f")
            if time.monotonic() - began > TRUNCATE_SECONDS * 0.9:
                return False
            expect("the sizes between open and write", between, (0, 0 if here == there else 3))
            file.write("v")
        expect("after the write", (size(here / "f"), (there / "f").read_text()), (1, "v"))
        return True

    wait_for("a look before the truncation is due", is_in_time)


def inner_mount_survives(here, there):
    (there / "inner").mkdir()
    run("mount", "-t", "tmpfs", "none", here / "inner")
    try:
        (here / "inner/kept").write_text("kept")
        with hot_reader(size, here / "inner/kept", 4):
            unlink(here, there)
            os.chmod(there / "inner", 0o700)
    finally:
        run("umount", here / "inner")


def state_of(thread):
    return (thread / "stat").read_text().rpartition(") ")[2][0]


def writes_go_on(there):
    def is_prompt():
        began = time.monotonic()
        os.utime(there / "f")
        return time.monotonic() - began < 0.2

    wait_for("a write that waits for no lease", is_prompt)


def frozen_holder_serves_nothing_old(here, there):
    pid = PIDS[node_of(here)]
    threads = Path(f"/proc/{pid}/task")
    descriptor = os.open(here / "f", os.O_PATH)  # attributes outlast names
    heat(descriptor)
    with ThreadPoolExecutor() as pool:
        os.kill(pid, signal.SIGSTOP)
        try:
            wait_for("it stops", lambda: all(state_of(t) == "T" for t in threads.iterdir()))
            os.truncate(there / "f", 5)
            read = pool.submit(size, descriptor)
            writes_go_on(there)
        finally:
            os.kill(pid, signal.SIGCONT)
        expect("the size on the frozen node", read.result(), 5)


def killed_holder_serves_nothing_old(here, there):
    descriptor = os.open(here / "f", os.O_PATH)
    heat(descriptor)
    os.kill(PIDS[node_of(here)], signal.SIGKILL)
    os.truncate(there / "f", 5)
    found = outcome(size, descriptor)
    if found not in ("ENOTCONN", "ECONNABORTED"):
        sys.exit(f"the mount of the killed node gives {found!r}")
    writes_go_on(there)


def nothing_is_cached(here, there):
    wait_for("the file arrives", lambda: outcome(size, here / "f") == 3)
    descriptor = os.open(here / "f", os.O_PATH)
    end = time.monotonic() + 0.5  # a lease would come within a few heartbeats
    while time.monotonic() < end:
        expect("answered by the kernel", are_cached([descriptor] * 500), False)


GROUPS = {
    "changes": [write, write_and_read, set_by_raftfsctl, chmod, chown, acl_enforced, acl_read,
                create, unlink, unlink_of_open_file, link, rename_over, rename_across,
                apply_by_raftfsctl, rename_of_directory, replacement_of_directory,
                chown_of_directory, change_during_listing],
    "others": [truncate_by_path_is_not_deferred, overwriting_is_atomic, inner_mount_survives,
               frozen_holder_serves_nothing_old],
    "killed": [killed_holder_serves_nothing_old],
    "uncached": [nothing_is_cached],
}


def play(case, reader, writer):
    """A case is repeated in a new directory if it proves nothing: two of its
    names share a place in the name cache, or a node was cut off, which allows
    old data."""
    def cut_offs():
        return sum(log.read_text().count("reads fall back")
                   for log in CLUSTER.glob("n?.log"))

    for attempt in range(6 * SLOW):
        print(f"{case.__name__}: n{reader} reads, n{writer} changes", flush=True)
        name = f"{case.__name__}.{os.getpid()}.{reader}.{writer}.{attempt}"
        here, there = CLUSTER / f"n{reader}" / name, CLUSTER / f"n{writer}" / name
        before = cut_offs()
        there.mkdir()
        (there / "f").write_text("old")
        try:
            return case(here, there)
        except NotReached as state:
            print(f"not reached: {state}", flush=True)
        except Wrong as story:
            if cut_offs() == before:
                sys.exit(f"wrong: {story}")
    sys.exit("no attempt proved anything")


def main(group, reader):
    os.umask(0o022)
    for case in GROUPS[group]:
        if os.environ.get("ONLY", "") not in ("", case.__name__):
            continue
        other = reader % 3 + 1
        play(case, reader, other)
        if group == "changes":  # the nodes take turns, because of NAME_PAUSE_MS
            play(case, other, other)
            reader = other % 3 + 1


main(sys.argv[2], int(sys.argv[3]))
