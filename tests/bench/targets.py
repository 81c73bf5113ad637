# SPDX-License-Identifier: Apache-2.0
"""The targets of raftfs, and whether the results of a run hold them."""
from math import prod
from typing import NamedTuple

from results import RAFTFS, TOOLS, is_speed, number, summary, unit


class Bound(NamedTuple):
    """The most that a cost may be, or the least for a speed.

    It is `factor` times `scale` times the figures in `references`, each a pair
    (system, figure). Without references it is in the figure's own unit.
    """

    factor: float
    name: str = ""
    references: tuple = ()
    scale: float = 1

    def text(self, figure, value):
        return f"{number(value)} {'x ' + self.name if self.name else unit(figure)}"

    def reached(self, results, system, figure):
        """What compares with `factor`, from ratios within each round; or None."""
        references = [results.rounds[key] for key in self.references]
        ratios = [
            value / (self.scale * prod(r[round_number] for r in references))
            for round_number, value in results.rounds[system, figure].items()
            if all(r.get(round_number) for r in references)
        ]
        return summary(figure, ratios) if ratios else None

    def verdict(self, results, system, figure):
        reached = self.reached(results, system, figure)
        setting, size = FULL_SIZES.get(figure, (None, None))
        if reached is None or results.settings.get(setting) != size:
            return "not judged"
        is_held = reached >= self.factor if is_speed(figure) else reached <= self.factor
        return "held" if is_held else "missed"


# These targets say nothing about other sizes.
FULL_SIZES = {
    **dict.fromkeys(("list-first", "list-second"), ("LIST_FILES", "20,000")),
    **dict.fromkeys(("large-write", "large-hot"), ("LARGE_MIB", "64")),
}
COMMIT = ("floor", "commit.p50")


def commits(factor):
    return Bound(factor, "bare commit", (COMMIT,))


def local(factor, figure):
    return Bound(factor, "local", (("local", figure),))


def targets_of(role):
    """Yield (figure, target, stretch goal or None) for a node of this role."""
    overwrite, stretch = (1.6, 1.3) if role == "leader" else (2.4, 1.8)
    yield "overwrite.p50", commits(overwrite), commits(stretch)
    if role == "leader":
        etcd = Bound(1, "etcd's puts", (("etcd", "overwrite-many.rate"),))
        yield "create.p50", commits(2.8), commits(1.9)
        yield "append.p50", commits(1.3), commits(1.15)
        yield "create-shared-many.rate", Bound(3000), etcd
        yield "create-many.rate", Bound(5000), etcd
        yield "overwrite-many.rate", Bound(6000), etcd
    else:
        yield "list-first", Bound(1000), None
        yield "list-second", local(2, "list-second"), None
    for figure in "stat.p50", "absent.p50":
        yield figure, local(1.5, figure), local(1.1, figure)
    yield "read.p50", Bound(1.5, "bare FUSE", (("fuse", "read.p50"),)), local(2, "read.p50")
    yield "seen-new-stale", Bound(0), None
    yield "seen-again-stale", Bound(0), None
    for tool in TOOLS:
        references = (COMMIT, (role, f"{tool}.changes"))
        target = Bound(overwrite, "bare commit a change", references, scale=1e-3)  # µs to ms
        yield tool, target, Bound(1, "MooseFS", (("moosefs", tool),))
    yield "large-write", Bound(150), local(1 / 3, "large-write")
    yield "large-hot", Bound(2048), local(1, "large-hot")
    yield "idle-cpu", Bound(0.5), None
    yield "idle-memory", Bound(80), None
    yield "idle-written", Bound(0), None


TARGETS = {(role, figure): bounds for role in RAFTFS for figure, *bounds in targets_of(role)}
