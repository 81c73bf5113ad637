# SPDX-License-Identifier: Apache-2.0
"""The cases of wal_programs.sh."""
import os
import zlib
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path

from cases import LIBC, LONG, NODES, checked, fork, join, play_all
from kernel import kernel_allows
from takeover_client import Wrong, expect
from wal_model import (ALL_ROWS, CHECKPOINTS, KINDS, PAGE_SIZES, SPILLS, SYNCHRONOUS, Program,
                       Writer, about_one_entry, checkpoint, commits_of, connect, error_of, execute,
                       noise, one_row, query, rollback, rows_of, rows_of_copy, savepoint,
                       several_rows, spill, spill_and_overwrite)

FIRST, SECOND, CONTAINED = NODES
NOBODY = 65534


def become_nobody():
    os.setgroups([])
    os.setgid(NOBODY)
    os.setuid(NOBODY)


def enter_pid_namespace():
    clone_newpid = 0x20000000
    checked(LIBC.unshare(clone_newpid))
    if os.fork() != 0:
        os.wait()
        os._exit(0)


CALLERS = {
    "an ordinary user": {"prepare": become_nobody},
    "in a container": {"prepare": enter_pid_namespace},
    "outside the daemon's container": {"node": CONTAINED},
}


@contextmanager
def database(directory, node=FIRST, psow=1, prepare=lambda: None, **pragmas):
    """Yield its writer. Another node checks it before and after the close."""
    (node / directory).chmod(0o777)
    with Program(node / directory / "db", f"psow={psow}", prepare) as sql:
        writer = Writer(sql, **pragmas)
        yield writer
        writer.check("a copy at the end", rows_of_copy(SECOND / directory / "db"))
        sql("CLOSE")
        writer.check("another node", rows_of(SECOND / directory / "db"))


def play_and_check(directory, writer, *kinds):
    for kind in kinds:
        writer.play(kind)
        writer.check(f"a copy after {kind.__name__}", rows_of_copy(SECOND / directory / "db"))


# --- Commits -------------------------------------------------------------------


def expect_least_commits(writer, node=FIRST):
    expect("the commits of a query, of one row and of several rows",
           [commits_of(node.mount, lambda: writer.play(kind))
            for kind in (query, one_row, several_rows)], [0, 1, 1])


def query_makes_no_commit_and_transaction_one(directory, settings):
    with database(directory, **settings) as writer:
        expect_least_commits(writer)


def commits_are_as_few_for_every_caller(directory, caller):
    with database(directory, **CALLERS[caller]) as writer:
        expect_least_commits(writer, CALLERS[caller].get("node", FIRST))


def large_transaction_makes_one_commit(directory):
    """On a slow machine, each lasts for seconds, so several may meet a write-back."""
    with database(directory, wal_autocheckpoint=0) as writer:
        expect("the commits",
               commits_of(FIRST.mount, lambda: writer.play(one_row, 950_000, 0), min), 1)


def commits_stay_few_after_every_kind(directory):
    """Another process has the database open, too."""
    with database(directory, wal_autocheckpoint=0) as writer:
        with Program(FIRST / directory / "db") as reader:
            for kind in KINDS:
                writer.play(kind)
                expect(f"the commits of a transaction after {kind.__name__}",
                       commits_of(FIRST.mount, lambda: writer.play(one_row)), 1)
                expect("those of the reader", commits_of(FIRST.mount, lambda: reader(ALL_ROWS)), 0)


# --- One writer ----------------------------------------------------------------


def every_kind_is_right(directory, settings):
    with database(directory, **settings) as writer:
        play_and_check(directory, writer, *KINDS)


def every_format_is_right(directory, settings):
    with database(directory, **settings) as writer:
        play_and_check(directory, writer, *(KINDS if LONG else [several_rows, spill_and_overwrite]))


def every_kind_is_right_for_every_caller(directory, caller):
    every_kind_is_right(directory, CALLERS[caller])


