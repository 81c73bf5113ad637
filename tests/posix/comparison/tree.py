# SPDX-License-Identifier: Apache-2.0
"""The directory in which a story begins, and what is compared of files and trees."""
import os
import stat
import zlib
from pathlib import Path

CONTAINER = 100000  # the first ID of the user namespace
USER = CONTAINER + 1000
TEAM = CONTAINER + 33  # a group of which no process is a member
LONG_AGO = 1_000_000_000  # Steps set only times before this one. Later ones come from a clock.

Tree = dict[str, str]


def content(word: str, size: int) -> bytes:
    line = f"{word}\n".encode()
    return (line * (size // len(line) + 1))[:size]


def create(top: Path) -> None:
    for name in (".", "a", "b"):
        (top / name).mkdir()
    for name, size in (("a/f", 20), ("a/g", 5000), ("b/f", 40)):
        (top / name).write_bytes(content(name, size))
    for name, owner in (("a/f", USER), ("b", CONTAINER), ("b/f", CONTAINER)):
        os.chown(top / name, owner, TEAM)
    (top / "b").chmod(0o2777)
    (top / "l").symlink_to("a")
    (top / "s").symlink_to("a/f")


def show_bytes(data: bytes) -> str:
    if len(data) <= 80:
        return repr(data)[1:]
    return f"{show_bytes(data[:24])}..{show_bytes(data[-24:])}({len(data)}, {zlib.crc32(data):x})"


def show_status(status: os.stat_result) -> str:
    size = "" if stat.S_ISDIR(status.st_mode) else f" size={status.st_size}"
    mtime = f" mtime={status.st_mtime}" if status.st_mtime < LONG_AGO else ""
    return (f"{stat.filemode(status.st_mode)} {status.st_uid}:{status.st_gid} "
            f"links={status.st_nlink}{size}{mtime}")


def show_xattrs(path: str) -> str:
    return "".join(f" {name}={os.getxattr(path, name).hex()}"
                   for name in sorted(os.listxattr(path)) if name != "security.selinux")


def read(top: Path, below: str = "") -> Tree:
    tree = {}
    for entry in list(os.scandir(top / below)):
        name = below + entry.name
        tree[name] = show_status(os.lstat(entry))
        if entry.is_symlink():
            tree[name] += " -> " + os.readlink(entry)
            continue
        tree[name] += show_xattrs(entry.path)
        if entry.is_dir():
            tree |= read(top, name + "/")
        else:
            with open(entry, "rb", buffering=0) as file:
                tree[name] += " " + show_bytes(file.read())
    return tree


def differing(one: Tree, other: Tree) -> set[str]:
    return {name for name, _ in one.items() ^ other.items()}
