# SPDX-License-Identifier: Apache-2.0
"""The figures that the benchmark knows, and a file with their measured values.

A line of the file is "TURN SYSTEM FIGURE VALUE", or "# KEY TEXT" for a setting or a
remark. TURN is the number of the round, a dot, and a name of the turn within it. Lines
with the same TURN were measured one right after the other. Times are in microseconds.
"""
from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path
from statistics import median

Key = tuple[str, str]  # a system and a figure
Figures = dict[str, tuple[str, str]]  # the title and the unit of each

SYSTEMS = {
    "floor": "floor",
    "local": "local",
    "fuse": "bare FUSE",
    "leader": "raftfs leader",
    "follower": "raftfs follower",
    "etcd": "etcd",
    "moosefs": "MooseFS",
    "glusterfs": "GlusterFS",
}
RAFTFS = ("leader", "follower")
JOBS = {
    "tar": "tar x, a file",
    "git": "git add, a file",
    "rm": "rm -r, a file",
    "sqlite": "SQLite, default journal, a transaction",
}
WAL = {"wal-query": "SQLite, WAL, a query", "wal-insert": "SQLite, WAL, one row, no checkpoint"}
CHECKPOINTS = {"wal-mean": "SQLite, WAL, ten rows, with checkpoints"}
CONNECTIONS = {"connect-delete": "SQLite, default journal, open + query + close",
               "connect-wal": "SQLite, WAL, open + query + close"}
GITEA = {"gitea-page": "Gitea, the page of issues", "gitea-issue": "Gitea, a new issue"}
LISTINGS = {
    "list-first": "ls -l of {LIST_FILES} files, first, a file",
    "list-second": "ls -l of {LIST_FILES} files, second, a file",
    "names-plain": "ls -f of {NAMES} names, a name",
    "names-long": "ls -l of {NAMES} names, a name",
}
WALKS = {"walk-stat": "stat over {WALK_FILES} files", "walk-cat": "cat over {WALK_FILES} files"}
CHANGING = {**JOBS, "cp": "cp of 8 MiB"}


def latency(name: str, title: str, unit: str = "µs") -> Figures:
    return {f"{name}.p50": (title, unit), f"{name}.p99": (f"{title}, p99", unit)}


# Each table is in the order in which it is printed.
LOOPBACK: Figures = {
    **latency("fdatasync", "fdatasync"),
    **latency("commit", "bare commit"),
    "commit-large.rate": ("bare commit of 1 MiB", "MiB/s"),
    **latency("overwrite", "overwrite"),
    **latency("create", "create + write + close"),
    "overwrite-synced.p50": ("overwrite + fsync", "µs"),
    "create-synced.p50": ("create + write + fsync + close", "µs"),
    **latency("append", "append on an open file"),
    **latency("read", "open + read + close, hot"),
    **latency("stat", "stat, hot"),
    "read-user.p50": ("open + read + close, hot, not the owner", "µs"),
    "stat-user.p50": ("stat, hot, not the owner", "µs"),
    **latency("absent", "absent name, hot"),
    **{f"{name}.p50": (title, "µs") for name, title in WALKS.items()},
    **latency("write", "write to an open file"),
    **latency("flock", "flock on a free file"),
    **latency("write-many", "write, 32 threads"),
    **latency("flock-many", "flock, 32 threads"),
    "create-shared-many.rate": ("creates, 32 threads, one directory", "/s"),
    "create-many.rate": ("creates, 32 threads, 32 directories", "/s"),
    "overwrite-many.rate": ("overwrites, 32 threads", "/s"),
    "overwrite-many-synced.rate": ("overwrites + fsync, 32 threads", "/s"),
    "read-many.rate": ("reads, 32 threads", "/s"),
    "overwrite-64.rate": ("overwrites, 64 threads", "/s"),
    "overwrite-64-synced.rate": ("overwrites + fsync, 64 threads", "/s"),
    "read-64.rate": ("reads, 64 threads", "/s"),
    "stat-many.rate": ("stats, 32 threads", "/s"),
    **latency("seen-new-total", "create elsewhere + read"),
    "seen-new-after.p50": ("read after a create elsewhere", "µs"),
    "seen-new-stale": ("stale after a create elsewhere", "%"),
    **latency("seen-again-total", "overwrite elsewhere + read"),
    "seen-again-after.p50": ("read after an overwrite elsewhere", "µs"),
    "seen-again-stale": ("stale after an overwrite elsewhere", "%"),
    **{name: (title, "µs") for name, title in {**LISTINGS, **JOBS, **WAL}.items()},
    "apply": ("{APPLY_FILES} files, apply or tar x + sync", "ms"),
    "cp": (CHANGING["cp"], "ms"),
    "large-write": ("{LARGE_MIB} MiB write + fsync", "MiB/s"),
    "large-dsync": ("{LARGE_MIB} MiB write with O_DSYNC", "MiB/s"),
    "large-first": ("{LARGE_MIB} MiB read, first", "MiB/s"),
    "large-second": ("{LARGE_MIB} MiB read, second", "MiB/s"),
    "large-hot": ("{LARGE_MIB} MiB read, hot", "MiB/s"),
    "idle-cpu": ("idle, use of a core", "%"),
    "idle-memory": ("idle, resident memory", "MiB"),
    "idle-written": ("idle, written in {IDLE_SECONDS} s", "KiB"),
}
SLOW_PREFIX = "slow disk: "
SLOW_DISK: Figures = {
    **{f"slow-{name}": (SLOW_PREFIX + LOOPBACK[name][0], LOOPBACK[name][1])
       for name in """fdatasync.p50 commit.p50 overwrite.p50 overwrite-synced.p50
           create-synced.p50 overwrite-many.rate overwrite-many-synced.rate read.p50 flock.p50
           tar large-write""".split()},
    "slow-large-pieces": (SLOW_PREFIX + "write in pieces of 8 KiB + fsync", "MiB/s"),
    **{f"slow-{name}": (SLOW_PREFIX + title, "µs") for name, title in
       {"sqlite": JOBS["sqlite"], **WAL, **CHECKPOINTS}.items()},
    "slow-wal-stall": (SLOW_PREFIX + "SQLite, WAL, the longest transaction", "ms"),
    **{f"slow-{name}": (SLOW_PREFIX + title, "µs") for name, title in CONNECTIONS.items()},
    **{f"slow-{name}": (SLOW_PREFIX + title, "ms") for name, title in GITEA.items()},
}
LINK_PREFIX = "100 Mbit/s: "
LINK: Figures = {
    "link-write": (LINK_PREFIX + "{LINK_MIB} MiB write + fsync", "MiB/s"),
    "link-dsync": (LINK_PREFIX + "{LINK_MIB} MiB write with O_DSYNC", "MiB/s"),
    "link-traffic": (LINK_PREFIX + "on the writer's link, for a byte", "bytes"),
}
COUNTS: Figures = {
    "slow-overwrite.messages": (SLOW_PREFIX + "overwrite", "messages"),
    **{f"{name}.commits": (title, "commits") for name, title in {**CHANGING, **WAL}.items()},
    **{f"slow-{name}.commits": (title, "commits")
       for name, title in {**CHECKPOINTS, **CONNECTIONS, **GITEA}.items()},
    **{f"{name}.requests": (title, "requests") for name, title in {**WALKS, **CHANGING}.items()},
}
# For each round trip in milliseconds, the figures that are measured with it.
AT_ROUND_TRIP = {
    1: {"overwrite-1ms.p50": "overwrite, third node idle"},
    20: {
        "overwrite-20ms.p50": "overwrite, third node idle",
        "apply-20ms": "apply of {APPLY_FILES} files",
        "cp-20ms": CHANGING["cp"],
        "paced.p50": "100 writes a second, far node idle",
        "paced.p99": "100 writes a second, far node idle, p99",
        "paced-reader.p50": "100 writes a second, far node reads",
        "paced-reader.p99": "100 writes a second, far node reads, p99",
        "watch.p50": "stat by that reader",
    },
    150: {
        "cat-150ms": "cat on the far node",
        "echo-150ms": "echo on the far node",
        "echo-150ms.worst": "echo on the far node, slowest",
    },
}
NETWORK: Figures = {
    figure: (f"{ms} ms: {title}", "ms")
    for ms, titles in AT_ROUND_TRIP.items()
    for figure, title in {f"round-trip-{ms}ms.p50": "round trip", **titles}.items()
}
FIGURES = {**LOOPBACK, **SLOW_DISK, **LINK, **COUNTS, **NETWORK}
# A median would hide what these are about.
WORST_COUNTS = {"seen-new-stale", "seen-again-stale", "idle-written", "echo-150ms.worst"}


