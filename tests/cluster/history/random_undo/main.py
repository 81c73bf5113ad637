# SPDX-License-Identifier: Apache-2.0
"""One seed of random_undo.sh.

usage: main.py SEED SECONDS CLUSTER_DIRECTORY RAFTFSCTL GUARD_PID...

Steps run one at a time, on any node, and the present tree is recorded after each. If no step is
in flight when a second begins, the last record is what that time must name for ever.
The file `shares` gets a line KIND:ANSWERED:ASKED for each kind of request.
"""
import errno
import math
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
from collections import Counter
from contextlib import suppress
from pathlib import Path
from random import Random
from typing import NamedTuple

from changes import DIRECTORIES, TOP, Changes, NoTarget, pick
from deadline import DEADLINE
from trees import Name, Tree, Wrong, below, must_equal, read_old, record, replaced, summary

# Consecutive seeds take these in turn. In the first, the history has no reason to lose anything.
LIMITS: list[list[str]] = [
    ["--history-interval", "1s"],
    ["--history-bytes", "3M", "--history-interval", "5s"],
    [],
    ["--history-versions", "3", "--history-interval", "1s"],
    ["--history-interval", "5s"],
    ["--history-bytes", "3M", "--history-interval", "1s"],
    ["--history-versions", "3"],
]
# A random change may be impossible, as on a local disk.
IMPOSSIBLE = {errno.EEXIST, errno.EINVAL, errno.EISDIR, errno.ENOTDIR, errno.ENOTEMPTY}


class Node(NamedTuple):
    name: str
    mount: Path
    data: Path
    guard: int

    def kill_daemon(self) -> None:
        for child in Path(f"/proc/{self.guard}/task/{self.guard}/children").read_text().split():
            with suppress(FileNotFoundError, ProcessLookupError):
                if Path(f"/proc/{child}/comm").read_text() == "raftfs\n":
                    os.kill(int(child), signal.SIGKILL)


class Moment(NamedTuple):
    """A time, a version or a tag, and what it names at or below top."""
    when: str
    top: Name
    tree: Tree


