# SPDX-License-Identifier: Apache-2.0
"""usage: lock_report.py DIRECTORY [PAGE]

Prints the results of locks.sh in DIRECTORY. With PAGE, the table is written into that page.
"""
import sys
from pathlib import Path
from statistics import median

from report import table
from results import Results, number

Samples = dict[int, list[float]]  # for each count, the milliseconds of each round

BEGIN, END = "<!-- begin of what make bench-locks writes -->", "<!-- end of the locks -->"
RATIO_MAX = 20


def row(step: str, samples: Samples) -> list[str]:
    few_ms, many_ms = (median(samples[count]) for count in sorted(samples))
    ratio = many_ms / few_ms
    return [step, *map(number, (min(samples), few_ms, many_ms, ratio)),
            "held" if ratio <= RATIO_MAX else "missed"]


def main(directory: Path, page: Path | None = None) -> None:
    steps: dict[str, Samples] = {}
    for line in (directory / "locks").read_text(encoding="utf-8").splitlines():
        count, step, busy_ms = line.split("\t")
        steps.setdefault(step, {}).setdefault(int(count), []).append(float(busy_ms))
    run = Results(directory / "locks-run").settings
    text = table(["step", "N", "N (ms)", "10 N (ms)", "ratio", f"at most {RATIO_MAX}"],
                 [row(*item) for item in steps.items()])
    text += "\n\nCommit {commit} on {date}: {machine}.".format(**run)
    print(text)
    if page:
        old = page.read_text(encoding="utf-8")
        page.write_text(f"{old[:old.index(BEGIN)]}{BEGIN}\n\n{text}\n\n{old[old.index(END):]}",
                        encoding="utf-8")


main(*map(Path, sys.argv[1:]))
