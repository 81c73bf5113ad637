# SPDX-License-Identifier: Apache-2.0
"""A lock on a directory excludes other nodes. These are the cases of directories.sh."""
import fcntl
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from multiprocessing import Pipe
from pathlib import Path
from typing import Any, Callable

from cases import CLUSTER, NODES, Node, error_of, fork, frozen, join, play_all, run
from deadline import DEADLINE
from takeover_client import Wrong, expect, wait_for

HARD, SOFT, THIRD = NODES
LISTING = os.O_DIRECTORY | os.O_NONBLOCK  # as opendir(3) has it
fds: list[int] = []  # what a program has open


class Program:
    """A child that works in a directory, and calls the functions that it is sent."""

    def __init__(self, directory: Path) -> None:
        self.near, far = Pipe()
        self.pid = os.fork()
        if self.pid == 0:
            try:
                os.chdir(directory)
                while call := far.recv():
                    far.send(error_of(*call))
            finally:
                os._exit(0)

    def begins(self, *call: Any) -> None:
        self.near.send(call)

    def result(self) -> Any:
        if not self.near.poll(DEADLINE):
            raise Wrong("a call hangs")
        return self.near.recv()

    def tries(self, *call: Any) -> Any:
        self.begins(*call)
        return self.result()

    def does(self, function: Callable[..., Any], *arguments: Any, gets: str | None = None) -> None:
        expect(function.__name__, self.tries(function, *arguments), gets)

    def __enter__(self) -> "Program":
        return self

    def __exit__(self, *_: Any) -> None:
        with suppress(ConnectionError):
            self.near.send(None)


def open_directory(flags: int = 0) -> None:
    fds.append(os.open(".", flags))


def flock(kind: int) -> None:
    fcntl.flock(fds[-1], kind)


def lock(kind: int = fcntl.LOCK_EX, flags: int = 0) -> None:
    open_directory(flags)
    flock(kind)


def close(index: int = -1) -> None:
    os.close(fds.pop(index))


def look() -> None:
    os.access("absent", os.F_OK)


def read() -> None:
    Path("data").read_bytes()


def write(content: bytes = b"own") -> None:
    Path("data").write_bytes(content)


def leave_parent() -> None:
    if os.fork() != 0:
        os._exit(0)


def locks(directory: Path) -> list[str]:
    """The nodes that have the lock, as the third one sees it."""
    rows = [line.split() for line in THIRD.ctl("locks").splitlines()]
    return sorted(node.name for node in NODES for row in rows
                  if f"/{directory}" in row and node.name in row)


def await_unlock(directory: Path) -> None:
    wait_for("the lock is free", lambda: not locks(directory))


def crash(node: Node) -> None:
    with node.killed():
        pass


def scripts_count_without_a_loss(directory: Path, script: str) -> None:
    def count(node: Node) -> None:
        subprocess.run(["bash", "-ec", f"for _ in {{1..10}}; do {script}; done"],
                       cwd=node / directory, check=True)

    (HARD / directory / "n").write_text("0")
    for pid in [fork(count, node) for node in (HARD, HARD, SOFT)]:
        join("a script", pid)
    expect("the count", (THIRD / directory / "n").read_text(), "30\n")
    await_unlock(directory)


def a_refusal_lasts_until_the_unlock(directory: Path) -> None:
    """It outlasts the other node's lock and the daemon, and spares other programs."""
    with Program(HARD / directory) as first, Program(SOFT / directory) as second:
        first.does(lock)
        first.does(write, b"first")
        crash(HARD)
        second.does(lock)
        second.does(read, gets="ENOLCK")
        (SOFT / directory / "bystander").touch()
        first.does(flock, fcntl.LOCK_UN)
        await_unlock(directory)
        crash(SOFT)
        second.does(write, gets="ENOLCK")
        expect("the data", (THIRD / directory / "data").read_bytes(), b"first")
        second.does(flock, fcntl.LOCK_UN)
        second.does(look)
        second.does(flock, fcntl.LOCK_EX)
        second.does(write)
        expect("the holders", locks(directory), ["n2"])
        lines = [line for line in (CLUSTER / "n2.log").read_text().splitlines()
                 if line.endswith(f"pid={second.pid} process=python3 path=/{directory}")]
        expect("the lines in the log", len(lines), 1)


