# SPDX-License-Identifier: Apache-2.0
"""`echo v >file` is atomic, unless the writer itself pauses for 0.1 s.

These are cases of overwrites.sh. A case proves nothing if this program was too
slow, so each measures that. The journal shows whether a truncation was committed
alone, even if no reader would have been fast enough to see the empty file.
"""
import multiprocessing
import os
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

from cases import LONG, NODES, NotReached, fork, frozen, join, play_all, write_at
from takeover_client import Wrong, expect, opened, wait_for

PLAIN, OTHER, CONTAINED = NODES
PROMPT_SECONDS = 0.08  # safely below LIMIT_TRUNCATE_MS
OLD = b"the old content, which is the longest of all\n"
USER = 1234


def old_file(directory, name="f"):
    path = directory / name
    (OTHER / path).write_bytes(OLD)
    return path


def changes_of(path):
    """Return the number of changes after those of old_file()."""
    (OTHER / path).stat()  # a barrier
    return len(OTHER.ctl("log", f"/{path}", "--json", "--count", 1000)
               .split('"kind": "write"')) - 2


class Writer:
    """A process that opens a file with O_TRUNC and then writes, each when it is told to."""

    def __init__(self, path, data):
        self.pipe, theirs = multiprocessing.Pipe()
        self.data = data
        self.pid = fork(self.serve, theirs, path)
        theirs.close()

    def serve(self, pipe, path):
        """Without a descriptor for writing, its open would wait for the earlier writers."""
        os.read(os.open(path, os.O_RDWR), 1)
        pipe.send(None)
        pipe.recv()
        with opened(path, os.O_TRUNC) as fd:
            pipe.send(fd)
            pipe.recv()
            os.write(fd, self.data)
            pipe.send(None)

    def open(self):
        self.pipe.send(None)
        self.fd = self.pipe.recv()

    def write(self):
        self.pipe.send(None)

    def await_write(self):
        """Return when it waits within write(2), or has left it."""
        while not self.pipe.poll():
            call = Path(f"/proc/{self.pid}/syscall").read_text().split()
            if call[1:4:2] == [hex(self.fd), hex(len(self.data))]:
                return
            time.sleep(0.001)


def replace_during(paths, node, contents, stalled, is_over):
    """Open each file for each of the contents. Write them while the nodes are stalled."""
    daemons = [other.daemon() for other in stalled]
    writers = [Writer(node / path, data) for path in paths for data in contents]
    for writer in writers:
        writer.pipe.recv()
    began = time.monotonic()
    for writer in writers:
        writer.open()
    with frozen(*daemons):
        for writer in writers:
            writer.write()
        for writer in writers:
            writer.await_write()
        taken = time.monotonic() - began
        is_over(began)
    for writer in writers:
        join("a writer", writer.pid)
    if taken > PROMPT_SECONDS:
        raise NotReached(f"the writers themselves took {taken:.2f} s")
    for path in paths:
        found = (OTHER / path).read_bytes()
        if found not in contents:
            raise Wrong(f"the file has a content that nobody wrote: {found!r}")
        expect("truncations that were committed alone", changes_of(path) - len(contents), 0)


def after(seconds):
    return lambda began: time.sleep(max(0, began + seconds - time.monotonic()))


CONTENTS = [b"the first and long value\n", b"second value\n", b"3rd\n"]


def writers_do_not_mix_over_a_slow_commit(directory, node):
    node.lead()
    replace_during([old_file(directory)], node, CONTENTS,
                   [other for other in NODES if other is not node], after(0.3))


def writers_do_not_mix_over_an_election(directory, node):
    def another_leads(_):
        wait_for("another node leads", lambda: node.status("leader") in
                 (PLAIN.name, CONTAINED.name))

    OTHER.lead()
    replace_during([old_file(directory)], node, CONTENTS, [OTHER], another_leads)


def stalled_daemon_shows_no_empty_file(directory, node, writers, seconds):
    """The timers of the truncations expire while the writes wait in the device."""
    OTHER.lead()
    paths = [old_file(directory, name) for name in "abcd"[::writers]]
    replace_during(paths, node, CONTENTS[:writers], [node], after(seconds))