def transactions_beyond_one_entry_are_whole(directory):
    with database(directory, page_size=16384) as writer:
        for pages in (60, 61, 62, 63, 64, 150):
            writer.play(one_row, pages * 16384, 0)
            writer.check(f"a copy after {pages} pages", rows_of_copy(SECOND / directory / "db"))


def wal_file_is_reused_after_a_checkpoint(directory, mode):
    wal = SECOND / directory / "db-wal"
    with database(directory) as writer:
        writer.play(one_row, 300_000)
        for kind in (several_rows, spill):
            before = wal.stat().st_size
            writer.play(checkpoint, mode)
            expect("the size", wal.stat().st_size, 0 if mode == "TRUNCATE" else before)
            play_and_check(directory, writer, kind, rollback, one_row)


def full_tree_fails_the_statement(directory, synchronous):
    """Without a sync, only the write itself can report the error."""
    with database(directory, synchronous=synchronous) as writer:
        writer.play(one_row, 1 << 20, 50)  # the tree is then above the least limit
        writer.play(savepoint)
        writer.play(checkpoint, "TRUNCATE")
        writer.play(one_row)
        FIRST.ctl("limits", "--bytes", "1MiB")
        try:
            for kind in (several_rows, about_one_entry, *SPILLS):
                error = error_of(writer.play, kind)
                # A refused spill may show only in a later read, or be rolled back unnoticed.
                if not (error == "database or disk is full" or (kind, error) == (rollback, None)
                        or kind in SPILLS and error == "disk I/O error"):
                    raise Wrong(f"the error of {kind.__name__}: {error}")
                error_of(writer.sql, "ROLLBACK")  # SQLite may have done that
                writer.doubtful.clear()
                play_and_check(directory, writer, query)
        finally:
            FIRST.ctl("limits", "--bytes", "8GiB")
        play_and_check(directory, writer, one_row, spill, query)


def tree_that_was_full_for_a_spill_leaves_no_gap(directory):
    """There is space again when the transaction commits. It may fail, but only as a whole."""
    with database(directory) as writer:
        writer.play(one_row, 1 << 20, 50)
        steps = spill(writer)
        FIRST.ctl("limits", "--bytes", "1MiB")
        try:
            error_of(next, steps)
            (FIRST / directory / "db-wal").read_bytes()
        finally:
            FIRST.ctl("limits", "--bytes", "8GiB")
        error_of(list, steps)
        error_of(writer.sql, "ROLLBACK")
        writer.doubtful.clear()
        play_and_check(directory, writer, query, several_rows)


# --- Several programs ----------------------------------------------------------


def reader_of_the_wal_file_sees_every_frame(directory):
    """The same statements on the local disk write the same pages; only the salts differ."""
    def pages(wal):
        content = os.pread(wal.fileno(), 1 << 24, 0)
        return [zlib.crc32(content[at:at + 8] + content[at + 24:at + 4120])
                for at in range(32, len(content), 4120)]

    local = Path(os.environ["CLUSTER_DIR"], directory)
    with database(directory) as writer, Program(local) as sql:
        twin = Writer(sql)
        with open(FIRST / directory / "db-wal") as wal, open(f"{local}-wal") as twin_wal:
            for look in (lambda file: os.stat(file.name).st_size, pages):
                for kind in SPILLS:
                    for _ in zip(kind(writer), kind(twin), strict=True):
                        expect(f"the WAL file within {kind.__name__}", look(wal), look(twin_wal))
                    expect(f"the WAL file after {kind.__name__}", look(wal), look(twin_wal))


