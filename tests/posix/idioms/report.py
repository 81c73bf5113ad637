# SPDX-License-Identifier: Apache-2.0
"""Counts what the idioms have done, what was wrong, and what a stated limit excuses."""
import os
from collections import Counter, defaultdict
from pathlib import Path

from interpreters import Call

IS_LOCAL = bool(os.environ.get("LOCAL"))
PAUSE_SECONDS, MOVE_SECONDS = 0.1, 0.05
# Each limit has the page that states it, and its words there.
LIMITS = {
    "slow Set": ("man/raftfs-calls.7", "If no write follows within 0.1 s, the truncation is "
                 "committed on its own, and readers see the empty file."),
    "slow Get": ("man/raftfs-calls.7", "The descriptor returns to the present content when it has "
                 "reached the end of the file, seeks elsewhere, takes a lock, or pauses for 0.1 s"),
    "late move": ("man/raftfs-calls.7", "if that step is late, a call that uses the directory can "
                  "fail with ESTALE"),
}
# A limit applies only to a command that took longer than its timer. But most slow commands have
# just waited for a commit, so a limit excuses only this share of an idiom's steps. In a short run,
# it may also excuse one stall, which can hit a step of each node.
EXCUSED_SHARE_MAX = {"slow Set": 0.002, "slow Get": 0.002, "late move": 0.002}
EXCUSED_BY_STALL = 3
EXAMPLES_MAX = 3


class Wrong(Exception):
    def __init__(self, what: str, *calls: Call, limit: str = "") -> None:
        super().__init__("\n    ".join([what, *map(str, calls)]))
        self.what, self.limit = what, limit


class Report:
    def __init__(self) -> None:
        self.steps: dict[str, Counter[str]] = defaultdict(Counter)  # by idiom
        self.wrong: Counter[str] = Counter()
        self.excused: Counter[tuple[str, str]] = Counter()  # by idiom and limit

    def add(self, idiom: str, wrong: Wrong) -> None:
        if wrong.limit:
            self.excused[idiom, wrong.limit] += 1
            if self.excused[idiom, wrong.limit] <= EXAMPLES_MAX:
                print(f"excused ({wrong.limit}): {idiom}: {wrong}")
        else:
            self.wrong[f"{idiom}: {wrong.what}"] += 1
            if self.wrong[f"{idiom}: {wrong.what}"] <= EXAMPLES_MAX:
                print(f"wrong: {idiom}: {wrong}")

    def conclude(self) -> bool:
        """Print the summary, and return whether the test has passed."""
        failures = [f"{what} ({count} times)" for what, count in self.wrong.items()]
        for idiom, steps in self.steps.items():
            print(f"{idiom}:", ", ".join(f"{count} {step}" for step, count in steps.items()))
        for (idiom, limit), count in self.excused.items():
            print(f"{idiom}: {count} excused ({limit})")
            if not IS_LOCAL and count > (EXCUSED_BY_STALL
                                         + EXCUSED_SHARE_MAX[limit] * self.steps[idiom].total()):
                failures.append(f'{idiom}: "{limit}" is too frequent to be an excuse')
        print(f"excused in all: {self.excused.total()}")
        for limit, (page, words) in LIMITS.items():
            if words not in " ".join((Path(__file__).parents[3] / page).read_text().split()):
                failures.append(f'{page} no longer states the limit "{limit}": {words}')
        for failure in failures:
            print("FAILED:", failure)
        return not failures
