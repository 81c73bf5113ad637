# SPDX-License-Identifier: Apache-2.0
"""Draws the plan of a seed.

Each seed uses a few kinds of fault, and each program a few kinds of operation, because few kinds
meet more often than many (Groce et al., "Swarm testing", 2012, section 2).
"""
from random import Random
from typing import Callable

from plan import DATABASES, FILES, NODES, Plan, Program, Step

PROGRAMS = 24
CELLS = 4  # offsets and sizes stay below, except by appending
STEPS_MAX = 200  # each may need a value of its own, which is one byte
FAULTS = {"cut": 10, "flap": 1, "freeze": 1, "stop": 2, "kill": 3, "crash": 1, "restart": 1,
          "upgrade": 2, "transfer": 1, "snapshot": 2, "fill-disk": 3, "fill-directory": 3}
# What is answered before the commit, and the locks that guard it, weigh most.
GROUPS = {"content": 1, "emptying": 2, "names": 1, "maps": 3, "locks": 4, "database": 2}
ABSENCES = ("cut", "freeze", "stop", "crash")

Operation = Callable[[], object]


def draw_faults(random: Random, victim: int) -> list[Step]:
    kinds = random.choices(list(FAULTS), list(FAULTS.values()), k=random.randint(1, 3))
    write_backs = random.choice((0, 0.4, 0.8))
    faults: list[Step] = []

    def add(*words: object, may_overlap: bool = False) -> None:
        overlaps = may_overlap and random.random() < 0.3
        faults.append(Step(len(faults), "", tuple(map(str, words)), overlaps))

    def add_trouble(kind: str) -> None:
        node = victim if random.random() < 0.8 else random.choice(NODES)
        if kind == "snapshot":
            add(random.choice(("cut", "stop", "crash")), node)
        add(kind, node, may_overlap=True)
        if kind in ABSENCES and random.random() < 0.8:
            add("outlast")
        if random.random() < write_backs:
            add("write-back", node)

    for _ in range(random.choice((1, 1, 2))):
        for kind in random.sample(kinds, random.randint(1, len(kinds))):
            add_trouble(kind)
        if random.random() < 0.3:
            add("heal")
            if random.random() < 0.5:
                add_trouble(random.choice(kinds))
        add("settle")
        if random.random() < write_backs:
            add(random.choice(("write-back", "evict")), victim)
    return faults


