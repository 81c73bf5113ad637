# SPDX-License-Identifier: Apache-2.0
"""The targets of raftfs, and whether the results of a run hold them.

Times do not carry from one machine to the next. So a target is a count, or a ratio to
something that was measured in the same turn.
"""
from typing import NamedTuple

from results import RAFTFS, Key, Results, is_speed, number, round_trip, summary, unit

ROUNDS_MIN = 5


class Target(NamedTuple):
    """The most that a cost may be, or the least for a speed."""

    role: str
    figure: str
    limit: float
    measure: str = ""  # what `limit` counts, if not the unit of the figure
    reference: Key | None = None  # the figure is divided by this one
    size: tuple[str, str] | None = None  # a setting, and the only value that is meant

    def text(self) -> str:
        sign = "≥" if is_speed(self.figure) else "≤"
        return f"{sign} {number(self.limit)} {self.measure or unit(self.figure)}"

    def rounds(self, results: Results) -> list[float]:
        """For each round, what compares with `limit`."""
        if self.reference:
            return results.ratios(self.role, self.figure, self.reference)
        return results.values(self.role, self.figure)

    def reached(self, results: Results) -> float:
        return summary(self.figure, self.rounds(results))

    def verdict(self, results: Results) -> str:
        if not self.rounds(results):
            return "not measured"
        if self.size and results.settings[self.size[0]] != self.size[1]:
            return "not judged"
        reached = self.reached(results)
        is_held = reached >= self.limit if is_speed(self.figure) else reached <= self.limit
        doubt = "perhaps " if len(self.rounds(results)) < ROUNDS_MIN else ""
        return doubt + ("held" if is_held else "missed")


def floor(role: str, figure: str, limit: float, size: tuple[str, str] | None = None) -> Target:
    return Target(role, figure, limit, "x floor", ("floor", figure), size)


def job(figure: str, limit: float, size: tuple[str, str] | None = None) -> Target:
    return Target("leader", figure, limit, "bare commits", ("floor", "commit.p50"), size)


LARGE = ("LARGE_MIB", "64")
TREE = ("TREE_FILES", "60")  # git makes fewer directories for each file of a larger tree
TARGETS = [
    floor("leader", "append.p50", 1.6),
    floor("leader", "overwrite.p50", 1.6),
    floor("follower", "overwrite.p50", 1.7),
    floor("leader", "create.p50", 1.8),
    Target("leader", "overwrite-many.rate", 1, "x etcd's puts", ("etcd", "overwrite-many.rate")),
    floor("follower", "list-second", 1.4, ("LIST_FILES", "20,000")),
    # One for each file. The rest allows for looking up each of the 26 directories.
    Target("leader", "walk-stat.requests", 1.03, size=("WALK_FILES", "1,000")),
    floor("leader", "large-hot", 0.85, LARGE),
    Target("leader", "large-write", 0.24, "x bare commit of 1 MiB",
           ("floor", "commit-large.rate"), LARGE),
    job("tar", 15, TREE),
    job("git", 16, TREE),
    job("sqlite", 62),
    Target("leader", "cp.commits", 10),
    Target("follower", "overwrite-20ms.p50", 1.1, "x the leader's",
           ("leader", "overwrite-20ms.p50")),
    Target("leader", "apply-20ms", 60, "round trips", round_trip(20), ("APPLY_FILES", "1,000")),
    Target("leader", "paced-reader.p50", 1.5, "x far node idle", ("leader", "paced.p50")),
    Target("follower", "echo-150ms", 3, "round trips", round_trip(150)),
    *(Target(role, figure, limit)
      for figure, limit in {"seen-new-stale": 0, "seen-again-stale": 0,
                            "idle-memory": 80, "idle-written": 0}.items()
      for role in RAFTFS),
]