def reader_keeps_its_snapshot(directory, way):
    """The ordinary user may not write NAME-shm."""
    if way == "without write permission" and not kernel_allows(6, 6, f"a reader {way}"):
        return
    how = {"read-write": {}, "read-only": {"parameters": "mode=ro"},
           "without write permission": {"prepare": become_nobody}}[way]
    with database(directory, busy_timeout=0) as writer:
        with Program(FIRST / directory / "db", **how) as reader:
            for kind in SPILLS:
                for _ in kind(writer):
                    writer.check(f"the reader within {kind.__name__}", dict(reader(ALL_ROWS)))
            writer.play(one_row)
            snapshot = writer.confirmed
            reader("BEGIN")
            reader("SELECT count(*) FROM t")
            writer.play(several_rows)
            expect("a checkpoint is busy", writer.sql("PRAGMA wal_checkpoint(TRUNCATE)")[0][0], 1)
            writer.play(spill)
            expect("the snapshot", dict(reader(ALL_ROWS)), snapshot)
            reader("COMMIT")
            writer.play(checkpoint, "TRUNCATE")
            writer.play(one_row)
            writer.check("the reader at the end", dict(reader(ALL_ROWS)))


def killed_writer_leaves_nothing_behind(directory):
    with database(directory, busy_timeout=0) as writer:
        writer.play(savepoint)  # which commits a row the first time
        for kind in SPILLS:
            with Program(FIRST / directory / "db") as sql:
                next(kind(Writer(sql, 1, writer.confirmed)))
                expect("a second writer", error_of(writer.begin), "database is locked")
            play_and_check(directory, writer, several_rows, query)


PROCESSES, THREADS, ROUNDS = 2, 2, 8


def append_rows(path):
    """Each row depends on the number of rows before it. Every other transaction spills."""
    with closing(connect(path)) as connection:
        for i in range(ROUNDS):
            execute(connection, f"PRAGMA cache_size = {1000 if i % 2 else 2}")
            execute(connection, "BEGIN IMMEDIATE")
            execute(connection, "INSERT INTO t SELECT count(*), noise(count(*), 20000) FROM t")
            execute(connection, "COMMIT")
            rows = dict(execute(connection, ALL_ROWS))
            expect("the rows", rows, appended_rows(len(rows)))
            if i == ROUNDS // 2:
                execute(connection, "PRAGMA wal_checkpoint(RESTART)")


def appended_rows(count):
    return {key: zlib.crc32(noise(key, 20000)) for key in range(count)}


def append_in_threads(path):
    with ThreadPoolExecutor(THREADS) as pool:
        list(pool.map(append_rows, [path] * THREADS))


def processes_and_threads_take_turns(directory, node):
    with database(directory, node) as writer:
        for pid in [fork(append_in_threads, node / directory / "db") for _ in range(PROCESSES)]:
            join("a writer", pid)
        writer.confirmed = appended_rows(PROCESSES * THREADS * ROUNDS)


FORMATS = [{"page_size": size, "synchronous": level}
           for size, level in zip(PAGE_SIZES, SYNCHRONOUS * 2)]
COUNTED_FORMATS = FORMATS[:2] + FORMATS[-2:]
MODES = [{"psow": 0, "synchronous": "FULL", "page_size": 512}, {"psow": 0, "synchronous": "FULL"},
         {"locking_mode": "EXCLUSIVE"}, {"wal_autocheckpoint": 10, "journal_size_limit": 10000}]
SECOND.lead()  # the count of a leader would include its own entries
play_all([
    *((query_makes_no_commit_and_transaction_one, settings) for settings in COUNTED_FORMATS),
    *((commits_are_as_few_for_every_caller, caller) for caller in CALLERS),
    large_transaction_makes_one_commit, commits_stay_few_after_every_kind,
    *((every_kind_is_right, settings) for settings in MODES),
    *((every_format_is_right, settings) for settings in FORMATS),
    *((every_kind_is_right_for_every_caller, caller) for caller in CALLERS),
    transactions_beyond_one_entry_are_whole,
    *((wal_file_is_reused_after_a_checkpoint, mode) for mode in CHECKPOINTS),
    *((full_tree_fails_the_statement, level) for level in ("OFF", "FULL")),
    tree_that_was_full_for_a_spill_leaves_no_gap, reader_of_the_wal_file_sees_every_frame,
    *((reader_keeps_its_snapshot, way)
      for way in ("read-write", "read-only", "without write permission")),
    killed_writer_leaves_nothing_behind,
    *((processes_and_threads_take_turns, node) for node in (FIRST, CONTAINED)),
])
