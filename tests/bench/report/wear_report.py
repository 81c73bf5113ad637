# SPDX-License-Identifier: Apache-2.0
"""usage: wear_report.py RESULTS [PAGE]

Prints the results of wear.sh and its targets. With PAGE, the table is written into that page.
RESULTS has the form that results.py describes. A turn is named by its speedup, and a value is
the KiB for one operation.
"""
import sys
from pathlib import Path
from textwrap import fill

from cells import NO_SYNC, footnotes
from report import replace_results, table
from results import Results, number, two_digits

BEGIN, END = "<!-- begin of what make bench-wear writes -->", "<!-- end of the wear -->"
COLUMNS = {"raftfs": "raftfs", "local": "ext4", "etcd": "etcd", "moosefs": "MooseFS",
           "glusterfs": "GlusterFS"}
# The title of each load, and its operations in a second.
LOADS = {
    "rest": ("at rest", 0.1),
    "echo": ("one `echo` every 10 s", 0.1),
    "queue": ("a queue, 10 messages a second", 10),
    "mixed": ("26 mixed operations a second", 26),
    "full": ("a rename every 10 s, nearly full disk", 0.1),
}
# The most that raftfs may write for an operation.
TARGETS = {"queue": (100, "KiB"), "mixed": (1.5, "x ext4"), "full": (1024, "KiB")}


def kib(results: Results, system: str, load: str) -> float:
    """The pace that costs more counts."""
    return max(results.turns(system, load).values())


def cell(results: Results, system: str, load: str) -> str:
    if not results.turns(system, load):
        return ""
    each = kib(results, system, load)
    text = two_digits(each * 1024 * LOADS[load][1] * 86400 / 1e9)
    if load != "rest":
        text += f" ({two_digits(each)})" + (NO_SYNC if system == "moosefs" else "")
    return text


def page_text(results: Results) -> str:
    systems = [s for s in COLUMNS if any(results.turns(s, load) for load in LOADS)]
    rows = [[title, *(cell(results, system, load) for system in systems)]
            for load, (title, _) in LOADS.items() if any(results.turns(s, load) for s in systems)]
    words = ("Commit {commit} on {date}: {machine}. The tree has {AGED_FILES} files. "
             "Voters: {VOTERS}. raftfs ran each load for {WEAR_SECONDS} s.")
    words = words.format(**results.settings)
    if results.remarks["peer"]:
        words += f" Peers: {', '.join(sorted(results.remarks['peer']))}."
    head = ["GB a day (KiB an operation)", *(COLUMNS[system] for system in systems)]
    text = table(head, rows)
    return "\n\n".join([text, *footnotes(text), fill(words, 92)])


def target_table(results: Results) -> str:
    rows = []
    for load, (limit, measure) in TARGETS.items():
        paces = results.turns("raftfs", load)
        if paces and (measure == "KiB" or results.turns("local", load)):
            unit = 1 if measure == "KiB" else kib(results, "local", load)
            rows.append([LOADS[load][0], f"≤ {number(limit)} {measure}",
                         ", ".join(f"{number(value / unit)} at {speedup} x"
                                   for speedup, value in paces.items()),
                         "held" if kib(results, "raftfs", load) / unit <= limit else "missed"])
    return table(["load", "target", "result at each pace", "verdict"], rows)


def main(path: Path, page: Path | None = None) -> None:
    results = Results(path)
    print(page_text(results), target_table(results), sep="\n\n")
    if page:
        replace_results(page, page_text(results), BEGIN, END)


main(*map(Path, sys.argv[1:]))