def open_data() -> None:
    fds.insert(0, os.open("data", os.O_RDWR | os.O_CREAT))


def read_descriptor() -> None:
    os.pread(fds[0], 1, 0)


def write_descriptor() -> None:
    os.write(fds[0], b"x")


def list_descriptor() -> None:
    os.listdir(fds[-1])


def look_in_thread() -> None:
    with ThreadPoolExecutor() as thread:
        thread.submit(look).result()


def list_in_child() -> None:
    """The child has the locked descriptor, and one of its own."""
    subprocess.run(["ls", "-l", "."], pass_fds=fds, stdout=subprocess.DEVNULL, check=True)


def every_use_takes_the_lock(directory: Path) -> None:
    for use in look, read_descriptor, write_descriptor, list_descriptor, look_in_thread, \
            list_in_child:
        with Program(HARD / directory) as program:
            program.does(open_data)
            program.does(lock)
            program.does(use)
            expect(f"the holders after {use.__name__}", locks(directory), ["n1"])
        await_unlock(directory)


def shared_locks_exclude_only_writers(directory: Path) -> None:
    with Program(HARD / directory) as first, Program(SOFT / directory) as second:
        for program in first, second:
            program.does(lock, fcntl.LOCK_SH)
            program.does(look)
        expect("the holders", locks(directory), ["n1", "n2"])
        first.does(flock, fcntl.LOCK_EX)
        first.begins(write)
        wait_for("the conversion waits", lambda: locks(directory) == ["n2"])
        second.does(close)
        expect("the write", first.result(), None)
        first.does(flock, fcntl.LOCK_SH)
        second.does(lock, fcntl.LOCK_SH)
        second.does(read)
        expect("the holders after the downgrade", locks(directory), ["n1", "n2"])


def the_lock_follows_its_descriptor(directory: Path, uses_first: bool) -> None:
    """A service closes another descriptor of the directory, and goes into the background."""
    with Program(HARD / directory) as service:
        service.does(open_directory)
        service.does(lock)
        if uses_first:
            service.does(look)
        service.does(close, 0)
        service.does(leave_parent)
        os.waitpid(service.pid, 0)
        service.does(write)
        expect("the holders", locks(directory), ["n1"])
        service.does(flock, fcntl.LOCK_UN)
        await_unlock(directory)


def an_inherited_descriptor_keeps_no_lock_of_others(directory: Path) -> None:
    with Program(HARD / directory) as service:
        service.does(open_directory)
        service.does(leave_parent)
        os.waitpid(service.pid, 0)
        run("flock", HARD / directory, "touch", HARD / directory / "data")
        await_unlock(directory)


def read_often_and_then_lock() -> None:
    """The daemon no longer examines the last read."""
    open_directory(LISTING)
    for _ in range(10):
        read()
    flock(fcntl.LOCK_EX)
    read()


def a_lock_that_is_found_late_loses_no_update(directory: Path) -> None:
    with Program(HARD / directory) as first, Program(SOFT / directory) as second:
        first.does(lock)
        first.does(write, b"old")
        second.tries(read_often_and_then_lock)
        first.does(write, b"first")
        first.does(close)
        await_unlock(directory)
        second.does(write, gets="ENOLCK")


def in_threads_read_often_and_then_lock() -> None:
    with ThreadPoolExecutor(1) as reader:
        reader.submit(read_often_and_then_lock).result()


def a_late_lock_of_another_thread_loses_no_update(directory: Path) -> None:
    with Program(HARD / directory) as first, Program(SOFT / directory) as second:
        first.does(lock)
        first.does(write, b"old")
        second.tries(in_threads_read_often_and_then_lock)
        first.does(write, b"first")
        first.does(close)
        await_unlock(directory)
        second.does(write, gets="ENOLCK")


def write_in_child() -> None:
    """The child does not get the descriptor."""
    subprocess.run(["sh", "-c", "echo child >data"], check=True)


