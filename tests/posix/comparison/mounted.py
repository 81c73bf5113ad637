# SPDX-License-Identifier: Apache-2.0
"""Plays a story on the mounts, one step at a time, and records what happens."""
import os
import re
import shutil
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import tree
from cluster import catch_up, mount, with_quorum
from process import Process, started
from story import (COPIES, FAILURES, MARKS, NODES, READS, READY, TIMEOUT_SECONDS, WRITES, Event,
                   Step, Story)

# These calls take the size of their source from the kernel's cache.
CACHED = ("sendfile", "splice", *COPIES)


class Record(NamedTuple):
    events: list[Event]
    trees: dict[int, tree.Tree]  # at the end, by node


def is_half_done(event: Event) -> bool:
    """A local disk cannot be brought into the state after this failure, so it ends the story."""
    if event.step.is_program:
        return bool(event.failures) and event.step.verb != "reads"
    return bool(event.failures and event.truncations)


class Player:
    def __init__(self, processes: dict[str, Process]) -> None:
        self.processes = processes
        self.events: list[Event] = []
        self.truncations: list[Event] = []

    def stat(self, opened: Step) -> None:
        process = self.processes[opened.process]
        with suppress(OSError):
            os.stat(f"/proc/{process.pid}/fd/{process.descriptors[opened.descriptors[0]]}")

    def await_truncations(self, opens: list[Event]) -> None:
        """A stat waits for a truncation, but only with a quorum. So a second one follows."""
        for event in opens:
            for _ in range(2):
                self.stat(event.step)
                catch_up(event.step.node)
        self.truncations = [event for event in self.truncations if event not in opens]

    def would_race(self, step: Step, opened: Event) -> bool:
        """An open with O_TRUNC and its first write are one step (exception 2). Other nodes only
        read during it. The manual says that "sendfile, copy_file_range and lseek on this node" see
        the old content as well, "if they use a descriptor that was opened earlier"."""
        if step.node == opened.step.node:
            if step.verb == "lseek":
                return step.process != opened.step.process
            return step.verb in CACHED and step.descriptors[-1:] != opened.step.descriptors
        since = [event.step for event in self.events if event.begin > opened.begin]
        return any(each.verb not in READS for each in (*since, step))

    def refresh_source(self, step: Step) -> None:
        """The kernel's cache can be stale for a moment after a write on another node has returned,
        unless fstat is called first (raftfs-calls(7), sendfile and copy_file_range)."""
        source = step.descriptors[-1]
        if source not in self.processes[step.process].descriptors:
            return
        has_changed = False
        for each in (event.step for event in reversed(self.events)):
            has_changed |= each.node != step.node and each.verb not in READS
            if has_changed and each.verb == "open" and each.descriptors == [source]:
                self.stat(each)

    def run(self, step: Step) -> None:
        self.await_truncations([each for each in self.truncations if self.would_race(step, each)])
        begin = time.monotonic()
        if step.verb in CACHED:
            self.refresh_source(step)
        result = self.processes[step.process].run(step, step.is_signalled)
        failures = {name for name, text in FAILURES.items()
                    if name == result.error or re.search(text, result.message, re.I)}
        event = Event(step, result, begin, time.monotonic(), failures, self.truncations)
        self.events.append(event)
        if step.truncates and not result.error:
            self.truncations = [*self.truncations, event]
        elif step.verb == "close" or (step.verb in WRITES and not result.error):
            self.truncations = [each for each in self.truncations
                                if each.step.descriptors != step.descriptors]
        if "ETIMEDOUT" in failures or event.end - begin > TIMEOUT_SECONDS:
            catch_up(step.node)  # The step lasts for as long as its change may land (exception 3).


def play(name: str, story: Story, reach: Callable[[str], None]) -> Record:
    def top(node: int) -> Path:
        return mount(node) / name

    def create() -> None:
        shutil.rmtree(top(1), ignore_errors=True)
        tree.create(top(1))

    with_quorum(create)
    catch_up(*NODES)
    with started((Step(line) for line in story if line not in MARKS), top) as processes:
        player = Player(processes)
        for line in story:
            if line == READY:
                player.await_truncations(player.truncations)
            if line in MARKS:
                reach(line)
            elif not any(map(is_half_done, player.events)):
                player.run(Step(line))
    catch_up(*NODES)
    trees = {node: with_quorum(lambda: tree.read(top(node))) for node in NODES}
    shutil.rmtree(top(1), ignore_errors=True)
    return Record(player.events, trees)
