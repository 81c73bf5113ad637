# SPDX-License-Identifier: Apache-2.0
"""Draws the plan of a seed.

Each seed uses a few kinds of fault, and each program a few kinds of operation, because few kinds
meet more often than many (Groce et al., "Swarm testing", 2012, section 2). A program lives as a
service does: it takes hold of things, works now and then, and uses after the trouble what it holds.
"""
from dataclasses import replace
from random import Random
from typing import Callable

from plan import CLOCK_STEPS, DATABASES, DEATHS, FILES, NODES, THREADS, Plan, Program, Step

PROGRAMS = 32
CELLS = 4  # offsets and sizes stay below, except by appending
STEPS_MAX = 200  # each may need a value of its own, which is one byte
# Seeds rotate through each row, so that no kind of fault has to wait for its luck. The lengths
# have no common divisor, so every combination has its turn.
ABSENCES = ("cut", "", "cut", "crash", "cut", "", "cut", "stop", "cut", "", "cut", "freeze", "cut")
INTERRUPTIONS = ("", "kill", "", "upgrade", "", "flap", "", "kill", "", "restart", "", "transfer",
                 "", "upgrade")
PRESSURES = ("", "snapshot", "fill-directory", "", "fill-disk")
FAULTS = [kind for kind in ABSENCES + INTERRUPTIONS + PRESSURES if kind]
# What is answered before the commit, and the locks that guard it, weigh most.
GROUPS = {"content": 1, "emptying": 3, "names": 3, "maps": 4, "locks": 5, "database": 4,
          "lock file": 3, "service": 3}
# The programs share the daemons, and one call that waits there changes the path of all others. So
# in about half of the seeds, the node in trouble gets only calls of one kind.
RESTRAINTS: list[tuple[str, ...]] = [
    *[()] * 6, *[("lock", "begin", "query")] * 5, ("store", "load", "msync", "unmap"),
    ("open", "dup", "close", "read", "stat", "fstat")]
# Steps with these words get no other thread. LMDB ties a transaction to its thread.
MAIN_THREAD = {"fork", "daemonize", "exec", "exit", "kill", "signal", "lmdb"}

Operation = Callable[[], object]


def draw_faults(random: Random, seed: int, victim: int) -> list[Step]:
    faults: list[Step] = []

    def add(*words: object, may_overlap: bool = False) -> None:
        overlaps = may_overlap and random.random() < 0.2
        faults.append(Step(len(faults), "", tuple(map(str, words)), overlaps))

    def add_trouble(kinds: list[str]) -> None:
        if "snapshot" in kinds and not set(kinds) & {"cut", "crash", "stop", "freeze"}:
            kinds = [random.choice(("cut", "crash")), *kinds]
        elif "snapshot" not in kinds and random.random() < 0.3:
            random.shuffle(kinds)
        for i, kind in enumerate(kinds):
            is_spread = i > 0 and kind != "snapshot" and random.random() < 0.1
            add(kind, random.choice(NODES) if is_spread else victim, may_overlap=True)
        if set(kinds) & {*ABSENCES, "fill-disk"} and random.random() < 0.85:
            add("outlast")
        if random.random() < (0.8 if set(kinds) & {"fill-directory", "fill-disk"} else 0.2):
            add("write-back", victim)

    kinds = [row[seed % len(row)] for row in (ABSENCES, INTERRUPTIONS, PRESSURES)]
    add_trouble([kind for kind in kinds if kind] or [random.choice(FAULTS)])
    if random.random() < 0.25:  # More trouble comes during the recovery, or after it.
        add(random.choice(("heal", "settle")))
        add_trouble([random.choice(FAULTS)])
    add("settle")
    if random.random() < 0.2:
        add(random.choice(("write-back", "evict")), victim)
    if seed % 3 == 0:
        faults = with_deaths(Random(f"deaths {seed}"), faults, victim)
    return with_clock_steps(Random(f"clocks {seed}"), faults) if seed % 11 < 4 else faults


def with_deaths(random: Random, faults: list[Step], victim: int) -> list[Step]:
    """Daemons die before the first trouble, in it, or while they recover from it."""
    for _ in range(random.randint(1, 2)):
        end = next(i for i, fault in enumerate(faults) if fault.words[0] in ("heal", "settle"))
        steps = [random.randint(1, random.choice((30, 100, 400)))
                 for _ in range(random.choice((1, 2, 3)))]
        words = random.choice(DEATHS), random.choice((victim, victim, "leader")), *steps
        faults.insert(random.randint(0, end), Step(0, "", tuple(map(str, words))))
    return [replace(fault, phase=phase) for phase, fault in enumerate(faults)]


