# SPDX-License-Identifier: Apache-2.0
"""usage: cost_report.py DIRECTORY [PAGE]

Prints the results of costs.sh in DIRECTORY as a table. With PAGE, the table is also written
into that page, which needs the results of all parts.
"""
import re
import sys
from pathlib import Path
from statistics import median

from report import replace_results, table
from results import Results, number

Rows = list[list[str]]

BEGIN, END = "<!-- begin of what make bench-costs writes -->", "<!-- end of the costs -->"
FEATURES = {"encryption": "with encryption", "inotify": "with inotify, while nobody watches"}
PARTS = ["failover", "memory", *FEATURES, "verify"]


def ratios(title: str, found: list[str]) -> Rows:
    values = sorted(map(float, found))
    if not values:
        return []
    return [[title, f"{median(values):.2f} times ({values[0]:.2f} to {values[-1]:.2f})"]]


def failover(output: str) -> Rows:
    found = re.findall(r"^(kill|stop): .* median (\d+) ms, range (\d+) to (\d+) ms", output, re.M)
    ways = {"kill": "killed", "stop": "frozen"}
    rows = [[f"first write after the leader is {ways[way]}",
             "{:,} ms ({:,} to {:,})".format(*map(int, times))] for way, *times in found]
    return rows if len(rows) == len(ways) else []


def memory(output: str) -> Rows:
    rows = [[f"memory of a node {when}", f"{least} MiB" if least == most
             else f"{least} to {most} MiB"]
            for when, least, most in re.findall(r"^(.*): (\d+) to (\d+) MiB$", output, re.M)]
    return rows if rows and rows[-1][0].endswith("later") else []


def overhead(title: str, output: str) -> Rows:
    return ratios(f"processor time {title}", re.findall(r"^([\d.]+) = ", output, re.M))


def verification(output: str) -> Rows:
    rounds = re.findall(r"^(\d+) (\w+) +a round takes +(\d+) ms, .* by +(-?\d+) KiB", output, re.M)
    return [*([f"verification of {int(size):,} {unit}",
               f"{number(int(ms) / 1000)} s, {max(int(kib), 0) / 1024:.1f} MiB more memory"]
              for size, unit, ms, kib in rounds),
            *ratios("time of an overwrite during a verification",
                    re.findall(r"ratio ([\d.]+)$", output, re.M))]


def rows_of(part: str, output: str) -> Rows:
    if part in FEATURES:
        return overhead(FEATURES[part], output)
    return {"failover": failover, "memory": memory, "verify": verification}[part](output)


def main(directory: Path, page: Path | None = None) -> None:
    rows, runs = [], []
    for part in PARTS:
        path = directory / f"cost-{part}"
        if not path.exists() and not page:
            continue
        found = rows_of(part, path.read_text(encoding="utf-8")) if path.exists() else []
        if not found:
            sys.exit(f"{path} lacks its figures; measure them with make bench-costs PARTS={part}")
        rows += found
        run = Results(path.with_suffix(".run")).settings
        runs.append("Commit {commit} on {date}: {machine}.".format(**run))
    text = "\n\n".join([table(["figure", "result"], rows), *dict.fromkeys(runs)])
    print(text)
    if page:
        replace_results(page, text, BEGIN, END)


main(*map(Path, sys.argv[1:]))
