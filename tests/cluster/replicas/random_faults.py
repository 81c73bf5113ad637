# SPDX-License-Identifier: Apache-2.0
"""The tree, the load and the flipped bytes of random_faults.sh.

    tree DIRECTORY COUNT       make so many local files
    load MOUNT NAME COUNT      be a puppet (tests/lib/sh/puppet.sh) that uses the mount
    flip DATA SEED             flip a byte; print its file, its offset and its new value
    excuse FILE OFFSET VALUE   say why nothing can find that byte, or fail
"""
import fcntl
import os
import random
import sys
import threading
import time
from contextlib import ExitStack, suppress
from pathlib import Path

from takeover_client import Wrong, answer, expect, opened

PAUSE_SECONDS = 0.2
TABLE_FOOTER_BYTES = 53


def name_of(number):
    return f"tree/d{number % 100}/f{number}"


def content_of(number):
    return random.Random(number).randbytes(70000 if number % 200 == 0 else 20 + number % 200)


def make_tree(directory, count):
    for number in range(int(count)):
        path = Path(directory, name_of(number))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content_of(number))


class Load:
    """Its modes are its methods without arguments. Each call is one step."""

    def __init__(self, mount, name, count):
        self.mount, self.own, self.count = Path(mount), Path(mount, "load", name), int(count)
        self.random = random.Random(name)
        self.held, self.deleted = ExitStack(), None
        self.serial, self.seen, self.steps = 0, {}, 0
        self.mode, self.failure, self.lock = self.off, None, threading.Lock()

    def hold(self):
        """Give the state a lock, an orphan and a file that is not closed."""
        self.own.mkdir(parents=True, exist_ok=True)
        fcntl.flock(self.held.enter_context(opened(self.own / "lock")), fcntl.LOCK_EX)
        self.deleted = self.held.enter_context(opened(self.own / "deleted"))
        os.write(self.deleted, b"deleted")
        os.unlink(self.own / "deleted")

    def write(self):
        self.serial += 1
        (self.own / "new").write_text(str(self.serial))
        os.setxattr(self.own / "new", "user.serial", b"%d" % self.serial)
        os.rename(self.own / "new", self.own / "serial")
        expect("its own serial", (self.own / "serial").read_text(), str(self.serial))

    def read(self):
        number = self.random.randrange(self.count)
        expect(name_of(number), (self.mount / name_of(number)).read_bytes(), content_of(number))
        for path in self.own.parent.glob("*/serial"):
            serial = int(path.read_text())
            expect(f"{path} has gone back", serial < self.seen.get(path, 0), False)
            self.seen[path] = serial

    def off(self):
        with suppress(OSError):
            self.held.close()
        self.deleted = None

    def check(self):
        if self.deleted is None:
            self.hold()
        self.write()
        self.read()
        expect("the deleted file", os.pread(self.deleted, 100, 0), b"deleted")
        self.steps += 1

    def lenient(self):
        """Calls may fail, but must not be wrong."""
        self.off()
        with suppress(OSError):
            self.write()
            self.read()

    def blind(self):
        """The state may be wrong, so a write could hit another file."""
        self.off()
        with suppress(OSError, ValueError, Wrong):
            self.read()
        self.seen = {}

    def pause(self):
        pass

    def step(self):
        try:
            self.mode()
        except (OSError, Wrong, ValueError) as error:
            self.failure = self.failure or f"{time.strftime('%T')} {error!r}"

    def run(self):
        while True:
            with self.lock:
                self.step()
            time.sleep(PAUSE_SECONDS)


def serve_load(*arguments):
    """A command names the next mode, or is `steps`. The answer has any failure so far."""
    load = Load(*arguments)
    threading.Thread(target=load.run, daemon=True).start()
    for line in sys.stdin:
        with load.lock:
            if line.strip() == "steps":
                answer(load.failure or load.steps)
                continue
            load.mode = getattr(load, line.strip())
            load.step()
            answer(load.failure or "ok")


def flip(data, seed):
    """A larger file is hit more often. In the log, zeros may be space that is not in use."""
    draw = random.Random(int(seed))
    pattern = draw.choice(["state-*/*.sst"] * 4 + ["state-*/MANIFEST-*", "log/log-0*"])
    paths = sorted(Path(data).glob(pattern))
    path, = draw.choices(paths, [path.stat().st_size for path in paths])
    with open(path, "r+b", buffering=0) as file:
        content = file.read()
        offset = draw.randrange(len(content.rstrip(b"\0")))
        while path.parent.name == "log" and content[offset] == 0:
            offset += 1
        value = content[offset] ^ draw.randrange(1, 256)
        os.pwrite(file.fileno(), bytes([value]), offset)
        os.fsync(file.fileno())
    print(path, offset, value)


def excuse(path, offset, value):
    path, offset = Path(path), int(offset)
    if not path.exists():
        print("the file has been removed")
    elif path.read_bytes()[offset:offset + 1] != bytes([int(value)]):
        print("the byte has been written again")
    elif path.suffix == ".sst" and offset >= path.stat().st_size - TABLE_FOOTER_BYTES:
        print("the byte is padding in the footer of a table")
    else:
        sys.exit(1)


{"tree": make_tree, "load": serve_load, "flip": flip, "excuse": excuse}[sys.argv[1]](*sys.argv[2:])
