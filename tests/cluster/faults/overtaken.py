# SPDX-License-Identifier: Apache-2.0
"""A change that has waited through an outage cannot land in another node's newer data.

These are the cases of overtaken.sh. Each program has a directory with a file `f` that contains
"old". It makes its call at the start of the outage, in which another node changes that directory.
"""
import fcntl
import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from multiprocessing import Pipe
from pathlib import Path
from threading import Thread
from typing import Any, Callable, ContextManager, Iterator

from cases import CLUSTER, LONG, NODES, Node, append, error_of, fork, frozen, join, play_all, run
from deadline import DEADLINE
from takeover_client import Wrong, expect, wait_for

HARD, SOFT, OTHER = NODES
OUTAGE_S = 3.5  # longer than an election, and shorter than a session
Call = Callable[[], Any]


# --- What the programs do. Each prepares its call, and returns it. ---------------


def write_in_place(f: Path) -> Call:
    fd = os.open(f, os.O_WRONLY)
    return lambda: os.pwrite(fd, b"M", 1)


def write_after_a_sibling(f: Path) -> Call:
    first, second = write_in_place(f), write_in_place(f)
    return lambda: [error_of(first), error_of(time.sleep, 0.5), second()]


def behind_a_chmod(prepare: Callable[[Path], Call]) -> Callable[[Path], Call]:
    """The chmod succeeds, and the call waits for the kernel's lock of the file until then."""
    def prepare_both(f: Path) -> Call:
        fd, call = os.open(f, os.O_WRONLY), prepare(f)

        def make_both() -> None:
            Thread(target=os.fchmod, args=(fd, 0o600)).start()
            time.sleep(0.5)
            call()

        return make_both

    return prepare_both


def start_program(f: Path) -> Call:
    """execve(2) closes the file, and whoever reads its /proc/PID/syscall meanwhile waits too.
    After a signal, it has the state of a thread that waits for a lock."""
    os.open(f, os.O_WRONLY)

    def start() -> None:
        child = os.fork()
        if child == 0:
            os.execv("/bin/true", ["true"])
        time.sleep(0.5)
        os.kill(child, signal.SIGKILL)
        os.waitpid(child, 0)

    return start


def write_under_lock(f: Path) -> Call:
    fd = os.open(f, os.O_WRONLY)
    fcntl.lockf(fd, fcntl.LOCK_EX, 1, 1)
    return lambda: os.pwrite(fd, b"M", 1)


def truncate_open_file(f: Path) -> Call:
    fd = os.open(f, os.O_WRONLY)
    return lambda: os.ftruncate(fd, 1)


def append_to_log(f: Path, flags: int = 0) -> Call:
    fd = os.open(f, os.O_WRONLY | os.O_APPEND | flags)
    return lambda: os.write(fd, b"M")


def append_to_journal(f: Path, is_shared: bool = False, own: bytes = b"") -> Call:
    fd = os.open(f, os.O_WRONLY | os.O_APPEND)
    os.fsync(fd)
    if is_shared:
        append(OTHER / f.relative_to(f.parents[2]), b"+")
        os.stat(f)
        os.write(fd, own)
    return lambda: os.write(fd, b"M")


def replace(f: Path) -> Call:
    f.with_name("next").write_text("mine")
    return lambda: f.with_name("next").rename(f)


def rewrite(f: Path, delay_s: float, data: bytes) -> None:
    """A truncation waits 0.1 s for its write."""
    fd = os.open(f, os.O_WRONLY | os.O_TRUNC)
    time.sleep(delay_s)
    if data:
        os.write(fd, data)
    os.close(fd)


def in_known_outage(call: Call) -> Call:
    def wait_and_call() -> None:
        wait_for("the outage is noticed", lambda: HARD.status("quorum") != "yes")
        call()

    return wait_and_call


def rewriting(delay_s: float, data: bytes) -> Callable[[Path], Call]:
    return lambda f: in_known_outage(lambda: rewrite(f, delay_s, data))


def write_with_backup(f: Path) -> Call:
    os.link(f, f.with_name("backup"))
    return write_in_place(f)


