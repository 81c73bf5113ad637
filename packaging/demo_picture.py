#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""usage: packaging/demo_picture.py >docs/demo.svg

Records the moving picture of the README on a new cluster of docker/compose.yaml, which must
be up. Each frame has the commands so far, and below them `raftfsctl top` on n2. All output is
real, but the pace is not. COMPOSE may name another command than `docker compose`.
"""
import os
import re
import shlex
import subprocess
import sys
import time
from html import escape
from pathlib import Path

COMPOSE = shlex.split(os.environ.get("COMPOSE", "docker compose"))
SHELL_ROWS, EVENT_ROWS = 8, 5
ROW_PX, WIDTH_PX = 17, 680
FRAME_S, PATIENCE_S = 3, 60
WHITE, GREY, GREEN, RED, BLUE = "#e6edf3", "#8b949e", "#7ee787", "#ff7b72", "#79c0ff"
TOP_COLORS = {"no link|lost contact": RED, "elected|caught up": BLUE, r"^n\d ": GREEN,
              r"^\d": WHITE, "": GREY}

Row = tuple[str, str]  # the color and the text


def compose(*arguments: str) -> list[str]:
    return subprocess.check_output([*COMPOSE, *arguments], cwd=Path(__file__).parent / "../docker",
                                   stdin=subprocess.DEVNULL, text=True,
                                   timeout=PATIENCE_S).splitlines()


def run_on(node: str, command: str) -> list[str]:
    return compose("exec", "-T", "--workdir", "/mnt/raftfs", node, "sh", "-c", command)


def top_with(pattern: str) -> list[str]:
    """Wait until top shows the pattern, and return its logs and its last events."""
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        lines = run_on("n2", "raftfsctl top")
        logs = [line for line in lines if re.search(r" LOG |\[[#+. ]*\]|# committed", line)]
        events = [line for line in lines if re.match(r"\d\d:\d\d:\d\d ", line)]
        if any(re.search(pattern, line) for line in logs + events):
            return [*logs, *events[-EVENT_ROWS:]]
    sys.exit(f"demo_picture.py: top does not show '{pattern}'")


class Recording:
    def __init__(self) -> None:
        self.shell: list[Row] = []
        self.frames: list[list[Row]] = []

    def type_on(self, node: str, command: str) -> None:
        self.shell.append((WHITE, f"{node}:/mnt/raftfs# {command}"))
        self.shell += [(GREEN, line) for line in run_on(node, command)]

    def type_compose(self, arguments: str) -> None:
        self.shell.append((WHITE, f"$ docker compose {arguments}"))
        compose(*arguments.split())

    def add_frame(self, pattern: str = "") -> None:
        shell = (self.shell[-SHELL_ROWS:] + [(WHITE, "")] * SHELL_ROWS)[:SHELL_ROWS]
        top = [(next(color for words, color in TOP_COLORS.items() if re.search(words, line)), line)
               for line in top_with(pattern)]
        self.frames.append([*shell, (GREY, " raftfsctl top on n2 ".center(80, "-")), *top])


def record() -> list[list[Row]]:
    r = Recording()
    run_on("n1", "raftfsctl transfer n1")
    r.type_on("n1", "echo hello >greeting")
    r.add_frame("wrote /greeting")
    r.type_on("n2", "cat greeting")
    r.add_frame()
    r.type_compose("kill n1")
    r.add_frame("n1 went silent")
    r.type_on("n3", "echo still here >greeting")
    r.add_frame("n3 wrote /greeting")
    r.type_compose("up --wait")
    r.add_frame("n1 .*caught up")
    r.type_on("n1", "cat greeting")
    r.add_frame()
    return r.frames


def draw(frames: list[list[Row]]) -> None:
    """A viewer without animation, or a reader who has turned it off, gets the last frame."""
    height = ROW_PX * (max(map(len, frames)) + 1) + 6
    print(f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH_PX}" height="{height}"'
          f' viewBox="0 0 {WIDTH_PX} {height}" font-family="monospace" font-size="13">')
    print("<style>@media (prefers-reduced-motion: no-preference) {"
          f" g {{ opacity: 0; animation: frame {FRAME_S * len(frames)}s step-end infinite }} }}"
          f" @keyframes frame {{ 0% {{ opacity: 1 }} {100 / len(frames):.2f}% {{ opacity: 0 }} }}"
          "</style>")
    for number, rows in enumerate(frames):
        print(f'<g style="animation-delay: {FRAME_S * number}s">')
        print('<rect width="100%" height="100%" rx="6" fill="#0d1117"/>')
        for row, (color, text) in enumerate(rows, 1):
            if text:
                print(f'<text x="16" y="{6 + ROW_PX * row}" fill="{color}" xml:space="preserve">'
                      f"{escape(text)}</text>")
        print("</g>")
    print("</svg>")


if __name__ == "__main__":
    draw(record())
