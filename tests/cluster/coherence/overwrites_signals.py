# SPDX-License-Identifier: Apache-2.0
"""EINTR means that nothing has happened, so a runtime may repeat the call.

These are cases of overwrites.sh. Python repeats a write after EINTR.
"""
import os
import signal
import time
from pathlib import Path

from cases import NODES, Node, error_of, fork, frozen, join, play_all
from takeover_client import expect, opened

PLAIN, OTHER, CONTAINED = NODES
GIVING_UP_SECONDS = 2.5  # a second after the signal, and one more for the outcome


def handled_signal_does_not_double_an_append(directory: Path, node: Node) -> None:
    """A caller that cannot be examined may have been killed, so it is not kept waiting."""
    def append_line() -> None:
        signal.signal(signal.SIGALRM, lambda *_: None)
        signal.setitimer(signal.ITIMER_REAL, 0.1)
        error = error_of(os.write, fd, b"pay 100\n")
        if node is PLAIN or error != "ETIMEDOUT":
            expect("the error", error, None)

    node.lead()
    with opened(node / directory / "f", os.O_APPEND) as fd:
        with frozen(*[other.daemon() for other in NODES if other is not node]):
            writer = fork(append_line)
            time.sleep(GIVING_UP_SECONDS)
        join("the writer", writer)
        os.write(fd, b"end\n")
    content = (OTHER / directory / "f").read_text()
    if node is PLAIN or content != "end\n":
        expect("the content", content, "pay 100\nend\n")


play_all([(handled_signal_does_not_double_an_append, node) for node in (PLAIN, CONTAINED)])
