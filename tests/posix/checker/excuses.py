# SPDX-License-Identifier: Apache-2.0
"""Everything that a local disk would not do and a mount may, with the words of the manual.

For files, names and locks, only the six exceptions in docs/guarantees.md excuse a
result. tests/check/checker_verdict.sh checks that the manual has the words that are cited here.
"""
from collections import Counter
from math import nextafter
from typing import Iterator, Optional

from history import CHANGES, NEVER, Call, History, Reference, overlap, settled
from locks import Holding, Locks
from nodes import OUTAGE_SECONDS, SLOW, TIMEOUT_SECONDS
from truncations import Truncation

# By the number of the exception. No program of the checker meets 5 or 6.
CORE = {
    1: {"old read": "it answers all reads immediately from its own copy, which may be stale",
        "no request": "can answer queries from its memory, with stale rows"},
    2: {"one step": "The truncation is committed together with the first write.",
        "deferred": "If no write follows within 0.1 s, the truncation is committed on its own",
        "undeferred": "the open itself empties the file, as on a local disk.",
        "early size": "A process that has the file open for writing is given the size 0",
        "not emptied": "If that write fails, closing the descriptor does not empty the file."},
    3: {"unknown": "The change may still take effect when the quorum returns, but at most once."},
    4: {"lost lock": "and get EIO for every change in the tree, including one that was already",
        "late close": "The kernel reports the last close of a file asynchronously",
        "late unlock": "an unlock succeeds, and takes effect when the quorum is back."},
}
# These let a call fail. They never excuse the result of one that has succeeded.
CAUSES = {
    "soft": "On a soft mount, a call that cannot be served in time fails.",
    "full": "A change that does not fit fails with ENOSPC and has no effect",
    "signal": "A signal interrupted the call, and the change was definitely not made.",
    "old path": "changes and locks through that descriptor fail with ESTALE.",
    "old file": "A program cannot destroy a file that another node has changed since the copy",
    "overtaken": "removal that has waited fails with EIO if another node has changed the file",
    "unknown path": "If the daemon crashes while it records such a path, the path counts as",
    "like an heir": "recognizes an inherited descriptor only by its file and access mode",
    "no unlock": "An unlock or a wait for a lock failed while no daemon was running.",
    "conflict": "the truncation may fail and leave the content in place.",
    "deleted": "files that only this node was using are freed, and then return ESTALE",
    "one node": "Until that node closes the database, other nodes are refused",
}
# These need a shared map.
EDGE = {
    "late store": "Stores into a shared map are durable after msync, fsync or an unlock",
    "lagging map": "A change made on another node appears in a map after a few milliseconds",
    "bystander": "so other programs on the node that map such a file get SIGBUS",
    "doubted page": "A write-back also fails if it could undo another node's write",
    "heir": "may also refuse files that other processes of the fenced program have mapped",
    "given up": "The node was repaired or replaced, or a write-back failed in an outage.",
    "write-back": "In that case msync and fsync fail with EIO.",
}
EXCUSES = {name: words for group in (*CORE.values(), CAUSES, EDGE) for name, words in group.items()}
WAITS = ("ETIMEDOUT", "EROFS", "ENOMEM")
MAP_CALLS = ("store", "load")
LISTED_WRITES_MAX = 8


