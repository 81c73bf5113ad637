# SPDX-License-Identifier: Apache-2.0
"""usage: scale_report.py DIRECTORY [PAGE]

Prints the results of scale.sh in DIRECTORY, and draws them as scale.svg. With PAGE,
the chart is written beside that page, and the tables into it.
"""
import sys
from collections.abc import Iterator
from math import log
from pathlib import Path

from chart import BLUE, GREY, GRID, MARGIN, line, svg, text
from report import table
from results import Results, number

Series = dict[str, dict[int, float]]  # for each figure, its value at each size

SERIES = {"state": "MiB of state", "names": "names in a directory", "learners": "learners"}
BEGIN, END = "<!-- begin of what make bench-scale writes -->", "<!-- end of that -->"
COLUMNS, PANEL_WIDTH, PANEL_HEIGHT = 5, 192, 150
LEFT, WIDTH, BOTTOM, HEIGHT = 14, 140, 96, 66


def read(path: Path) -> Series:
    figures: Series = {}
    for row in path.read_text(encoding="utf-8").splitlines():
        size, figure, value = row.split("\t")
        figures.setdefault(figure, {})[int(size)] = float(value)
    return figures


def panel(unit: str, figure: str, values: dict[int, float]) -> Iterator[str]:
    span, top = log(max(values) / min(values)) or 1, max(values.values()) or 1
    points = [(LEFT + WIDTH * log(size / min(values)) / span, round(BOTTOM - HEIGHT * value / top))
              for size, value in values.items()]
    yield text(0, 0, figure, weight="bold")
    yield line(LEFT, BOTTOM, LEFT + WIDTH, BOTTOM, GRID)
    yield text(LEFT + WIDTH / 2, BOTTOM + 24, unit, GREY, "middle")
    for start, end in zip(points, points[1:]):
        yield line(*start, *end, BLUE)
    for (x, y), (size, value) in zip(points, values.items()):
        yield f'<circle cx="{x:.1f}" cy="{y}" r="3" fill="{BLUE}"/>'
        if size in (min(values), max(values)):
            yield text(x, y - 11, number(value), BLUE, "middle")
            yield text(x, BOTTOM + 10, f"{size:,}", GREY, "middle")


def chart(results: dict[str, Series]) -> str:
    parts = [text(MARGIN, 18, "Costs begin at zero. Sizes are logarithmic.", GREY)]
    for row, (unit, figures) in enumerate(results.items()):
        for column, item in enumerate(figures.items()):
            parts.append(f'<g transform="translate({MARGIN + column * PANEL_WIDTH} '
                         f'{48 + row * PANEL_HEIGHT})">{"".join(panel(unit, *item))}</g>')
    return svg("Costs of raftfs against size", MARGIN + COLUMNS * PANEL_WIDTH,
               40 + len(results) * PANEL_HEIGHT, parts)


def series_table(unit: str, figures: Series) -> str:
    sizes = next(iter(figures.values()))
    return table([unit, *(f"{size:,}" for size in sizes)],
                 [[figure, *map(number, values.values())] for figure, values in figures.items()])


def main(directory: Path, page: Path | None = None) -> None:
    paths = {unit: directory / f"scale-{series}" for series, unit in SERIES.items()}
    results = {unit: read(path) for unit, path in paths.items() if path.exists()}
    run = Results(directory / "scale-run").settings
    tables = "\n\n".join([*(series_table(*item) for item in results.items()),
                          "Commit {commit} on {date}: {machine}.".format(**run)])
    print(tables)
    picture = (page.parent if page else directory) / "scale.svg"
    picture.write_text(chart(results), encoding="utf-8")
    if page:
        old = page.read_text(encoding="utf-8")
        page.write_text(f"{old[:old.index(BEGIN)]}{BEGIN}\n\n![The tables below](scale.svg)\n\n"
                        f"{tables}\n\n{old[old.index(END):]}", encoding="utf-8")


main(*map(Path, sys.argv[1:]))
