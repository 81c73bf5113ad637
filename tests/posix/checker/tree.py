# SPDX-License-Identifier: Apache-2.0
"""Puts the events of the names and of the files into one search.

On a local disk, each object could be judged alone (Herlihy and Wing, "Linearizability", 1990,
section 3.1). That misses two faults here. The old copy of a node must be one earlier state of the
whole tree. And a change whose outcome is unknown may land only where its path has led.
"""
from typing import NamedTuple, Optional

from history import Call, History, settled
from model import File
from names import UNKNOWN, Directory
from order import Event


class Tree(NamedTuple):
    directory: Directory
    files: tuple[File, ...]
    reached: frozenset[tuple[Call, int]] = frozenset()  # where the paths of opens led before


class TreeModel:
    def __init__(self, history: History, names: list[Event[Directory]],
                 files: dict[int, list[Event[File]]]) -> None:
        self.inodes = list(files)
        # The open of each change whose outcome is unknown. names.py has the successful ones.
        self.openings = {e.call: history.opens.get(e.call.description, e.call)
                         for events in files.values() for e in events if e.call.error}
        self.first = Tree(Directory(), (File(),) * len(files))
        self.events = [self.of_name(event) for event in names] + [
            self.of_file(event, inode) for inode, events in files.items() for event in events]

    def of_name(self, event: Event[Directory]) -> Event[Tree]:
        begun = {opening for opening in self.openings.values()
                 if event.call.verb in ("unlink", "rename") and not event.is_read
                 and opening.begin <= settled(event.call)}

        def apply(tree: Tree) -> Optional[Tree]:
            directory = event.apply(tree.directory)
            return directory and Tree(directory, tree.files, tree.reached | {
                (opening, tree.directory.leads_to(opening)) for opening in begun})

        return event.with_effect(apply)

    def of_file(self, event: Event[File], inode: int) -> Event[Tree]:
        i, opening = self.inodes.index(inode), self.openings.get(event.call)

        def apply(tree: Tree) -> Optional[Tree]:
            if opening and not any(n == tree.directory.leads_to(opening)
                                   or (opening, n) in tree.reached for n in (inode, UNKNOWN)):
                return None
            file = event.apply(tree.files[i])
            return file and tree._replace(files=(*tree.files[:i], file, *tree.files[i + 1:]))

        return event.with_effect(apply)