def with_clock_steps(random: Random, faults: list[Step]) -> list[Step]:
    """Mostly the clock of n1 is wrong, because it leads at first."""
    for _ in range(random.randint(1, 3)):
        words = random.choice(list(CLOCK_STEPS)), str(random.choice((1, *NODES)))
        faults.insert(random.randrange(len(faults)), Step(0, "", words))
    return [replace(fault, phase=phase) for phase, fault in enumerate(faults)]


class Author:
    """Writes one program. It guesses which descriptors are open, so that few steps are skipped."""

    def __init__(self, random: Random, victim: int, database: str, has_maps: bool) -> None:
        self.random = random
        self.steps: list[Step] = []
        self.phase = 0
        self.files = FILES[:random.randint(1, 2)]
        others = [node for node in NODES if node != victim]
        self.actors = [f"a{victim}", *[f"b{victim}"] * (random.random() < 0.8),
                       f"a{random.choice(others)}",
                       *[f"c{random.choice(NODES)}"] * (random.random() < 0.25)]
        self.actor = self.actors[0]
        self.victim = self.home = str(victim)  # most users of a database are on one node
        self.held: dict[str, dict[str, str]] = {}  # for each actor: slot, map or database
        self.lock_kinds = self.some(["flock", "posix", "ofd"], 0.15)
        self.flags = self.some(["trunc", "append", "excl", "sync", "direct", "nonblock"], 0.3)
        self.database = database
        self.connections = [self.database]  # LMDB forbids a second one in a process.
        self.connections += [f"{self.database}:2"] * (self.database != "lmdb"
                                                      and random.random() < 0.25)
        self.curiosity = random.choice((0, 0, 0.5))
        self.pace = random.choice((1, 1, 2, 3))
        self.is_filled = random.random() < 0.5
        self.threads = random.choice([[""], [""], ["", *THREADS]])
        self.has_records = random.random() < 0.5
        self.beginnings: list[Operation] = []
        self.operations = self.draw_operations(has_maps)
        # The libraries of the databases would hide an EINTR behind errors of their own.
        self.has_signals = self.advance not in self.operations and random.random() < 0.4

    def some(self, items: list[str], share: float) -> list[str]:
        return [i for i in items if self.random.random() < share] or [self.random.choice(items)]

    def draw_operations(self, has_maps: bool) -> list[Operation]:
        groups: dict[str, list[Operation]] = {
            "content": [self.write, self.append, self.resize, self.fsync],
            "emptying": [self.empty_or_append, self.empty, self.replace, self.read,
                         self.redirect_twice, self.write],
            "names": [self.swap_or_change, self.unlink, self.rename, self.replace, self.open],
            "maps": [self.store, self.load, self.msync, self.unmap, self.resize],
            "locks": [self.lock_or_unlock, self.lock, self.write, self.append, self.close],
            "database": [self.advance, self.transaction, self.use_database],
            "lock file": [self.update_record, self.load, self.read],
            "service": [self.serve, self.fork, self.close, self.swap_or_change],
        }
        weights = [weight * (has_maps or name not in ("maps", "lock file"))
                   for name, weight in GROUPS.items()]
        names = self.random.choices(list(GROUPS), weights, k=self.random.choice((1, 2, 2, 3)))
        operations: list[Operation] = []
        for first, *others in (groups[name] for name in dict.fromkeys(names)):
            self.beginnings.append(first)
            operations += [first] * 5
            for operation in others:
                operations += [operation] * self.random.choice((0, 0, 1, 2))
        extras: list[Operation] = [self.end, self.pause]
        if {"locks", "maps"} <= set(names) or {"lock file", "service"} & set(names):
            self.files = FILES
        if set(names) == {"database"}:
            self.files = ()
        else:
            extras += [self.open, self.close, self.dup, self.fork, self.read, self.write,
                       self.unlink, self.daemonize, self.exec]
        return operations + [operation for operation in extras if self.random.random() < 0.15]

    def work(self, count: int) -> None:
        actor = self.actor
        for _ in range(count):
            self.random.choice(self.operations)()
            self.actor = actor

    def write_beginning(self) -> None:
        """The node that meets the trouble goes first, so that it has something to lose."""
        self.actor = self.random.choice(self.actors)
        for name in self.files:
            self.create(name)
        for self.actor in self.actors[:]:
            for operation in self.beginnings:
                if self.random.random() < (0.9 if self.actor[1] == self.victim else 0.15):
                    operation()
            self.work(self.random.choice((0, self.pace - 1)))

    def write_phase(self, phase: int, share: float) -> None:
        """This share of the processes works, and more on the nodes that are not in trouble."""
        self.phase = phase
        if self.random.random() < 0.05:
            self.home = self.random.choice(self.actors)[1]
        if self.files and self.random.random() < self.curiosity:
            self.actor = "o" + self.random.choice(self.actors)[1]  # It does nothing but look.
            self.add(f"open 2 {self.file()} r", "read 2", "close 2")
        for self.actor in self.random.sample(self.actors, len(self.actors)):
            if self.random.random() < (share if self.actor[1] == self.victim else 1.5 * share):
                self.work(self.random.randint(1, self.pace))
                if self.has_signals:
                    self.add("signal")

    def use_what_is_held(self) -> None:
        """A loss shows only when the process goes on. Many then close a descriptor."""
        uses = []
        for key, state in self.holds.items():
            if key.startswith("map"):
                verb = self.random.choice(("store", "store", "store", "store", "load", "msync"))
                uses.append(f"{verb} {key[-1]} {self.cell() if verb != 'msync' else ''}")
            elif key in ("0", "1") and "w" in state and f"map {key}" not in self.holds:
                uses.append(f"write {key} {self.cell()} 1")
            elif key in self.connections:
                uses.append(f"{'commit' if state == 'writing' else 'query'} {key}")
        for call in self.random.sample(uses, len(uses)):
            if self.random.random() < 0.9:
                self.add(call)
        if self.holds.keys() & {"0", "1"} and self.random.random() < 0.7:
            self.close()

    def add(self, *calls: str) -> None:
        """The calls follow each other at once."""
        thread = self.random.choice(self.threads)
        for i, call in enumerate(calls, 1):
            words = tuple(call.split()) + ("whole",) * (self.has_records and "store" in call)
            overlaps = i < len(calls) or self.random.random() < 0.1
            self.steps.append(Step(self.phase, self.actor, words, overlaps,
                                   "" if MAIN_THREAD & set(words) else thread))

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

    def daemonize(self) -> None:
        self.add("daemonize")

    def exec(self) -> None:
        kept = [slot for slot in "01" if slot in self.holds and self.random.random() < 0.7]
        for key in {"0", "1", "4", "map 0", "map 1"} - set(kept):
            self.holds.pop(key, None)
        self.add(" ".join(["exec", *kept]))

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

    def redirect_twice(self) -> None:
        """This is `job >log 2>log`."""
        name = self.file()
        self.add(f"open 2 {name} w,creat,trunc", f"open 3 {name} w,creat,trunc", "write 2 0 2",
                 "write 3 0 1", "close 2", "close 3")

    def empty_or_append(self) -> None:
        """They take turns, because emptying an empty file shows nothing."""
        self.is_filled = not self.is_filled
        (self.append if self.is_filled else self.empty)()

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

    def swap_or_change(self) -> None:
        """The node in trouble uses a name, while the others give it a new file, like `sed -i`."""
        if self.actor[1] == self.victim:
            self.random.choice((self.append, self.replace, self.read))()
        else:
            self.create(FILES[1])
            self.add(f"rename {FILES[1]} {FILES[0]}")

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
        name, only_reads = self.mostly(self.files[0]), self.random.random() < 0.15
        slot = self.open("r", name) if only_reads else self.slot("rw", name=name)
        kind = self.random.choice(self.lock_kinds)
        part = "all" if kind == "flock" else self.random.choice(("all", "all", "0", "1"))
        mode = self.random.choice(("sh", "sh", "ex") if only_reads else ("ex", "ex", "ex", "sh"))
        self.holds["unlock"] = f"lock {slot} {kind} un {self.random.choice((part, 'all'))} try"
        self.add(f"lock {slot} {kind} {mode} {part} {self.random.choice(('wait', 'try', 'try'))}")

    def lock_or_unlock(self) -> None:
        if "unlock" in self.holds:
            self.add(self.holds.pop("unlock"))
        else:
            self.lock()

    def update_record(self) -> None:
        """Change a map under the lock of another file. The next process may already wait for it."""
        slot, cell, kind = self.mapped(), self.random.randrange(2), self.lock_kinds[0]
        if "4" not in self.holds or self.random.random() < 0.1:
            self.holds["4"] = "rw"
            self.add(f"open 4 {FILES[0]} rw,creat")
        self.add(f"lock 4 {kind} ex all wait", f"load {slot} {cell}", f"store {slot} {cell}",
                 f"msync {slot}", f"lock 4 {kind} un all try")
        self.steps[-1] = replace(self.steps[-1], overlaps=self.random.random() < 0.7)

    def serve(self) -> None:
        """A service locks one file, goes into the background, and then changes another one."""
        if "unlock" not in self.holds:
            self.lock()
            if self.actor[1] == self.victim:
                self.daemonize()
                if self.random.random() < 0.2:
                    self.exec()
        elif self.actor[1] != self.victim:  # A standby tries again.
            self.lock()
        self.add(f"write {self.slot('w', 'rw', name=FILES[1])} {self.cell()} 1")

    def connected(self) -> str:
        if self.actor[1] != self.home and self.random.random() < 0.9:
            self.actor = "d" + self.home
            self.actors += [self.actor] * (self.actor not in self.actors)
        name = self.random.choice(self.connections)
        if name not in self.holds or self.random.random() < 0.05:
            self.holds[name] = "idle"
            self.add(f"connect {name} {self.random.choice(('full', 'off'))}")
        return name

    def advance(self) -> None:
        """Begin or end a transaction. Readers and writers tend to meet."""
        name = self.connected()
        state = self.holds[name]
        has_reader = any("reading" in holds.values() for holds in self.held.values())
        if state == "writing":
            self.holds[name] = "idle"
            self.add(f"commit {name}")
        elif state == "reading" or self.random.random() < (0.8 if has_reader else 0.3):
            self.holds[name] = "writing"
            self.add(f"begin {name}")
        else:
            self.holds[name] = "reading"
            self.add(f"query {name} open")

    def transaction(self) -> None:
        name = self.connected()
        self.holds[name] = "idle"
        self.add(f"begin {name}", f"commit {name}")

    def use_database(self) -> None:
        name = self.connected()
        verb = self.random.choice(("query", "query", "checkpoint", "disconnect"))
        self.add(f"{verb} {name}")
        if verb == "disconnect":
            del self.holds[name]


