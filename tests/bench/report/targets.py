# SPDX-License-Identifier: Apache-2.0
"""The targets of raftfs, and whether the results of a run hold them.

Times do not carry from one machine to the next. So a target is a count, or a ratio to
something that was measured in the same turn. Further ratios are shown without a target.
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


class Ratio(NamedTuple):
    """No reference depends on raftfs, so comparing the figure of two daemons guards the ratio."""

    role: str
    figure: str
    measure: str
    reference: Key


def floor(role: str, figure: str) -> Ratio:
    return Ratio(role, figure, "x floor", ("floor", figure))


RATIOS = [
    floor("leader", "append.p50"),
    floor("leader", "overwrite.p50"),
    floor("follower", "overwrite.p50"),
    floor("leader", "create.p50"),
    Ratio("leader", "overwrite-many.rate", "x etcd's puts", ("etcd", "overwrite-many.rate")),
    Ratio("leader", "overwrite-64.rate", "x etcd's puts", ("etcd", "overwrite-64.rate")),
    floor("follower", "list-second"),
    floor("leader", "large-hot"),
    Ratio("leader", "large-write", "x bare commit of 1 MiB", ("floor", "commit-large.rate")),
    Ratio("leader", "large-dsync", "x GlusterFS", ("glusterfs", "large-dsync")),
    Ratio("leader", "apply", "x GlusterFS", ("glusterfs", "apply")),
    Ratio("leader", "apply", "x MooseFS", ("moosefs", "apply")),
    *(Ratio("follower", figure, f"x {peer}", (peer.lower(), figure))
      for figure in ("link-write", "link-dsync") for peer in ("GlusterFS", "MooseFS")),
    *(Ratio("leader", job, "bare commits", ("floor", "commit.p50"))
      for job in ("tar", "git", "sqlite")),
]
TARGETS = [
    *(Target(role, figure, limit)
      for figure, limit in {"wal-query.commits": 0.1, "wal-insert.commits": 1.2}.items()
      for role in RAFTFS),
    Target("leader", "slow-wal-insert", 2.5, "x local", ("local", "slow-wal-insert")),
    Target("leader", "slow-overwrite.messages", 5),
    *(Target("leader", figure, limit, "x etcd", ("etcd", figure))
      for figure, limit in {"slow-overwrite.p50": 1.1, "slow-overwrite-many.rate": 0.95}.items()),
    Target("leader", "slow-overwrite-synced.p50", 0.6, "x GlusterFS",
           ("glusterfs", "slow-overwrite-synced.p50")),
    Target("leader", "slow-gitea-page.commits", 0),
    Target("leader", "slow-gitea-issue.commits", 50),
    # One for each file. The rest allows for looking up each of the 26 directories.
    Target("leader", "walk-stat.requests", 1.03, size=("WALK_FILES", "1,000")),
    Target("leader", "cp.commits", 10),
    Target("leader", "tar.commits", 4.8, size=("TREE_FILES", "60")),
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