class Author:
    """Writes one program. It guesses which descriptors are open, so that few steps are skipped."""

    def __init__(self, random: Random, victim: int, has_maps: bool) -> None:
        self.random = random
        self.steps: list[Step] = []
        self.phase = 0
        self.files = FILES[:random.randint(1, 2)]
        others = [node for node in NODES if node != victim]
        self.actors = [f"a{victim}", f"a{random.choice(others)}"]
        self.actors += [random.choice("bc") + str(random.choice((victim, *NODES)))
                        for _ in range(random.randint(0, 2))]
        self.actor = self.actors[0]
        self.home = str(victim)  # most users of a database are on one node
        self.held: dict[str, dict[str, str]] = {}  # for each actor: slot, map or database
        self.lock_kinds = self.some(["flock", "posix", "ofd"], 0.25)
        self.flags = self.some(["trunc", "append", "excl", "sync", "direct", "nonblock"], 0.3)
        self.database = random.choice((*DATABASES, "wal"))
        self.curiosity = random.choice((0, 0.5))
        self.operations = self.draw_operations(has_maps)

    def some(self, items: list[str], share: float) -> list[str]:
        return [i for i in items if self.random.random() < share] or [self.random.choice(items)]

    def draw_operations(self, has_maps: bool) -> list[Operation]:
        groups: dict[str, list[Operation]] = {
            "content": [self.write, self.append, self.resize, self.fsync],
            "emptying": [self.empty, self.append, self.replace, self.read],
            "names": [self.unlink, self.rename, self.replace, self.open],
            "maps": [self.store, self.load, self.msync, self.unmap, self.resize],
            "locks": [self.lock, self.unlock, self.unlock, self.write, self.append, self.close],
            "database": [self.transaction, self.begin, self.begin, self.view, self.view,
                         self.use_database],
        }
        weights = [weight * (has_maps or name != "maps") for name, weight in GROUPS.items()]
        names = self.random.choices(list(GROUPS), weights, k=self.random.choice((1, 2, 2, 3)))
        operations: list[Operation] = []
        for first, *others in (groups[name] for name in dict.fromkeys(names)):
            operations += [first] * 3
            for operation in others:
                operations += [operation] * self.random.choice((0, 0, 1, 2))
        extras: list[Operation] = [self.end, self.pause]
        if set(names) == {"database"}:
            self.files = ()
        else:
            extras += [self.open, self.close, self.dup, self.fork, self.read, self.write,
                       self.unlink]
        return operations + [operation for operation in extras if self.random.random() < 0.25]

    def write_phase(self, phase: int, pace: int) -> None:
        self.phase = phase
        if self.random.random() < 0.1:
            self.home = self.random.choice(self.actors)[1]
        if phase > 0 and self.files and self.random.random() < self.curiosity:
            self.actor = "o" + self.random.choice(self.actors)[1]  # It does nothing but look.
            self.add(f"open 2 {self.file()} r", "read 2", "close 2")
        # The node that meets the trouble goes first, so that it has something to lose.
        turns = self.random.sample(self.actors, len(self.actors)) if phase else self.actors[:]
        for i, actor in enumerate(turns):
            for _ in range(self.random.randint(2, 4) if phase == i == 0
                           else self.random.randint(0, pace)):
                self.actor = actor
                self.random.choice(self.operations)()

    def add(self, *calls: str) -> None:
        """The calls follow each other at once."""
        for i, call in enumerate(calls, 1):
            overlaps = i < len(calls) or self.random.random() < 0.1
            self.steps.append(Step(self.phase, self.actor, tuple(call.split()), overlaps))

    @property
    def holds(self) -> dict[str, str]:
        return self.held.setdefault(self.actor, {})

    def file(self) -> str:
        return self.random.choice(self.files)

    def cell(self) -> int:
        return self.random.randrange(CELLS)

    def slot(self, *modes: str, name: str = "") -> str:
        """Return a descriptor with one of the modes, which is opened if necessary."""
        slots = [slot for slot in "01" if self.holds.get(slot) in modes
                 and name in ("", self.holds.get(f"name {slot}"))]
        if slots and self.random.random() < 0.9:
            return self.random.choice(slots)
        return self.open("rw" if self.random.random() < 0.7 else self.random.choice(modes), name)

    def open(self, mode: str = "", name: str = "") -> str:
        slot = self.random.choice([slot for slot in "01" if slot not in self.holds] or ["0", "1"])
        self.holds[slot] = mode or self.random.choice(("r", "w", "rw"))
        self.holds[f"name {slot}"] = name = name or self.file()
        flags = [flag for flag in self.flags if self.random.random() < (0.1 if mode else 0.4)]
        flags += ["creat"] * (self.random.random() < 0.8)
        self.add(f"open {slot} {name} {','.join([self.holds[slot], *flags])}")
        return slot

    def mostly(self, name: str) -> str:
        """Programs tend to lock one file and to map another."""
        return name if self.random.random() < 0.8 else ""

    def close(self) -> None:
        slot = self.random.choice([slot for slot in "01" if slot in self.holds] or ["0"])
        self.holds.pop(slot, None)
        self.add(f"close {slot}")

    def dup(self) -> None:
        slot = self.slot("r", "w", "rw")
        other = "1" if slot == "0" else "0"
        self.holds[other] = self.holds[slot]
        self.add(f"dup {slot} {other}")

    def fork(self) -> None:
        child = "k" + self.actor[1]
        if self.actor != child:
            self.add("fork")
            self.held[child] = dict(self.holds)
            self.actors += [child] * (child not in self.actors)

    def end(self) -> None:
        self.holds.clear()
        self.add(self.random.choice(("exit", "kill")))

    def pause(self) -> None:
        self.add("pause")

    def briefly(self, name: str, flags: str, *calls: str) -> None:
        """Open, use and close a file. A shell first moves the descriptor to another number."""
        if self.random.random() < 0.3:
            self.add(f"open 3 {name} {flags}", "dup 3 2", "close 3", *calls, "close 2")
        else:
            self.add(f"open 2 {name} {flags}", *calls, "close 2")

    def create(self, name: str) -> None:
        verb = self.random.choice(("write 2 0",) * 3 + ("truncate 2", "allocate 2"))
        self.add(f"open 2 {name} w,creat", f"{verb} {self.random.randint(2, CELLS)}", "close 2")

    def replace(self) -> None:
        self.briefly(self.file(), "w,creat,trunc", f"write 2 0 {1 + self.cell()}")

    def empty(self) -> None:
        if self.random.random() < 0.6:
            self.briefly(self.file(), "w,creat,trunc")
        else:
            self.holds["1"] = "w"
            self.add(f"open 1 {self.file()} w,trunc")

    def append(self) -> None:
        self.briefly(self.file(), "w,creat,append", "write 2 0 1")

    def read(self) -> None:
        way = self.random.randrange(5)
        if way < 2:
            self.briefly(self.file(), "r", "read 2")
        elif way == 2:
            self.add(f"stat {self.file()}")
        else:
            self.add(f"{self.random.choice(('read', 'read', 'fstat'))} {self.slot('r', 'rw')}")

    def write(self) -> None:
        self.add(f"write {self.slot('w', 'rw')} {self.cell()} {self.random.randint(1, 2)}")

    def resize(self) -> None:
        slot = self.slot("w", "rw")
        self.add(self.random.choice((f"truncate {slot} {self.cell()}", f"truncate {slot} {CELLS}",
                                     f"allocate {slot} {1 + self.cell()}")))

    def fsync(self) -> None:
        self.add(f"fsync {self.slot('w', 'rw')}")

    def unlink(self) -> None:
        self.add(f"unlink {self.file()}")

    def rename(self) -> None:
        self.add("rename " + " ".join(self.random.sample(FILES, 2)))

    def mapped(self) -> str:
        slots = [slot for slot in "01" if f"map {slot}" in self.holds]
        if slots and self.random.random() < 0.9:
            return self.random.choice(slots)
        slot = self.slot("rw", name=self.mostly(self.files[-1]))
        self.holds[f"map {slot}"] = "rw"
        self.add(f"map {slot}")
        return slot

    def store(self) -> None:
        self.add(f"store {self.mapped()} {self.cell()}")

    def load(self) -> None:
        self.add(f"load {self.mapped()} {self.cell()}")

    def msync(self) -> None:
        self.add(f"msync {self.mapped()}")

    def unmap(self) -> None:
        slot = self.random.choice("01")
        if self.holds.pop(f"map {slot}", None):
            self.add(f"unmap {slot}")

    def lock(self) -> None:
        slot = self.slot("rw", name=self.mostly(self.files[0]))
        kind = self.random.choice(self.lock_kinds)
        part = "all" if kind == "flock" else self.random.choice(("all", "all", "0", "1"))
        mode = self.random.choice(("ex", "ex", "ex", "sh"))
        self.holds["unlock"] = f"lock {slot} {kind} un {self.random.choice((part, 'all'))} try"
        self.add(f"lock {slot} {kind} {mode} {part} {self.random.choice(('wait', 'try', 'try'))}")

    def unlock(self) -> None:
        if "unlock" in self.holds:
            self.add(self.holds.pop("unlock"))
        else:
            self.lock()

    def connected(self) -> str:
        if self.actor[1] != self.home and self.random.random() < 0.9:
            self.actor = "b" + self.home
        if self.database not in self.holds or self.random.random() < 0.05:
            self.holds[self.database] = "rw"
            self.add(f"connect {self.database} {self.random.choice(('full', 'off'))}")
        return self.database

    def transaction(self) -> None:
        name = self.connected()
        self.add(f"begin {name}", f"commit {name}")

    def begin(self) -> None:
        self.add(f"begin {self.connected()}")

    def view(self) -> None:
        self.add(f"query {self.connected()} open")

    def use_database(self) -> None:
        name = self.connected()
        verb = self.random.choice(("query", "query", "checkpoint", "disconnect"))
        self.add(f"{verb} {name}")
        if verb == "disconnect":
            del self.holds[name]


def draw_program(random: Random, victim: int, phases: int, has_maps: bool) -> Program:
    author = Author(random, victim, has_maps)
    author.actor = random.choice(author.actors)
    for name in author.files:
        author.create(name)
    pace = random.choice((1, 2, 2, 3))
    for phase in range(phases):
        author.write_phase(phase, pace)
    return Program(random.choice((8, 8, 2048, 4096, 20480)), tuple(author.steps[:STEPS_MAX]))


def draw_plan(seed: int, has_maps: bool) -> Plan:
    random = Random(seed)
    victim = random.choice(NODES)  # n1 leads at first
    faults = draw_faults(random, victim)
    programs = [draw_program(random, victim, len(faults) + 1, has_maps) for _ in range(PROGRAMS)]
    return Plan(random.random() < 0.7, random.choice(("fresh", "fresh", "fresh", "strict")),
                tuple(faults), tuple(programs))