def extend(f: Path) -> None:
    append(f, b"new")


def switch(f: Path) -> None:
    f.with_name("theirs").write_text("new")
    f.with_name("theirs").rename(f)


@dataclass
class Program:
    prepare: Callable[[Path], Call]
    meanwhile: Callable[[Path], Any]
    error: str | None
    content: str


BY_DESCRIPTOR = {
    "write": Program(write_in_place, extend, "EIO", "oldnew"),
    "sibling": Program(write_after_a_sibling, extend, "EIO", "oldnew"),
    "ftruncate": Program(truncate_open_file, extend, "EIO", "oldnew"),
    "journal": Program(append_to_journal, extend, "EIO", "oldnew"),
    "dsync": Program(lambda f: append_to_log(f, os.O_DSYNC), extend, "EIO", "oldnew"),
}
BY_NAME = {
    "unlink": Program(lambda f: f.unlink, extend, "EIO", "oldnew"),
    "unlink-switched": Program(lambda f: f.unlink, switch, "EIO", "new"),
    "rename": Program(replace, extend, "EIO", "oldnew"),
    "rename-switched": Program(replace, switch, "EIO", "new"),
    "truncate": Program(lambda f: lambda: os.truncate(f, 1), extend, "EIO", "oldnew"),
}
QUEUED = {
    "queued-write": Program(behind_a_chmod(write_in_place), extend, "EIO", "oldnew"),
    "queued-ftruncate": Program(behind_a_chmod(truncate_open_file), extend, "EIO", "oldnew"),
}
BYSTANDERS = {
    "chmod": Program(write_in_place, lambda f: f.chmod(0o600), None, "oMd"),
    "execve": Program(start_program, extend, None, "oldnew"),
    "backup": Program(write_with_backup, lambda f: f.with_name("backup").unlink(), None, "oMd"),
    "neighbour": Program(replace, lambda f: f.with_name("g").touch(), None, "mine"),
    "lock": Program(write_under_lock, extend, None, "oMdnew"),
    "log": Program(append_to_log, extend, None, "oldnewM"),
    "shared": Program(lambda f: append_to_journal(f, True, b"-"), extend, None, "old+-newM"),
}
BYSTANDERS_OF_A_CUT = {
    # A daemon learns at its next append that a log is shared.
    "just-shared": Program(lambda f: append_to_journal(f, True), extend, None, "old+newM"),
    "echo": Program(rewriting(0, b"M"), extend, None, "M"),
    "slow-echo": Program(rewriting(1, b"M"), extend, "EIO", "oldnew"),
    "empty": Program(rewriting(0, b""), extend, None, ""),
    "empty-slowly": Program(rewriting(1, b""), extend, "EIO", "oldnew"),
}
# Before a cut is noticed, this open would succeed, and so precede the other node's change.
UNANSWERED = {
    "empty": Program(lambda f: lambda: rewrite(f, 0, b""), extend, None, ""),
    "first-block": Program(lambda f: lambda: rewrite(f, 0, bytes(8192)), extend, "EIO", "oldnew"),
}
NOTICED = {
    "first-block": Program(rewriting(0, bytes(8192)), extend, "EIO", "oldnew"),
    "late-unlink": Program(lambda f: in_known_outage(f.unlink), extend, "EIO", "oldnew"),
    "late-rename": Program(lambda f: in_known_outage(replace(f)), switch, "EIO", "new"),
}


class Running:
    """A process that makes its call whenever it is told to."""

    def __init__(self, node: Node, site: Path, program: Program) -> None:
        self.f, self.program = OTHER / site / "f", program
        self.f.parent.mkdir()
        self.f.write_text("old")
        self.pipe, theirs = Pipe()

        def serve() -> None:
            os.setsid()
            call = program.prepare(node / site / "f")
            theirs.send(None)
            while theirs.recv():
                theirs.send(error_of(call))

        self.pid = fork(serve)
        self.result()

    def call(self) -> None:
        self.pipe.send(True)

    def result(self) -> Any:
        if not self.pipe.poll(DEADLINE):
            raise Wrong(f"the program of {self.f} hangs")
        return self.pipe.recv()

    def expect(self, error: str | None) -> None:
        expect(f"the call on {self.f}", self.result(), error)

    def expect_content(self) -> None:
        expect(str(self.f), self.f.read_text(), self.program.content)


