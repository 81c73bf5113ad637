# SPDX-License-Identifier: Apache-2.0
"""Judges the history of one program.

V1  One order of the calls respects real time, and explains their results and the final tree.
V2  No two conflicting locks are held, and nothing lands from a process that has lost one.
V3  Each error and each signal has a cause that excuses.py names.
V4  When the faults are over, each call ends and each lock can be taken.
"""
from collections import Counter
from dataclasses import replace
from typing import Iterator

from excuses import MAP_CALLS, Excuses
from history import Call, Finding, History
from locks import Locks
from model import Directory, File, FileModel, database_event, name_events
from order import Event, State, Undecided, has_order
from plan import DATABASES

NAME_CALLS = ("open", "stat", "unlink", "rename")
SETTINGS = {"outage", "lapse", "takeover", "snapshot", "disk", "directory", "soft",
            "O_TRUNC", "store", "lock", "unlink", "rename", "fork", *DATABASES}


def is_ordinary(call: Call) -> bool:
    """A local disk gives these results too. V1 and V2 check that they are right."""
    return (call.error in ("", "KILLED")
            or (call.error in ("ENOENT", "EEXIST") and call.verb in NAME_CALLS)
            or (call.verb == "lock"
                and call.error == ("EDEADLOCK" if call.words[-1] == "wait" else "EAGAIN")))


def is_look_up(event: Event[State], first: State) -> bool:
    return isinstance(first, Directory) and event.call.verb in ("open", "stat")


def what(call: Call) -> str:
    return "O_TRUNC" if "trunc" in call.flags else f"{call.verb} {call.database}".strip()


class Verdict:
    def __init__(self, history: History, counts: Counter[str]) -> None:
        self.history, self.counts = history, counts
        self.locks = Locks(history)
        self.excuses = Excuses(history, self.locks)

    def findings(self) -> Iterator[Finding]:
        history, excuses = self.history, self.excuses
        yield from self.locks.double_grants()
        for call in history.where("lock", error="EAGAIN"):
            if not any(excuses.may_block(holding, request) for request in self.locks.requests
                       if request.call is call for holding in self.locks.holdings):
                yield Finding("a free lock is refused", call)
        for call in history.calls:
            if not is_ordinary(call) and not excuses.excuse_error(call):
                yield Finding(f"{what(call)} gets {call.error} without a cause", call)
                break  # Later errors may only follow from this one.
        yield from self.judge([event for call in history.where(*NAME_CALLS)
                               for event in name_events(call, excuses)], Directory())
        for inode in sorted({call.inode for call in history.calls} - {0}):
            yield from self.judge(list(FileModel(inode, excuses).events()), File())
        for name in DATABASES:
            calls = [c for c in history.where("commit", "query", database=name)
                     if not c.error or (c.verb == "commit" and not c.is_refused)]
            yield from self.judge([database_event(call, excuses) for call in calls], File())
        self.counts.update({f"excuse: {name}": count for name, count in excuses.used.items()})

    def fenced(self, event: Event[State]) -> Event[State]:
        call = event.call
        if event.is_read or call.database:
            return event
        deadline = self.locks.deadline(call)
        if deadline >= event.end:
            return event
        self.counts["changes that a lock has bounded"] += 1
        # These two are answered before they are made, so they cannot always be refused.
        is_void = deadline < event.begin and call.verb in ("store", "open")
        return replace(event, end=deadline, is_optional=event.is_optional or is_void)

    def judge(self, free: list[Event[State]], first: State) -> Iterator[Finding]:
        events = [event if is_look_up(event, first) else self.fenced(event) for event in free]
        try:
            is_explained = has_order(events, first)
        except Undecided:
            self.counts["undecided searches"] += 1
            return
        self.counts["events in order"] += len(events)
        if not is_explained:
            yield self.explain(events, free, first)

    def explain(self, events: list[Event[State]], free: list[Event[State]],
                first: State) -> Finding:
        """Find one event without whose promise there is an order."""
        def helps(changed: dict[int, Event[State]]) -> bool:
            try:
                return has_order([changed.get(i, event) for i, event in enumerate(events)], first)
            except Undecided:
                return False

        latest_first = list(enumerate(events))[::-1]
        suspects = [(i, free[i], "lands after its lock has gone")
                    for i, event in latest_first if event is not free[i]]
        # A store can land so late that a read is easily blamed for its loss.
        for i, event in sorted(latest_first, key=lambda e: (e[1].call.verb != "store",
                                                            not e[1].is_read)):
            only_looks = event.is_read or is_look_up(event, first)
            suspects.append((i, replace(event, is_optional=True),
                             "has a wrong result" if only_looks else "is lost"))
        suspects += [(i, replace(event, end=self.history.quiet), "lands late")
                     for i, event in latest_first if not event.is_read]
        for i, event, fault in suspects:
            if event != events[i] and helps({i: event}):
                return Finding(f"{what(event.call)} {fault}", event.call)
        stores = {i: replace(event, is_optional=True) for i, event in latest_first
                  if event.call.verb == "store"}
        if stores and helps(stores):
            return Finding("several stores are lost", events[min(stores)].call)
        subject = events[0].call.database or type(first).__name__.lower()
        return Finding(f"no order explains the {subject}", events[-1].call)

    def symptom(self, finding: Finding, call: Call) -> str:
        """Which call meets a fault first is chance. It matters whether its process was fenced."""
        if finding.kind.endswith("has a wrong result"):
            return f"{call.database or 'file'} gives a wrong result"
        if finding.kind.endswith("without a cause"):
            subject = call.database or ("map" if call.verb in ("msync", *MAP_CALLS) else "file")
            return f"{subject} gives {call.error.partition('_')[0]}"
        is_fenced = self.excuses.may_have_lost_lock(call, call.begin, self.history.quiet)
        return finding.kind.replace("several stores are", "store is") + " (fenced)" * (
            is_fenced and call.verb == "store")


def setting(history: History) -> frozenset[str]:
    calls = [call for call in history.calls if call.process.name[0] != "z"]
    words = {call.database or ("O_TRUNC" if "trunc" in call.flags else call.verb) for call in calls}
    words |= {fact for episode in history.episodes for fact, _ in episode.facts}
    if not history.is_hard and "outage" in words:
        words.add("soft")
    return frozenset(words & SETTINGS)


def judge(history: History, counts: Counter[str]) -> list[Finding]:
    counts.update(f"call: {call.verb}" for call in history.calls)
    for call in history.where(error="HANGS"):
        return [Finding(f"{what(call)} hangs", call, "", "a call hangs", setting(history))]
    verdict = Verdict(history, counts)
    return [replace(finding, symptom=verdict.symptom(finding, finding.call),
                    setting=setting(history))
            for finding in verdict.findings() if finding.call]