def unit(figure: str) -> str:
    return FIGURES[figure][1]


def is_speed(figure: str) -> bool:
    return unit(figure).endswith("/s")


def round_trip(ms: int) -> Key:
    return "floor", f"round-trip-{ms}ms.p50"


def summary(figure: str, values: Iterable[float]) -> float:
    return max(values) if figure in WORST_COUNTS else median(values)


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def two_digits(value: float) -> str:
    """For published figures, whose third digit would be noise."""
    return number(float(f"{value:.2g}"))


def by_round(figure: str, turns: dict[str, float]) -> list[float]:
    """Reduce the values of the turns to one for each round."""
    rounds = defaultdict(list)
    for turn, value in turns.items():
        rounds[turn.partition(".")[0]].append(value)
    return [summary(figure, values) for values in rounds.values()]


class Results:
    def __init__(self, path: Path) -> None:
        self.settings: dict[str, str] = {}
        self.remarks: dict[str, list[str]] = {"note": [], "peer": []}
        self.samples: dict[Key, dict[str, list[float]]] = defaultdict(dict)
        for line in path.read_text(encoding="utf-8").splitlines():
            if line.startswith("#"):
                _, key, text = line.split(" ", 2)
                if key in self.remarks:
                    self.remarks[key].append(text)
                else:
                    is_count = key.isupper() and text.isdigit()
                    self.settings[key] = f"{int(text):,}" if is_count else text
            else:
                turn, system, figure, value = line.split()
                self.samples[system, figure].setdefault(turn, []).append(float(value))

    def turns(self, system: str, figure: str) -> dict[str, float]:
        return {turn: summary(figure, samples)
                for turn, samples in self.samples[system, figure].items()}

    def values(self, system: str, figure: str) -> list[float]:
        """One for each round, in the unit of the figure."""
        scale = 1000 if unit(figure) == "ms" else 1
        return [value / scale for value in by_round(figure, self.turns(system, figure))]

    def ratios(self, system: str, figure: str, reference: Key) -> list[float]:
        """One for each round. Only values of the same turn are divided."""
        divisors = self.turns(*reference)
        return by_round(figure, {turn: value / divisors[turn]
                                 for turn, value in self.turns(system, figure).items()
                                 if divisors.get(turn)})

    def value(self, system: str, figure: str) -> float:
        return summary(figure, self.values(system, figure))

    def systems(self, figure: str) -> list[str]:
        return [system for system in SYSTEMS if self.values(system, figure)]

    def title(self, figure: str) -> str:
        return FIGURES[figure][0].format(**self.settings)

    def label(self, figure: str) -> str:
        return f"{self.title(figure)} ({unit(figure)})"