@contextmanager
def running(node: Node, directory: Path, programs: dict[str, Program]) -> Iterator[list[Running]]:
    OTHER.lead()
    started: list[Running] = []
    try:
        for name, program in programs.items():
            started.append(Running(node, directory / name, program))
        yield started
    finally:
        for p in started:
            os.kill(p.pid, signal.SIGKILL)
            os.waitpid(p.pid, 0)


# --- Outages ---------------------------------------------------------------------


@contextmanager
def cut(node: Node) -> Iterator[None]:
    link = "ip", "-n", os.environ["HUB"], "link", "set", f"to{node.name[1:]}"
    run(*link, "nomaster")
    try:
        yield
    finally:
        run(*link, "master", "hub")


def crash(node: Node) -> None:
    os.kill(node.daemon(), signal.SIGKILL)
    node.status("role")


@contextmanager
def cut_with_crash(node: Node) -> Iterator[None]:
    with cut(node):
        yield
        crash(node)


OUTAGES: dict[str, Callable[[Node], ContextManager[None]]] = {
    "cut": cut, "cut-and-crash": cut_with_crash,
    "freeze": lambda node: frozen(node.daemon()), "absence": Node.killed,
}


def call_and_overtake(programs: list[Running]) -> None:
    for p in programs:
        p.call()
    time.sleep(OUTAGE_S)
    for p in programs:
        p.program.meanwhile(p.f)


def await_commits(node: Node, directory: Path) -> None:
    """What the node has proposed so far is decided after this."""
    wait_for(f"{node} can write", lambda: error_of((node / directory / "last").touch) is None)


# --- Cases -----------------------------------------------------------------------


def overtaken_changes_fail(directory: Path, name: str) -> None:
    programs = BY_DESCRIPTOR | BY_NAME | QUEUED | BYSTANDERS
    programs |= NOTICED | BYSTANDERS_OF_A_CUT if "cut" in name else UNANSWERED
    with running(HARD, directory, programs) as started:
        with OUTAGES[name](HARD):
            call_and_overtake(started)
        for p in started:
            error = p.result()
            # A call by name may also be refused for what it has looked up in the outage.
            by_name = error == "ESTALE" and p.f.parent.name in BY_NAME | NOTICED
            expect(f"the call on {p.f}", "EIO" if by_name else error, p.program.error)
            p.expect_content()
        crash(HARD)
        for p in started[:len(BY_DESCRIPTOR)]:
            p.call()
            p.expect("EIO")
            p.expect_content()


def refusal_is_logged_once(directory: Path) -> None:
    with running(HARD, directory, {"write": BY_DESCRIPTOR["write"]}) as (p,):
        with cut(HARD):
            call_and_overtake([p])
        p.expect("EIO")
        p.call()
        p.expect("EIO")
        lines = [line for line in (CLUSTER / f"{HARD}.log").read_text().splitlines()
                 if line.endswith(f" path=/{directory}/write/f")]
        expect("the log", [f" pid={p.pid} process=python" in line for line in lines], [True])
        write_in_place(HARD / directory / "write/f")()
        expect("after a new open", p.f.read_text(), "oMdnew")


def idle_writer_of_another_program_goes_on(directory: Path) -> None:
    with running(HARD, directory, {"write": BY_DESCRIPTOR["write"]}) as (p,):
        own_write = write_in_place(HARD / directory / "write/f")
        with cut(HARD):
            call_and_overtake([p])
        p.expect("EIO")
        expect("its write", error_of(own_write), None)


def repetition_of_a_successful_write_is_new(directory: Path) -> None:
    """After a signal, the waiting write has the state of a thread that waits for a lock."""
    def prepare(f: Path) -> Call:
        signal.signal(signal.SIGUSR1, lambda *_: None)
        return write_in_place(f)

    def interrupt(_: Path) -> None:
        os.kill(p.pid, signal.SIGUSR1)
        time.sleep(1)  # the node looks for blocked threads four times a second

    with running(HARD, directory, {"write": Program(prepare, interrupt, None, "oMdnew")}) as (p,):
        with cut(HARD):
            call_and_overtake([p])
        p.expect(None)
        extend(p.f)
        p.call()
        p.expect(None)
        p.expect_content()


