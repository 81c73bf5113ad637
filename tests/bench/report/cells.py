# SPDX-License-Identifier: Apache-2.0
"""What a cell must tell besides its value: what it leaves undone, and how much it varies."""
from collections.abc import Iterable

from results import RAFTFS, WORST_COUNTS, Results, is_speed, number, summary, two_digits

VARIATION_MAX = 0.25
NO_SYNC, STALE = "†", "\\*"
FOOTNOTES = {
    NO_SYNC: "The marked system does not wait for a sync. raftfs syncs each change and each lock.",
    STALE: "With its defaults, GlusterFS can show the old content for 1 s after a write on "
           "another mount.",
}
# raftfs syncs in these figures, although the workload does not ask for it. Gitea's SQLite has
# synchronous = NORMAL.
WITHOUT_SYNC = """overwrite create append write flock write-many flock-many create-many
    create-shared-many overwrite-many overwrite-64 seen-new-total seen-again-total tar git rm cp
    connect-delete connect-wal gitea-issue""".split()
# "apply" is not among these, because the benchmark itself syncs the disk of the servers.
WITH_SYNC = """overwrite-synced create-synced overwrite-many-synced overwrite-64-synced sqlite
    wal-insert wal-mean wal-stall large-write large-pieces large-dsync link-write
    link-dsync""".split()
NEVER_SYNCED = {
    "local": WITHOUT_SYNC,
    "glusterfs": WITHOUT_SYNC,
    "moosefs": WITHOUT_SYNC + WITH_SYNC,
    "fuse": WITHOUT_SYNC + WITH_SYNC,
}
STALE_READS = ("read", "read-user", "read-many", "read-64")


def mark(system: str, figure: str) -> str:
    name = figure.removeprefix("slow-").partition(".")[0]
    if name in NEVER_SYNCED.get(system, []):
        return NO_SYNC
    return STALE if system == "glusterfs" and name in STALE_READS else ""


def footnotes(text: str) -> list[str]:
    return [f"{sign} {words}" for sign, words in FOOTNOTES.items() if sign in text]


def variation(figure: str, values: list[float]) -> float | None:
    """Half the range of the rounds, as a share of their median; None if it has no meaning."""
    if len(values) < 2 or figure in WORST_COUNTS or summary(figure, values) == 0:
        return None
    return (max(values) - min(values)) / 2 / summary(figure, values)


def spread(figure: str, values: list[float]) -> str:
    if not values:
        return ""
    share = variation(figure, values)
    return number(summary(figure, values)) + ("" if share is None else f" ±{share:.0%}")


def is_noisy(results: Results, system: str, figure: str) -> bool:
    return (variation(figure, results.values(system, figure)) or 0) > VARIATION_MAX


def steady(results: Results, figures: Iterable[str]) -> list[str]:
    """The figures that may be published."""
    return [f for f in figures if not any(is_noisy(results, role, f) for role in RAFTFS)]


def published(results: Results, system: str, figure: str) -> tuple[str, float]:
    """A sign and a value. A noisy system gets its best round, which never flatters raftfs."""
    if not is_noisy(results, system, figure):
        return "", results.value(system, figure)
    values = results.values(system, figure)
    return ("≤ ", max(values)) if is_speed(figure) else ("≥ ", min(values))


def cell(results: Results, system: str, figure: str) -> str:
    text = spread(figure, results.values(system, figure))
    return text and text + mark(system, figure)


def published_cell(results: Results, system: str, figure: str) -> str:
    if not results.values(system, figure):
        return ""
    sign, value = published(results, system, figure)
    return sign + two_digits(value) + mark(system, figure)
