# SPDX-License-Identifier: Apache-2.0
"""How far exception 2 of docs/guarantees.md reaches for one open with O_TRUNC.

The truncation either is one step with a first write, or has its place within the open, as on a
local disk. In the second case it is committed later, and until then some readers can get the
content that the file would have without it.
"""
from history import FILE_CHANGES, Call, History, overlap
from locks import Locks
from nodes import SLOW, TIMEOUT_SECONDS

DEFERRAL_SECONDS = 0.1
# While the daemon is slow, that time begins again, for up to --timeout in all. No log tells that.
DEFERRAL_SECONDS_MAX = DEFERRAL_SECONDS + TIMEOUT_SECONDS * SLOW


def first_writes(history: History, description: int) -> list[Call]:
    """There can be several if processes share the descriptor."""
    writes = history.where("write", description=description)
    return [write for write in writes if all(write.begin <= other.end for other in writes)]


class Truncation:
    def __init__(self, opening: Call, history: History, locks: Locks) -> None:
        self.opening, self.history = opening, history
        self.fenced_since = locks.deadline(opening)
        self.own_changes = [c for c in history.where(*FILE_CHANGES, "store", node=opening.node,
                                                     inode=opening.inode) if not c.is_refused]
        self.carriers = [w for w in first_writes(history, opening.number) if self.may_carry(w)]
        self.is_refused = any(write.error for write in self.carriers)
        self.awaited_until = self.find_confirmation()
        due = history.due(opening, DEFERRAL_SECONDS_MAX + TIMEOUT_SECONDS, "outage")
        # From then on, all nodes must see it.
        self.pending_until = self.awaited_until if self.is_refused else min(self.awaited_until, due)

    def are_rivals(self, one: Call, other: Call) -> bool:
        """Do two threads run `echo v >file` at once? Then each replaces the whole content."""
        opens = [self.history.opens[call.description] for call in (one, other)]
        return (one.caller != other.caller and opens[0].caller != opens[1].caller
                and all("trunc" in c.flags and "append" not in c.flags for c in opens)
                and all(c in first_writes(self.history, c.description) and c.words[2] == "0"
                        for c in (one, other)))

    def may_carry(self, write: Call) -> bool:
        """Does this first write come in time, and before anything else commits the truncation?"""
        opening = self.opening
        syncs = self.history.where("fsync", description=opening.number)
        between = [c for c in self.own_changes + syncs if c.verb != "store" and not c.error
                   and opening.end < c.begin and c.end < write.begin]
        due = self.history.due(opening, DEFERRAL_SECONDS_MAX, "freeze", "takeover", "unplanned",
                               node=opening.node)
        return write.begin <= due and all(self.are_rivals(call, write) for call in between)

    def may_be_undeferred(self) -> bool:
        """Has another node mapped the file, or opened one for writing that is changed in place?"""
        history, opening = self.history, self.opening
        earlier = [c for c in history.where(inode=opening.inode) if c.begin <= opening.end]
        others = [c for c in earlier if c.node != opening.node]
        changes = [c for c in earlier if c.verb in FILE_CHANGES and not history.appends(c)
                   and not ("trunc" in history.opens[c.description].flags
                            and c in first_writes(history, c.description))]
        return any(c.verb == "map" for c in others) or (
            any(c.verb == "open" and c.flags[:1] != ["r"] for c in others)
            and any(c.verb == "truncate" or c.verb == "write" and any(
                d is not c and d.verb in FILE_CHANGES and d.begin <= c.end for d in earlier)
                for c in changes))

    def find_confirmation(self) -> float:
        """Return the end of the first call that has waited for the commit."""
        history, opening = self.history, self.opening
        verbs = FILE_CHANGES if self.is_refused else (*FILE_CHANGES, "fsync")
        ends = [call.end for call in history.where(*verbs, description=opening.number, error="")]
        closes = [r.ended for r in history.descriptors(opening.number)
                  if r.process is opening.process]
        if closes and not self.is_refused and not any(call.error for call in closes):
            last = max(closes, key=lambda call: call.end)
            if not (last.verb != "close" and history.during("outage", opening.begin, last.end)):
                ends.append(last.end)
        return min(ends + [history.quiet, max(opening.end, self.fenced_since)])

    def may_fail(self) -> bool:
        """Has the descriptor or health told that the content may have stayed?"""
        opening = self.opening
        return self.is_refused or self.history.is_named_by_health(
            opening.node, opening.inode
        ) or any(call.error not in ("", "KILLED", "EINTR", "ENOSPC")
                 and (call.begin < self.awaited_until or self.fenced_since <= self.awaited_until)
                 for call in self.history.where(*FILE_CHANGES, "fsync", "close",
                                                description=opening.number))

    def is_retried_by(self, call: Call) -> bool:
        """Does this write follow a failed first one, with no other change here in between?"""
        others = [c for c in self.own_changes
                  if (c.verb, c.description) != ("write", self.opening.number)]
        return (self.is_refused and call in self.own_changes and call not in others + self.carriers
                and not overlap(others, self.opening.begin, call.end)
                and all(c.verb != "store" for c in others))

    def is_committed_by(self, change: Call) -> bool:
        return (change.verb != "store" and change.node == self.opening.node
                and change.begin > self.opening.end
                and (not self.is_refused or change.description == self.opening.number))

    def shows_empty_early(self, read: Call) -> bool:
        """A process that has the file open for writing is not made to wait for the commit."""
        opening = self.opening
        until = max((write.end for write in self.carriers), default=self.pending_until)
        return (read.node == opening.node and opening.begin <= read.end and read.begin <= until
                and any(r.process is read.process and r.origin.inode == opening.inode
                        and r.origin.flags[:1] != ["r"] and r.made.begin <= read.end
                        and read.begin <= r.ended.end for r in self.history.references))

    def is_awaited_by(self, read: Call) -> bool:
        """Does the read lie between the open and its first write, on the same node?"""
        opening = self.opening
        return (read.node == opening.node and opening.end < read.begin and not self.may_fail()
                and any(read.end < write.begin for write in self.carriers)
                and not overlap(self.own_changes, opening.begin, read.end))