class Excuses:
    def __init__(self, history: History, locks: Locks) -> None:
        self.history, self.locks = history, locks
        self.used: Counter[str] = Counter()
        self.truncations = {c.number: Truncation(c, history, locks)
                            for c in history.where("open", error="") if "trunc" in c.flags}

    def grant(self, name: str, applies: object = True) -> bool:
        assert name in EXCUSES
        self.used[name] += bool(applies)
        return bool(applies)

    def is_soft_outage(self, begin: float, end: float) -> bool:
        return not self.history.is_hard and bool(self.history.during("outage", begin, end))

    # Old reads and old paths

    def may_take_no_lock(self, query: Call) -> bool:
        """LMDB never does. SQLite uses the lock of another connection of its process."""
        return query.database == "lmdb" or query.database == "wal" and any(
            c.words[1] != query.words[1] and c.begin <= query.end for c in
            self.history.where("begin", "query", process=query.process, database="wal"))

    def may_be_old(self, call: Call) -> bool:
        """Maps and databases have caches, which even strict reads do not reach."""
        is_cached = call.database or call.verb in MAP_CALLS
        if (call.verb == "query" and self.may_take_no_lock(call)
                and self.history.during("crash", call.begin, call.end, call.node)):
            return self.grant("no request")
        return bool(not call.is_change and (self.history.reads != "strict" or is_cached)
                    and self.history.during("old", call.begin, call.end, call.node))

    def earliest_view(self, call: Call) -> float:
        """Return the earliest time whose state the call may see."""
        if not self.grant("old read", self.may_be_old(call)):
            return call.begin
        return max((c.begin for c in self.history.where(node=call.node, error="")
                    if (c.verb in CHANGES or c.needs_its_path) and c.end < call.begin), default=0)

    def seen_before(self, call: Call) -> tuple[Call, ...]:
        """Even an old copy has the changes that its node has confirmed, and never goes back.

        A fresh read proves nothing about the rest of the copy, because a lease may have served it.
        """
        if not self.may_be_old(call) or call.verb == "load":
            return ()
        return tuple(c for c in self.history.where(*CHANGES, "open", "stat", "fstat", "read",
                                                   node=call.node)
                     if c.end < call.begin and c.error in ("", "ENOENT", "EEXIST")
                     and (self.may_be_old(c) or (c.is_change and "trunc" not in c.flags)))

    def path_is_judged_by(self, opening: Call) -> float:
        """That happens once, when the quorum returns. A later rename must break nothing."""
        return self.history.due(opening, TIMEOUT_SECONDS * SLOW, "outage")

    def has_old_path(self, call: Call) -> bool:
        """names.py checks that the path of its descriptor has really led elsewhere."""
        opening = self.history.opens.get(call.description)
        return call.needs_its_path and opening is not None and self.may_be_old(opening)

    def has_unknown_path(self, call: Call) -> bool:
        """The daemon died while it saved the old names of a thread, so they count as changed."""
        history, opening = self.history, self.history.opens[call.description]
        return self.has_old_path(call) and self.grant("unknown path", any(
            c.begin <= opening.begin and history.during("death", c.begin, c.end, c.node)
            for c in history.where("open", "stat", "unlink", "rename", caller=opening.caller)))

    def may_be_freed(self, call: Call) -> bool:
        """names.py checks that the file of its descriptor has really been deleted."""
        return call.inode != 0 and self.is_deleted(call, call.end)

    def missed(self, call: Call, *facts: str) -> list[Call]:
        """Return the changes of other nodes in the times of such trouble that the call has met."""
        return [c for fact in facts
                for episode in self.history.during(fact, call.begin, call.end, call.node)
                for c in self.history.calls if c.node != call.node and not c.is_refused
                and (c.destroys or c.verb == "store" or "creat" in c.flags)
                and c.begin <= episode.end and episode.begin <= self.lands_until(c)]

    def knows_old_file(self, call: Call) -> bool:
        """ESTALE follows a read of its program in an outage, and EBUSY also a look-up.

        A store reads its page, and an open can lead to reads of a file that has been replaced.
        """
        history = self.history
        reads = "read", "map", "load", "store", "open"
        looks = history.of_session(call, *reads * (call.error == "ESTALE"))
        return call.destroys and not history.appends(call) and any(
            self.may_be_old(c) and self.missed(c, "old") for c in looks)

    def destroyer_of(self, read: Call) -> Optional[Call]:
        """Return the change by which a program has overwritten what it knew by this read."""
        history = self.history
        for call in history.where("write", "truncate", node=read.node, inode=read.inode, error=""):
            reads = [c for c in history.of_session(call, "read", "load") if c.inode == read.inode]
            if (read in reads and read.end < call.begin and not history.appends(call)
                    and all(c is read or c.end < read.begin for c in reads)):
                return call
        return None

    # Changes that wait through an outage

    def may_be_overtaken(self, call: Call) -> bool:
        """After one change of a program has been overtaken, its later ones of that file fail too.

        The program is the one that has opened the descriptor.
        """
        history = self.history
        opening = history.opens.get(call.description)
        calls = [c for each in history.where("open", process=opening.process, inode=opening.inode)
                 for c in history.where(description=each.number)
                 if c.destroys and c.begin <= call.end] if opening else [call]
        return any(not call.inode or c.inode in (0, call.inode) for waited in calls
                   for c in self.missed(waited, "old", "stop", "takeover", "lapse"))

    def newer_targets(self, call: Call) -> list[Call]:
        """Return the renames that have put a file at the name that this call would destroy.

        A file that has left the name again is out of danger.
        """
        name = call.words[-1]
        moves = self.history.where("rename", "unlink", error="")
        departures = [c for c in moves if c is not call and c.words[1] == name]
        return [c for c in moves if c.verb == "rename" and c.words[-1] == name
                and not any(c.begin < d.end and d.begin < call.end for d in departures)]

    def overtaken_at(self, call: Call) -> float:
        """Return the time from which a change that waits must fail, because of another node's."""
        history, truncation = self.history, self.truncations.get(call.description)
        if (call.verb not in CHANGES or history.appends(call)
                or (truncation and call in truncation.carriers)
                or any(h.call.node == call.node and h.call.inode == call.inode
                       for h in self.locks.holdings)):
            return NEVER
        rivals = (history.where("write", "truncate", inode=call.inode, error="") if call.inode else
                  self.newer_targets(call))
        return min((nextafter(c.begin, 0)
                    for cut in history.during("cut", call.begin, call.end, call.node)
                    if cut.end - max(cut.begin, call.begin) > OUTAGE_SECONDS + SLOW
                    for c in rivals if c.node != call.node
                    and call.end > c.begin > max(cut.begin, call.begin) and c.end < cut.end),
                   default=NEVER)

    # Truncations by O_TRUNC

    def truncation_can_fail(self, call: Call) -> bool:
        truncation = self.truncations.get(call.description)
        if not truncation:
            return False
        opening, until = truncation.opening, min(truncation.pending_until, call.end)
        return (self.may_have_lost_lock(opening, opening.begin, until)
                or self.is_soft_outage(opening.begin, until) or self.may_hide_seen(opening, until))

    def may_hide_seen(self, opening: Call, until: float) -> bool:
        """Can the changes since this open keep the tree from telling what it has seen?"""
        history = self.history
        others = [c for c in history.where("write", "truncate", "allocate", "store",
                                           inode=opening.inode)
                  if (c.node != opening.node or c.verb == "store")
                  and c.begin <= until and opening.begin <= self.lands_until(c)]
        moves = any(history.appends(c) for c in others) or any(
            t.opening.inode == opening.inode and t.opening is not opening
            and t.opening.begin <= until and opening.begin <= t.pending_until
            for t in self.truncations.values())
        return (len(others) > LISTED_WRITES_MAX
                or any(c.verb in ("allocate", "store") for c in others)
                or (moves and not all(history.appends(c) for c in others)))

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

    def has_landed(self, store: Call, moment: float) -> bool:
        return self.lands_until(store) <= moment and not (
            self.may_lose_store(store) or self.write_back_can_fail(store))

    def may_lack_turn(self, access: Call, end: float) -> bool:
        """Can a change of another node have passed the page of this load or store by then?

        Locks and O_TRUNC take no turn, and a change waits for one for at most a second.
        """
        history = self.history
        return ("rw" not in history.opens[self.map_of(access).description].flags
                or any(episode.begin <= end for episode in history.episodes)
                or any(c.verb == "lock" or "trunc" in c.flags or c.end - c.begin >= 1
                       for c in history.calls if c.begin <= end))

    def may_overlap(self, change: Call, store: Call, end: float) -> bool:
        """Stores overlap only without the turn. After its loss, those into any cell do."""
        if change.verb == "store":
            return self.may_lack_turn(store, end) and (change.cell == store.cell or any(
                episode.begin <= end for episode in self.history.episodes))
        if change.verb == "write" and not self.history.appends(change):
            return 0 <= store.cell - int(change.words[2]) < int(change.words[3])
        return change.verb != "open" or "trunc" in change.flags

    def may_conflict(self, store: Call, end: float) -> bool:
        """Another node has changed what this or any other store into the page replaces."""
        history = self.history
        since = min(c.begin for c in history.where("map", node=store.node, inode=store.inode))
        return any(
            self.may_overlap(change, own, end)
            for own in history.where("store", node=store.node, inode=store.inode)
            if own.begin <= end and store.begin <= self.lands_until(own)
            for change in history.where(*CHANGES, "store", "open", inode=store.inode)
            if change.node != store.node and change.begin < end
            and max(since, self.locks.refreshed(own)) <= self.lands_until(change))

    def may_miss_extension(self, store: Call) -> bool:
        """The file has shrunk, and the map may not show yet that another node has extended it."""
        mapped = self.map_of(store).begin
        short = [c for c in self.history.where("truncate", "open", inode=store.inode)
                 if ("trunc" in c.flags or c.verb == "truncate" and int(c.words[2]) <= store.cell)
                 and overlap([c], mapped, store.end)]
        others = [c for c in self.history.where(*CHANGES, inode=store.inode)
                  if c.node != store.node]
        return self.grant("lagging map", any(
            overlap(others, c.begin, store.end) for c in short) and (
            self.may_lack_turn(store, store.end) or overlap(others, store.begin, store.end)))

    def write_back_can_fail(self, store: Call, end: float = NEVER) -> bool:
        history, node = self.history, store.node
        begin, end = store.begin, min(end, self.lands_until(store))
        kills = [r.ended for r in history.references if r.kind == "unmap" and r.ended.verb == "kill"
                 and (r.process.node, r.origin.inode) == (node, store.inode)]
        killed = [c for c in history.where(node=node, error="KILLED") + kills
                  if c.begin <= end and begin <= c.end]
        return bool(
            self.is_soft_outage(begin, end)
            or (history.during("full", begin, end) and history.may_be_hole(store.inode))
            or self.grant("doubted page",
                          self.is_doubted(store, end) or self.may_conflict(store, end))
            or any(history.during("outage", c.begin, c.end) for c in killed)
            or self.is_deleted(store, end) or self.is_marked(store, end))

    def is_doubted(self, store: Call, end: float) -> bool:
        """After a takeover or the loss of any lock, another node's change fails a write-back."""
        history, node = self.history, store.node
        mapped = min(c.begin for c in history.where("map", node=node, inode=store.inode))
        return any(c.node != node and c.begin < end and (c.verb != "open" or "trunc" in c.flags)
                   for c in history.where(*CHANGES, "store", "open", inode=store.inode)) and bool(
            history.during("takeover", mapped, end, node)
            or self.may_lose_any_lock(node, mapped, end))

    def may_lose_any_lock(self, node: int, begin: float, end: float) -> bool:
        """The lock may be that of another program of the run."""
        history = self.history
        return any(
            history.during("lapse", begin, end, node) and other.has_rival(node)
            or (history.during("full", begin, end) and other.where("lock", node=node)
                and other.where("store", node=node)) for other in history.run)

    def is_inherited_beside_a_loss(self, reference: Reference, end: float) -> bool:
        """All processes of a run are one program. A takeover acts on earlier losses again."""
        history = self.history
        opener = history.opens.get(reference.origin.description)
        if not opener or not self.may_lose_any_lock(opener.node, 0, end):
            return False
        span = opener.begin, min(end, reference.ended.end)
        episodes = (history.during("lapse", *span, opener.node) + history.during("full", *span)
                    + history.during("takeover", *span, opener.node))
        return self.grant("heir", any(
            c.is_last and c.process.family is opener.process.family
            and c.process is not reference.process and opener.begin <= c.end
            and c.begin <= episode.end for c in history.calls for episode in episodes))

    def is_marked(self, call: Call, end: float) -> bool:
        """Can a process of this node that may have lost a lock store into this file?"""
        return any(self.may_have_lost_lock(r.made, r.made.begin, min(end, r.ended.end))
                   or self.is_inherited_beside_a_loss(r, end)
                   for r in self.history.references
                   if r.process.node == call.node
                   and (r.origin.inode, r.origin.database) == (call.inode, call.database)
                   and (r.kind != "close" or "rw" in r.origin.flags))

    def mark_lasts_until(self, store: Call) -> float:
        """The mark of a failed write-back ends with the last handle that could store.

        The kernel releases a handle some time after its last close.
        """
        history, until = self.history, store.end
        for r in sorted(history.references, key=lambda r: r.made.begin):
            if ((r.process.node, r.origin.inode) == (store.node, store.inode)
                    and (r.kind == "unmap" or "rw" in r.origin.flags) and r.made.begin <= until):
                until = max(until, history.due(r.ended, TIMEOUT_SECONDS * SLOW, "outage"))
        return until

    def follows_failed_write_back(self, call: Call) -> bool:
        inodes = {call.inode} if call.inode else {
            c.inode for c in self.history.where("open") if c.words[2] in call.words[1:3]}
        return any(store.inode in inodes and store.begin <= call.end
                   and (call.error != "SIGBUS" or call.begin <= self.mark_lasts_until(store))
                   and self.write_back_can_fail(store, call.end)
                   for store in self.history.where("store", node=call.node))

    def is_beyond_the_end(self, call: Call) -> bool:
        """As on a local disk, a page that a truncation has removed raises SIGBUS."""
        begin = self.earliest_view(self.map_of(call))
        for other in self.history.where("truncate", "open"):
            if other.inode in (0, call.inode) and other.begin <= call.end:
                if other.verb == "truncate" and begin <= settled(other):
                    return True
                if "trunc" in other.flags and (
                        other.error or begin <= self.truncations[other.number].awaited_until):
                    return True
        return False

    # Locks

    def lost_since(self, holding: Holding) -> float:
        """Return the time from which the lock may be lost."""
        lapses = [episode.begin for episode in self.locks.lapses(holding)
                  if self.locks.is_wanted(holding, episode)]
        given_up = self.locks.given_up_since(holding)
        self.grant("given up", given_up != NEVER)
        unserved = self.locks.unserved_since(holding)
        self.grant("no unlock", unserved != NEVER)
        return min(lapses + [given_up, unserved])

    def resembles_heir(self, call: Call, begin: float, end: float) -> bool:
        """Can /proc not tell a descriptor of its process from that of a lost lock?

        It shows only the file and the access mode. That suffices if a descriptor was never copied,
        which a daemon knows only of those that it has opened itself.
        """
        history = self.history
        lineage = history.lineage(call.process, begin)
        copied = {(r.origin.inode, r.origin.flags[0]) for r in history.references
                  if r.process in lineage and r.kind == "close" and r.made.begin <= end
                  and begin <= r.ended.end and (len(history.descriptors(r.origin.number)) > 1
                                                or history.during("takeover", r.made.begin, end,
                                                                  call.node))}
        return any(
            (opening.inode, opening.flags[0]) in copied and self.lost_since(h) <= end
            and any(begin <= r.ended.end for r in history.references
                    if r.origin.description == opening.number)
            for h in self.locks.holdings
            if h.call.node == call.node and (opening := history.opens.get(h.call.description)))

    def may_have_lost_lock(self, call: Call, begin: float, end: float) -> bool:
        return self.grant("like an heir", self.resembles_heir(call, begin, end)) or (
            self.may_family_have_lost(call, begin, end)
            and not (call.is_change and self.locks.is_spared(call)))

    def may_family_have_lost(self, call: Call, begin: float, end: float) -> bool:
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
        call, end = holding.call, holding.possible_until
        if call.is_refused:  # It may have been granted, lost with its session and tried again.
            return self.grant("lost lock", request.call.begin <= call.end
                              and self.history.during("lapse", call.begin, call.end, call.node))
        is_closed = all(c.end != end for c in self.history.where("lock"))
        return request.call.begin <= end or self.grant(
            "late close", is_closed and (call.words[2] != "posix" or call.error)
        ) or self.grant("late unlock", any(request.call.begin <= episode.end for episode
                                           in self.history.during("outage", end, end)))

    def is_deleted(self, call: Call, end: float) -> bool:
        opening = self.history.opens.get(call.description, call)
        return bool(self.history.during("lapse", opening.begin, end, call.node)
                    and overlap(self.history.removals(call.inode), 0, end))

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
                                  or self.is_soft_outage(call.begin, call.end)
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
        if error == "EINTR":
            signals = history.where("signal", process=call.process)
            return self.grant("signal", overlap(signals, call.begin, call.end))
        if error in ("ESTALE", "EBUSY") and self.grant("old file", self.knows_old_file(call)):
            return True
        if error == "ESTALE":
            return (self.grant("old path", self.has_old_path(call))
                    or self.grant("deleted", self.may_be_freed(call)))
        is_told = error in ("EIO", "SIGBUS", "ENOSPC", *WAITS)
        return is_told and (
            self.grant("soft", error in ("SIGBUS", *WAITS) and (
                self.is_soft_outage(call.begin, call.end) or self.has_timed_out(call)))
            or self.grant("full", error == "ENOSPC" and call.verb not in ("msync", "fsync", "close")
                          and history.during("full", call.begin, call.end))
            or self.grant("lost lock", error in ("EIO", "SIGBUS") and (
                self.may_have_lost_lock(call, call.begin, call.end)
                or (call.verb in ("msync", *MAP_CALLS) and self.is_marked(call, call.end))))
            or self.grant("overtaken", error == "EIO" and self.may_be_overtaken(call))
            or self.grant("deleted", error == "SIGBUS" and self.is_deleted(call, call.end))
            or self.grant("write-back", self.follows_failed_write_back(call))
            or self.grant("conflict", self.truncation_can_fail(call)))