def the_child_of_an_heir_takes_the_lock(directory: Path) -> None:
    with Program(HARD / directory) as service:
        service.does(lock)
        service.does(leave_parent)
        os.waitpid(service.pid, 0)
        service.does(write_in_child)
        expect("the holders", locks(directory), ["n1"])


def a_session_ends(directory: Path, node: Node, is_wanted: bool) -> None:
    with Program(node / directory) as holder, Program(THIRD / directory) as rival:
        holder.does(lock)
        holder.does(write)
        THIRD.lead()
        with frozen(node.daemon()):
            await_unlock(directory)
            if is_wanted:
                rival.does(lock)
                rival.does(write, b"rival")
                rival.does(close)
        wait_for("the node is back", lambda: not error_of(os.mkdir, node / directory / "back"))
        holder.does(write, gets="EIO" if is_wanted else None)
        expect("the holders", locks(directory), [] if is_wanted else [node.name])
        holder.does(close)
        wait_for("the close ends the fence", lambda: not holder.tries(write))


def reads_of_daemon(*command: Any) -> int:
    def count() -> int:
        return int(Path(f"/proc/{HARD.daemon()}/io").read_text().split("syscr:")[1].split()[0])

    before = count()
    run(*command)
    return count() - before


def grep_costs_no_looks(directory: Path) -> None:
    """find(1) has finished before cat(1) begins, so cat reads while no directory is open."""
    for i in range(1000):
        (CLUSTER / directory / f"{i % 50}").mkdir(parents=True, exist_ok=True)
        (CLUSTER / directory / f"{i % 50}/{i}").write_text("text")
    HARD.ctl("apply", CLUSTER / directory, f"/{directory}/tree")
    plain = reads_of_daemon("sh", "-c", f"cat $(find {HARD / directory} -type f)")
    recursive = reads_of_daemon("grep", "-r", "text", HARD / directory)
    print(f"the daemon has read {recursive} times for grep, and {plain} times for cat")
    expect("grep costs about as much as cat", recursive < 1.5 * plain, True)


def open_others() -> None:
    for i in range(40):
        os.makedirs(f"other{i}")
        os.open(f"other{i}", os.O_RDONLY)


def a_lock_is_found_among_many_directories(directory: Path) -> None:
    with Program(HARD / directory) as program:
        program.does(open_directory)
        program.does(open_others)
        expect("the holders before the lock", locks(directory), [])
        program.does(flock, fcntl.LOCK_EX)
        program.does(write)
        expect("the holders", locks(directory), [HARD.name])
        program.does(flock, fcntl.LOCK_UN)
        await_unlock(directory)


def open_twins() -> None:
    for _ in range(40):
        os.open(".", os.O_RDONLY)


def a_lock_is_found_among_many_twins(directory: Path) -> None:
    with Program(HARD / directory) as program:
        program.does(open_twins)
        program.does(open_directory)
        program.does(open_twins)
        program.does(write)
        program.does(flock, fcntl.LOCK_EX)
        program.does(write)
        expect("the holders", locks(directory), [HARD.name])
        program.does(close)
        await_unlock(directory)


COUNT = "n=$(cat n); echo $((n + 1)) >n"
play_all([
    (scripts_count_without_a_loss, f"flock . sh -ec '{COUNT}'"),
    (scripts_count_without_a_loss, f"exec 9<.; flock 9; {COUNT}; flock -u 9; ls >/dev/null"),
    a_refusal_lasts_until_the_unlock, every_use_takes_the_lock, shared_locks_exclude_only_writers,
    (the_lock_follows_its_descriptor, True), (the_lock_follows_its_descriptor, False),
    an_inherited_descriptor_keeps_no_lock_of_others, a_lock_that_is_found_late_loses_no_update,
    (a_session_ends, HARD, True), (a_session_ends, HARD, False), grep_costs_no_looks,
    a_lock_is_found_among_many_directories, a_late_lock_of_another_thread_loses_no_update,
    the_child_of_an_heir_takes_the_lock, a_lock_is_found_among_many_twins,
])
