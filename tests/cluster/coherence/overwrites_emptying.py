# SPDX-License-Identifier: Apache-2.0
"""A file that was opened with O_TRUNC is empty, even if no write follows.

These are cases of overwrites.sh. The truncation is deferred for 0.1 s, so a case
that acts within that time checks that it was fast enough.
"""
import os
import signal
import sys
import time
from contextlib import contextmanager
from pathlib import Path
from typing import Iterator

from cases import (NODES, Map, Node, NotReached, append, attempt, error_of, fork, play_all, run,
                   write_at)
from kernel import kernel_allows
from takeover_client import Wrong, expect, lock, opened, wait_for

PLAIN, OTHER, CONTAINED = NODES
OLD = b"old\n"
ROUNDS = 10


def old_file(directory: Path, writer: Node = OTHER) -> Path:
    path = directory / "f"
    (writer / path).write_bytes(OLD)
    return path


def require_pending(path: Path) -> None:
    if not (OTHER / path).read_bytes().startswith(OLD[:1]):
        raise NotReached("the truncation was committed already")


@contextmanager
def truncating(node: Node, path: Path) -> Iterator[int]:
    with opened(node / path, os.O_TRUNC) as fd:
        yield fd


COMMANDS = {
    "cp": 'cp /dev/null "$0"',
    "cp-beside-another-handle": 'exec 3>>"$0"; cp /dev/null "$0"',
    "colon": ': >"$0"',
    "exit": f'{sys.executable} -c "import os, sys; os.open(sys.argv[1], 0o1001); os._exit(0)" "$0"',
}


def last_close_waits_for_the_commit(directory: Path, name: str) -> None:
    """The shell reads on another node, without starting a program for it."""
    script = f'echo old >"$0"; {COMMANDS[name]}; ! read -r _ <"$1"'
    for _ in range(ROUNDS):
        done = attempt("bash", "-c", script, PLAIN / directory / "f", OTHER / directory / "f")
        expect("the exit code", done.returncode, 0)


def close_at_exec_does_not_hang(directory: Path) -> None:
    path = old_file(directory)
    run(sys.executable, "-c", "import os, sys; os.open(sys.argv[1], os.O_WRONLY | os.O_TRUNC);"
        "os.execv('/bin/true', ['true'])", PLAIN / path)
    wait_for("the file is empty", lambda: (OTHER / path).read_bytes() == b"")


def this_node_never_sees_the_old_content(directory: Path, node: Node) -> None:
    path = old_file(directory)
    with open(node / path, "rb", buffering=0) as earlier, truncating(node, path):
        expect("a read through an earlier descriptor", earlier.read(10), b"")
    old_file(directory)
    with truncating(node, path):
        expect("the size for the opener", (node / path).stat().st_size, 0)
        expect("the content", (node / path).read_bytes(), b"")
    old_file(directory)
    with truncating(node, path):
        expect("the size for another process", run("stat", "-c", "%s", node / path), "0\n")


def fstat_does_not_split_a_replacement(directory: Path, node: Node) -> None:
    """A child that has inherited the descriptor asks, as stdio does before it writes."""
    path = old_file(directory)
    began = time.monotonic()
    run("bash", "-c", 'exec >"$0"; /bin/echo new', node / path)
    taken = time.monotonic() - began
    (OTHER / path).stat()  # a barrier
    writes = OTHER.ctl("log", f"/{path}", "--json").count('"kind": "write"')
    if writes != 2 and taken > 0.08:
        raise NotReached(f"the writer took {taken:.2f} s")
    expect("the number of writes, with that of the old content", writes, 2)


def python_replaces_in_one_commit(directory: Path) -> None:
    path = old_file(directory)
    began = time.monotonic()
    with open(PLAIN / path, "w") as file:
        file.write("new")
    if time.monotonic() - began > 0.08:
        raise NotReached("the writer was slow")
    writes = PLAIN.ctl("log", f"/{path}", "--json").count('"kind": "write"')
    expect("the number of writes, with that of the old content", writes, 2)


def fstat_does_not_empty_the_file_for_sendfile(directory: Path) -> None:
    if not kernel_allows(6, 5, "sendfile reads from the page cache"):
        return
    path = old_file(directory)
    with open(PLAIN / path, "rb") as reader, open(os.devnull, "wb") as sink, \
            truncating(PLAIN, path) as fd:
        os.fstat(fd)
        sent = os.sendfile(sink.fileno(), reader.fileno(), 0, 99)
        require_pending(path)
    expect("the bytes that were sent", sent, len(OLD))


def emptied_file_has_a_new_time(directory: Path) -> None:
    path = old_file(directory)
    os.utime(OTHER / path, (4, 4))
    with truncating(PLAIN, path) as fd:
        expect("the time is new", os.fstat(fd).st_mtime > 4, True)