def pausing_writer_shows_an_empty_file(directory, node):
    """Its write then removes nothing that others have written in the meantime."""
    path = old_file(directory)
    with opened(node / path, os.O_TRUNC) as fd:
        wait_for("the file is empty", lambda: (OTHER / path).read_bytes() == b"")
        write_at(OTHER / path, 0, b"... and more\n")
        os.write(fd, b"new")
    expect("the content", (OTHER / path).read_bytes(), b"new and more\n")


# --- Callers that the daemon cannot tell apart ---------------------------------


@contextmanager
def as_user():
    os.setresuid(USER, USER, 0)
    try:
        yield
    finally:
        os.setresuid(0, 0, 0)


def readers_do_not_split_a_replacement(directory):
    """Their requests arrive between the open and the truncation of the writer."""
    path, rounds, slow_rounds = old_file(directory), 500 if LONG else 60, 0
    stop, stopper = os.pipe()
    os.set_blocking(stop, False)

    def keep_reading(user):
        os.close(stopper)
        os.setuid(user)
        with open(stop, "rb", buffering=0) as pipe:
            while pipe.read(1) is None:
                (CONTAINED / path).read_bytes()

    readers = [fork(keep_reading, user) for user in (0, USER)]
    try:
        for count in range(rounds):
            began = time.monotonic()
            with opened(CONTAINED / path, os.O_TRUNC) as fd:
                os.write(fd, b"%d\n" % count)
                slow_rounds += time.monotonic() - began > PROMPT_SECONDS
    finally:
        os.close(stopper)
        os.close(stop)
        for pid in readers:
            join("a reader", pid)
    if slow_rounds > rounds // 10:
        raise NotReached(f"{slow_rounds} replacements were slow")
    alone = changes_of(path) - rounds
    if not 0 <= alone <= slow_rounds:
        raise Wrong(f"the file was empty in {alone} of {rounds} replacements")


def truncate_by_path_is_not_deferred(directory, state):
    """No descriptor is one that this user has just opened for writing and not used."""
    path = old_file(directory)
    (OTHER / path).chmod(0o666)
    with ExitStack() as stack:
        if state == "another-user":
            with as_user():
                fd = os.open(CONTAINED / path, os.O_RDWR)
        else:
            fd = os.open(CONTAINED / path, os.O_RDONLY if state == "read-only" else os.O_RDWR)
        stack.callback(os.close, fd)
        if state == "written":
            os.write(fd, b"T")
        elif state == "read":
            os.read(fd, 1)
        elif state == "closed":
            stack.close()
        elif state == "long-open":
            time.sleep(2)
        os.truncate(CONTAINED / path, 0)
        expect("the content on another node", (OTHER / path).read_bytes(), b"")


def truncate_that_is_taken_for_an_open_loses_nothing(directory):
    """It takes effect without a write, and before whatever this node writes next."""
    path = old_file(directory)
    with opened(CONTAINED / path):
        os.truncate(CONTAINED / path, 0)
        wait_for("the file is empty", lambda: (OTHER / path).read_bytes() == b"")
    (OTHER / path).write_bytes(OLD)
    with opened(CONTAINED / path, os.O_APPEND) as first, \
            opened(CONTAINED / path, os.O_APPEND) as second:
        os.truncate(CONTAINED / path, 0)
        os.write(first, b"first\n")
        os.write(second, b"second\n")
    expect("the content", (OTHER / path).read_bytes(), b"first\nsecond\n")


def all_cases():
    yield readers_do_not_split_a_replacement
    for state in ["closed", "read-only", "read", "written", "another-user"] + ["long-open"] * LONG:
        yield truncate_by_path_is_not_deferred, state
    yield truncate_that_is_taken_for_an_open_loses_nothing
    for node in PLAIN, CONTAINED:
        yield pausing_writer_shows_an_empty_file, node
        yield writers_do_not_mix_over_a_slow_commit, node
        for seconds in (0.11, 0.125, 0.14, 0.3) * 5 if LONG else (0.11, 0.125, 0.14):
            yield stalled_daemon_shows_no_empty_file, node, 1 if node is PLAIN else 2, seconds
        if LONG or node is PLAIN:
            yield writers_do_not_mix_over_an_election, node


play_all(all_cases())
