# SPDX-License-Identifier: Apache-2.0
"""Runs seeds or a story, and sums up. tests/posix/checker.sh describes the variables."""
import itertools
import math
import os
import random
import sys
import time
from collections import Counter
from dataclasses import replace
from typing import Iterator

from draw import draw_plan
from history import NEVER, Finding
from plan import Plan, from_story
from play import play
from report import tell
from shrink import Example, shrink
from verdict import judge

SHRINK_SECONDS = float(os.environ.get("SHRINK") or 150)
MINUTES = float(os.environ.get("MINUTES") or 0)
STORY_COPIES = 4


class Session:
    def __init__(self, shrinks: bool) -> None:
        self.shrinks = shrinks
        self.began = time.monotonic()
        self.end = self.began + 60 * MINUTES if MINUTES else NEVER
        self.counts: Counter[str] = Counter()
        self.found: dict[str, list[str]] = {}  # for each kind, the runs
        self.untold: list[tuple[str, Example]] = []  # each with the title of its run
        self.told: list[Finding] = []

    def seconds(self) -> float:
        return time.monotonic() - self.began

    def run(self, name: str, plan: Plan) -> None:
        outcome = play(plan)
        title = f"{name}, after {self.seconds():.0f} s"
        self.counts.update(f"fault: {text.split()[0]}" for _, text in outcome.faults)
        self.counts.update(f"died after: {step}" for step in outcome.deaths)
        self.counts.update({"runs": 1, "programs": len(outcome.histories),
                            "snapshots installed": outcome.snapshots})
        for history in outcome.histories[:1]:
            self.counts.update(f"episode: {fact}" for episode in history.episodes
                               for fact in {fact for fact, _ in episode.facts})
        for finding in outcome.findings:
            if finding.kind not in self.found:
                print(f"\nFAILED: {title}: {finding.kind}\n{finding.text}")
            self.found.setdefault(finding.kind, []).append(name)
        for program, history in zip(plan.programs, outcome.histories):
            for finding in judge(history, self.counts):
                print(f"  {finding}")
                self.found.setdefault(finding.kind, []).append(name)
                self.untold.append((title, Example(replace(plan, programs=(program,)), finding,
                                                   history, outcome.faults)))

    def rank(self, example: Example) -> tuple[int, ...]:
        """Simple findings shrink fastest and explain most. A frequent symptom has to wait."""
        finding = example.finding
        stories = sum(told.symptom == finding.symptom for told in self.told)
        return ("soft" in finding.setting, len(finding.setting) + stories,
                len(example.plan.faults), example.length)

    def tell_findings(self) -> None:
        """Tell all that no earlier story explains. Those of one run are shrunk together."""
        while untold := [(title, example) for title, example in self.untold
                         if not any(told.explains(example.finding) for told in self.told)]:
            untold.sort(key=lambda entry: self.rank(entry[1]))
            title = untold[0][0]
            batch = {e.finding.symptom: e for name, e in reversed(untold) if name == title}
            self.untold = [(name, e) for name, e in untold if e is not batch.get(e.finding.symptom)]
            self.tell_batch(title, list(batch.values()))

    def tell_batch(self, title: str, examples: list[Example]) -> None:
        seconds = min(SHRINK_SECONDS, self.end - time.monotonic()) if self.shrinks else 0
        for first, example in zip(examples, shrink(examples, seconds)):
            print(f"\nFAILED: {title}: {example.finding}")
            if seconds > 0:
                print(f"Shrunk from {first.length} steps to {example.length}, after "
                      f"{self.seconds():.0f} s; it was repeated in {example.repeats} runs.")
            print(tell(example))
            if example.repeats or seconds <= 0:  # Otherwise another may give a better story.
                self.told.append(example.finding)

    def sum_up(self) -> bool:
        print(f"\nExercised in {self.seconds():.0f} s:")
        groups: dict[str, list[str]] = {}
        for key, count in sorted((+self.counts).items()):
            group, _, name = key.rpartition(": ")
            groups.setdefault(group or "total", []).append(f"{name} {count}")
        for group, items in groups.items():
            print(f"  {group}: {', '.join(items)}")
        for kind, names in sorted(self.found.items()):
            print(f"FAILED {len(names)} times: {kind} ({', '.join([*dict.fromkeys(names)][:5])})")
        return not self.found

    def has_exercised(self) -> bool:
        counts = self.counts
        is_enough = (counts["events in order"] >= 100 * counts["runs"] > 0
                     and counts["episode: outage"] + counts["episode: full"] >= counts["runs"] / 2
                     and counts["undecided searches"] <= math.ceil(counts["runs"] / 4))
        if not is_enough:
            print("FAILED: too few calls were judged, or too few faults happened")
        return is_enough


def seeds(end: float) -> Iterator[int]:
    first = int(os.environ.get("SEED") or (random.randrange(1, 1 << 24) * 1000 if MINUTES else 20))
    if MINUTES:
        return itertools.takewhile(lambda _: time.monotonic() < end, itertools.count(first))
    return iter(range(first, first + int(os.environ.get("COUNT") or 3)))


def main() -> bool:
    if story := os.environ.get("STORY"):
        session, plan = Session(bool(os.environ.get("SHRINK"))), from_story(story)
        for _ in range(int(os.environ.get("COUNT") or 1)):
            session.run("the story", replace(plan, programs=plan.programs * STORY_COPIES))
            session.tell_findings()
        return session.sum_up()
    session = Session(SHRINK_SECONDS > 0)
    for seed in seeds(session.end):
        print(f"seed {seed}")
        session.run(f"SEED={seed}", draw_plan(seed, not os.environ.get("NO_MAPS")))
        # Half of the time only searches, so that frequent findings leave time for the rare ones.
        if session.seconds() >= 60 * MINUTES / 2:
            session.tell_findings()
    return session.sum_up() and session.has_exercised()


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