def end_of_an_emptied_file_is_its_start(directory: Path, node: Node) -> None:
    for uses_earlier in False, True:
        path = old_file(directory)
        with opened(node / path) as earlier:
            os.read(earlier, 1)
            with truncating(node, path) as fd:
                os.fstat(fd)
                expect("the end", os.lseek(earlier if uses_earlier else fd, 0, os.SEEK_END), 0)


def hidden_caller_finds_the_new_end(directory: Path) -> None:
    """The reply to the other process can make the kernel discard the one that lseek waits for."""
    def poll() -> None:
        while True:
            (CONTAINED / path).stat()

    path = old_file(directory)
    poller = fork(poll)
    try:
        with opened(OTHER / path) as there, opened(CONTAINED / path) as here:
            for size in reversed(range(200)):
                os.ftruncate(there, size)
                expect("the end", os.lseek(here, 0, os.SEEK_END), size)
    finally:
        os.kill(poller, signal.SIGKILL)
        os.waitpid(poller, 0)


def second_descriptor_erases_nothing(directory: Path, node: Node) -> None:
    path = old_file(directory)
    run("bash", "-c", '{ /bin/echo 12345; /bin/echo -n w >&2; } >"$0" 2>"$0"', node / path)
    expect("the log", (OTHER / path).read_bytes(), b"w2345\n")
    with truncating(node, path) as first, truncating(node, path) as second:
        os.pwrite(first, b"AA", 0)
        os.pwrite(second, b"BB", 2)
    expect("the parts", (OTHER / path).read_bytes(), b"AABB")


def retry_of_a_failed_write(directory: Path, between: str, wanted: bytes) -> None:
    OTHER.ctl("limits", f"/{directory}", "--bytes", "64K")
    path = old_file(directory)
    with truncating(PLAIN, path) as fd:
        for _ in range(2):
            expect("a large write", error_of(os.write, fd, bytes(1 << 17)), "ENOSPC")
        require_pending(path)
        if between == "append":
            append(OTHER / path, b"later\n")
        elif between == "seek":
            os.lseek(fd, 0, os.SEEK_END)
        elif between == "ftruncate":
            os.ftruncate(fd, 2)
        os.write(fd, b"x")
    expect("the content", (OTHER / path).read_bytes(), wanted)


def later_append_stays(directory: Path, node: Node) -> None:
    path = old_file(directory)
    with truncating(node, path) as fd:
        append(OTHER / path, b"new\n")
        require_pending(path)
        os.fsync(fd)
    expect("the content", (OTHER / path).read_bytes(), b"new\n")


def later_replacement_stays(directory: Path) -> None:
    path = old_file(directory)
    with truncating(PLAIN, path) as fd:
        (OTHER / path).write_bytes(b"a longer value\n")
        os.fsync(fd)
    expect("the content", (OTHER / path).read_bytes(), b"a longer value\n")


def later_write_in_place_stays(directory: Path, node: Node) -> None:
    path = old_file(directory)
    with truncating(node, path) as fd:
        write_at(OTHER / path, 1, b"W")
        require_pending(path)
        os.fsync(fd)
    expect("the content", (OTHER / path).read_bytes(), b"\0W")


def later_resize_stays(directory: Path) -> None:
    path = old_file(directory)
    with truncating(PLAIN, path):
        os.truncate(OTHER / path, 2)
    expect("the content", (OTHER / path).read_bytes(), bytes(2))


def file_that_is_mapped_elsewhere_is_emptied(directory: Path, node: Node) -> None:
    if not kernel_allows(6, 6, "shared maps of ordinary files"):
        return
    path = old_file(directory)
    with opened(OTHER / path) as there, Map(there, len(OLD)) as memory:
        memory.store(0, b"S")
        with truncating(node, path):
            memory.sync()
    expect("the content", (OTHER / path).read_bytes(), b"")


def file_that_is_written_in_place_elsewhere_is_emptied(directory: Path, node: Node) -> None:
    path = old_file(directory)
    with opened(OTHER / path) as there:
        os.pwrite(there, b"W", 3)
        with truncating(node, path):
            expect("the size there", os.fstat(there).st_size, 0)
            for offset in range(1, 11):
                os.pwrite(there, b"w", offset)
    expect("the content", (OTHER / path).read_bytes(), b"\0" + b"w" * 10)


def other_writers_do_not_split_a_replacement(directory: Path) -> None:
    """The other one has only replaced and extended the file."""
    path = old_file(directory)
    with truncating(OTHER, path) as there:
        os.write(there, OLD)
        os.write(there, OLD)
        began = time.monotonic()
        with truncating(PLAIN, path):
            content = (OTHER / path).read_bytes()
            if time.monotonic() - began > 0.08:
                raise NotReached("the reader was slow")
    expect("the content before the first write", content, 2 * OLD)


