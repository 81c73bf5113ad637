# SPDX-License-Identifier: Apache-2.0
"""SQLite and LMDB as lists of values. A transaction appends one value."""
import ctypes
import os
import re
import sqlite3
import time
from contextlib import suppress
from typing import Any, Union

import lmdb  # type: ignore[import]


class Damaged(Exception):
    """The database has failed its own check."""


class Unreadable(Exception):
    """A read has failed during that check, which SQLite reports as a row and not as an error."""


ERRORS = (sqlite3.Error, lmdb.Error, Damaged, Unreadable)
Sleep = ctypes.CFUNCTYPE(ctypes.c_int, ctypes.c_void_p, ctypes.c_int)


class Vfs(ctypes.Structure):
    """The struct sqlite3_vfs, up to xSleep."""
    _fields_ = [("numbers", ctypes.c_int * 3), ("pointers", ctypes.c_void_p * 12), ("sleep", Sleep)]


def sleep_briefly(_: int, microseconds: int) -> int:
    """In WAL mode SQLite tries a refused lock 100 times, which would take 10 s for each call."""
    time.sleep(min(microseconds / 1e6, 0.01))
    return microseconds


SQLITE = ctypes.CDLL("libsqlite3.so.0")
SQLITE.sqlite3_vfs_find.restype = ctypes.POINTER(Vfs)
SLEEP = SQLITE.sqlite3_vfs_find(None).contents.sleep = Sleep(sleep_briefly)


def name_of(error: Exception) -> str:
    """Return BUSY, DAMAGED, or the library's name of the error."""
    name = getattr(error, "sqlite_errorname", type(error).__name__)
    if name.startswith(("SQLITE_BUSY", "SQLITE_LOCKED", "SQLITE_PROTOCOL", "LockError")):
        return "BUSY"
    if name.startswith(("SQLITE_CORRUPT", "SQLITE_NOTADB", "Damaged", "Corrupted", "PageNotFound",
                        "Invalid")):
        return "DAMAGED"
    return f"LMDB({str(error).rpartition(': ')[2]})" if name == "Error" else name


class Sqlite:
    value = 0  # that the open transaction adds

    def __init__(self, path: str, synchronous: str) -> None:
        # Create it for both users. To close an existing file would free the locks of this process.
        with suppress(FileExistsError):
            os.close(os.open(path, os.O_RDONLY | os.O_CREAT | os.O_EXCL, 0o666))
        self.connection = sqlite3.connect(path, timeout=0.05, isolation_level=None,
                                          check_same_thread=False)
        try:
            self.connection.execute(f"PRAGMA synchronous = {synchronous}")
            if path.endswith("wal"):
                self.connection.execute("PRAGMA journal_mode = WAL").fetchall()
            self.connection.execute("CREATE TABLE IF NOT EXISTS list (row BLOB)")
        except sqlite3.Error:
            self.close()
            raise

    def execute(self, statement: str, *arguments: bytes) -> None:
        try:
            self.connection.execute(statement, arguments)
        except sqlite3.Error:
            self.connection.rollback()
            raise

    def begin(self, row: bytes) -> None:
        if not self.connection.in_transaction:
            self.execute("BEGIN IMMEDIATE")
        self.execute("INSERT INTO list VALUES (?)", row)

    def commit(self) -> None:
        self.execute("COMMIT")

    def query(self, stays_open: bool) -> list[int]:
        self.connection.rollback()
        report = self.connection.execute("PRAGMA integrity_check").fetchall()
        if report != [("ok",)]:
            raise Unreadable if re.search("to get (the )?page", str(report)) else Damaged
        if stays_open:
            self.execute("BEGIN")
        rows = self.connection.execute("SELECT row FROM list ORDER BY rowid").fetchall()
        return [value_of(row) for row, in rows]

    def checkpoint(self) -> None:
        self.connection.rollback()
        self.connection.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchall()

    def close(self) -> None:
        self.connection.close()


class Lmdb:
    value = 0

    def __init__(self, path: str) -> None:
        self.environment = lmdb.open(path, mode=0o777, map_size=64 << 20, max_spare_txns=0)
        self.transaction: Any = None
        self.reader: Any = None

    def begin(self, row: bytes) -> None:
        transaction = self.environment.begin(write=True)
        transaction.put(b"%04d" % sum(1 for _ in transaction.cursor()), row)
        self.transaction = transaction

    def commit(self) -> None:
        self.transaction.commit()

    def query(self, stays_open: bool) -> list[int]:
        reader = self.environment.begin()
        self.reader = reader if stays_open else None  # It ends with its last reference.
        return [value_of(row) for _, row in reader.cursor()]

    def checkpoint(self) -> None:
        self.environment.sync(True)

    def close(self) -> None:
        self.environment.close()


Connection = Union[Sqlite, Lmdb]


def value_of(row: bytes) -> int:
    if len(set(row)) != 1:
        raise Damaged
    return row[0]


def connect(path: str, synchronous: str) -> Connection:
    return Lmdb(path) if path.endswith("lmdb") else Sqlite(path, synchronous)
