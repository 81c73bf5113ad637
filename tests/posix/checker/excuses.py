# SPDX-License-Identifier: Apache-2.0
"""Everything that a local disk would not do and a mount may, with the words of raftfs(7).

tests/check/checker_verdict.sh checks that the manual has these words.
"""
from collections import Counter
from typing import Iterator

from history import CHANGES, NEVER, Call, History, Reference, overlap, settled
from locks import Holding, Locks
from nodes import TIMEOUT_SECONDS

EXCUSES = {
    "old read": "it answers all reads immediately from its own copy, which may be stale",
    "one step": "The truncation is committed together with the first write.",
    "deferred": "If no write follows within 0.1 s, the truncation is committed on its own",
    "not emptied": "If that write fails, closing the descriptor does not empty the file.",
    "overtaken": "retries the truncation, unless this node has changed the file in between",
    "late store": "Stores into a shared map are durable after msync, fsync or an unlock",
    "lagging map": "A change made on another node appears in a map after a few milliseconds",
    "soft": "A mount is soft by default: a call that cannot be served in time fails.",
    "full": "A change that does not fit fails with ENOSPC and has no effect",
    "lost lock": "A process that has lost a lock gets EIO for every change in the tree",
    "bystander": "so other programs on the node that map such a file get SIGBUS during this time",
    "freed lock": "write-backs of dirty pages are refused in files that another node has changed",
    "heir": "children have inherited from any process of the same program that has since exited",
    "given up": "The node was repaired or replaced, a write-back failed, or a configuration reload",
    "late close": "The kernel reports the last close of a file asynchronously",
    "late unlock": "Without a quorum an unlock succeeds, and takes effect when the quorum is back.",
    "write-back": "In that case msync and fsync fail with EIO.",
    "deleted": "a deleted file that is still open then returns ESTALE",
    "one node": "Until that node closes the database, other nodes are refused",
}
WAITS = ("ETIMEDOUT", "EROFS", "ENOMEM")
MAP_CALLS = ("store", "load")