def allocate(path: Path) -> None:
    with opened(path) as fd:
        os.posix_fallocate(fd, 0, len(OLD) + 1)


def close_never_erases_a_later_change(directory: Path) -> None:
    """The tree cannot tell this change from the old content, so the close fails."""
    path = old_file(directory)
    fd = os.open(PLAIN / path, os.O_WRONLY | os.O_TRUNC)
    allocate(OTHER / path)
    error = error_of(os.close, fd)
    content = (OTHER / path).read_bytes()
    if content == bytes(len(OLD) + 1):
        raise NotReached("the timer has sent the truncation")
    expect("the close and the content", (error, content), ("EIO", OLD + b"\0"))


def later_append_stays_over_a_crash(directory: Path) -> None:
    path = old_file(directory)
    daemon = PLAIN.daemon()
    with truncating(PLAIN, path) as fd:
        os.kill(daemon, signal.SIGSTOP)  # at once, because killed() takes a while
        with PLAIN.killed():
            append(OTHER / path, b"new\n")
            was_pending = (OTHER / path).read_bytes() != b"new\n"
        os.fsync(fd)
    expect("the content", (OTHER / path).read_bytes(), b"new\n")
    if not was_pending:
        raise NotReached("the truncation was committed before the crash")


def make_it_fail(path: Path, fd: int, began: float) -> None:
    """The tree does not remember what fallocate has left, and fsync can tell that."""
    allocate(OTHER / path)
    error = error_of(os.fsync, fd)
    if error is None and time.monotonic() >= began + 0.1:
        raise NotReached("the timer has sent the truncation")
    expect("fsync", error, "EIO")


def ftruncate_makes_up_for_a_failure(directory: Path) -> None:
    path, began = old_file(directory), time.monotonic()
    with truncating(PLAIN, path) as fd:
        make_it_fail(path, fd, began)
        os.ftruncate(fd, 0)
        os.write(fd, b"x")
    expect("the content", (OTHER / path).read_bytes(), b"x")


def conflict_is_reported(directory: Path) -> None:
    path, began = old_file(directory), time.monotonic()
    fd = os.open(PLAIN / path, os.O_RDWR | os.O_TRUNC)
    try:
        make_it_fail(path, fd, began)
        expect("a write, which could erase more", error_of(os.write, fd, b"x"), "EIO")
        expect("fallocate", error_of(os.posix_fallocate, fd, 0, 100), "EIO")
        expect("a copy", error_of(os.copy_file_range, fd, fd, 1, 0, 2), "EIO")
        expect("ftruncate", error_of(os.ftruncate, fd, 1), "EIO")
        expect("a lock, which changes no content", error_of(lock, fd, "flock"), None)
        expect("the size", os.lseek(fd, 0, os.SEEK_END), len(OLD) + 1)
    finally:
        closed = error_of(os.close, fd)
    expect("close", closed, "EIO")
    expect("the content", (OTHER / path).read_bytes(), OLD + b"\0")
    health = attempt(os.environ["RAFTFSCTL"], "--data", PLAIN.data, "health").stdout
    if f"could not be emptied: /{path}" not in health:
        raise Wrong(f"health does not name the file: {health}")
    if str(path) in (PLAIN / ".raftfs/health").read_text():
        raise Wrong("every user can read the path")


play_all([
    *[(last_close_waits_for_the_commit, name) for name in COMMANDS],
    close_at_exec_does_not_hang,
    *[(case, node) for node in (PLAIN, CONTAINED)
      for case in (this_node_never_sees_the_old_content, fstat_does_not_split_a_replacement,
                   end_of_an_emptied_file_is_its_start, second_descriptor_erases_nothing,
                   later_append_stays, later_write_in_place_stays,
                   file_that_is_mapped_elsewhere_is_emptied,
                   file_that_is_written_in_place_elsewhere_is_emptied)],
    later_resize_stays, other_writers_do_not_split_a_replacement,
    emptied_file_has_a_new_time, hidden_caller_finds_the_new_end,
    python_replaces_in_one_commit, fstat_does_not_empty_the_file_for_sendfile,
    *[(retry_of_a_failed_write, *case) for case in [
        ("nothing", b"x"), ("append", b"xater\n"), ("seek", b"x"), ("ftruncate", b"x\0")]],
    later_replacement_stays, later_append_stays_over_a_crash, conflict_is_reported,
    ftruncate_makes_up_for_a_failure, close_never_erases_a_later_change,
])
