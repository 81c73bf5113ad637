# SPDX-License-Identifier: Apache-2.0
"""The puppet of wal_upgrade.sh: wal_upgrade.py MOUNT ANOTHER-MOUNT

From "begin" to "end", one database is written all the time. A second one stays within
a transaction that has spilled, and within a query of another process.
"""
import sys
from pathlib import Path

from takeover_client import answer, expect
from wal_model import (ALL_ROWS, Load, Program, Writer, checkpoint, commits_of, error_of, one_row,
                       query, rows_of, rows_of_copy, spill)

MOUNT, OTHER = map(Path, sys.argv[1:])
BUSY, HELD = f"{MOUNT.name}-busy.db", f"{MOUNT.name}-held.db"
writers = {name: Writer(Program(MOUNT / name), busy_timeout=0) for name in (BUSY, HELD)}
busy, held = writers.values()
reader, rival = Program(MOUNT / HELD), Program(MOUNT / HELD)
rival("PRAGMA busy_timeout = 0")


def load():
    held.play(one_row)
    reader("BEGIN")
    snapshot = reader(ALL_ROWS)
    steps = spill(held)
    next(steps)
    running = Load(busy)
    yield
    expect("the error of the busy writer", running.finish(), None)
    expect("a second writer", error_of(rival, "BEGIN IMMEDIATE"), "database is locked")
    list(steps)
    for name, writer in writers.items():
        writer.check(f"a copy of {name}", rows_of_copy(OTHER / name))
    expect("a checkpoint is busy", rival("PRAGMA wal_checkpoint(TRUNCATE)")[0][0], 1)
    expect("the snapshot", reader(ALL_ROWS), snapshot)
    reader("COMMIT")
    expect("a checkpoint", rival("PRAGMA wal_checkpoint(TRUNCATE)"), [(0, 0, 0)])


def commits(kind):
    for writer in writers.values():
        writer.play(checkpoint)
        writer.play(one_row)
    return max(commits_of(MOUNT, lambda: writer.play(kind)) for writer in writers.values())


def close():
    for sql in (reader, rival, busy.sql, held.sql):
        sql("CLOSE")
    for name, writer in writers.items():
        writer.check(f"{name} on another node", rows_of(OTHER / name))


for command in map(str.strip, sys.stdin):
    if command == "begin":
        parts = load()
        next(parts)
    elif command == "end":
        list(parts)
    elif command == "close":
        close()
    answer(f"{commits(query)} {commits(one_row)}" if command == "commits" else "ok")
