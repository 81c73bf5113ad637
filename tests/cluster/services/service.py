# SPDX-License-Identifier: Apache-2.0
"""Real programs that store numbers in a directory of the tree.

usage: service.py serve KIND DIRECTORY SCRATCH      stores 1, 2, 3... until SCRATCH/end exists
       service.py list KIND DIRECTORY SCRATCH       checks the data, and prints its numbers
       service.py obey KIND DIRECTORY SCRATCH       is a puppet (tests/lib/sh/puppet.sh)

SCRATCH is a local directory. `serve` prints each number that was acknowledged, with the time
in milliseconds. It repeats nothing: the first error ends it with a traceback.
"""
import itertools
import os
import socket
import sqlite3
import subprocess
import sys
import time
from pathlib import Path

from takeover_client import answer, expect, wait_for


class Store:
    pause_seconds = 0.25

    def begin(self):
        """Take the lock for the next put(), unless opening has taken it."""

    def close(self):
        pass


class Journal(Store):
    """SQLite with a rollback journal."""
    mode = "delete"

    def __init__(self, directory, _):
        self.db = sqlite3.connect(directory / "app.db", isolation_level=None)
        try:
            expect("mode", self.column(f"PRAGMA journal_mode = {self.mode}"), [self.mode])
            self.db.execute("PRAGMA wal_autocheckpoint = 20")
            self.db.execute("CREATE TABLE IF NOT EXISTS numbers (number, filler)")
        except sqlite3.Error:
            self.db.close()
            raise

    def column(self, query):
        return [row[0] for row in self.db.execute(query)]

    def begin(self):
        self.db.execute("BEGIN IMMEDIATE")

    def put(self, number):
        self.db.execute("INSERT INTO numbers VALUES (?, randomblob(300))", [number])
        self.db.commit()

    def numbers(self):
        expect("the check", self.column("PRAGMA integrity_check"), ["ok"])
        return self.column("SELECT number FROM numbers ORDER BY rowid")

    def close(self):
        self.db.close()


class Wal(Journal):
    mode = "wal"


class LevelDb(Store):
    """The small buffer makes it write and compact tables in its own thread."""

    def __init__(self, directory, _):
        import plyvel  # only `make long` installs it
        self.db = plyvel.DB(str(directory), create_if_missing=True, paranoid_checks=True,
                            write_buffer_size=64 << 10)

    def put(self, number):
        self.db.put(b"%09d" % number, os.urandom(2000), sync=True)

    def numbers(self):
        return [int(key) for key, _ in self.db.iterator(verify_checksums=True)]

    def close(self):
        self.db.close()


class Redis(Store):
    """A counter. A child of the server rewrites the append-only file from time to time."""

    def __init__(self, directory, scratch):
        self.log = scratch / "redis.log"
        address = str(scratch / "socket")
        self.server = subprocess.Popen(
            ["redis-server", "--port", "0", "--unixsocket", address, "--dir", directory,
             "--logfile", self.log, "--save", "", "--set-proc-title", "no",
             "--appendonly", "yes", "--appendfsync", "always", "--aof-load-truncated", "no",
             "--auto-aof-rewrite-min-size", "2kb"], stdout=sys.stderr)
        connection = socket.socket(socket.AF_UNIX)
        wait_for("Redis listens", lambda: connection.connect_ex(address) == 0)
        self.stream = connection.makefile("rw")
        wait_for("Redis has loaded its data", lambda: self.call("PING") == "+PONG")

    def call(self, command):
        print(command, file=self.stream, flush=True)
        return self.stream.readline().strip()

    def put(self, number):
        expect("INCR", self.call("INCR counter"), f":{number}")

    def numbers(self):
        return range(1, int(self.call("INCRBY counter 0")[1:]) + 1)

    def close(self):
        self.call("SHUTDOWN")
        expect("the exit code of Redis", self.server.wait(), 0)
        lines = self.log.read_text().lower().splitlines()
        expect("the log of Redis", [line for line in lines if "error" in line], [])


class Git(Store):
    """Each number is a commit that is pushed to a bare repository in the tree."""
    pause_seconds = 1

    def __init__(self, directory, scratch):
        self.remote, self.local = directory, scratch
        if not (directory / "HEAD").exists():
            self.git(self.remote, "init", "--quiet", "--bare", "--initial-branch=main")
            self.git(self.local, "init", "--quiet", "--initial-branch=main")

    @staticmethod
    def git(directory, *words):
        done = subprocess.run(
            ["git", "-C", directory, "-c", "user.name=test", "-c", "user.email=test@localhost",
             *words], capture_output=True, text=True, check=False,
            env={"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1"})
        expect(f"git {words[0]}", (done.returncode, done.stderr), (0, ""))
        return done.stdout

    def put(self, number):
        self.git(self.local, "commit", "--quiet", "--allow-empty", "--message", str(number))
        self.git(self.local, "push", "--quiet", self.remote, "main")

    def numbers(self):
        self.git(self.remote, "fsck", "--strict")
        expect("left over", [*self.remote.rglob("*.lock"), *self.remote.rglob("tmp_*")], [])
        return self.git(self.remote, "log", "--reverse", "--format=%s", "main").split()


KINDS = {"journal": Journal, "wal": Wal, "leveldb": LevelDb, "redis": Redis, "git": Git}


def serve(kind, directory, scratch):
    store = kind(directory, scratch)
    for number in itertools.count(1):
        store.begin()
        time.sleep(store.pause_seconds)  # so most faults find a transaction open
        store.put(number)
        print(number, time.time_ns() // 1000000, flush=True)
        if (scratch / "end").exists():
            break
    store.close()


def list_numbers(kind, directory, scratch):
    store = kind(directory, scratch)
    print(*store.numbers(), sep="\n")
    store.close()


def obey(kind, directory, scratch):
    """The commands are `open`, `begin`, `put NUMBER`, `numbers` and `close`."""
    store = None
    for line in sys.stdin:
        command, *arguments = line.split()
        try:
            if command == "open":
                store = kind(directory, scratch)
                answer()
            else:
                result = getattr(store, command)(*map(int, arguments))
                answer("ok" if result is None else " ".join(map(str, result)))
        except Exception as error:
            answer(f"error: {error}")


if __name__ == "__main__":
    action = {"serve": serve, "list": list_numbers, "obey": obey}[sys.argv[1]]
    action(KINDS[sys.argv[2]], Path(sys.argv[3]), Path(sys.argv[4]))
