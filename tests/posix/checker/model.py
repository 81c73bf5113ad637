# SPDX-License-Identifier: Apache-2.0
"""What calls do on a local disk, as events of order.py.

The directory, each file and each database are judged apart, because a history is linearizable if
those of all its objects are (Herlihy and Wing, "Linearizability", 1990, section 3.1).
"""
from dataclasses import replace
from typing import Callable, Iterator, NamedTuple, Optional

from excuses import Excuses
from history import CHANGES, NEVER, Call, settled
from order import Event
from plan import FILES

UNKNOWN = -1  # the inode of a file whose creator has not seen it
DEFERRAL_SECONDS = 0.09  # a little less than a truncation waits for its write


class Directory(NamedTuple):
    inodes: tuple[int, ...] = (0,) * len(FILES)  # of each name
    known: frozenset[int] = frozenset()


class File(NamedTuple):
    cells: bytes = b""
    emptied: frozenset[int] = frozenset()  # by these opens


def named(state: Directory, name: int, inode: int) -> Directory:
    return Directory(state.inodes[:name] + (inode,) + state.inodes[name + 1:],
                     state.known | {inode} if inode > 0 else state.known)


def look_up(state: Directory, name: int, inode: int, may_create: bool) -> Optional[Directory]:
    if state.inodes[name] == inode:
        return state
    is_new = state.inodes[name] == UNKNOWN or (may_create and state.inodes[name] == 0)
    return named(state, name, inode) if is_new and inode not in state.known else None


def move(state: Directory, names: list[int]) -> Optional[Directory]:
    """Rename, or with one name unlink."""
    inode = state.inodes[names[0]]
    state = named(state, names[0], 0)
    return None if inode == 0 else named(state, names[1], inode) if names[1:] else state


def change(call: Call) -> tuple[float, float]:
    return call.begin, settled(call)


def name_events(call: Call, excuses: Excuses) -> Iterator[Event[Directory]]:
    names = [FILES.index(word) for word in call.words[1:] if word in FILES]
    name, creates = names[0], "creat" in call.flags
    if call.error in ("ENOENT", "EEXIST"):
        exists = call.error == "EEXIST"
        is_possible = (creates and "excl" in call.flags) if exists else not creates
        yield Event(call, excuses.earliest_view(call), call.end, lambda s: s if is_possible
                    and (s.inodes[name] != 0) == exists else None, is_read=True)
    elif call.is_refused:
        return
    elif call.verb in ("unlink", "rename"):
        yield Event(call, *change(call), lambda s: move(s, names), is_optional=bool(call.error))
    elif call.error:
        if creates:
            yield Event(call, *change(call), lambda s: None if s.inodes[name]
                        else named(s, name, UNKNOWN), is_optional=True)
    elif creates and "excl" in call.flags:
        yield Event(call, *change(call), lambda s: None if s.inodes[name]
                    else look_up(s, name, call.inode, True))
    else:
        inode = call.inode or call.result[0]
        yield Event(call, excuses.earliest_view(call), call.end,
                    lambda s: look_up(s, name, inode, creates))


def resized(cells: bytes, count: int) -> bytes:
    return cells[:count].ljust(count, b"\0")


def changed(cells: bytes, call: Call, appends: bool) -> bytes:
    if call.verb == "store":  # A store beyond the end is dropped.
        return (cells[:call.cell] + bytes([call.value]) + cells[call.cell + 1:])[:len(cells)]
    if call.verb == "write":
        at, count = len(cells) if appends else int(call.words[2]), int(call.words[3])
        return resized(cells, at) + bytes([call.value]) * count + cells[at + count:]
    count = int(call.words[2])
    return resized(cells, count if call.verb == "truncate" else max(count, len(cells)))


def reading(call: Call, begin: float, sees: Callable[[bytes], bool]) -> Event[File]:
    return Event(call, begin, call.end, lambda s: s if sees(s.cells) else None, is_read=True)


