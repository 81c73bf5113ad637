# SPDX-License-Identifier: Apache-2.0
"""Draws the main figures as an SVG chart, one panel for each.

The systems differ by orders of magnitude, so the axes are logarithmic. Such an
axis has no zero for a bar to begin at, so values are dots.
"""
from collections.abc import Iterator
from html import escape
from math import ceil, floor, log10

from cells import FOOTNOTES, STALE, mark, published
from results import RAFTFS, SLOW_PREFIX, SYSTEMS, Results, is_speed, number
from targets import TARGETS

COLUMNS, PANEL_WIDTH, LINE_HEIGHT, MARGIN = 3, 320, 16, 14
AXIS_LEFT, AXIS_WIDTH, VALUE_RIGHT = 90, 150, 296
INK, GREY, GRID, BLUE, ORANGE = "#1f2328", "#6e7781", "#d8dee4", "#0969da", "#d1570d"


def text(x: float, y: int, words: str, colour: str = INK, anchor: str = "start",
         weight: str = "normal") -> str:
    words = words.replace(STALE, "*")  # Markdown's escape
    return (f'<text x="{x:.0f}" y="{y + 4}" fill="{colour}" text-anchor="{anchor}" '
            f'font-weight="{weight}">{escape(words)}</text>')


def line(x1: float, y1: int, x2: float, y2: int, colour: str, width: int = 1) -> str:
    return f'<path d="M{x1:.1f} {y1}L{x2:.1f} {y2}" stroke="{colour}" stroke-width="{width}"/>'


def target_values(results: Results, figure: str) -> dict[str, float]:
    """For each role, the value at which it would just hold its target."""
    return {t.role: results.value(t.role, figure) * t.limit / t.reached(results)
            for t in TARGETS if t.figure == figure and not t.verdict(results).startswith("not")}


def power_of_ten(exponent: int) -> str:
    thousands = min(max(exponent // 3, 0), 2)
    return f"{10 ** (exponent - 3 * thousands):g}" + ("", "k", "M")[thousands]


def panel(results: Results, figure: str) -> Iterator[str]:
    systems = results.systems(figure)
    targets = target_values(results, figure)
    drawn = [v for s in systems for v in results.values(s, figure)] + list(targets.values())
    low = floor(log10(min(drawn)))
    high = max(ceil(log10(max(drawn))), low + 1)
    bottom = (len(systems) + 1) * LINE_HEIGHT + 4

    def x(value: float) -> float:
        return AXIS_LEFT + AXIS_WIDTH * (log10(value) - low) / (high - low)

    yield text(0, 0, results.label(figure).removeprefix(SLOW_PREFIX), weight="bold")
    yield text(0, bottom, "faster →" if is_speed(figure) else "← faster", GREY)
    for exponent in range(low, high + 1):
        yield line(x(10**exponent), 11, x(10**exponent), bottom - 8, GRID)
        yield text(x(10**exponent), bottom, power_of_ten(exponent), GREY, "middle")
    for i, system in enumerate(systems, 1):
        y, colour = i * LINE_HEIGHT + 3, BLUE if system in RAFTFS else INK
        values = results.values(system, figure)
        sign, value = published(results, system, figure)
        yield text(0, y, SYSTEMS[system] + mark(system, figure), colour)
        yield line(x(min(values)), y, x(max(values)), y, colour)
        yield f'<circle cx="{x(value):.1f}" cy="{y}" r="3.5" fill="{colour}"/>'
        yield text(VALUE_RIGHT, y, sign + number(value), colour, "end")
        if system in targets:
            yield line(x(targets[system]), y - 6, x(targets[system]), y + 6, ORANGE, 2)


def chart(results: Results, wanted: list[str]) -> str:
    figures = [f for f in wanted if results.systems(f)]
    legend = ["Dot: median, or the best round after ≥ and ≤. Line: range of the rounds. "
              "Orange mark: target.",
              "The axes are logarithmic. Figures without a round trip have a sync of 2 ms.",
              *(f"{sign} {words}" for sign, words in FOOTNOTES.items())]
    parts = [text(MARGIN, i * LINE_HEIGHT, words, GREY) for i, words in enumerate(legend, 1)]
    y = (len(legend) + 2) * LINE_HEIGHT
    for first in range(0, len(figures), COLUMNS):
        row = figures[first:first + COLUMNS]
        for i, figure in enumerate(row):
            parts.append(f'<g transform="translate({MARGIN + i * PANEL_WIDTH} {y})">'
                         f'{"".join(panel(results, figure))}</g>')
        y += (max(len(results.systems(f)) for f in row) + 3) * LINE_HEIGHT
    return svg("raftfs and other systems on one machine", MARGIN + COLUMNS * PANEL_WIDTH, y, parts)


def svg(title: str, width: int, height: int, parts: list[str]) -> str:
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
        f'viewBox="0 0 {width} {height}" font-family="sans-serif" font-size="11">',
        f"<title>{title}</title>",
        '<rect width="100%" height="100%" fill="white"/>', *parts, "</svg>\n"])