class Excuses:
    def __init__(self, history: History, locks: Locks) -> None:
        self.history, self.locks = history, locks
        self.used: Counter[str] = Counter()

    def grant(self, name: str, applies: object = True) -> bool:
        assert name in EXCUSES
        self.used[name] += bool(applies)
        return bool(applies)

    def earliest_view(self, call: Call) -> float:
        """Return the earliest time whose state the call may see."""
        if not self.grant("old read", self.history.during("old", call.begin, call.end, call.node)):
            return call.begin
        own = self.history.where(*CHANGES, node=call.node, error="")
        return max((change.begin for change in own if change.end < call.begin), default=0)

    def is_soft_outage(self, begin: float, end: float) -> bool:
        return not self.history.is_hard and bool(self.history.during("outage", begin, end))

    # Truncations by O_TRUNC

    def first_write(self, opening: Call) -> list[Call]:
        """Return the writes that can be one step with the open. Only failed ones come before."""
        writes: list[Call] = []
        for write in self.history.where("write", description=opening.number):
            if all(earlier.error or earlier.end > write.begin for earlier in writes):
                writes.append(write)
        return writes

    def is_overtaken(self, opening: Call) -> bool:
        """Did this node change the file between a failed first write and the next one?"""
        writes = self.first_write(opening)
        return self.grant("overtaken", len(writes) > 1 and any(
            c.description != opening.number and c.begin < writes[-1].end
            and writes[0].begin < self.lands_until(c)
            for c in self.history.where("write", "truncate", "allocate", "store",
                                        node=opening.node, inode=opening.inode)))

    def deferred_until(self, opening: Call) -> float:
        """Return the time from which other nodes must see the truncation."""
        history = self.history
        ends = [call.end for call in history.where("write", "truncate", "allocate", "fsync",
                                                   description=opening.number, error="")]
        closes = [r.ended for r in history.descriptors(opening.number)
                  if r.process is opening.process]
        if closes and not any(call.error for call in closes):
            last = max(closes, key=lambda call: call.end)
            if not (last.is_last and history.during("outage", opening.begin, last.end)):
                ends.append(last.end)
        return min(ends + [history.quiet, max(opening.end, self.locks.deadline(opening))])

    def may_not_empty(self, opening: Call) -> bool:
        """Has the descriptor or health told that the truncation may have failed?"""
        until = self.deferred_until(opening)
        failed = [call for call in self.history.where(description=opening.number)
                  if call.error and call.verb in ("write", "truncate", "allocate", "fsync", "close")
                  and (call.begin < until or self.locks.deadline(opening) <= until)
                  and (call.error != "KILLED" or call.verb == "write")]
        return self.grant("not emptied", failed or self.history.is_named_by_health(opening.node,
                                                                                   opening.inode))

    def truncation_can_fail(self, call: Call) -> bool:
        opening = self.history.opens.get(call.description)
        if not opening or "trunc" not in opening.flags:
            return False
        until = min(self.deferred_until(opening), call.end)
        others = [c for c in self.history.where("write", "truncate", "allocate", "store",
                                                inode=call.inode)
                  if c.node != call.node or c.verb == "store"]
        if self.may_have_lost_lock(opening, opening.begin, until):
            return True
        return self.is_soft_outage(opening.begin, until) or any(
            c.begin <= until and self.earliest_view(opening) <= self.lands_until(c) for c in others)

    # Stores into maps

    def sync_of(self, store: Call) -> Iterator[Call]:
        """Yield the later calls of its process that write the store back or report its loss."""
        for call in self.history.where(process=store.process, inode=store.inode):
            if call.begin > store.begin and (
                    call.verb == "fsync" or (call.verb == "msync" and self.is_same_map(store, call))
                    or (call.verb in ("close", *MAP_CALLS) and call.error not in ("", "KILLED"))):
                yield call

    def map_of(self, call: Call) -> Call:
        maps = [r.origin for r in self.history.references if r.kind == "unmap"
                and r.process is call.process and r.origin.words[1] == call.words[1]
                and r.made.begin < call.begin]
        return max(maps, key=lambda origin: origin.begin)

    def is_same_map(self, one: Call, other: Call) -> bool:
        return self.map_of(one) is self.map_of(other)

    def lands_until(self, call: Call) -> float:
        if call.verb != "store":
            return settled(call)
        sync = next(self.sync_of(call), None)
        return sync.end if sync and not sync.error else self.history.quiet

    def was_told_before(self, sync: Call, begin: float) -> bool:
        """As on a local disk, only one of those who share an open file gets the error."""
        return any(call.error not in ("", "KILLED") and begin <= call.end and call.begin <= sync.end
                   for call in self.history.where("msync", "fsync", description=sync.description))

    def may_lose_store(self, store: Call) -> bool:
        """Was its loss told?"""
        sync = next(self.sync_of(store), None)
        if sync and sync.error != "KILLED":
            return bool(sync.error) or self.was_told_before(sync, store.begin)
        return self.history.is_named_by_health(store.node, store.inode)

    def may_miss_extension(self, store: Call) -> bool:
        """The file has shrunk, and the map may not show yet that another node has extended it."""
        mapped = self.map_of(store).begin
        short = [c for c in self.history.where("truncate", "open", inode=store.inode)
                 if ("trunc" in c.flags or c.verb == "truncate" and int(c.words[2]) <= store.cell)
                 and overlap([c], mapped, store.end)]
        others = [c for c in self.history.where(*CHANGES, inode=store.inode)
                  if c.node != store.node]
        return self.grant("lagging map", any(overlap(others, c.begin, store.end) for c in short))

    def write_back_can_fail(self, store: Call, end: float = NEVER) -> bool:
        history, node = self.history, store.node
        begin, end = store.begin, min(end, self.lands_until(store))
        changes = [c for c in history.where("write", "truncate", "allocate", "store", "open",
                                            inode=store.inode)
                   if c.node != node and (c.verb != "open" or "trunc" in c.flags)]
        mapped = min(c.begin for c in history.where("map", node=node, inode=store.inode))
        kills = [r.ended for r in history.references if r.kind == "unmap" and r.ended.verb == "kill"
                 and (r.process.node, r.origin.inode) == (node, store.inode)]
        killed = [c for c in history.where(node=node, error="KILLED") + kills
                  if c.begin <= end and begin <= c.end]
        return bool(
            self.is_soft_outage(begin, end)
            or (history.during("full", begin, end) and history.may_be_hole(store.inode))
            or (history.during("takeover", mapped, end, node)
                and any(c.begin < end for c in changes))
            or self.grant("freed lock", any(c.begin < end for c in changes)
                          and self.was_overtaken(node, mapped, end))
            or any(history.during("outage", c.begin, c.end) for c in killed)
            or self.is_deleted(store, end) or self.is_marked(store, end))

    def was_overtaken(self, node: int, begin: float, end: float) -> bool:
        """Has another node possibly taken a lock that this one held when its trouble began?"""
        holdings = self.locks.holdings
        return any(other.call.begin <= episode.end and episode.begin <= other.possible_until
                   for own in holdings if own.call.node == node
                   for episode in self.locks.lapses(own)
                   if episode.begin <= end and begin <= episode.end
                   for other in holdings if other.call.node != node and other.conflicts_with(own))

    def is_inherited_beside_a_loss(self, reference: Reference, end: float) -> bool:
        """All processes of a run are one program, so a loss in any history may count."""
        opener = self.history.opens.get(reference.origin.description)
        if not opener or not self.history.is_hard:
            return False
        family = [c for c in self.history.calls if c.process.family is opener.process.family]
        return self.grant("heir", any(
            c.is_last and c.process is not reference.process and c.begin <= episode.end
            for c in family for episode in self.history.during(
                "lapse", opener.begin, min(end, reference.ended.end), opener.node)))

    def is_marked(self, call: Call, end: float) -> bool:
        """Can a process of this node that may have lost a lock store into this file?"""
        return any(self.may_have_lost_lock(r.made, r.made.begin, min(end, r.ended.end))
                   or self.is_inherited_beside_a_loss(r, end)
                   for r in self.history.references
                   if r.process.node == call.node
                   and (r.origin.inode, r.origin.database) == (call.inode, call.database)
                   and (r.kind != "close" or "rw" in r.origin.flags))

    def follows_failed_write_back(self, call: Call) -> bool:
        inodes = {call.inode} if call.inode else {
            c.inode for c in self.history.where("open") if c.words[2] in call.words[1:3]}
        return any(store.inode in inodes and store.begin <= call.end
                   and self.write_back_can_fail(store, call.end)
                   for store in self.history.where("store", node=call.node))

    def is_beyond_the_end(self, call: Call) -> bool:
        """As on a local disk, a page that a truncation has removed raises SIGBUS."""
        begin = self.earliest_view(self.map_of(call))
        for other in self.history.where("truncate", "open"):
            if other.inode in (0, call.inode) and other.begin <= call.end:
                if other.verb == "truncate" and begin <= settled(other):
                    return True
                if "trunc" in other.flags and (other.error or begin <= self.deferred_until(other)):
                    return True
        return False

    # Locks

    def lost_since(self, holding: Holding) -> float:
        """Return the time from which the lock may be lost."""
        lapses = [episode.begin for episode in self.locks.lapses(holding)
                  if not self.history.is_hard or self.locks.is_wanted(holding, episode)]
        given_up = self.locks.given_up_since(holding)
        self.grant("given up", given_up != NEVER)
        return min(lapses + [given_up])

    def may_have_lost_lock(self, call: Call, begin: float, end: float) -> bool:
        """The locks of a process are lost together, and a child shares those of its parent."""
        family = [h for h in self.locks.holdings if h.call.process.family is call.process.family]
        since = min(map(self.lost_since, family), default=NEVER)
        files = {(h.call.inode, h.call.database) for h in family if h.possible_until >= since}
        return since <= end and any(
            r.process.family is call.process.family and begin <= r.ended.end
            and (r.origin.inode, r.origin.database) in files for r in self.history.references
        ) or (since <= end and any(h.call is call for h in family))

    def may_block(self, holding: Holding, request: Holding) -> bool:
        if not holding.conflicts_with(request) or holding.call.begin > request.call.end:
            return False
        end = holding.possible_until
        is_closed = all(call.end != end for call in self.history.where("lock"))
        return request.call.begin <= end or self.grant(
            "late close", is_closed and (holding.call.words[2] != "posix" or holding.call.error)
        ) or self.grant("late unlock", any(request.call.begin <= episode.end for episode
                                           in self.history.during("outage", end, end)))

    def is_deleted(self, call: Call, end: float) -> bool:
        opening = self.history.opens.get(call.description, call)
        removals = (self.history.removals(call.inode) if call.inode
                    else self.history.where("unlink", "rename"))
        return bool(self.history.during("lapse", opening.begin, end, call.node)
                    and overlap(removals, 0, end))

    # Errors and signals

    def excuse_database(self, call: Call) -> bool:
        history = self.history
        users = [h for h in self.locks.holdings if h.call.database == call.database]
        if call.error == "BUSY":
            others = {(h.call.process, h.call.words[1]) for h in users} - {
                (call.process, call.words[1])}
            return self.grant("one node", others or history.during("outage", 0, call.end))
        if call.error == "DAMAGED" or call.error.startswith("SIG") and call.error != "SIGBUS":
            return False
        begin = min(h.call.begin for h in users if h.call.process is call.process)
        if self.grant("lost lock", self.may_have_lost_lock(call, call.begin, call.end) or any(
                self.lost_since(h) <= call.end and call.begin <= h.possible_until
                for h in users if h.call.node == call.node)):
            return True
        if call.error == "SIGBUS":
            is_stopped = history.during("stop", call.begin, call.end, call.node)
            return (self.grant("bystander", call.database == "lmdb"
                               and self.is_marked(call, call.end))
                    or self.grant("soft", self.has_timed_out(call)
                                  or (is_stopped and not history.is_hard)))
        return (self.grant("full", history.during("full", begin, call.end))
                or self.grant("soft", self.is_soft_outage(begin, call.end)
                              or self.has_timed_out(call)))

    def has_timed_out(self, call: Call) -> bool:
        return not self.history.is_hard and call.end - call.begin > 0.8 * TIMEOUT_SECONDS

    def excuse_error(self, call: Call) -> bool:
        history, error = self.history, call.error
        if call.database:
            return self.excuse_database(call)
        if error == "SIGBUS" and call.verb in MAP_CALLS and self.is_beyond_the_end(call):
            return True
        is_told = error in ("EIO", "SIGBUS", "ENOSPC", "ESTALE", *WAITS)
        return is_told and (
            self.grant("soft", error in ("SIGBUS", *WAITS) and (
                self.is_soft_outage(call.begin, call.end) or self.has_timed_out(call)))
            or self.grant("full", error == "ENOSPC" and call.verb not in ("msync", "fsync", "close")
                          and history.during("full", call.begin, call.end))
            or self.grant("lost lock", error in ("EIO", "SIGBUS") and (
                self.may_have_lost_lock(call, call.begin, call.end)
                or (call.verb in ("msync", *MAP_CALLS) and self.is_marked(call, call.end))))
            or self.grant("deleted", error in ("ESTALE", "SIGBUS")
                          and self.is_deleted(call, call.end))
            or self.grant("write-back", self.follows_failed_write_back(call))
            or self.grant("not emptied", self.truncation_can_fail(call)))