class FileModel:
    def __init__(self, inode: int, excuses: Excuses) -> None:
        self.inode, self.excuses, self.history = inode, excuses, excuses.history
        self.stores = self.history.where("store", inode=inode, error="")
        self.emptyings = [c for c in self.history.where("open", inode=inode) if "trunc" in c.flags]

    def events(self) -> Iterator[Event[File]]:
        names = self.history.names_of(self.inode)
        for call in self.history.calls:
            if call in self.emptyings:
                yield from self.emptying(call)
            elif "trunc" in call.flags and call.error:
                if not call.is_refused and call.words[2] in names:
                    yield Event(call, self.excuses.earliest_view(call), NEVER,
                                lambda s: File(b"", s.emptied), is_optional=True)
            elif call.verb == "stat" and not call.error and call.result[0] == self.inode:
                yield from self.read(call)
            elif call.inode != self.inode or call.is_refused:
                continue
            elif call.verb in ("write", "truncate", "allocate", "store"):
                yield self.change(call)
            elif call.verb in ("read", "fstat", "map", "load") and not call.error:
                yield from self.read(call)

    def emptying(self, opening: Call) -> Iterator[Event[File]]:
        writes = [write for write in self.excuses.first_write(opening) if not write.is_refused]
        if not self.is_echo(opening, writes):
            is_optional = self.excuses.grant("one step", writes)
            # Even an old copy has the changes that its node has confirmed.
            own = self.history.where(*CHANGES, node=opening.node, inode=self.inode, error="")
            end = writes[-1].end if writes and self.excuses.is_overtaken(opening) else opening.end
            yield Event(opening, self.excuses.earliest_view(opening), end,
                        lambda s: File(b"", s.emptied | {opening.number}),
                        is_optional=is_optional or self.excuses.may_not_empty(opening),
                        after=tuple(call for call in own if call.end < opening.begin))

    def is_echo(self, opening: Call, writes: list[Call]) -> bool:
        """Did the write follow so soon and so undisturbed that both must be one step?"""
        if not writes or writes[0].error or writes[0].end > opening.begin + DEFERRAL_SECONDS:
            return False
        between = [c for c in self.history.where(node=opening.node)
                   if c.end > opening.begin and c.begin < writes[0].end
                   and c not in (opening, writes[0])]
        return all(c.process is opening.process and c.description == opening.number
                   for c in between) and [c.verb for c in between] in ([], ["dup", "close"]) and (
            not self.history.during("outage", opening.begin, writes[0].end)
            and all(c.node != opening.node for c in self.stores)
            and all(c is opening or c.node != opening.node or c.begin > writes[0].end
                    or self.excuses.deferred_until(c) < opening.begin for c in self.emptyings))

    def earlier_stores(self, call: Call, cells: range) -> tuple[Call, ...]:
        """A node sees its own stores at once."""
        return tuple(store for store in self.stores if store.node == call.node
                     and store.end < call.begin and store.cell in cells
                     and not self.excuses.write_back_can_fail(store))

    def change(self, call: Call) -> Event[File]:
        opening = self.history.opens[call.description]
        appends = "append" in opening.flags
        may_empty = (opening in self.emptyings and call in self.excuses.first_write(opening)
                     and not self.excuses.is_overtaken(opening))

        def apply(state: File) -> File:
            if may_empty and opening.number not in state.emptied:
                state = File(b"", state.emptied | {opening.number})
            return File(changed(state.cells, call, appends), state.emptied)

        if call.verb == "store":
            self.excuses.grant("late store")
            return Event(call, call.begin, self.excuses.lands_until(call), apply,
                         is_optional=bool(call.error) or self.excuses.may_lose_store(call)
                         or self.excuses.may_miss_extension(call),
                         after=self.earlier_stores(call, range(call.cell, call.cell + 1)))
        first = int(call.words[2])
        cells = range(first, first + int(call.words[3])) if call.verb == "write" else range(0)
        return Event(call, *change(call), apply, is_optional=bool(call.error),
                     after=() if appends else self.earlier_stores(call, cells))

    def read(self, call: Call) -> Iterator[Event[File]]:
        begin = self.excuses.earliest_view(call)
        if call.verb == "load":
            locks = [c.begin for c in self.history.where("lock", process=call.process, error="")
                     if c.inode == self.inode and c.words[3] != "un" and c.end < call.begin]
            if self.excuses.grant("lagging map", not locks) or any(
                    s.node == call.node and s.cell == call.cell for s in self.stores):
                return
            begin = min(begin, max(locks))
        if self.excuses.grant("deferred", any(
                (c.node != call.node or call.verb == "load") and c.begin <= call.end
                and begin <= self.excuses.deferred_until(c) for c in self.emptyings
                if not self.is_echo(c, self.excuses.first_write(c)))):
            return
        if call.verb == "read":
            event = reading(call, begin, lambda cells: cells == bytes(call.result))
            yield replace(event, after=self.earlier_stores(call, range(len(call.result))))
        elif call.verb == "load":
            value: int = call.result
            yield reading(call, begin, lambda cells: resized(cells, call.cell + 1)[-1] == value)
        else:
            size: float = call.result[1] if call.verb == "stat" else call.result
            yield reading(call, begin, lambda cells: len(cells) == size)


def database_event(call: Call, excuses: Excuses) -> Event[File]:
    if call.verb == "query":
        return reading(call, excuses.earliest_view(call), lambda c: c == bytes(call.result))
    return Event(call, *change(call), lambda s: File(s.cells + bytes([call.value])),
                 is_optional=bool(call.error))
