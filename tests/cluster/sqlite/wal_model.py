# SPDX-License-Identifier: Apache-2.0
"""Programs that use real SQLite in WAL mode, their transactions, and what must result.

A database has one table. Its model is a dictionary from the key of each row to the
checksum of its value.
"""
import ctypes
import fcntl
import multiprocessing
import os
import random
import resource
import shutil
import signal
import sqlite3
import statistics
import struct
import tempfile
import threading
import traceback
import zlib
from contextlib import closing, suppress
from pathlib import Path

from deadline import DEADLINE
from takeover_client import Wrong, expect

PAGE_SIZES = [512 << shift for shift in range(8)]
SYNCHRONOUS = ["OFF", "NORMAL", "FULL", "EXTRA"]
CHECKPOINTS = ["PASSIVE", "FULL", "RESTART", "TRUNCATE"]
ALL_ROWS = "SELECT k, checksum(v) FROM t ORDER BY k"
LIBC = ctypes.CDLL(None)


class Failed(Wrong):
    """A statement has returned an error, or its program has died."""


def error_of(call, *arguments):
    """Return the message with which SQLite fails the call, or None."""
    try:
        call(*arguments)
    except Failed as error:
        return str(error).rpartition(": ")[2]
    return None


def noise(seed, size):
    return random.Random(seed).randbytes(size)


def connect(path, parameters=""):
    connection = sqlite3.connect(f"file:{path}?{parameters}", uri=True, isolation_level=None,
                                 timeout=DEADLINE / 2)
    connection.create_function("noise", 2, noise)
    connection.create_function("checksum", 1, zlib.crc32)
    return connection


def write_back():
    """Write NAME-shm back, as the kernel does when it likes. Nobody hears of a failure."""
    ms_sync = 4
    for line in Path("/proc/self/maps").read_text().splitlines():
        if line.endswith("-shm"):
            start, end = (int(number, 16) for number in line.split()[0].split("-"))
            LIBC.msync(ctypes.c_void_p(start), ctypes.c_size_t(end - start), ms_sync)


def execute(connection, statement):
    """IN A BACKUP runs a statement in a copy, and then restores the database from that."""
    if statement == "WRITE BACK":
        write_back()
        return []
    if not statement.startswith("IN A BACKUP "):
        return connection.execute(statement).fetchall()
    with closing(connect(":memory:")) as copy:
        connection.backup(copy)
        copy.execute(statement.removeprefix("IN A BACKUP "))
        copy.backup(connection, pages=7)
    return []


def rows_of(path):
    try:
        with closing(connect(path, "mode=rw")) as connection:
            expect(f"the check of {path}", execute(connection, "PRAGMA integrity_check"), [("ok",)])
            return dict(execute(connection, ALL_ROWS))
    except sqlite3.Error as error:
        raise Wrong(f"{path}: {error}") from None


def rows_of_copy(path):
    """Return what SQLite would recover from the files, which may be open on another node."""
    with tempfile.TemporaryDirectory(dir=os.environ["CLUSTER_DIR"]) as directory:
        shutil.copyfile(path, f"{directory}/copy")
        with suppress(FileNotFoundError):
            shutil.copyfile(f"{path}-wal", f"{directory}/copy-wal")
        return rows_of(f"{directory}/copy")


def is_locked(path):
    """It only asks, because a granted lock would keep that of a hard mount from coming back."""
    with open(path, "rb") as file:
        answer = fcntl.fcntl(file, fcntl.F_GETLK, struct.pack("h30x", fcntl.F_WRLCK))
    return struct.unpack("h30x", answer)[0] != fcntl.F_UNLCK


def commits_of(mount, action, choose=statistics.median):
    """Return how many commits the node makes for the action.

    The kernel writes NAME-shm back when it likes, so one of five counts is chosen.
    """
    def total():
        metrics = Path(mount, ".raftfs/metrics").read_text()
        return int(metrics.partition("\nraftfs_commit_seconds_count ")[2].split()[0])

    counts = []
    for _ in range(5):
        before = total()
        action()
        counts.append(total() - before)
    return choose(counts)


