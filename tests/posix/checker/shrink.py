# SPDX-License-Identifier: Apache-2.0
"""Shrinks a plan with one program for as long as it gives a finding of the same kind.

Faults take seconds, and steps almost no time. So each run tries many shorter programs side by
side, under the same faults.
"""
import time
from collections import Counter
from dataclasses import dataclass, replace
from random import Random
from typing import Iterator

from history import Finding, History
from plan import Plan, Program, Step
from play import play
from verdict import judge

WIDTH = 24  # programs in a run


@dataclass
class Example:
    plan: Plan  # with one program
    finding: Finding
    history: History
    faults: list[tuple[float, str]]
    repeats: int = 0


def without(program: Program, dropped: list[Step]) -> Program:
    gone = set(map(id, dropped))
    return replace(program, steps=tuple(s for s in program.steps if id(s) not in gone))


def parts(program: Program) -> Iterator[list[Step]]:
    """Yield what to leave out, the large parts first."""
    steps = list(program.steps)
    if len(steps) > WIDTH // 2:
        for actor in sorted({step.actor for step in steps}):
            yield [step for step in steps if step.actor == actor]
        for eighths in (2, 4, 6, 7):
            yield steps[len(steps) * eighths // 8:]
    size = -(-len(steps) // (WIDTH // 2)) if len(steps) > WIDTH else 1
    for start in range(0, len(steps), size):
        yield steps[start:start + size]


class Shrinker:
    def __init__(self, example: Example, seconds: float) -> None:
        self.best, self.deadline = example, time.monotonic() + seconds
        self.random = Random(0)

    def attempt(self, faults: tuple[Step, ...], programs: list[Program]) -> list[int]:
        """Return the indexes of the programs that fail, and keep the shortest of them."""
        if time.monotonic() > self.deadline or not programs:
            return []
        plan = replace(self.best.plan, faults=faults, programs=tuple(programs))
        outcome = play(plan)
        failed = {i: finding for i, history in enumerate(outcome.histories)
                  for finding in judge(history, Counter())
                  if finding.kind == self.best.finding.kind}
        if failed:
            i = min(failed, key=lambda i: len(programs[i].steps))
            self.best = Example(replace(plan, programs=(programs[i],)), failed[i],
                                outcome.histories[i], outcome.faults, self.best.repeats + 1)
        return list(failed)

    def shrink_steps(self) -> None:
        """Parts that could each go are then left out together, in growing numbers."""
        while program := self.best.plan.programs[0]:
            drops = list(parts(program))[:WIDTH + 8]
            spare = [drops[i] for i in self.attempt(self.best.plan.faults,
                                                    [without(program, d) for d in drops])]
            if len(spare) > 1:
                shares = [1 - i / WIDTH * 0.7 for i in range(WIDTH)]
                unions = [without(program, [step for drop in spare if self.random.random() < share
                                            for step in drop]) for share in shares]
                shortest = len(self.best.plan.programs[0].steps)
                self.attempt(self.best.plan.faults,
                             [p for p in dict.fromkeys(unions) if len(p.steps) < shortest])
            if len(spare) <= 1 and len(program.steps) <= WIDTH or not spare:
                return

    def try_without(self, dropped: list[Step]) -> bool:
        plan = self.best.plan
        kept = tuple(fault for fault in plan.faults if fault not in dropped)
        return kept != plan.faults and bool(self.attempt(kept, list(plan.programs) * 3))

    def shrink_episodes(self) -> None:
        faults = list(self.best.plan.faults)
        ends = [i + 1 for i, fault in enumerate(faults) if fault.words == ("settle",)]
        if not self.try_without(faults) and len(ends) > 1:
            _ = self.try_without(faults[ends[0]:]) or self.try_without(faults[:ends[0]])

    def shrink(self) -> Example:
        self.shrink_episodes()
        self.shrink_steps()
        count = len(self.best.plan.faults)
        for fault in reversed(self.best.plan.faults):
            self.try_without([fault])
        if len(self.best.plan.faults) < count:
            self.shrink_steps()
        return self.best