def own_changes_pass_after_the_journal_has_overflowed(directory: Path) -> None:
    def append_often(name: int) -> None:
        with open(OTHER / directory / str(name), "ab", buffering=0) as file:
            for _ in range(66_000 // 16):
                file.write(b"x")

    def write(offset: int) -> None:
        os.pwrite(fd, b"M", offset)

    OTHER.lead()
    fd = os.open(HARD / directory / "f", os.O_WRONLY | os.O_CREAT)
    with cut(HARD):
        writers = [fork(write, offset) for offset in range(3)]
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(append_often, range(16)))
    for pid in writers:
        join("a writer", pid)
    os.close(fd)


def change_of_a_killed_caller_never_lands(directory: Path) -> None:
    emptying = {"empty": Program(rewriting(0, b""), extend, None, "oldnew")}
    with running(HARD, directory, BY_DESCRIPTOR | BY_NAME | NOTICED | emptying) as started:
        with cut(HARD):
            call_and_overtake(started)
            for p in started:
                os.kill(p.pid, signal.SIGKILL)
        await_commits(HARD, directory)
        for p in started:
            p.expect_content()


def soft_change_neither_lands_nor_can_be_repeated(directory: Path) -> None:
    programs = BY_DESCRIPTOR | {"chmod": BYSTANDERS["chmod"]}
    with running(SOFT, directory, programs) as started:
        with cut(SOFT):
            call_and_overtake(started)
            for p in started:
                expect(f"{p.f} fails", p.result() in ("ETIMEDOUT", "EROFS"), True)
        await_commits(SOFT, directory)
        crash(SOFT)
        for p in started:
            p.call()
            p.expect(p.program.error)
            p.expect_content()


def change_of_leader_is_no_outage(directory: Path) -> None:
    def write_often(node: Node, offset: int) -> None:
        fd = os.open(node / directory / "f", os.O_WRONLY)
        while not stop.exists():
            os.pwrite(fd, b"x", offset)

    stop = CLUSTER / f"{directory}.stop"
    (OTHER / directory / "f").touch()
    pids = [fork(write_often, node, offset) for offset, node in enumerate((HARD, OTHER))]
    try:
        wait_for("both write", lambda: (OTHER / directory / "f").read_text() == "xx")
        for node in NODES:
            node.lead()
    finally:
        stop.touch()
    for pid in pids:
        join("a writer", pid)


def hidden_change_fails_after_a_long_catching_up(directory: Path) -> None:
    """The daemon cannot see the call, which goes on waiting for 15 s after the outage."""
    line = "ip", "netns", "exec", os.environ["HUB"], "tc", "qdisc"
    with running(HARD, directory, {"late-unlink": NOTICED["late-unlink"]}) as (p,):
        with cut(HARD):
            call_and_overtake([p])
            (OTHER / directory / "backlog").write_bytes(os.urandom(2_000_000))
            run(*line, "add", "dev", "to1", "root", "tbf", "rate", "1mbit", "burst", "4kb",
                "latency", "400ms")
        try:
            expect("the call is refused", p.result() in ("EIO", "ESTALE", "EBUSY"), True)
        finally:
            run(*line, "del", "dev", "to1", "root")
        p.expect_content()


if os.environ.get("IS_HIDDEN"):
    play_all([hidden_change_fails_after_a_long_catching_up])
play_all([
    refusal_is_logged_once, idle_writer_of_another_program_goes_on,
    repetition_of_a_successful_write_is_new,
    *[(overtaken_changes_fail, name) for name in OUTAGES],
    change_of_a_killed_caller_never_lands, soft_change_neither_lands_nor_can_be_repeated,
    change_of_leader_is_no_outage, *[own_changes_pass_after_the_journal_has_overflowed] * LONG,
])