# --- Programs ------------------------------------------------------------------


def serve(pipe, path, parameters):
    pr_set_pdeathsig = 1
    LIBC.prctl(pr_set_pdeathsig, signal.SIGKILL)
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    connection = None
    while True:
        statement = pipe.recv()
        try:
            connection = connection or connect(path, parameters)
            if statement == "CLOSE":
                connection.close()
                connection = None
            pipe.send(execute(connection, statement) if connection else [])
        except sqlite3.Error as error:
            pipe.send(str(error))


class Program:
    """A process with one connection. Its first statement opens that, and CLOSE closes it."""

    def __init__(self, path, parameters="", prepare=lambda: None):
        self.pipe, other_end = multiprocessing.Pipe()
        self.pid = os.fork()
        if self.pid == 0:
            try:
                prepare()
                serve(other_end, path, parameters)
            except BaseException:
                traceback.print_exc()
            os._exit(1)
        other_end.close()

    def __enter__(self):
        return self

    def __exit__(self, error, *_):
        self.kill()
        if error is None:  # or else it may be stuck in the mount
            os.waitpid(self.pid, 0)

    def kill(self):
        os.kill(self.pid, signal.SIGKILL)

    def has_answered(self):
        """Wait for as long as the program writes: a statement may need thousands of commits."""
        before = None
        while not self.pipe.poll(DEADLINE):
            written = Path(f"/proc/{self.pid}/io").read_text().partition("wchar:")[2].split()[0]
            if written == before:
                return False
            before = written
        return True

    def __call__(self, statement):
        try:
            self.pipe.send(statement)
            if not self.has_answered():
                raise Wrong(f"{statement} hangs")
            answer = self.pipe.recv()
        except (EOFError, ConnectionError):
            answer = "the program has died"
        if isinstance(answer, str):
            is_damage = "malformed" in answer or "not a database" in answer
            raise (Wrong if is_damage else Failed)(f"{statement}: {answer}")
        return answer


# --- The model -----------------------------------------------------------------


class Writer:
    """Lets a program make transactions, and knows what the database may contain.

    A kind of transaction is a generator, which yields where it can be held up.
    """

    def __init__(self, sql, seed=0, rows=None, page_size=4096, **pragmas):
        self.sql, self.random, self.page_size = sql, random.Random(seed), page_size
        self.confirmed = rows or {}
        self.doubtful = []  # what later transactions, whose commit has failed, would have left
        self.rows = {}  # as the open transaction sees them
        for name, value in {"page_size": page_size, "secure_delete": "OFF", **pragmas}.items():
            sql(f"PRAGMA {name} = {value}")
        expect("the journal mode", sql("PRAGMA journal_mode = WAL"), [("wal",)])
        sql("CREATE TABLE IF NOT EXISTS t(k INTEGER PRIMARY KEY, v)")

    def check(self, what, found):
        if found != self.confirmed and found not in self.doubtful:
            keys = sorted({key for key, _ in found.items() ^ self.confirmed.items()})
            raise Wrong(f"{what}: {len(found)} rows, of {len(self.confirmed)} confirmed ones; "
                        f"these keys differ: {keys}")

    def play(self, kind, *arguments):
        for _ in kind(self, *arguments):
            pass

    def begin(self, cache_pages=10000):
        self.sql(f"PRAGMA cache_size = {cache_pages}")
        self.sql("BEGIN IMMEDIATE")
        self.rows = dict(self.confirmed)

    def change(self, size, key=None):
        """Return the statement that does the same. There are few keys, to bound the size."""
        key = self.random.randrange(8) if key is None else key
        seed = self.random.getrandbits(32)
        self.rows[key] = zlib.crc32(noise(seed, size))
        return f"REPLACE INTO t VALUES({key}, noise({seed}, {size}))"

    def put(self, pages, key=None):
        self.sql(self.change(pages * self.page_size + self.random.randrange(8, 200), key))

    def delete(self):
        key = self.random.randrange(8)
        self.rows.pop(key, None)
        self.sql(f"DELETE FROM t WHERE k = {key}")

    def read_back(self):
        expect("the rows within the transaction", dict(self.sql(ALL_ROWS)), self.rows)

    def commit(self, statement="COMMIT"):
        self.doubtful.append(self.rows)
        self.sql(statement)
        self.confirmed, self.doubtful = self.rows, []