class Story:
    def __init__(self, seed: int, directory: Path, raftfsctl: str, guards: list[int]):
        self.seed, self.directory, self.raftfsctl = seed, directory, raftfsctl
        self.nodes = [Node(f"n{n}", directory / f"n{n}", directory / f"d{n}", guard)
                      for n, guard in enumerate(guards, 1)]
        self.node = self.nodes[0]  # of the present step
        self.dice = Random(seed)
        self.limits = LIMITS[seed % len(LIMITS)]
        self.may_lose = self.limits != LIMITS[0]
        self.killers: list[threading.Timer] = []  # while daemons are being killed
        self.lines: list[str] = []
        self.tree: Tree = {}
        self.digests: dict[tuple[int, int], str] = {}
        self.changed_at = math.inf  # when the last change returned
        self.moments: list[Moment] = []
        self.tags: dict[str, Moment] = {}
        self.forgotten: set[tuple[str, Name]] = set()  # these old files must be unreadable
        self.asked: Counter[str] = Counter()
        self.answered: Counter[str] = Counter()

    def tell(self, text: str) -> None:
        now = time.time()
        clock = time.strftime("%T", time.gmtime(now))
        self.lines.append(f"{clock}.{int(now % 1 * 1000):03} {self.node.name}: {text}")

    def run(self, *words: object) -> subprocess.CompletedProcess[bytes]:
        return subprocess.run([self.raftfsctl, "--data", self.node.data, *map(str, words)],
                              capture_output=True, stdin=subprocess.DEVNULL, timeout=DEADLINE,
                              check=False)

    def command(self, *words: object) -> subprocess.CompletedProcess[bytes]:
        self.tell(" ".join(["raftfsctl", *map(str, words)]))
        done = self.run(*words)
        if done.returncode != 0 or done.stderr:
            self.tell(f"  exit code {done.returncode}: {done.stderr.decode().strip()}")
        return done

    def must(self, *words: object) -> None:
        if self.command(*words).returncode != 0:
            raise Wrong(f"{words[0]} has failed")

    def present(self) -> Tree:
        return record(self.node.mount / TOP.name, TOP, self.digests)

    def count(self, kind: str, what: str, is_answered: bool) -> None:
        self.asked[kind] += 1
        self.answered[kind] += is_answered
        if not is_answered and not self.may_lose:
            raise Wrong(f"{what} is refused, although the history has room for everything")

    # --- Reading the past ------------------------------------------------------

    def judge_read(self, moment: Moment, name: Name, is_answered: bool) -> None:
        if (moment.when, name) not in self.forgotten:
            self.count("old reads", f"{name}@{moment.when}", is_answered)
        elif is_answered:
            raise Wrong(f"{name}@{moment.when} was forgotten, but is still readable")

    def browse(self, moment: Moment) -> None:
        path = self.node.mount / ".raftfs/history" / moment.when / moment.top.relative_to("/")
        for name, is_answered in read_old(path, moment.top, moment.tree):
            if moment.tree[name].is_file or not is_answered:
                self.judge_read(moment, name, is_answered)

    def show(self, moment: Moment, name: Name) -> None:
        done = self.run("show", f"{name}@{moment.when}")
        facts = moment.tree.get(name)
        said = f"show {name}@{moment.when} gives {summary(done.stdout)}, {done.stderr!r}"
        if facts is None or not facts.is_file:
            if done.returncode != 1:
                raise Wrong(f"{said}, but it was no file")
        elif done.returncode == 0 and summary(done.stdout) == facts.content:
            self.judge_read(moment, name, True)
        elif done.returncode == 1 and not done.stdout and b"No data available" in done.stderr:
            self.judge_read(moment, name, False)
        else:
            raise Wrong(f"{said}, but it had {facts.content}")

    def read_back(self, moment: Moment) -> None:
        self.node = self.dice.choice(self.nodes)
        self.browse(moment)
        names = sorted(below(moment.tree | self.tree, moment.top))
        for name in self.dice.sample(names, min(3, len(names))):
            self.show(moment, name)

    def browse_tag(self, tag: Moment) -> None:
        path = self.node.mount / ".raftfs/tags" / tag.when
        must_equal(str(path), record(path, tag.top), below(tag.tree, tag.top))
        self.count("tags", tag.when, True)

    # --- Steps -----------------------------------------------------------------

    def change(self) -> None:
        try:
            Changes(self.dice, self.node.mount, self.tree, self.tell).any()
        except OSError as error:
            if error.errno not in IMPOSSIBLE:
                raise
            self.tell(f"  {error.strerror}")

    def set_or_rm(self) -> None:
        name = Changes(self.dice, self.node.mount, self.tree, self.tell).place_for_file()
        if name in self.tree and self.dice.random() < 0.3:
            self.must("rm", name)
        else:
            self.must("set", name, self.dice.randrange(1000000))

    def edit(self, top: Name, expected: Tree, *words: object) -> bool:
        """The command must make the whole change, or fail and make none."""
        done = self.command(*words)
        if self.killers:
            self.await_cluster()
        found = self.present()
        if done.returncode == 0:
            must_equal("the tree after that", found, expected)
        elif done.returncode != 74 or not self.killers or found != expected:
            must_equal("the tree after that failure", found, self.tree)
        undo = re.search(rb"raftfsctl restore \S+@(\w+)", done.stdout)
        if undo and top in self.tree:
            self.tell(f"  version {undo[1].decode()} is offered as the undo")
            self.moments.append(Moment(undo[1].decode(), top, self.tree))
        return done.returncode == 0

    def apply(self) -> None:
        """The source is a copy of the present directory, with a few changes."""
        top, local = self.dice.choice(DIRECTORIES), self.directory / "source"
        shutil.rmtree(local, ignore_errors=True)
        (local / TOP.name).mkdir(parents=True)
        source = local / top.relative_to("/")
        subprocess.run(["cp", "-a", self.node.mount / top.relative_to("/"), source], check=True,
                       timeout=DEADLINE)
        for _ in range(self.dice.randrange(5)):
            with suppress(NoTarget, OSError):
                Changes(self.dice, local, record(source, top),
                        lambda text: self.tell(f"in a local copy: {text}")).any()
        expected = replaced(self.tree, top, record(source, top)) | {top: self.tree[top]}
        if not self.edit(top, expected, "apply", "--yes", source, top) and not self.killers:
            raise Wrong("apply has failed")

    def restore(self) -> None:
        tags = list(self.tags.values())
        if not self.moments:
            raise NoTarget
        moment = self.dice.choice(tags if tags and self.dice.random() < 0.3 else self.moments)
        top = self.dice.choice([moment.top, *DIRECTORIES, pick(self.dice, moment.tree)])
        now, parent = self.tree.get(top), self.tree.get(top.parent)
        if top not in below(moment.tree, moment.top) or (
                top != TOP and not (parent and parent.is_directory)) or (
                now and now.is_directory != moment.tree[top].is_directory):
            raise NoTarget
        expected, options = replaced(self.tree, top, moment.tree), []
        children = [name for name in moment.tree | self.tree if name.parent == top]
        if now and children and self.dice.random() < 0.2:
            kept = pick(self.dice, children)
            # A directory that would be opened up above the kept file is another refusal.
            if now == moment.tree[top]:
                expected, options = replaced(expected, kept, self.tree), ["--except", str(kept)]
        what = f"{top}@{moment.when}"
        is_done = self.edit(top, expected, "restore", "--yes", *options, what)
        if self.killers:
            return
        if moment.when in self.tags and not is_done:
            raise Wrong("a tag was not restored")
        self.count("restores", what, is_done)

    def tag(self) -> None:
        name = self.dice.choice(["red", "green", "blue"])
        if name in self.tags:
            self.browse_tag(self.tags[name])
            self.must("tag", "remove", name)
            del self.tags[name]
        else:
            top = self.dice.choice([TOP, *DIRECTORIES])
            self.must("tag", top, name)
            self.tags[name] = Moment(name, top, self.tree)
        must_equal("the tree after that", self.present(), self.tree)

    def forget(self) -> None:
        """Afterwards, no moment may have a content at that path which no file has now."""
        if not self.may_lose or not self.moments:
            raise NoTarget
        top = pick(self.dice, (name for name in self.dice.choice(self.moments).tree
                               if len(name.parts) > 3))
        if self.command("forget", top).returncode != 0:
            return
        contents = {facts.content for facts in self.tree.values()} | {summary(b"")}
        for moment in self.moments:
            self.forgotten |= {(moment.when, name)
                               for name, facts in below(moment.tree, top).items()
                               if facts.is_file and facts.content not in contents}

    def crash(self) -> None:
        """Daemons die during a change. Their guards start the next ones under the mounts."""
        victims = self.dice.sample(self.nodes, self.dice.choice([1, 1, len(self.nodes)]))
        delay = self.dice.uniform(0, 0.03)
        self.tell(f"kill -9 of {[node.name for node in victims]} in {delay:.3f} s")
        self.killers = [threading.Timer(delay, node.kill_daemon) for node in victims]
        for killer in self.killers:
            killer.start()
        with suppress(NoTarget):
            self.dice.choice([self.change, self.apply, self.restore])()
        self.await_cluster()
        self.killers = []

    def await_cluster(self) -> None:
        """A change on each node comes after whatever its dead daemon had proposed."""
        for killer in self.killers:
            killer.join()
        for node in self.nodes:
            (node.mount / "barrier").touch()
        end = time.monotonic() + DEADLINE
        while any(b"\nquorum: yes" not in subprocess.run(
                [self.raftfsctl, "--data", node.data, "status"], capture_output=True,
                timeout=DEADLINE, check=False).stdout for node in self.nodes):
            if time.monotonic() > end:
                raise Wrong("the cluster does not recover")
            time.sleep(0.03)

    # --- The story -------------------------------------------------------------

    def note_seconds(self) -> None:
        """The seconds that have begun since the last change name the present tree."""
        now = time.time()
        if self.changed_at < math.floor(now):
            for second in sorted({math.floor(self.changed_at) + 1, math.floor(now)}):
                when = time.strftime("%FT%TZ", time.gmtime(second))
                self.moments.append(Moment(when, TOP, self.tree))
            self.changed_at = now

    def step(self) -> None:
        self.node = self.dice.choice(self.nodes)
        kinds = {self.change: 60, self.set_or_rm: 6, self.apply: 8, self.restore: 16, self.tag: 6,
                 self.forget: 3, self.crash: 1}
        self.note_seconds()
        with suppress(NoTarget):
            self.dice.choices(list(kinds), list(kinds.values()))[0]()
        self.changed_at = time.time()
        self.tree = self.present()

    def begin(self) -> None:
        if self.limits:
            self.must("limits", *self.limits)
        changes = Changes(self.dice, self.node.mount, {}, self.tell)
        for directory in DIRECTORIES:
            changes.path(directory).mkdir(parents=True)
            for name in "fgh":
                changes.create(directory / name)
        self.changed_at = time.time()
        self.tree = self.present()

    def play(self, seconds: int) -> None:
        self.begin()
        for second in range(seconds):
            time.sleep(1 - time.time() % 1)
            for count in range(Random(f"{self.seed} {second}").choice([1, 4, 8, 12])):
                # A refusal changes the tree that later steps meet, but not their dice.
                self.dice = Random(f"{self.seed} {second} {count}")
                self.step()
            self.read_back(self.dice.choice(self.moments))
        self.tell("reading everything back")
        for moment in self.moments:
            self.read_back(moment)
        for tag in self.tags.values():
            self.browse_tag(tag)
        self.must("verify")


def main() -> None:
    seed, seconds, directory, raftfsctl, *guards = sys.argv[1:]
    story = Story(int(seed), Path(directory), raftfsctl, [int(pid) for pid in guards])
    try:
        story.play(int(seconds))
        print(f"seed {seed}, {' '.join(story.limits) or 'default limits'}; not refused:",
              ", ".join(f"{story.answered[kind]} of {count} {kind}"
                        for kind, count in sorted(story.asked.items())))
        with (story.directory / "shares").open("a") as shares:
            for kind, count in story.asked.items():
                print(kind, story.answered[kind], count, sep=":", file=shares)
    except (Wrong, OSError, subprocess.SubprocessError) as error:
        print(*story.lines, f"FAILED on {story.node.name}: {error}", sep="\n")
        sys.exit(1)


main()
