# SPDX-License-Identifier: Apache-2.0
"""The load of soak.sh: the mixed load of the benchmark, checked against a model.

usage: checked_load.py SOURCE WORK TREE...

Each TREE is the same directory on another node, and begins as a copy of SOURCE. The load runs
until the file WORK/stop exists. It keeps three counts in WORK/progress: operations, changes
that failed, and stale reads. It exits with 1 as soon as a node differs from the model.

The changes go to the nodes in turn. All nodes read a file before and after each change of it,
and a node that is down does so when it is back. Each operation also checks one more file, so
that all of them are read again and again. The model holds only the present content of the
tree, so it does not grow.
"""
import errno
import os
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import cycle
from pathlib import Path

from wear_load import PER_SECOND, Files, mixed

# The errors that docs/guarantees.md allows while a node or the leader is away.
OUTAGE = {errno.EROFS, errno.EAGAIN, errno.ETIMEDOUT, errno.ENOTCONN, errno.ECONNABORTED}
State = dict[str, bytes | None]  # the content of some files; None if one does not exist


class Outage(Exception):
    """The node could not serve a call."""


def describe(content: bytes | None) -> str:
    if content is None:
        return "no file"
    return f"{len(content)} bytes ({content[:4].hex()}...{content[-4:].hex()})"


class Node:
    def __init__(self, tree: str) -> None:
        self.path = Path(tree)
        self.name = self.path.parent.name
        self.unchecked: set[str] = set()

    @contextmanager
    def tree(self) -> Iterator[Path]:
        """A restart unmounts the tree for a moment. Through a descriptor, its files then give
        an error, and do not seem to be lost."""
        try:
            try:
                fd = os.open(self.path, os.O_PATH)
            except FileNotFoundError:
                raise Outage from None
            try:
                yield Path(f"/proc/self/fd/{fd}")
            finally:
                os.close(fd)
        except OSError as error:
            if error.errno in OUTAGE:
                raise Outage from None
            sys.exit(f"FAILED: {self.name}: {error}")

    def read(self, name: str) -> bytes | None:
        with self.tree() as tree:
            try:
                return (tree / name).read_bytes()
            except FileNotFoundError:
                return None

    def settled(self, names: list[str]) -> State:
        """Wait until the node has made a change, and then read. By then it has applied all
        earlier changes, and its own failed ones have landed or never will (kv/propose.h).
        soak.sh notices if this takes for ever."""
        while True:
            try:
                with self.tree() as tree:
                    os.utime(tree, ns=(0, time.time_ns()))
                return {name: self.read(name) for name in names}
            except Outage:
                time.sleep(0.1)  # between two looks


class CheckedFiles(Files):
    def __init__(self, source: str, trees: list[str]) -> None:
        super().__init__(source)
        self.model = {str(path.relative_to(source)): path.read_bytes()
                      for path in self.top.rglob("*") if path.is_file()}
        self.nodes = [Node(tree) for tree in trees]
        self.turns = cycle(self.nodes)
        self.failed = self.stale = 0

    def compare(self, node: Node, found: State) -> None:
        for name, content in found.items():
            if content != self.model.get(name):
                sys.exit(f"FAILED: {node.name} has {describe(content)} at {name}, "
                         f"but must have {describe(self.model.get(name))}")

    def check(self, *names: str) -> None:
        for node in self.nodes:
            node.unchecked.update(names)
            try:
                for name in list(node.unchecked):
                    # A read may be old in an outage or on an overloaded machine.
                    if node.read(name) != self.model.get(name):
                        self.stale += 1
                        self.compare(node, node.settled([name]))
                    node.unchecked.remove(name)
            except Outage:
                pass

    def check_all(self) -> None:
        for node in self.nodes:
            self.compare(node, node.settled([*self.model, *node.unchecked]))
            for path in node.path.rglob("*"):
                if path.is_file() and str(path.relative_to(node.path)) not in self.model:
                    sys.exit(f"FAILED: {path} must not exist")

    def record(self, state: State) -> None:
        for name, content in state.items():
            if content is None:
                self.model.pop(name, None)
            else:
                self.model[name] = content

    def change(self, call: Callable[[Path], object], after: State,
               halfway: State | None = None) -> None:
        """A call that failed may have been done or not, or have stopped halfway. Unless it was
        done, the next node repeats it, because the load builds on it."""
        while True:
            self.check(*after)
            node = next(self.turns)
            if node.unchecked:  # It is down.
                continue
            try:
                with node.tree() as tree:
                    call(tree)
                break
            except Outage:
                self.failed += 1
            found = node.settled(list(after))
            if found == after:
                break
            if found == halfway:
                self.record(found)
            self.compare(node, found)
        self.record(after)
        self.check(*after)

    def write(self, name: str, size: int, mode: str = "wb") -> None:
        data = os.urandom(size)

        def call(tree: Path) -> None:
            is_begun = mode == "xb" and name in self.model
            with open(tree / name, "wb" if is_begun else mode) as file:
                file.write(data)

        if mode == "ab":
            self.change(call, {name: self.model[name] + data})
        else:
            self.change(call, {name: data}, halfway={name: b""})

    def rename(self, name: str, new_name: str) -> None:
        self.change(lambda tree: (tree / name).rename(tree / new_name),
                    {name: None, new_name: self.model[name]})

    def remove(self, name: str) -> None:
        self.change(lambda tree: (tree / name).unlink(), {name: None})

    def read(self, name: str) -> bytes:
        self.check(name)
        return self.model[name]

    def all_names(self) -> Iterator[str]:
        while True:
            yield from list(self.model)


def main(source: str, work: Path, trees: list[str]) -> None:
    files = CheckedFiles(source, trees)
    files.check_all()
    due = time.monotonic()
    for done, (_, name) in enumerate(zip(mixed(files), files.all_names()), 1):
        files.check(name)
        if done % 10 == 0:
            (work / "progress.new").write_text(f"{done} {files.failed} {files.stale}\n")
            (work / "progress.new").rename(work / "progress")
            if (work / "stop").exists():
                break
        # A delay is made up for, but no more than a second of it, so that the load is steady.
        due = max(due + 1 / PER_SECOND["mixed"], time.monotonic() - 1)
        time.sleep(max(0, due - time.monotonic()))
    files.check_all()


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    main(sys.argv[1], Path(sys.argv[2]), sys.argv[3:])
