# SPDX-License-Identifier: Apache-2.0
"""Random changes by system calls. Each describes itself before it acts."""
import ctypes
import os
import shutil
from collections.abc import Callable, Iterable
from pathlib import Path
from random import Random

from trees import Name, Tree

TOP = Name("/run")
# Only files in the last of these grow large, so that the others can mostly be restored.
DIRECTORIES = [TOP / "a", TOP / "b", TOP / "large"]
SMALL_EDGES = [0, 0, 100, 100, 4096, 4096, 32768, 100000]
LARGE_EDGES = [4096, 100000, 1 << 20, 1 << 20, 1 << 20, 2 << 20, 8 << 20]
LIBC = ctypes.CDLL(None, use_errno=True)
AT_FDCWD, RENAME_EXCHANGE, PUNCH_HOLE_AND_KEEP_SIZE = -100, 2, 3


class NoTarget(Exception):
    """The tree has nothing that this change could act on."""


def pick(dice: Random, names: Iterable[Name]) -> Name:
    choices = sorted(names)
    if not choices:
        raise NoTarget
    return dice.choice(choices)


def checked(result: int) -> None:
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


class Changes:
    """Makes one change to a directory that holds the given tree."""

    def __init__(self, dice: Random, root: Path, tree: Tree, tell: Callable[[str], None]):
        self.dice, self.root, self.tree, self.tell = dice, root, tree, tell

    def any(self) -> None:
        kinds: list[Callable[[], None]] = [
            self.create, self.create, self.create, self.replace, self.overwrite, self.overwrite,
            self.overwrite, self.append, self.append, self.truncate, self.punch, self.rename,
            self.exchange, self.link, self.symlink, self.mkdir, self.chmod, self.chown,
            self.set_attribute, self.remove]
        self.dice.choice(kinds)()

    def path(self, name: Name) -> Path:
        return self.root / name.relative_to("/")

    def file(self) -> Name:
        return pick(self.dice, (name for name, facts in self.tree.items() if facts.is_file))

    def movable(self) -> Name:
        return pick(self.dice, (name for name in self.tree if len(name.parts) > 3))

    def not_a_link(self) -> Name:
        return pick(self.dice, (name for name, facts in self.tree.items()
                                if name != TOP and (facts.is_file or facts.is_directory)))

    def place(self) -> Name:
        """Return a name in some directory. It may exist, with any type."""
        return pick(self.dice, (name for name, facts in self.tree.items()
                                if facts.is_directory and 3 <= len(name.parts) <= 4)
                    ) / self.dice.choice("fghi")

    def place_for_file(self) -> Name:
        name = self.place()
        if name in self.tree and not self.tree[name].is_file:
            raise NoTarget
        return name

    def near_edge(self, name: Name) -> int:
        edges = LARGE_EDGES if name.is_relative_to(DIRECTORIES[-1]) else SMALL_EDGES
        return max(0, self.dice.choice(edges) + self.dice.choice([-5000, -1, 0, 0, 1, 5000]))

    def length(self) -> int:
        return self.dice.choice([1, 100, 4096, 10000, 70000])

    def create(self, name: Name | None = None) -> None:
        name = name or self.place_for_file()
        size = self.near_edge(name)
        self.tell(f"write {size} bytes as {name}")
        self.path(name).write_bytes(self.dice.randbytes(size))

    def replace(self) -> None:
        name = self.place_for_file()
        self.create(name.with_name("new"))
        self.tell(f"rename it to {name}")
        self.path(name.with_name("new")).rename(self.path(name))

    def overwrite(self) -> None:
        name = self.file()
        offset, size = self.near_edge(name), self.length()
        self.tell(f"write {size} bytes at {offset} into {name}")
        with self.path(name).open("r+b") as file:
            file.seek(offset)
            file.write(self.dice.randbytes(size))

    def append(self) -> None:
        name, size = self.file(), self.length()
        self.tell(f"append {size} bytes to {name}")
        with self.path(name).open("ab") as file:
            file.write(self.dice.randbytes(size))

    def truncate(self) -> None:
        name = self.file()
        size = self.near_edge(name)
        self.tell(f"truncate or extend {name} to {size}")
        os.truncate(self.path(name), size)

    def punch(self) -> None:
        name = self.file()
        offset, size = self.near_edge(name) // 2, self.near_edge(name) + 1
        self.tell(f"punch {size} bytes at {offset} out of {name}")
        with self.path(name).open("r+b") as file:
            checked(LIBC.fallocate(file.fileno(), PUNCH_HOLE_AND_KEEP_SIZE,
                                   ctypes.c_long(offset), ctypes.c_long(size)))

    def rename(self) -> None:
        old, new = self.movable(), self.place()
        self.tell(f"rename {old} to {new}")
        self.path(old).rename(self.path(new))

    def exchange(self) -> None:
        one, other = self.movable(), self.movable()
        self.tell(f"exchange {one} and {other}")
        checked(LIBC.renameat2(AT_FDCWD, bytes(self.path(one)), AT_FDCWD,
                               bytes(self.path(other)), RENAME_EXCHANGE))

    def link(self) -> None:
        old, new = self.file(), self.place()
        self.tell(f"link {old} as {new}")
        os.link(self.path(old), self.path(new))

    def symlink(self) -> None:
        name, target = self.place(), f"nowhere{self.dice.randrange(1000)}"
        self.tell(f"link {name} to the text {target}")
        self.path(name).symlink_to(target)

    def mkdir(self) -> None:
        name = self.place()
        self.tell(f"mkdir {name}")
        self.path(name).mkdir()

    def chmod(self) -> None:
        name, mode = self.not_a_link(), self.dice.randrange(0o1000)
        self.tell(f"chmod {mode:o} {name}")
        self.path(name).chmod(mode)

    def chown(self) -> None:
        name, uid = self.movable(), self.dice.choice([0, 1234, 5678])
        self.tell(f"chown {uid}:{uid} {name}")
        os.lchown(self.path(name), uid, uid)

    def set_attribute(self) -> None:
        name, key = self.not_a_link(), self.dice.choice(["user.one", "user.two"])
        if key in dict(self.tree[name].attributes) and self.dice.random() < 0.5:
            self.tell(f"remove {key} of {name}")
            os.removexattr(self.path(name), key)
        else:
            self.tell(f"set {key} of {name}")
            os.setxattr(self.path(name), key, self.dice.randbytes(self.dice.randrange(20)))

    def remove(self) -> None:
        name = self.movable()
        self.tell(f"rm -r {name}")
        if self.tree[name].is_directory:
            shutil.rmtree(self.path(name))
        else:
            self.path(name).unlink()
