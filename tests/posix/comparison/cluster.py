# SPDX-License-Identifier: Apache-2.0
"""Inflicts faults on the nodes of comparison.sh, and tells when which node was in trouble."""
import errno
import math
import os
import re
import threading
import time
from collections.abc import Callable
from datetime import datetime
from pathlib import Path
from typing import NamedTuple, TypeVar

from deadline import DEADLINE
from story import NODES, SLOW, Fault

DIRECTORY = Path(os.environ["CLUSTER_DIR"])
MOUNTS = os.environ["MOUNTS"]
REQUESTS, REPLIES = 3, 4  # descriptors that lead to comparison.sh
CUT_OFF = "no leader with a quorum answers"
FRESH = "reads are fresh again"
EXPIRED = "session counts as ended|session ended|session of the last daemon (has ended|is given)"
T = TypeVar("T")


class Trouble(NamedTuple):
    kind: str  # outage, cut (the part of it without a link), or expiry (of the session)
    node: int
    begin: float
    end: float = math.inf


def mount(node: int) -> Path:
    return DIRECTORY / f"n{node}"


def shell(function: str, node: int) -> None:
    os.write(REQUESTS, f"{function} {node}\n".encode())
    if not os.read(REPLIES, 1):
        raise RuntimeError(f"{function} {node} has failed")


def with_quorum(action: Callable[[], T]) -> T:
    """Repeat an action of the test itself, never a step, until an outage is over."""
    deadline = time.monotonic() + DEADLINE
    while True:
        try:
            return action()
        except OSError as error:
            if error.errno not in (errno.EROFS, errno.ETIMEDOUT) or time.monotonic() > deadline:
                raise
        time.sleep(0.2)


def catch_up(*nodes: int) -> None:
    """A node that has made a change has applied all earlier ones, including its own late ones."""
    for node in nodes:
        with_quorum(lambda: os.utime(mount(node)))


def ask_for_lease(node: int) -> None:
    """Only a node with a read lease gets as far as proposing a write after its link is cut."""
    for _ in range(4):
        os.path.exists(mount(node) / "lease" / "none")
        time.sleep(0.1)


def inflict(fault: Fault, on_struck: Callable[[], None]) -> list[Trouble]:
    """Return when all nodes work again. An election is no trouble: it may only delay calls."""
    begin = time.monotonic()
    cut = NODES if fault.kind == "cut-all" else (fault.node,) if "cut" in fault.kind else ()
    for node in cut:
        shell("cut_off", node)
    on_struck()
    time.sleep(fault.seconds * 0.7)
    if "crash" in fault.kind:
        shell("crash", fault.node)
    if fault.kind == "election":
        for turn in range(len(NODES)):
            shell("elect", NODES[(fault.leader + turn) % len(NODES)])
    time.sleep(fault.seconds * 0.3)
    for node in cut:
        shell("reconnect", node)
    troubles = [Trouble("cut", node, begin, begin + fault.seconds) for node in cut]
    catch_up(*NODES)
    hit = (fault.node,) if "crash" in fault.kind else cut
    return troubles + [Trouble("outage", node, begin, time.monotonic())
                       for node in (NODES if fault.leader in hit else hit)]


class Observer:
    """Finds the trouble that nobody has planned, as on an overloaded machine."""

    def __init__(self) -> None:
        self.logs = {node: (DIRECTORY / f"n{node}.log").open(errors="replace") for node in NODES}
        self.stalls: list[Trouble] = []
        threading.Thread(target=self.watch_for_stalls, daemon=True).start()

    def watch_for_stalls(self) -> None:
        now = time.monotonic()
        while True:
            time.sleep(0.1)
            before, now = now, time.monotonic()
            if now - before > 1:
                self.stalls += [Trouble("outage", node, before, now + 1) for node in NODES]

    def collect(self) -> list[Trouble]:
        """Return what has happened since the last call."""
        troubles, self.stalls = self.stalls, []
        offset = time.monotonic() - time.time()
        for node, log in self.logs.items():
            end = math.inf
            for stamp, text in reversed(re.findall(r"^(\S+Z) (.*)", log.read(), re.M)):
                moment = datetime.fromisoformat(stamp).timestamp() + offset
                if FRESH in text:
                    end = moment
                elif CUT_OFF in text:  # The node says so after it has waited for a second.
                    troubles.append(Trouble("outage", node, moment - 1 - SLOW, end))
                elif re.search(EXPIRED, text):
                    troubles.append(Trouble("expiry", node, moment - SLOW))
                elif re.search(r"has died.*signal=(?!9\b)", text):
                    raise RuntimeError(f"n{node}: {text}")
        return troubles
