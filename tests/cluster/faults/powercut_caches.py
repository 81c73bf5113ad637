# SPDX-License-Identifier: Apache-2.0
"""The writer of powercut_caches.sh, and the check of what it has written.

usage: powercut_caches.py write FILE BYTES   print each acknowledged step, until a call fails
       powercut_caches.py check FILE STEP    exit with code 3 if a step up to STEP is lost

Each step appends its number to FILE. Every tenth step first replaces FILE.value by up to
BYTES bytes.
"""
import itertools
import random
import sys
from pathlib import Path


def read(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return b""


def value_of(step: int, size: int) -> bytes:
    return b"%d %d " % (step, size) + random.Random(step).randbytes(size)


def write(path: Path, size_max: int) -> None:
    new = path.with_suffix(".new")
    with path.open("ab", buffering=0) as steps:
        for step in itertools.count(len(read(path).split()) + 1):
            if step % 10 == 0:
                new.write_bytes(value_of(step, random.randrange(size_max)))
                new.rename(path.with_suffix(".value"))
            steps.write(b"%d\n" % step)
            print(step, flush=True)


def find_loss(path: Path, acknowledged: int) -> str:
    steps = [int(word) for word in read(path).split()]
    if steps != list(range(1, len(steps) + 1)):
        return "the steps are not consecutive"
    if len(steps) < acknowledged:
        return f"step {acknowledged} was acknowledged, but the last one is {len(steps)}"
    value = read(path.with_suffix(".value")) or value_of(0, 0)
    step, size = map(int, value.split(b" ", 2)[:2])
    if step + 10 <= len(steps) or value != value_of(step, size):
        return f"the value of step {step} is outdated or wrong after step {len(steps)}"
    return ""


def main() -> None:
    path, number = Path(sys.argv[2]), int(sys.argv[3])
    if sys.argv[1] == "write":
        write(path, number)
    elif loss := find_loss(path, number):
        print(f"{path}: {loss}")
        sys.exit(3)


if __name__ == "__main__":
    main()
