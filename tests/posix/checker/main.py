# SPDX-License-Identifier: Apache-2.0
"""Runs seeds or a story, and sums up. tests/posix/checker.sh describes the variables."""
import itertools
import os
import random
import sys
import time
from collections import Counter
from dataclasses import replace
from typing import Iterator

from draw import draw_plan
from plan import Plan, from_story
from play import play
from report import tell
from shrink import Example, Shrinker
from verdict import judge

SHRINK_SECONDS = float(os.environ.get("SHRINK", "90"))
STORY_COPIES = 4


class Session:
    def __init__(self) -> None:
        self.began = time.monotonic()
        self.counts: Counter[str] = Counter()
        self.found: dict[str, list[str]] = {}

    def is_new(self, title: str, name: str) -> bool:
        self.found.setdefault(title, []).append(name)
        if len(self.found[title]) == 1:
            print(f"\nFAILED: {name}, after {time.monotonic() - self.began:.0f} s: {title}")
        return len(self.found[title]) == 1

    def run(self, name: str, plan: Plan, shrinks: bool) -> None:
        outcome = play(plan)
        self.counts.update(f"fault: {text.split()[0]}" for _, text in outcome.faults)
        self.counts.update({"runs": 1, "snapshots installed": outcome.snapshots})
        for history in outcome.histories[:1]:
            self.counts.update(f"episode: {fact}" for episode in history.episodes
                               for fact in {fact for fact, _ in episode.facts})
        for finding in outcome.findings:
            if self.is_new(finding.kind, name):
                print(finding.text)
        for program, history in zip(plan.programs, outcome.histories):
            for finding in judge(history, self.counts):
                if self.is_new(f"{finding.kind} ({finding.setting})", name):
                    example = Example(replace(plan, programs=(program,)), finding, history,
                                      outcome.faults)
                    if shrinks:
                        example = Shrinker(example, SHRINK_SECONDS).shrink()
                        print(f"Shrunk from {len(program.steps)} steps to "
                              f"{len(example.plan.programs[0].steps)}; "
                              f"it was repeated in {example.repeats} runs.")
                    print(tell(example))

    def sum_up(self) -> bool:
        print(f"\nExercised in {time.monotonic() - self.began:.0f} s:")
        groups: dict[str, list[str]] = {}
        for key, count in sorted((+self.counts).items()):
            group, _, name = key.rpartition(": ")
            groups.setdefault(group or "total", []).append(f"{name} {count}")
        for group, items in groups.items():
            print(f"  {group}: {', '.join(items)}")
        for title, names in sorted(self.found.items()):
            first = ", ".join(list(dict.fromkeys(names))[:5])
            print(f"FAILED {len(names)} times: {title}: {first}")
        return not self.found

    def has_exercised(self) -> bool:
        counts = self.counts
        is_enough = (counts["events in order"] >= 100 * counts["runs"] > 0
                     and counts["episode: outage"] + counts["episode: full"] >= counts["runs"] / 2
                     and counts["undecided searches"] <= counts["runs"] / 4)
        if not is_enough:
            print("FAILED: too few calls were judged, or too few faults happened")
        return is_enough


def seeds(began: float) -> Iterator[int]:
    minutes = float(os.environ.get("MINUTES") or 0)
    first = int(os.environ.get("SEED") or (random.randrange(1, 1 << 24) * 1000 if minutes else 6))
    if minutes:
        return itertools.takewhile(lambda _: time.monotonic() < began + 60 * minutes,
                                   itertools.count(first))
    return iter(range(first, first + int(os.environ.get("COUNT") or 3)))


def main() -> bool:
    session = Session()
    if story := os.environ.get("STORY"):
        plan = from_story(story)
        for _ in range(int(os.environ.get("COUNT") or 1)):
            session.run("the story", replace(plan, programs=plan.programs * STORY_COPIES),
                        bool(os.environ.get("SHRINK")))
        return session.sum_up()
    for seed in seeds(session.began):
        print(f"seed {seed}")
        session.run(f"SEED={seed}", draw_plan(seed, not os.environ.get("NO_MAPS")),
                    SHRINK_SECONDS > 0)
    return session.sum_up() and session.has_exercised()


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
