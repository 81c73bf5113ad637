# SPDX-License-Identifier: Apache-2.0
"""Makes tables and a chart of the benchmark's results.

usage: report.py show RESULTS [ROOT]
           prints figures and targets, and writes them to report.md beside RESULTS.
           With ROOT, the top directory of the sources, it also updates the documents there.
       report.py compare OLD NEW
           names what is slower in NEW
"""
import sys
from collections import Counter
from collections.abc import Iterable, Sequence
from pathlib import Path
from textwrap import fill

from cells import cell, footnotes, is_noisy, mark, published, published_cell, spread, steady
from chart import chart
from losses import reason
from results import (AT_ROUND_TRIP, COUNTS, FIGURES, LINK, LINK_PREFIX, LOOPBACK, RAFTFS,
                     SLOW_DISK, SLOW_PREFIX, SYSTEMS, WORST_COUNTS, Results, is_speed, round_trip,
                     two_digits, unit)
from targets import RATIOS, TARGETS

BEGIN, END = "<!-- begin of what make bench-docs writes -->", "<!-- end of it -->"
MAIN_FIGURES = """overwrite.p50 overwrite-synced.p50 create.p50 create-synced.p50 read.p50
    read-user.p50 stat.p50 stat-user.p50
    walk-stat.p50 flock.p50 seen-again-total.p50 overwrite-many.rate overwrite-many-synced.rate
    overwrite-64.rate overwrite-64-synced.rate read-many.rate read-64.rate
    tar apply sqlite wal-query wal-insert large-write large-dsync large-hot
    idle-memory idle-written""".split()
COMMITS = [figure for figure in COUNTS if unit(figure) == "commits"]
SLOW_ON_PAGE = [figure for figure in SLOW_DISK if figure not in (
    "slow-fdatasync.p50", "slow-commit.p50", "slow-overwrite-many.rate", "slow-wal-insert")]
NETWORK_ON_PAGE = ["overwrite-20ms.p50", "cat-150ms", "echo-150ms"]
ON_PAGE = [system for system in SYSTEMS if system not in ("floor", "fuse")]
# The kernel answers these calls by itself, so their p99 mostly shows the scheduler.
NOT_IN_REPORT = ["stat.p99", "absent.p99"]
IN_README = {
    "slow-overwrite-synced.p50": "overwrite and fsync a small file",
    "slow-wal-mean": "SQLite in WAL mode, ten rows, with checkpoints",
    "slow-tar": "`tar x`, for each file",
}
EMPTY = "Not measured."
NOTABLE_RATIO = 1.1
ROUNDS_MIN = 4  # with fewer, two ranges are too often apart by chance


