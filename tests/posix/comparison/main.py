# SPDX-License-Identifier: Apache-2.0
"""Plays the stories of each seed side by side under its fault, and shrinks a difference.

comparison.sh starts this program with the local directory as its argument, and lists its settings.
"""
import itertools
import multiprocessing
import os
import random
import sys
import time
from collections import Counter
from pathlib import Path
from typing import NamedTuple

import cluster
import mounted
from cluster import MOUNTS, Trouble
from deadline import WORK_DEADLINE
from draw import Author, draw_fault
from judge import Judge, Verdict
from story import HEALED, MARKS, READY, STRUCK, Event, Fault, Story, parse


def setting(name: str, default: int) -> int:
    return int(os.environ.get(name) or default)


MINUTES = setting("MINUTES", 0)
STORIES = setting("STORIES", 24 if MINUTES else 8)
FORK = multiprocessing.get_context("fork")
ARRIVALS = FORK.Semaphore(0)
REACHED = {mark: FORK.Event() for mark in MARKS}
JUDGES = FORK.Semaphore(1)  # Judging never waits, so more at once would only add to the load.


class Trial(NamedTuple):
    fault: Fault
    story: Story
    events: list[Event]
    verdict: Verdict

    def symptom(self) -> str:
        return self.verdict.difference.partition("\n")[0]

    def __str__(self) -> str:
        lines, events = [str(self.fault)], iter(self.events)
        for line in self.story:
            if line in MARKS:
                lines.append(line)
            elif event := next(events, None):
                lines.append(f"{line:50} # {event.begin - self.events[0].begin:.2f} "
                             f"+{event.end - event.begin:.2f} s: {event.result}")
        return "\n    ".join([f"{self.verdict.difference}\nThe story, with the results on the "
                              "mounts:", *lines])


def say(text: str) -> None:
    sys.stdout.write(text + "\n")  # in one piece, because the other cluster prints too


def reach(mark: str) -> None:
    if mark == READY:
        ARRIVALS.release()
    REACHED[mark].wait()


def play(name: str, story: Story) -> mounted.Record:
    try:
        return mounted.play(name, story, reach)
    except Exception as error:
        ARRIVALS.release()
        raise RuntimeError("\n    ".join([f"{error}, in this story:", *story])) from error


def judge(record: mounted.Record, troubles: list[Trouble]) -> Verdict:
    with JUDGES:
        return Judge(record, troubles).decide()


class Runner:
    def __init__(self) -> None:
        self.pool = FORK.Pool(STORIES)
        self.observer = cluster.Observer()
        self.names = map(str, itertools.count())

    def run(self, fault: Fault, stories: list[Story]) -> list[Trial]:
        cluster.shell("elect", fault.leader)
        for mark in MARKS:
            REACHED[mark].clear()
        playing = [self.pool.apply_async(play, (next(self.names), story)) for story in stories]
        if not all(ARRIVALS.acquire(timeout=WORK_DEADLINE) for _ in stories):
            raise RuntimeError("a story hangs before its fault")
        if "cut" in fault.kind:
            cluster.ask_for_lease(fault.node)
        REACHED[READY].set()
        troubles = cluster.inflict(fault, REACHED[STRUCK].set)
        REACHED[HEALED].set()
        records = [each.get(WORK_DEADLINE) for each in playing]
        troubles += self.observer.collect()
        verdicts = self.pool.starmap(judge, [(record, troubles) for record in records])
        return [Trial(fault, story, record.events, verdict)
                for story, record, verdict in zip(stories, records, verdicts)]

    def shrink(self, trial: Trial, seconds: int) -> Trial:
        """Remove the fault if possible. Then find the parts that can go singly, and remove as many
        of them together as possible. All candidates of a round share one fault."""
        def without(parts: list[set[int]]) -> Story:
            return [line for i, line in enumerate(trial.story) if not any(i in p for p in parts)]

        def alike(trials: list[Trial]) -> list[Trial]:
            return [each for each in trials if each.symptom() == trial.symptom()]

        deadline = time.monotonic() + seconds
        trial = [*alike(self.run(Fault(), [trial.story])), trial][0]
        while time.monotonic() < deadline:
            steps = [i for i, line in enumerate(trial.story) if line not in MARKS]
            size = (len(steps) - 1) // STORIES + 1
            parts = [set(steps[i:i + size]) for i in reversed(range(0, len(steps), size))]
            found = alike(self.run(trial.fault, [without([part]) for part in parts]))
            parts = [part for part in parts if without([part]) in [each.story for each in found]]
            if not parts:
                break
            found += alike(self.run(trial.fault, [without(parts[:count + 1])
                                                  for count in range(len(parts))]))
            trial = min(found, key=lambda each: len(each.story))
        return trial


def stories_of(seed: int) -> tuple[Fault, list[Story]]:
    if path := os.environ.get("STORY"):
        fault, story = parse(Path(path).read_text())
        return fault, [story + [mark for mark in (READY, HEALED) if mark not in story]] * STORIES
    fault = draw_fault(seed)
    return fault, [Author(f"{seed} {MOUNTS} {number}").write(fault) for number in range(STORIES)]


def count(trials: list[Trial], counts: dict[str, Counter[str]]) -> None:
    counts["faults"][trials[0].fault.kind] += 1
    for _, _, events, verdict in trials:
        steps = [event.step for event in events[:verdict.agreed]]
        counts["compared"].update({
            "stories": 1, "steps": len(steps), "programs": sum(step.is_program for step in steps),
            "with signals": sum(step.is_signalled for step in steps),
            "differences": int(bool(verdict.difference))})
        counts["exceptions"].update(verdict.exceptions)
        counts["failures"].update("/".join(sorted(event.failures))
                                  for event in events if event.failures)


def main() -> int:
    os.umask(0)
    runner, began = Runner(), time.monotonic()
    first = setting("SEED", random.randrange(10**9) if MINUTES else 0)
    end = first + setting("COUNT", 10**9 if MINUTES else 1 if os.environ.get("STORY") else 4)
    counts = {title: Counter[str]() for title in ("compared", "faults", "failures", "exceptions")}
    for seed in range(first, end):
        fault, stories = stories_of(seed)
        title = f"MOUNTS={MOUNTS} SEED={seed} STORIES={STORIES}"
        say(f"{time.monotonic() - began:.0f} s: {title}: {fault}")
        trials = runner.run(fault, stories)
        count(trials, counts)
        different = [trial for trial in trials if trial.verdict.difference]
        for trial in different:
            say(f"FAILED: {title}: {trial}")
        if different and (seconds := setting("SHRINK", 90)):
            say(f"shrunk: {title}: {runner.shrink(different[0], seconds)}")
        if MINUTES and time.monotonic() - began > 60 * MINUTES:
            break
    for title, counter in counts.items():
        numbers = ", ".join(f"{number} {name}" for name, number in counter.items())
        say(f"{MOUNTS} mounts, {title}: {numbers or 'none'}")
    runner.pool.terminate()
    return int(counts["compared"]["differences"] > 0)


if __name__ == "__main__":
    sys.exit(main())
