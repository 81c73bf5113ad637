# SPDX-License-Identifier: Apache-2.0
"""The cases of renames.sh."""
import os
import random
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from threading import Event
from typing import Optional

from cases import LONG, NODES, error_of, play_all
from takeover_client import DEADLINE, expect, wait_for

HERE, THERE, _ = NODES
RACES = 200


def rename_after(seconds: float, old: Path, new: Path) -> Optional[str]:
    time.sleep(seconds)
    return error_of(os.rename, old, new)


def race(old: Path, new: Path) -> None:
    """The other node's change must arrive between the two look-ups of the call."""
    with ThreadPoolExecutor(2) as pool:
        calls = (pool.submit(rename_after, 0, THERE / old, THERE / new),
                 pool.submit(rename_after, random.random() / 1000, HERE / old, HERE / new))
    expect(f"the results for {old}", {call.result() for call in calls}, {None, "ENOENT"})


def one_rename_wins(directory: Path, kind: str) -> None:
    (THERE / directory / "done").mkdir()
    for i in range(RACES):
        old = directory / f"job{i}"
        new = directory / {"replacing": "last", "moving": f"done/job{i}"}.get(kind, f"done{i}")
        (Path.mkdir if kind == "directory" else Path.touch)(THERE / old)
        race(old, new)


def keep_using(path: Path) -> None:
    """The kernel may then cache the name (dentry_cache.h, NC3)."""
    for _ in range(100):
        path.stat()


def one_rename_of_a_cached_name_wins(directory: Path) -> None:
    for i in range(60):
        (THERE / directory / f"job{i}").touch()
        time.sleep(1.1)  # NAME_PAUSE_MS
        keep_using(HERE / directory / f"job{i}")
        race(directory / f"job{i}", directory / f"done{i}")


def one_rename_wins_over_a_takeover(directory: Path) -> None:
    """The kernel fails these calls itself, so most of them wait in the look-up of the target."""
    def rename_when_possible(place: Path) -> Optional[str]:
        fd = os.open(HERE / place, os.O_PATH)
        rename = partial(os.rename, "job", "done", src_dir_fd=fd, dst_dir_fd=fd)
        while (error := error_of(rename)) == "ENOTDIR" and time.monotonic() < end:
            attempts[place] += 1
        os.close(fd)
        return error

    end = time.monotonic() + 2 * DEADLINE
    attempts = {directory / str(i): 0 for i in range(8)}
    for place in attempts:
        (THERE / place / "job").mkdir(parents=True)
        (THERE / place / "done").touch()
        os.link(THERE / place / "done", THERE / place / "link")  # dentry_cache.h, NC4
    with ThreadPoolExecutor(len(attempts)) as pool:
        results = pool.map(rename_when_possible, attempts)
        wait_for("all are trying", lambda: min(attempts.values()) > 100)
        with HERE.killed():
            for place in attempts:
                (THERE / place / "done").unlink()
                os.rename(THERE / place / "job", THERE / place / "done")
    expect("the results", set(results), {"ENOENT"})


def a_rename_that_follows_another_succeeds(directory: Path) -> None:
    """To the daemon, this looks like the race. A bystander keeps the directory cached."""
    def watch() -> None:
        while not is_over.is_set():
            os.fstat(fd)

    fd, is_over = os.open(HERE / directory, os.O_PATH), Event()
    with ThreadPoolExecutor(1) as bystander:
        bystander.submit(watch)
        try:
            for _ in range(10):
                (THERE / directory / "a").touch()
                keep_using(HERE / directory / "a")
                os.rename(THERE / directory / "a", THERE / directory / "b")
                time.sleep(0.1)  # attr_cache.h, AC4
                os.rename("b", "c", src_dir_fd=fd, dst_dir_fd=fd)
        finally:
            is_over.set()
    os.close(fd)
    expect("the names", os.listdir(THERE / directory), ["c"])


def renaming_a_file_to_its_hard_link_does_nothing(directory: Path) -> None:
    (THERE / directory / "a").touch()
    keep_using(HERE / directory / "a")
    os.link(THERE / directory / "a", THERE / directory / "b")
    os.rename(HERE / directory / "a", HERE / directory / "b")
    expect("the names", sorted(os.listdir(THERE / directory)), ["a", "b"])


random.seed(1)
THERE.lead()
play_all([
    *((one_rename_wins, kind) for kind in ("file", "directory", "replacing", "moving")),
    one_rename_wins_over_a_takeover,
    a_rename_that_follows_another_succeeds, renaming_a_file_to_its_hard_link_does_nothing,
    *[one_rename_of_a_cached_name_wins] * LONG,
])
