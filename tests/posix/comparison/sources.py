# SPDX-License-Identifier: Apache-2.0
"""Records the file behind each local read, from which judge.py derives a begun value."""
import mmap
from pathlib import Path
from typing import NamedTuple

from process import Process
from story import Step

BEGUN_BYTES_MAX = 64 << 10
MARK = 0xff  # No step writes this byte.


class Source(NamedTuple):
    offset: int
    content: bytes  # at most one byte more than BEGUN_BYTES_MAX
    was_emptied: bool  # since the last read through this descriptor


class Sources:
    """A program can empty a file and refill it within one step. To tell that from a write in place,
    a private map of the first byte gets a mark, which only a truncation to 0 removes."""

    def __init__(self) -> None:
        self.marks: dict[str, mmap.mmap] = {}  # by descriptor

    def look(self, process: Process, step: Step) -> Source | None:
        name = step.descriptors[0] if step.verb in ("read", "pread") else ""
        if name not in process.descriptors:
            return None
        proc, fd = Path(f"/proc/{process.pid}"), process.descriptors[name]
        if not (proc / f"fd/{fd}").is_file():
            return None
        position = (proc / f"fdinfo/{fd}").read_text().split()[1]
        with open(proc / f"fd/{fd}", "rb") as file:
            content = file.read(BEGUN_BYTES_MAX + 1)
            mark = self.marks.pop(name, None)
            was_emptied = mark is not None and (not content or mark[0] != MARK)
            if content:
                self.marks[name] = mmap.mmap(file.fileno(), 1, access=mmap.ACCESS_COPY)
                self.marks[name][0] = MARK
        return Source(int(step.arguments[2] if step.verb == "pread" else position), content,
                      was_emptied)
