# SPDX-License-Identifier: Apache-2.0
"""What calls do to the content of a file or a database, as events of order.py."""
from typing import Iterator, NamedTuple, Optional

from excuses import Excuses
from history import FILE_CHANGES, NEVER, Call, settled
from order import Event
from truncations import DEFERRAL_SECONDS, Truncation

# For each truncation that may not be committed yet, the content without it. The oldest is first.
Pending = tuple[tuple[Truncation, bytes], ...]


class File(NamedTuple):
    cells: bytes = b""
    emptied: frozenset[Truncation] = frozenset()
    pending: Pending = ()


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


def shows(call: Call, cells: bytes) -> bool:
    if call.verb in ("read", "query"):
        return cells == bytes(call.result)
    if call.verb == "load":
        return bool(resized(cells, call.cell + 1)[-1] == call.result)
    return bool(len(cells) == (call.result[1] if call.verb == "stat" else call.result))


class FileModel:
    def __init__(self, inode: int, excuses: Excuses) -> None:
        self.inode, self.excuses, self.history = inode, excuses, excuses.history
        self.stores = self.history.where("store", inode=inode, error="")
        self.truncations = [t for t in excuses.truncations.values() if t.opening.inode == inode]

    def events(self) -> Iterator[Event[File]]:
        names = self.history.names_of(self.inode)
        for call in self.history.calls:
            if "trunc" in call.flags and call.inode == self.inode:
                yield from self.emptying(self.excuses.truncations[call.number])
            elif "trunc" in call.flags and call.error:
                if not call.is_refused and call.words[2] in names:
                    yield Event(call, call.begin, NEVER, lambda s: File(b"", s.emptied),
                                is_optional=self.excuses.grant("unknown"))
            elif call.verb == "stat" and not call.error and call.result[0] == self.inode:
                yield from self.read(call)
            elif call.inode != self.inode or call.is_refused:
                continue
            elif call.verb in ("write", "truncate", "allocate", "store"):
                yield self.change(call)
            elif call.verb in ("read", "fstat", "map", "load") and not call.error:
                yield from self.read(call)

    def emptying(self, truncation: Truncation) -> Iterator[Event[File]]:
        opening, grant = truncation.opening, self.excuses.grant

        def apply(state: File) -> File:
            pending = tuple(p for p in state.pending if opening.begin <= p[0].pending_until)
            return File(b"", state.emptied | {truncation}, (*pending, (truncation, state.cells)))

        if (not self.is_echo(opening, truncation.carriers)
                or grant("undeferred", truncation.may_be_undeferred())):
            yield Event(opening, opening.begin, opening.end, apply, after=(opening,),
                        is_optional=grant("not emptied", truncation.may_fail())
                        or grant("one step", truncation.carriers))

    def is_echo(self, opening: Call, writes: list[Call]) -> bool:
        """Did the write follow so soon and so undisturbed that both must be one step?"""
        if not writes or writes[0].error or writes[0].end > opening.begin + 0.9 * DEFERRAL_SECONDS:
            return False
        between = [c for c in self.history.where(node=opening.node)
                   if c.end > opening.begin and c.begin < writes[0].end
                   and c not in (opening, writes[0])]
        return all(c.caller == opening.caller and c.description == opening.number
                   for c in between) and [c.verb for c in between] in ([], ["dup", "close"]) and (
            not self.history.during("outage", opening.begin, writes[0].end)
            and all(c.node != opening.node for c in self.stores)
            and all(t.opening is opening or t.opening.node != opening.node
                    or t.opening.begin > writes[0].end or t.awaited_until < opening.begin
                    for t in self.truncations))

    def earlier_stores(self, call: Call, cells: range) -> tuple[Call, ...]:
        """A node sees its own stores at once."""
        return tuple(store for store in self.stores if store.node == call.node
                     and store.end < call.begin and store.cell in cells
                     and not self.excuses.write_back_can_fail(store))

    def change(self, call: Call) -> Event[File]:
        appends = "append" in self.history.opens[call.description].flags
        carried = {t for t in self.truncations if call in t.carriers}
        retried = {t for t in self.truncations if t.is_retried_by(call)}
        passed = {t for t in self.truncations
                  if call.begin <= t.pending_until and not t.is_committed_by(call)}

        def apply(state: File) -> Optional[File]:
            if retried - state.emptied:
                return None
            if carried - state.emptied:
                state = File(b"", state.emptied | carried)
            return File(changed(state.cells, call, appends), state.emptied, tuple(
                (t, changed(cells, call, appends)) for t, cells in state.pending if t in passed))

        if call.verb == "store":
            self.excuses.grant("late store")
            return Event(call, call.begin, self.excuses.lands_until(call), apply,
                         is_optional=bool(call.error) or self.excuses.may_lose_store(call)
                         or self.excuses.may_miss_extension(call),
                         after=self.earlier_stores(call, range(call.cell, call.cell + 1)))
        first = int(call.words[2])
        cells = range(first, first + int(call.words[3])) if call.verb == "write" else range(0)
        return Event(call, call.begin, settled(call), apply,
                     is_optional=self.excuses.grant("unknown", call.error),
                     after=() if appends else self.earlier_stores(call, cells))

    def read(self, call: Call) -> Iterator[Event[File]]:
        begin = self.excuses.earliest_view(call)
        if call.verb == "load":
            begin = (self.excuses.locks.refreshed(call)
                     if self.excuses.may_lack_turn(call, call.end) else call.begin)
            if self.excuses.grant("lagging map", not begin) or any(
                    s.node == call.node and s.cell == call.cell and s.begin <= call.end
                    and not self.excuses.has_landed(s, begin) for s in self.stores):
                return
        is_old = self.excuses.may_be_old(call) or call.verb == "load"
        missed = {t for t in self.truncations
                  if t.opening.begin <= call.end and begin <= t.pending_until
                  and (t.opening.node != call.node or t.is_refused or is_old)}
        awaited = {t for t in self.truncations if t.is_awaited_by(call) and not is_old}
        is_early = shows(call, b"") and any(t.shows_empty_early(call) for t in self.truncations)
        self.excuses.grant("deferred", missed)

        def apply(state: File) -> Optional[File]:
            """A read that sees a truncation proves that it is committed."""
            for i, (truncation, cells) in enumerate(state.pending):
                if truncation in missed and shows(call, cells):
                    return state._replace(pending=state.pending[i:])
            is_right = shows(call, state.cells) and awaited <= state.emptied
            return state._replace(pending=()) if is_right else None

        stores = self.earlier_stores(call, range(len(call.result))) if call.verb == "read" else ()
        if not self.excuses.grant("early size", is_early):
            yield Event(call, begin, call.end, apply, is_read=True,
                        after=(call, *stores, *self.excuses.seen_before(call)))
        # What a program overwrites must have been what it has read, at some time since then.
        if (is_old and not is_early and call.verb == "read" and not self.stores
                and (destroyer := self.excuses.destroyer_of(call))):
            yield Event(destroyer, call.begin, destroyer.end, apply, is_read=True)

    def is_undisturbed(self, store: Call, read: Call) -> bool:
        """Did the store go into a current page, and land with no other change until the read?"""
        excuses = self.excuses
        changes = [(c, excuses.lands_until(c) if c.node != store.node else settled(c))
                   for c in self.history.where(*FILE_CHANGES, "store", inode=self.inode)
                   if c is not store and (c.verb != "store" or c.cell == store.cell)]
        changes += [(t.opening, t.awaited_until) for t in self.truncations]
        current = max(excuses.locks.refreshed(store), min(
            excuses.earliest_view(c) for c in self.history.where("open", node=store.node,
                                                                 inode=self.inode)))
        return excuses.has_landed(store, excuses.earliest_view(read)) and not any(
            c.begin <= read.end and (store.begin if c.node == store.node else current) <= end
            for c, end in changes)

    def torn_records(self) -> list[Call]:
        """Return the stores of whole records of which a read has got only a part."""
        return [store for store in self.stores if "whole" in store.words and any(
            read.result[store.cell:store.cell + 1] == [store.value]
            and store.cell not in read.records and self.is_undisturbed(store, read)
            for read in self.history.where("read", inode=self.inode, error=""))]


def database_event(call: Call, excuses: Excuses) -> Event[File]:
    if call.verb == "query":
        return Event(call, excuses.earliest_view(call), call.end,
                     lambda s: s if shows(call, s.cells) else None, is_read=True)
    return Event(call, call.begin, settled(call), lambda s: File(s.cells + bytes([call.value])),
                 is_optional=bool(call.error))
