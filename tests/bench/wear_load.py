# SPDX-License-Identifier: Apache-2.0
"""The loads of wear.sh.

usage: wear_load.py age TREE COUNT
           gives COUNT files of 4,000 bytes below TREE/aged a new content, without syncs
       wear_load.py prepare TREE
           makes the files that the loads start with
       wear_load.py rest|echo|queue|mixed|full TREE SECONDS SPEEDUP
           runs the load at SPEEDUP times its pace, and prints the number of operations

TREE is a directory, or the HOST:PORT of an etcd member. The operations do not depend on the
clock, so a busy machine only needs longer.
"""
import json
import os
import random
import sys
import time
from base64 import b64decode, b64encode
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection
from itertools import count
from pathlib import Path
from typing import Any

PER_SECOND = {"rest": 0.1, "echo": 0.1, "queue": 10, "mixed": 26, "full": 0.1}
FILES_IN_DIRECTORY = 100
MIX = {"overwrite": 8, "append": 6, "create": 2, "remove": 2, "rename": 2, "read": 6}


class Files:
    """Each change is synced before the next, as raftfs does by itself."""

    def __init__(self, top: str) -> None:
        self.top = Path(top)

    def sync_parent(self, name: str) -> None:
        fd = os.open((self.top / name).parent, os.O_RDONLY)
        os.fsync(fd)
        os.close(fd)

    def write(self, name: str, size: int, mode: str = "wb") -> None:
        with open(self.top / name, mode, buffering=0) as file:
            if mode == "xb":
                self.sync_parent(name)
            file.write(os.urandom(size))
            os.fsync(file)

    def rename(self, name: str, new_name: str) -> None:
        (self.top / name).rename(self.top / new_name)
        self.sync_parent(new_name)

    def remove(self, name: str) -> None:
        (self.top / name).unlink()
        self.sync_parent(name)

    def read(self, name: str) -> bytes:
        return (self.top / name).read_bytes()

    def names(self, directory: str) -> list[str]:
        return sorted(f"{directory}/{name}" for name in os.listdir(self.top / directory))

    def fill(self, directory: str, size: int) -> None:
        (self.top / directory).mkdir(parents=True, exist_ok=True)
        for i in range(FILES_IN_DIRECTORY):
            (self.top / directory / f"{i:09}").write_bytes(os.urandom(size))


class Etcd:
    """A file is a key, and each change is one transaction."""

    def __init__(self, address: str) -> None:
        self.address = address

    def call(self, method: str, **fields: object) -> Any:
        connection = HTTPConnection(self.address, timeout=60)
        connection.request("POST", f"/v3/kv/{method}", json.dumps(
            fields, default=lambda data: b64encode(data).decode()))
        reply = json.load(connection.getresponse())
        connection.close()
        if "header" not in reply:
            sys.exit(f"etcd refuses a {method}: {reply}")
        return reply

    def write(self, name: str, size: int, mode: str = "wb") -> None:
        kept = self.read(name) if mode == "ab" else b""
        self.call("put", key=name.encode(), value=kept + os.urandom(size))

    def rename(self, name: str, new_name: str) -> None:
        self.call("txn", success=[
            {"request_put": {"key": new_name.encode(), "value": self.read(name)}},
            {"request_delete_range": {"key": name.encode()}}])

    def remove(self, name: str) -> None:
        self.call("deleterange", key=name.encode())

    def read(self, name: str) -> bytes:
        return b64decode(self.call("range", key=name.encode())["kvs"][0]["value"])

    def names(self, directory: str) -> list[str]:
        reply = self.call("range", key=f"{directory}/".encode(),
                          range_end=f"{directory}0".encode(), keys_only=True)
        return [b64decode(pair["key"]).decode() for pair in reply["kvs"]]

    def fill(self, directory: str, size: int) -> None:
        self.call("txn", success=[
            {"request_put": {"key": f"{directory}/{i:09}".encode(), "value": os.urandom(size)}}
            for i in range(FILES_IN_DIRECTORY)])


def new_names(names: list[str]) -> Iterator[str]:
    directory, _, last = names[-1].rpartition("/")
    return (f"{directory}/{i:09}" for i in count(int(last) + 1))


# Each load makes one operation for each value that it yields.

def rest(_: Files | Etcd) -> Iterator[None]:
    while True:
        yield


def echo(tree: Files | Etcd) -> Iterator[None]:
    while True:
        tree.write(f"status/{0:09}", 20)
        yield


def queue(tree: Files | Etcd) -> Iterator[None]:
    names = tree.names("queue")
    for name in new_names(names):
        tree.write("queue/new", 1000, "xb")
        tree.rename("queue/new", name)
        names.append(name)
        tree.remove(names.pop(0))
        yield


def full(tree: Files | Etcd) -> Iterator[None]:
    old, new = f"status/{1:09}", "status/renamed"
    while True:
        tree.rename(old, new)
        old, new = new, old
        yield


def mixed(tree: Files | Etcd) -> Iterator[None]:
    """Overwrites and reads go to the aged files, and the other calls to 100 young ones."""
    draw = random.Random(1)
    aged = [f"aged/{d}/{i:09}" for d in range(int(os.environ["AGED_FILES"]) // FILES_IN_DIRECTORY)
            for i in range(FILES_IN_DIRECTORY)]
    young = tree.names("young")
    unused = new_names(young)
    kinds = [kind for kind, share in MIX.items() for _ in range(share)]
    while True:
        for kind in draw.sample(kinds, len(kinds)):
            if kind == "overwrite":
                tree.write(draw.choice(aged), 4000)
            elif kind == "read":
                tree.read(draw.choice(aged))
            elif kind == "append":
                tree.write(draw.choice(young), 100, "ab")
            elif kind == "create":
                young.append(next(unused))
                tree.write(young[-1], 1000, "xb")
            elif kind == "rename":
                young.append(next(unused))
                tree.rename(young.pop(0), young[-1])
            else:
                tree.remove(young.pop(0))
            yield


def run(load: Iterator[None], operations: int, per_second: float) -> None:
    start = time.monotonic()
    for done, _ in zip(range(1, operations + 1), load):
        time.sleep(max(0, start + done / per_second - time.monotonic()))
    print(operations)


def main(job: str = "", place: str = "", size: str = "", speedup: str = "") -> None:
    tree: Files | Etcd = Files(place) if place.startswith("/") else Etcd(place)
    if job == "age" and size:
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda d: tree.fill(f"aged/{d}", 4000),
                          range(int(size) // FILES_IN_DIRECTORY)))
    elif job == "prepare" and place:
        for directory in ("status", "queue", "young"):
            tree.fill(directory, 1000)
    elif job in PER_SECOND and speedup:
        load = {"rest": rest, "echo": echo, "queue": queue, "mixed": mixed, "full": full}[job]
        per_second = PER_SECOND[job] * int(speedup)
        run(load(tree), max(1, round(int(size) * per_second)), per_second)
    else:
        sys.exit(__doc__)


if __name__ == "__main__":
    main(*sys.argv[1:])