def table(head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    """Markdown, padded so that it can be read in a terminal."""
    if not rows:
        return EMPTY
    widths = [max(map(len, column)) for column in zip(head, *rows)]
    lines = [head, ["-" * width for width in widths], *rows]
    return "\n".join(f"| {' | '.join(map(str.ljust, cells, widths))} |" for cells in lines)


# --- One run --------------------------------------------------------------------------


def introduction(results: Results) -> str:
    words = ("Commit {commit} on {date}: {machine}, load {load} at the start. Rounds: {ROUNDS}. "
             "Turns in a round: {TURNS}, with SECONDS_EACH={SECONDS_EACH}. "
             "Jobs: {TREE_FILES} files, and {TRANSACTIONS} transactions with the default "
             "journal.").format(**results.settings)
    if "gitea" in results.settings:
        words += " Gitea {gitea} with {ISSUES} issues.".format(**results.settings)
    if results.remarks["peer"]:
        words += f" Peers: {', '.join(dict.fromkeys(results.remarks['peer']))}."
    return fill(" ".join([words, *dict.fromkeys(results.remarks["note"])]), 92)


def explained_table(results: Results, head: list[str], rows: dict[str, list[str]]) -> str:
    """The keys of the rows are their figures."""
    if not any(reason(results, figure) for figure in rows):
        return table(head, list(rows.values()))
    return table([*head, "why raftfs is slower"],
                 [[*row, reason(results, figure)] for figure, row in rows.items()])


def figure_table(results: Results, wanted: Iterable[str], omitted: str = "",
                 is_published: bool = False) -> str:
    among = ["leader"] if wanted is COMMITS else ON_PAGE if is_published else list(SYSTEMS)
    figures = [f for f in (steady(results, wanted) if is_published else wanted)
               if any(results.values(s, f) for s in among)]
    systems = [s for s in among if any(results.values(s, f) for f in figures)]
    head = ["figure", *(SYSTEMS[s] for s in systems)]
    write = published_cell if is_published else cell
    rows = {f: [results.label(f).removeprefix(omitted), *(write(results, s, f) for s in systems)]
            for f in figures}
    if wanted in (MAIN_FIGURES, SLOW_DISK, SLOW_ON_PAGE):
        text = explained_table(results, head, rows)
    else:
        text = table(head, list(rows.values()))
    return "\n\n".join([text, *footnotes(text)])


def network_table(results: Results) -> str:
    rows = []
    for ms, figures in AT_ROUND_TRIP.items():
        trip = round_trip(ms)
        if results.values(*trip):
            rows.append([results.title(trip[1]), "", cell(results, *trip), "1"])
        rows += [[results.title(figure), role, cell(results, role, figure),
                  spread(figure, results.ratios(role, figure, trip))]
                 for figure in figures for role in results.systems(figure)]
    return table(["figure", "node", "ms", "round trips"], rows)


def target_table(results: Results) -> str:
    rows = [[results.title(t.figure), t.role, t.text(), spread(t.figure, t.rounds(results)),
             t.verdict(results)] for t in TARGETS if t.rounds(results)]
    verdicts = Counter(target.verdict(results) for target in TARGETS)
    return (table(["figure", "node", "target", "result", "verdict"], rows) + "\n\nTargets: "
            + ", ".join(f"{count} {word}" for word, count in sorted(verdicts.items())) + ".")


def ratio_table(results: Results) -> str:
    return table(["figure", "node", "ratio", "unit"],
                 [[results.label(r.figure), r.role, spread(r.figure, rounds), r.measure]
                  for r in RATIOS if (rounds := results.ratios(r.role, r.figure, r.reference))])


def guide_text(results: Results) -> str:
    """The one table that users need."""
    return "\n\n".join([figure_table(results, SLOW_ON_PAGE, SLOW_PREFIX, is_published=True),
                        "Commit {commit} on {date}: {machine}.".format(**results.settings)])


def page_text(results: Results, picture: Path) -> str:
    return "\n\n".join([
        introduction(results), f"![A chart of the main figures]({picture.name})",
        "### With links of 100 Mbit/s", figure_table(results, LINK, LINK_PREFIX, is_published=True),
        "### With a network", figure_table(results, NETWORK_ON_PAGE, is_published=True),
        "### Commits", figure_table(results, COMMITS, is_published=True)])


def noise_lines(results: Results) -> list[str]:
    """Names what varies too much to be published as it is."""
    lines = []
    for figure in [*SLOW_ON_PAGE, *LINK, *NETWORK_ON_PAGE, *COMMITS]:
        noisy = ", ".join(f"{SYSTEMS[system]} {cell(results, system, figure)}"
                          for system in ON_PAGE if is_noisy(results, system, figure))
        if noisy:
            outcome = "Only the best round" if steady(results, [figure]) else "Left out"
            lines.append(f"{outcome}: {results.label(figure)}: {noisy}")
    return lines


def report_text(results: Results, picture: Path) -> str:
    further = [f for f in LOOPBACK if f not in MAIN_FIGURES + NOT_IN_REPORT]
    return "\n\n".join([
        figure_table(results, MAIN_FIGURES), introduction(results),
        f"![A chart of the main figures]({picture.name})",
        "### With a sync of 2 ms", figure_table(results, SLOW_DISK, SLOW_PREFIX),
        "### With links of 100 Mbit/s", figure_table(results, LINK, LINK_PREFIX),
        "### With a network", network_table(results),
        "### Targets", target_table(results),
        "### Ratios", ratio_table(results),
        "### Commits and requests", figure_table(results, COUNTS),
        "### Further figures", figure_table(results, further)])


def milliseconds(results: Results, system: str, figure: str) -> str:
    if not results.values(system, figure):
        return ""
    sign, value = published(results, system, figure)
    return f"{sign}{two_digits(value / 1000)} ms{mark(system, figure)}"


def readme_text(results: Results) -> str:
    """GlusterFS is the only other replicated filesystem here whose fsync waits for the disks."""
    columns = {"leader": "raftfs", "local": "local disk",
               **{"glusterfs": p for p in results.remarks["peer"] if p.startswith("GlusterFS")}}
    rows = [[IN_README[figure], *(milliseconds(results, system, figure) for system in columns)]
            for figure in steady(results, IN_README)]
    text = table(["figure", *columns.values()], rows)
    cores = results.settings["machine"].partition(" (")[0]
    setup = f"Three encrypted nodes share {cores}."
    if sync := milliseconds(results, "floor", "slow-fdatasync.p50"):
        setup += f" Each sync is slowed to {sync}, as on a consumer SSD."
    setup += "\n[The full table](docs/performance.md) adds etcd and MooseFS."
    return "\n\n".join([text, *footnotes(text), setup])


def replace_results(page: Path, text: str, begin: str = BEGIN, end: str = END) -> None:
    before, _, rest = page.read_text(encoding="utf-8").partition(begin)
    _, found, after = rest.partition(end)
    if not found:
        sys.exit(f"{page} has no place for results; add the lines {begin} and {end}")
    page.write_text(f"{before}{begin}\n\n{text}\n\n{end}{after}", encoding="utf-8")


def write_chart(page: Path, results: Results) -> Path:
    picture = page.with_suffix(".svg")
    picture.write_text(chart(results, steady(results, SLOW_ON_PAGE + NETWORK_ON_PAGE)),
                       encoding="utf-8")
    return picture


def show(path: Path, root: Path | None = None) -> None:
    results = Results(path)
    tables = (figure_table(results, LOOPBACK), figure_table(results, SLOW_DISK),
              figure_table(results, LINK), figure_table(results, COUNTS), network_table(results),
              ratio_table(results), target_table(results))
    print(introduction(results), *(t for t in tables if t != EMPTY), sep="\n\n")
    if noise := noise_lines(results):
        print("\nThese vary by more than a quarter, which is too much to publish.", *noise,
              sep="\n")
    report = path.with_name("report.md")
    report.write_text(report_text(results, write_chart(report, results)) + "\n", encoding="utf-8")
    if root:
        page = root / "tests/bench/figures.md"
        replace_results(page, page_text(results, write_chart(page, results)))
        replace_results(root / "docs/performance.md", guide_text(results))
        replace_results(root / "README.md", readme_text(results))


# --- Two daemons ----------------------------------------------------------------------


def change(old: Results, new: Results, role: str, figure: str) -> str:
    """Return "slower" or "faster", with "perhaps" if noise may explain it; or ""."""
    low, high = sorted((old, new), key=lambda results: results.value(role, figure))
    if high.value(role, figure) <= NOTABLE_RATIO * low.value(role, figure):
        return ""
    word = "faster" if (high is new) == is_speed(figure) else "slower"
    lows, highs = low.values(role, figure), high.values(role, figure)
    is_clear = max(lows) < min(highs) and len(lows) >= ROUNDS_MIN
    is_new_harm = figure in WORST_COUNTS and low.value(role, figure) == 0
    return word if is_clear or is_new_harm else f"perhaps {word}"


def compare(old_path: Path, new_path: Path) -> None:
    old, new = Results(old_path), Results(new_path)
    new.remarks["note"] += [f"{old.settings['commit']}: {note}" for note in old.remarks["note"]]
    rows = []
    for figure in FIGURES:
        for role in RAFTFS:
            # A short round has too few samples for a p99.
            if old.values(role, figure) and new.values(role, figure) and ".p99" not in figure:
                was, now = old.value(role, figure), new.value(role, figure)
                rows.append([new.label(figure), role, cell(old, role, figure),
                             cell(new, role, figure), f"{now / was:.2f}" if was else "",
                             change(old, new, role, figure)])
    head = ["figure", "node", old.settings["commit"], "working tree", "ratio", "verdict"]
    print(introduction(new), table(head, rows), "", sep="\n\n", end="")
    for label, role, before, after, _, verdict in rows:
        if verdict == "slower":
            print(f"slower: {label}, {role}: from {before} to {after}")
    guarded = [change(old, new, r.role, r.figure) for r in RATIOS
               if old.values(r.role, r.figure) and new.values(r.role, r.figure)]
    print(f"Of the {len(RATIOS)} figures under \"Ratios\": {len(guarded)} compared, "
          f"{guarded.count('slower')} slower.")
    verdicts = Counter(row[-1] for row in rows)
    print(f"Of {len(rows)} figures: {verdicts['slower']} slower, "
          f"{verdicts['perhaps slower']} perhaps slower, {verdicts['faster']} faster.")


def main(command: str = "", *paths: str) -> None:
    if command == "show" and len(paths) in (1, 2):
        show(*map(Path, paths))
    elif command == "compare" and len(paths) == 2:
        compare(*map(Path, paths))
    else:
        sys.exit(__doc__)


if __name__ == "__main__":
    main(*sys.argv[1:])
