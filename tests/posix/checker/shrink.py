# SPDX-License-Identifier: Apache-2.0
"""Shrinks plans with one program for as long as they give a finding with the same symptom.

Faults take seconds, and steps almost no time. So each run tries many shorter programs side by
side, for all findings that ask for the same faults.
"""
import time
from collections import Counter
from dataclasses import dataclass, replace
from random import Random
from typing import Generator

from draw import FAULTS
from history import Finding, History
from plan import DEATHS, Plan, Program, Step
from play import play
from verdict import judge

TROUBLES = (*FAULTS, *DEATHS)  # Other faults only wait, or hasten what happens anyway.
WIDTH = 16  # programs in a run for each finding, unless it has more parts
PARTS_MAX = 36
SHORT = 9  # steps; another round would cost more than it is worth
COPIES = 5  # of a program that is tried with fewer faults, because a finding may not repeat


@dataclass
class Example:
    plan: Plan  # with one program
    finding: Finding
    history: History
    faults: list[tuple[float, str]]
    repeats: int = 0

    @property
    def length(self) -> int:
        return len(self.plan.programs[0].steps)


# A search yields the plans that it wants to be played, and is sent the programs that failed.
Search = Generator[Plan, dict[int, Example], None]


def without(program: Program, dropped: list[Step]) -> Program:
    gone = set(map(id, dropped))
    return replace(program, steps=tuple(s for s in program.steps if id(s) not in gone))


def parts(program: Program) -> list[list[Step]]:
    """Return what to leave out: each process, and each step, or in a long program a few."""
    steps = list(program.steps)
    size = -(-len(steps) // PARTS_MAX)
    actors = sorted({step.actor for step in steps}) if len(steps) > SHORT else []
    return ([[step for step in steps if step.actor == actor] for actor in actors]
            + [steps[start:start + size] for start in range(0, len(steps), size)])


class Shrinker:
    def __init__(self, example: Example) -> None:
        self.best = example
        self.random = Random(0)

    def attempt(self, faults: tuple[Step, ...],
                programs: list[Program]) -> Generator[Plan, dict[int, Example], list[int]]:
        """Return the indexes of the programs that fail, and keep the shortest of them."""
        failed = yield replace(self.best.plan, faults=faults, programs=tuple(programs))
        if failed:
            self.best = replace(min(failed.values(), key=lambda example: example.length),
                                repeats=self.best.repeats + 1)
        return list(failed)

    def shrink_steps(self) -> Search:
        """Parts that could each go are then left out together, in growing numbers."""
        while True:
            program, faults = self.best.plan.programs[0], self.best.plan.faults
            drops = list(parts(program))
            tried = drops * max(1, WIDTH // len(drops))
            failed = yield from self.attempt(faults, [without(program, drop) for drop in tried])
            spare = [drops[i] for i in sorted({i % len(drops) for i in failed})]
            if len(spare) > 1:
                shares = [1, 1] + [1 - i / WIDTH * 0.6 for i in range(WIDTH - 2)]
                unions = [without(program, [step for drop in spare if self.random.random() < share
                                            for step in drop]) for share in shares]
                if unions := [union for union in unions if len(union.steps) < self.best.length]:
                    yield from self.attempt(faults, unions)
            if not spare or self.best.length <= SHORT:
                return

    def try_without(self, dropped: tuple[Step, ...]) -> Search:
        plan = self.best.plan
        kept = tuple(fault for fault in plan.faults if fault not in dropped)
        if kept != plan.faults and (not kept or any(f.words[0] in TROUBLES for f in kept)):
            yield from self.attempt(kept, list(plan.programs) * COPIES)

    def search(self) -> Search:
        faults = self.best.plan.faults
        first_end = next((i for i, f in enumerate(faults, 1) if f.words == ("settle",)), 0)
        for dropped in (faults, faults[first_end:], faults[:first_end]):
            if dropped is faults or len(dropped) < len(self.best.plan.faults):
                yield from self.try_without(dropped)
        yield from self.shrink_steps()
        for fault in reversed(self.best.plan.faults if self.best.repeats else ()):
            if fault.words[0] in TROUBLES:
                yield from self.try_without((fault,))


def play_together(plans: dict[Shrinker, Plan]) -> dict[Shrinker, dict[int, Example]]:
    """The plans differ only in their programs. Return those that show the symptom again."""
    entries = [(shrinker, i, program) for shrinker, plan in plans.items()
               for i, program in enumerate(plan.programs)]
    plan = replace(next(iter(plans.values())), programs=tuple(entry[2] for entry in entries))
    outcome = play(plan)
    failed: dict[Shrinker, dict[int, Example]] = {shrinker: {} for shrinker in plans}
    for (shrinker, i, program), history in zip(entries, outcome.histories):
        for finding in judge(history, Counter()):
            if finding.symptom == shrinker.best.finding.symptom:
                failed[shrinker][i] = Example(replace(plan, programs=(program,)), finding, history,
                                              outcome.faults)
    return failed


def shrink(examples: list[Example], seconds: float) -> list[Example]:
    """The examples come from one run."""
    deadline = time.monotonic() + seconds
    searches = {shrinker: shrinker.search() for shrinker in map(Shrinker, examples)}
    wanted = {shrinker: next(search) for shrinker, search in searches.items()}
    while wanted and time.monotonic() < deadline:
        # Plans without faults are quick. Otherwise the searches that lag go first, to catch up.
        faults = max((plan.faults for plan in wanted.values()),
                     key=lambda faults: (not faults, len(faults)))
        plans = {shrinker: plan for shrinker, plan in wanted.items() if plan.faults == faults}
        for shrinker, failed in play_together(plans).items():
            try:
                wanted[shrinker] = searches[shrinker].send(failed)
            except StopIteration:
                del wanted[shrinker]
    return [shrinker.best for shrinker in searches]
