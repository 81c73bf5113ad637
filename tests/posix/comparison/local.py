# SPDX-License-Identifier: Apache-2.0
"""Plays steps in a local directory, and records their results and the state around each."""
import os
import shutil
import sys
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import tree
from draw import DIRECTORIES, FILES
from process import started
from sources import Source, Sources
from story import READS, Result, Step


class State(NamedTuple):
    tree: tree.Tree
    routes: dict[str, list[tuple[int, ...]]]  # by path: inode and permissions of each name on it
    inodes: dict[str, int]  # by name in the tree
    owners: dict[int, tuple[int, int]]  # by inode, also if that is deleted

    def inode(self, path: str) -> int:
        return self.routes[path][-1][0] if self.routes[path] else 0


class Outcome(NamedTuple):
    result: Result
    before: State
    after: State
    source: Source | None  # of a read or a pread

    def touched(self, step: Step) -> set[str]:
        """Return the names of the files that the step has changed, or that its paths lead to."""
        inodes = {self.before.inode(path) for path in self.before.routes if step.names(path)}
        return (tree.differing(self.before.tree, self.after.tree)
                | {name for name, inode in self.before.inodes.items() if inode in inodes})


def acl_of(path: Path) -> int:
    with suppress(OSError):
        return hash(os.getxattr(path, "system.posix_acl_access", follow_symlinks=False))
    return 0


def observe(top: Path, pins: dict[int, int]) -> State:
    """Each inode is kept open in `pins`, because ext4 would give its number to the next file."""
    def route(path: str, links_left: int = 3) -> list[tuple[int, ...]]:
        parent = os.path.dirname(path)
        names = route(parent, links_left) if parent else []
        with suppress(OSError):
            status = os.lstat(f"{top}/{path}")
            if status.st_ino not in pins:
                pins[status.st_ino] = os.open(top / path, os.O_PATH | os.O_NOFOLLOW)
            names.append((status.st_ino, status.st_mode, status.st_uid, status.st_gid,
                          acl_of(top / path)))
            if links_left:
                names += route(os.path.join(parent, os.readlink(f"{top}/{path}")), links_left - 1)
        return names

    files = tree.read(top)
    routes = {path: route(path) for path in FILES + DIRECTORIES}
    return State(files, routes, {name: os.lstat(f"{top}/{name}").st_ino for name in files},
                 {each.st_ino: (each.st_uid, each.st_gid) for each in map(os.fstat, pins.values())})


def play(steps: list[Step]) -> tuple[dict[Step, Outcome], tree.Tree]:
    top = Path(sys.argv[1], str(os.getpid()))
    tree.create(top)
    outcomes = {}
    pins: dict[int, int] = {}
    sources = Sources()
    with started(steps, lambda _: top) as processes:
        state = observe(top, pins)
        for step in steps:
            source = sources.look(processes[step.process], step)
            result = Result() if step.verb == "pause" else processes[step.process].run(step)
            before, state = state, state if step.verb in READS else observe(top, pins)
            outcomes[step] = Outcome(result, before, state, source)
    for fd in pins.values():
        os.close(fd)
    shutil.rmtree(top)
    return outcomes, state.tree