def draw_program(author: Author, faults: list[Step]) -> Program:
    """Most is done when a trouble has lasted longest.

    Before that many programs are idle, because a process whose call waits can do nothing else.
    Nearly every call on a database waits.
    """
    random = author.random
    author.write_beginning()
    for phase, following in enumerate(faults[1:], 1):
        is_climax = following.words[0] in ("heal", "settle", "write-back")
        is_early = random.random() < (0.6 if author.files else 0.2)
        author.write_phase(phase, 0.7 if is_climax or is_early else 0)
    author.write_phase(len(faults), 0.35)
    for author.actor in random.sample(author.actors, len(author.actors)):
        author.use_what_is_held()
    return Program(random.choice((8, 8, 2048, 4096, 20480)), tuple(author.steps[:STEPS_MAX]))


def restrain(program: Program, faults: list[Step], victim: int, verbs: tuple[str, ...]) -> Program:
    """Put the victim's other calls off, and all that follow them, until the first trouble ends."""
    end = next(i for i, fault in enumerate(faults, 1) if fault.words[0] in ("heal", "settle"))
    steps: list[Step] = []
    waiting = set()
    for step in program.steps:
        if 0 < step.phase < end and step.actor[1] == str(victim) and step.words[0] not in verbs:
            waiting.add(step.actor)
        steps.append(replace(step, phase=max(step.phase, end)) if step.actor in waiting else step)
    steps.sort(key=lambda step: step.phase)
    return replace(program, steps=tuple(steps))


def draw_plan(seed: int, has_maps: bool) -> Plan:
    random = Random(seed)
    victim = random.choice(NODES)  # n1 leads at first
    faults = draw_faults(random, seed, victim)
    database = random.choice((*DATABASES, "wal", "wal"))
    programs = [draw_program(Author(random, victim, database, has_maps), faults)
                for _ in range(PROGRAMS)]
    if verbs := random.choice(RESTRAINTS):
        programs = [restrain(program, faults, victim, verbs) for program in programs]
    return Plan(random.random() < 0.75, random.choice(("fresh", "fresh", "fresh", "strict")),
                tuple(faults), tuple(programs))
