# SPDX-License-Identifier: Apache-2.0
"""usage: scale_load.py SERIES SIZE MOUNT PID

Grows a tree in steps, and prints its costs after each: "size TAB figure TAB
value". PID is the daemon of the mount.
"""
import mmap
import os
import random
import sys
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from statistics import median
from typing import TypeVar

Item = TypeVar("Item")

MIB = 1 << 20
FILE_MIB = 8
SAMPLES = 1000
series, largest, mount, pid = sys.argv[1:]
daemon = Path("/proc", pid)


def steps() -> Iterable[tuple[int, int]]:
    sizes = [int(largest) // share for share in (64, 16, 4, 1)]
    return zip([0] + sizes, sizes)


def say(size: int | str, figure: str, value: float) -> None:
    print(size, figure, value, sep="\t", flush=True)


def field(file: str, name: str) -> int:
    return int((daemon / file).read_text().split(f"\n{name}:")[1].split()[0])


def busy_us() -> float:
    return sum(int(f.read_text().split()[0]) for f in daemon.glob("task/*/schedstat")) / 1e3


def duration_us(action: Callable[..., object], *arguments: object) -> float:
    began = time.perf_counter()
    action(*arguments)
    return (time.perf_counter() - began) * 1e6


def p50_us(action: Callable[[Item], object], items: Iterable[Item]) -> float:
    return median(duration_us(action, item) for item in items)


def overwrite_us() -> float:
    return p50_us(Path("small").write_bytes, [b"x" * 100] * SAMPLES)


def read_somewhere(size_mib: int) -> None:
    with open(str(random.randrange(0, size_mib, FILE_MIB)), "rb", buffering=0) as file:
        os.pread(file.fileno(), 4096, random.randrange(FILE_MIB * MIB - 4096))


def state() -> None:
    content = mmap.mmap(-1, FILE_MIB * MIB)  # aligned, for the reason in large.c
    content.write(os.urandom(FILE_MIB * MIB))
    for before, size in steps():
        written, added = field("io", "write_bytes"), size - before
        took = sum(duration_us(Path(str(at)).write_bytes, content)
                   for at in range(before, size, FILE_MIB))
        say(size, "write of 1 MiB (ms)", took / added / 1e3)
        say(size, "disk bytes for a byte", (field("io", "write_bytes") - written) / added / MIB)
        say(size, "random read of 4 KiB (µs)", p50_us(read_somewhere, [size] * SAMPLES))
        say(size, "overwrite (µs)", overwrite_us())
        say(size, "memory (MiB)", field("status", "VmRSS") / 1024)


def name(number: int) -> str:
    """Names are distinct, and not made in their sorted order."""
    return f"{number * 2654435761 % (1 << 32):08x}"


def list_all(count: int) -> None:
    listed = len(os.listdir())
    if listed != count:
        sys.exit(f"the listing has {listed} names instead of {count}")


def names() -> None:
    for before, size in steps():
        say(size, "create (µs)", p50_us(os.mknod, map(name, range(before, size))))
        drawn = [name(number) for number in random.sample(range(size), min(size, SAMPLES))]
        say(size, "stat, cold (µs)", p50_us(os.stat, drawn))
        say(size, "listing, for a name (µs)", duration_us(list_all, size) / size)
        say(size, "unlink (µs)", p50_us(os.unlink, drawn))
        for gone in drawn:
            os.mknod(gone)
        say(size, "memory (MiB)", field("status", "VmRSS") / 1024)


def learners() -> None:
    time.sleep(3)  # until the newest learner has ceased to ask for read leases
    before = busy_us()
    say(largest, "overwrite (µs)", overwrite_us())
    say(largest, "leader's processor time (µs)", (busy_us() - before) / SAMPLES)
    say(largest, "leader's memory (MiB)", field("status", "VmRSS") / 1024)


if series == "state" and int(largest) % (64 * FILE_MIB) != 0:
    sys.exit(f"STATE_MIB must be a multiple of {64 * FILE_MIB}")
random.seed(1)
os.chdir(mount)
{"state": state, "names": names, "learners": learners}[series]()
