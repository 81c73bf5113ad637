# SPDX-License-Identifier: Apache-2.0
"""Runs all idioms side by side, in rounds. Each round is judged alone, and removes its files.

idioms.sh starts this program with the mounts as its arguments, and lists its settings.
"""
import asyncio
import os
import sys
import time

from deadline import DEADLINE
from idioms import IDIOMS, Idiom, Step, succeed
from interpreters import Node
from report import Report, Wrong

ROUND_SECONDS = 8  # at least; on a slow machine, a round lasts until all idioms have done enough


async def repeat(idiom: Idiom, step: Step, node: Node, is_over: asyncio.Event) -> None:
    while not is_over.is_set():
        try:
            await step(node)
        except Wrong as wrong:
            idiom.wrong.append(wrong)


async def end_round(idioms: list[Idiom], is_over: asyncio.Event) -> None:
    """An idiom is stuck if it has made none of its missing steps for as long as the deadline."""
    await asyncio.sleep(ROUND_SECONDS)
    for idiom in idioms:
        since = time.monotonic()
        while missing := idiom.missing_steps():
            if time.monotonic() - since > DEADLINE:
                idiom.wrong.append(Wrong(f"no progress: it lacks {dict(missing)}"))
                break
            await asyncio.sleep(0.1)
            if idiom.missing_steps() != missing:
                since = time.monotonic()
    is_over.set()


async def play_round(nodes: list[Node], report: Report) -> None:
    idioms = [kind(nodes) for kind in IDIOMS if os.environ.get("ONLY", "") in ("", kind.__name__)]
    assert idioms, "ONLY names no idiom"
    is_over = asyncio.Event()
    await asyncio.gather(*(idiom.prepare() for idiom in idioms))
    await asyncio.gather(end_round(idioms, is_over), *(
        repeat(idiom, step, node, is_over)
        for idiom in idioms for step in idiom.steps() for node in nodes))
    for idiom in idioms:
        try:
            await idiom.judge()
        except Wrong as wrong:
            idiom.wrong.append(wrong)
        name = type(idiom).__name__
        for (step, _), count in idiom.done.items():
            report.steps[name][step] += count
        for each in idiom.wrong:
            report.add(name, each)
    if not report.wrong:
        await succeed(nodes[0], "dash: rm -r ./*")


async def main() -> int:
    nodes = [Node(number, directory) for number, directory in enumerate(sys.argv[1:], 1)]
    end = time.monotonic() + 60 * int(os.environ.get("MINUTES") or 0)
    report = Report()
    await play_round(nodes, report)
    while time.monotonic() < end and not report.wrong:
        await play_round(nodes, report)
    for node in nodes:
        await node.close()
    return 0 if report.conclude() else 1


if __name__ == "__main__":
    sys.exit(asyncio.run(main()))
