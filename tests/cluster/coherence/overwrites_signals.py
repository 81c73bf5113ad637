# SPDX-License-Identifier: Apache-2.0
"""EINTR means that nothing has happened, so a runtime may repeat the call.

These are cases of overwrites.sh. Python repeats a write after EINTR.
"""
import os
import signal
import time
from pathlib import Path

from cases import NODES, Node, NotReached, error_of, fork, frozen, join, play_all
from takeover_client import expect, opened, wait_for

PLAIN, OTHER, CONTAINED = NODES
# A daemon that gives a call up does so a second after the signal, and waits one more for the
# outcome. The stall must last at least that long, and may last longer.
GIVING_UP_SECONDS = 2.5


def handled_signal_does_not_double_an_append(directory: Path, node: Node) -> None:
    """A caller that cannot be examined may have been killed, so it is not kept waiting."""
    def append_line() -> None:
        error = error_of(os.write, fd, b"pay 100\n")
        if node is PLAIN or error != "ETIMEDOUT":
            expect("the error", error, None)

    node.lead()
    with opened(node / directory / "f", os.O_APPEND) as fd:
        with frozen(*[other.daemon() for other in NODES if other is not node]):
            last = node.status("last")
            writer = fork(append_line)
            wait_for("the write is in the log, or comes too late",
                     lambda: node.status("last") != last or node.status("role") != "leader")
            was_proposed = node.status("last") != last
            os.kill(writer, signal.SIGUSR1)
            time.sleep(GIVING_UP_SECONDS)
        join("the writer", writer)
        os.write(fd, b"end\n")
    wait_for("the reader has a quorum", lambda: OTHER.status("quorum") == "yes")
    content = (OTHER / directory / "f").read_text()
    if node is PLAIN or content != "end\n":
        expect("the content", content, "pay 100\nend\n")
    if not was_proposed:
        raise NotReached("the leader stepped down before the write")


signal.signal(signal.SIGUSR1, lambda *_: None)  # the writers inherit it
play_all([(handled_signal_does_not_double_an_append, node) for node in (PLAIN, CONTAINED)])
