# SPDX-License-Identifier: Apache-2.0
"""Searches for one order of events that respects real time and explains all results.

This is the search of Wing and Gong, with the cache of Lowe ("Testing for linearizability", 2017,
section 3). tests/tools/judge_register.c needs no search, but handles only whole overwrites.
"""
from dataclasses import dataclass
from typing import Callable, Generic, Hashable, Optional, TypeVar

from history import Call

State = TypeVar("State", bound=Hashable)
Other = TypeVar("Other", bound=Hashable)
STATES_MAX = 100_000
WAYS_MAX = 32  # Comparing with more costs more time than it saves.


class Undecided(Exception):
    """The search has become too large."""


@dataclass(frozen=True)
class Event(Generic[State]):
    """It happens at one moment between its begin and its end, or never if it is optional."""
    call: Call
    begin: float
    end: float
    apply: Callable[[State], Optional[State]]  # None if it cannot happen in this state
    is_read: bool = False  # It observes the state, and changes it only if it must to fit.
    is_optional: bool = False
    after: tuple[Call, ...] = ()  # whose other events come first, although they may end later

    def with_effect(self, apply: Callable[[Other], Optional[Other]]) -> "Event[Other]":
        return Event(self.call, self.begin, self.end, apply, self.is_read, self.is_optional,
                     self.after)


def has_order(events: list[Event[State]], first: State) -> bool:
    """Sets of events are masks of bits."""
    def mask(is_member: Callable[[Event[State]], bool]) -> int:
        return sum(1 << i for i, event in enumerate(events) if is_member(event))

    events = sorted((e for e in events if e.begin <= e.end or not e.is_optional),
                    key=lambda event: event.end)
    needed = mask(lambda event: not event.is_optional)
    before = [mask(lambda e: e.end < event.begin or (e.call in event.after and e is not event))
              for event in events]
    stack, seen = [(0, first)], {(0, first)}
    ways = {(0, first): [0]}  # the first pasts that had these needed events and this state
    while stack:
        past, state = stack.pop()
        if needed & ~past == 0:
            return True
        choices = []
        for i, event in enumerate(events):
            if past >> i & 1 or before[i] & needed & ~past:
                continue
            if (then := event.apply(state)) is not None:
                choices.append((past | 1 << i | before[i], then))
                if event.is_read and then == state and before[i] & ~past == 0:
                    choices = choices[-1:]  # It rules nothing out.
                    break
        for past, state in reversed(choices):
            # It gains nothing to reach the same point with fewer optional events left.
            others = ways.setdefault((past & needed, state), [])
            if (past, state) not in seen and all(other & ~past for other in others):
                seen.add((past, state))
                stack.append((past, state))
                if len(others) < WAYS_MAX:
                    others.append(past)
        if len(seen) > STATES_MAX:
            raise Undecided
    return False