# --- Kinds of transactions -----------------------------------------------------

SMALL_CACHE, SPILLING = 5, 14  # pages


def query(writer):
    writer.sql("PRAGMA shrink_memory")
    yield
    writer.check("a query", dict(writer.sql(ALL_ROWS)))


def one_row(writer, size=100, key=None):
    writer.sql("PRAGMA cache_size = 10000")
    yield
    writer.rows = dict(writer.confirmed)
    writer.commit(writer.change(size, key))


def several_rows(writer):
    writer.begin()
    writer.delete()
    for _ in range(3):
        writer.put(writer.random.randrange(4))
    yield
    writer.commit()


def about_one_entry(writer):
    yield from one_row(writer, writer.random.randrange(900_000, 1_300_000), 0)
    yield from one_row(writer, 100, 0)


def spill(writer):
    writer.begin(SMALL_CACHE)
    writer.put(SPILLING)
    yield
    writer.commit()


def spill_and_read(writer):
    writer.begin(SMALL_CACHE)
    writer.put(SPILLING)
    yield
    writer.read_back()
    writer.put(1)
    writer.commit()


def spill_and_overwrite(writer):
    """SQLite writes the headers of the frames again after the commit frame."""
    writer.begin(SMALL_CACHE)
    for _ in range(2):
        writer.put(SPILLING, 1)
        yield
    writer.commit()


def rollback(writer):
    writer.begin(SMALL_CACHE)
    writer.put(SPILLING)
    yield
    writer.sql("ROLLBACK")


def savepoint(writer):
    """The update that is rolled back is made in place, so it writes each page only once.

    Otherwise older versions of SQLite leave frames without a checksum, on any file system.
    """
    size = SPILLING * writer.page_size
    if 100 not in writer.confirmed:
        writer.play(one_row, size, 100)
    writer.begin(SMALL_CACHE)
    writer.put(writer.random.choice([0, SPILLING]))
    writer.sql("SAVEPOINT s")
    writer.sql(f"UPDATE t SET v = noise(0, {size}) WHERE k = 100")
    yield
    writer.sql("ROLLBACK TO s")
    yield
    writer.put(1)
    writer.commit()


def checkpoint(writer, mode=None):
    """The next transaction starts the WAL file anew, mostly over its old frames."""
    statement = f"PRAGMA wal_checkpoint({mode or writer.random.choice(CHECKPOINTS)})"
    is_busy, frames, copied = writer.sql(statement)[0]
    if is_busy or copied != frames:
        raise Failed(f"{statement} has copied {copied} of {frames} frames")
    yield


def vacuum(writer):
    yield
    writer.sql("VACUUM")


def backup(writer):
    yield
    writer.rows = dict(writer.confirmed)
    writer.commit("IN A BACKUP " + writer.change(3000))


SPILLS = [spill, spill_and_read, spill_and_overwrite, rollback, savepoint]
KINDS = [one_row, *SPILLS, query, checkpoint, several_rows, vacuum, backup]


class Load(threading.Thread):
    """Ends the open transaction, if any, and makes random ones until one of them fails."""

    def __init__(self, writer, steps=()):
        super().__init__(daemon=True)
        self.writer, self.steps = writer, steps
        self.is_ending, self.error = False, None
        self.start()

    def run(self):
        try:
            list(self.steps)
            while not self.is_ending:
                self.writer.play(self.writer.random.choice(KINDS))
            self.writer.play(one_row)  # so that every load makes a change
        except Exception as error:
            self.error = error

    def end_soon(self):
        self.is_ending = True

    def finish(self):
        """Return the failure of a statement, or None. A wrong result is raised."""
        self.end_soon()
        self.join()
        if self.error is not None and not isinstance(self.error, Failed):
            raise self.error
        return self.error
