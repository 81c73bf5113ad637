# SPDX-License-Identifier: Apache-2.0
"""The idioms: their commands, and what must be true of the results.

All nodes repeat each step of each idiom at the same time. The commands of a list take turns.
"""
import asyncio
import itertools
import math
import random
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator

from interpreters import Call, Node
from report import IS_LOCAL, MOVE_SECONDS, PAUSE_SECONDS, Wrong

Step = Callable[[Node], Awaitable[None]]

SETS = [
    "bash: echo {value} >{path}",
    "dash: echo {value} >{path}",
    "ash: echo {value} >{path}",
    "python: with open('{path}', 'w') as f: print('{value}', file=f)",
    r"perl: open F, '>{path}' and print F qq({value}\n) and close F or die $!",
]
GETS = [
    "dash: cat {path}",
    "dash: busybox cat {path}",
    'bash: v=$(<{path}) && echo "$v"',
    'bash: while read -r v; do echo "$v"; done <{path}',
    'dash: while read -r v; do echo "$v"; done <{path}',
    "python: with open('{path}') as f: print(f.read())",
    "perl: open F, '{path}' and print <F> and close F or die $!",
]
MOVES = [
    "dash: mv {old}/{name} {new}/",
    "dash: busybox mv {old}/{name} {new}/",
    "python: os.rename('{old}/{name}', '{new}/{name}')",
    "perl: rename '{old}/{name}', '{new}/{name}' or die $!",
]
DIRECTORY_USES = [  # Each prints the file "job" of the directory.
    "dash: cat {path}/job",
    "bash: [ -f {path}/job ] && cat {path}/job",
    "dash: (cd {path} && cat job)",
    "ash: echo note >>{path}/notes && cat {path}/job",
    "python: print(open('{path}/' + min(os.listdir('{path}'))).read())",
]


def is_late_move(call: Call) -> bool:
    """The command has used a moved directory, and may have waited in vain for its new path."""
    return (f"{DirectoryClaims.TOP}/" in call.command and "Stale file handle" in call.output
            and call.seconds >= MOVE_SECONDS)


def check(call: Call, output: str = "") -> None:
    if call.code != 0:
        raise Wrong("a command has failed", call, limit="late move" if is_late_move(call) else "")
    if call.output != output:
        raise Wrong(f"a command has not printed {'the right text' if output else 'nothing'}", call)


async def succeed(node: Node, command: str, output: str = "") -> None:
    check(await node.run(command), output)


class Idiom:
    QUOTA: dict[str, int]  # how many steps of each name each node must make in a round

    def __init__(self, nodes: list[Node]) -> None:
        self.nodes = nodes
        self.done: Counter[tuple[str, int]] = Counter()  # by the name of the step, and node
        self.wrong: list[Wrong] = []
        self.serials = itertools.count(1)
        self.turns: dict[str, Iterator[str]] = {}

    def next_of(self, commands: list[str], **gaps: str) -> str:
        return next(self.turns.setdefault(commands[0], itertools.cycle(commands))).format(**gaps)

    def other_than(self, node: Node) -> Node:
        return random.choice([each for each in self.nodes if each is not node])

    def missing_steps(self) -> Counter[tuple[str, int]]:
        return Counter({(step, node.number): count for step, count in self.QUOTA.items()
                        for node in self.nodes}) - self.done

    async def prepare(self) -> None:
        raise NotImplementedError

    def steps(self) -> list[Step]:
        raise NotImplementedError

    async def judge(self) -> None:
        """Find what shows only after all steps have ended."""


# Values that are replaced while others read them

class Register(Idiom):
    """A Get prints the value of one Set, and is no older than a Set or a Get that had returned."""
    QUOTA = {"Sets": 5, "Gets of a new value": 5}
    PATH: str
    WRITES: list[str]

    def __init__(self, nodes: list[Node]) -> None:
        super().__init__(nodes)
        self.sets: dict[str, Call] = {}  # by value
        self.gets: list[Call] = []
        self.seen: dict[Node, str] = {}

    async def prepare(self) -> None:
        await self.set(self.nodes[0])

    def steps(self) -> list[Step]:
        return [self.set, self.get]

    async def set(self, node: Node) -> None:
        """Values differ in their length and at both ends, so no splice of two equals a third."""
        serial = next(self.serials)
        value = f"{serial}{'x' * random.randint(1, 20)}{serial}"
        call = await node.run(self.next_of(self.WRITES, path=self.PATH, value=value))
        self.sets[value] = call
        check(call)
        self.done["Sets", node.number] += 1

    async def get(self, node: Node) -> None:
        call = await node.run(self.next_of(GETS, path=self.PATH))
        check(call, call.output)
        self.gets.append(call)
        self.done["Gets", node.number] += 1
        self.done["Gets of a new value", node.number] += call.output != self.seen.get(node)
        self.seen[node] = call.output

    def limit_for(self, get: Call) -> str:
        """Name the limit, if any, that lets this Get print a value that nobody wrote."""
        return ""

    async def judge(self) -> None:
        for node in self.nodes:
            await self.get(node)
        # For each value, the first call after whose end it was certainly in the file.
        proofs = {value: call for value, call in self.sets.items() if call.code == 0}
        for get in self.gets:
            if get.output in proofs and get.end < proofs[get.output].end:
                proofs[get.output] = get
        unproven = sorted(proofs, key=lambda value: -proofs[value].end)
        newest = ""  # of the values that are proven so far, the one whose Set began last
        for get in sorted(self.gets, key=lambda call: call.begin):
            while unproven and proofs[unproven[-1]].end < get.begin:
                value = unproven.pop()
                newest = max(newest or value, value, key=lambda each: self.sets[each].begin)
            if get.output not in self.sets or self.sets[get.output].begin > get.end:
                near = [call for call in self.sets.values()
                        if call.begin < get.end and call.end > get.begin]
                self.wrong.append(Wrong("a Get has printed a value that nobody wrote", get, *near,
                                        limit=self.limit_for(get)))
            elif get.output in proofs and proofs[get.output].end < self.sets[newest].begin:
                self.wrong.append(Wrong("a Get has printed an old value", self.sets[get.output],
                                        self.sets[newest], proofs[newest], get))


class Key(Register):
    QUOTA = {"Sets": 50, "Gets of a new value": 50}
    PATH = "key"
    WRITES = SETS

    def limit_for(self, get: Call) -> str:
        """A Set that pauses after its open shows the empty file, and then writes in place over the
        value of another one. Until the next Set, a Get can find its newline in a mixture."""
        if IS_LOCAL:
            return "a local disk has no atomic Set or Get"
        replaced = max((call.begin for call in self.sets.values()
                        if call.end < get.begin and call.seconds < PAUSE_SECONDS),
                       default=-math.inf)
        if any(call.seconds >= PAUSE_SECONDS and call.begin < get.end
               and call.end > (replaced if get.output else get.begin)
               and (not get.output or (get.output + "\n").startswith("\n", len(value)))
               for value, call in self.sets.items()):
            return "slow Set"
        return "slow Get" if get.output and get.seconds >= PAUSE_SECONDS else ""


class RenamedFile(Register):
    PATH = "published"
    WRITES = [
        "bash: echo {value} >new{value} && mv new{value} {path}",
        "ash: echo {value} >new{value} && busybox mv new{value} {path}",
        "python: f = open('new{value}', 'x'); print('{value}', file=f); f.close(); "
        "os.replace(f.name, '{path}')",
    ]


class SwitchedLink(Register):
    PATH = "current/version"
    RELEASE = "mkdir -p releases/{value} && echo {value} >releases/{value}/version"
    WRITES = [
        "bash: " + RELEASE + " && ln -sfn releases/{value} current",
        "dash: " + RELEASE + " && ln -s releases/{value} link{value} && mv -T link{value} current",
    ]


# Claims

class FileClaims(Idiom):
    """All nodes try to move a new job out of the queue. One succeeds, and the others find none."""
    QUOTA = {"jobs": 4}
    TOP = "files"
    CREATE = "dash: echo {name} >{path}"
    USES = GETS

    async def prepare(self) -> None:
        await succeed(self.nodes[0], f"dash: mkdir {self.TOP} && "
                      f"(cd {self.TOP} && mkdir new queue taken taken1 taken2 taken3 done old)")

    def steps(self) -> list[Step]:
        return [self.pass_job]

    async def move(self, node: Node, name: str, old: str, new: str) -> Call:
        return await node.run(self.next_of(MOVES, name=name, old=f"{self.TOP}/{old}",
                                           new=f"{self.TOP}/{new}"))

    async def use(self, node: Node, name: str, place: str) -> None:
        await succeed(node, self.next_of(self.USES, path=f"{self.TOP}/{place}/{name}"), name)

    async def claim(self, name: str) -> tuple[Node, str]:
        """In half of the races, all nodes make the same rename. Return the winner and its place."""
        is_shared = random.random() < 0.5
        places = {node: "taken" if is_shared else f"taken{node.number}"
                  for node in random.sample(self.nodes, len(self.nodes))}
        calls = await asyncio.gather(*(self.move(node, name, "queue", place)
                                       for node, place in places.items()))
        for call in calls:
            if call.code == 0 or "No such file or directory" not in call.output:
                check(call)
        winners = [each for each, call in zip(places.items(), calls) if call.code == 0]
        if len(winners) != 1:
            raise Wrong(f"a claim has {len(winners)} winners", *calls)
        return winners[0]

    async def pass_job(self, node: Node) -> None:
        """After each move, another node at once uses the job or moves it on."""
        name = f"job{next(self.serials)}"
        await succeed(node, self.CREATE.format(name=name, path=f"{self.TOP}/new/{name}"))
        await self.use(self.other_than(node), name, "new")
        check(await self.move(node, name, "new", "queue"))
        self.done["jobs", node.number] += 1
        winner, place = await self.claim(name)
        helper = self.other_than(winner)
        await self.use(helper, name, place)
        check(await self.move(winner, name, place, "done"))
        check(await self.move(helper, name, "done", "old"))
        await self.use(winner, name, "old")
        await succeed(self.other_than(winner), f"dash: rm -r {self.TOP}/old/{name}")

    async def judge(self) -> None:
        if not self.wrong:  # Otherwise some jobs were given up.
            for node in self.nodes:
                await succeed(node, f"dash: find {self.TOP} -mindepth 2")


class DirectoryClaims(FileClaims):
    TOP = "directories"
    CREATE = "dash: mkdir {path} && echo {name} >{path}/job"
    USES = DIRECTORY_USES


# Counters

class LockedCounter(Idiom):
    """Each increment prints the number that it has read. No number is read twice or left out."""
    QUOTA = {"increments": 3}
    PATH: str

    def __init__(self, nodes: list[Node]) -> None:
        super().__init__(nodes)
        self.increments: list[Call] = []

    async def prepare(self) -> None:
        await succeed(self.nodes[0], f"dash: echo 0 >{self.PATH}")

    def record(self, call: Call) -> None:
        check(call, call.output)
        self.increments.append(call)
        self.done["increments", call.node] += 1

    async def judge(self) -> None:
        calls = sorted(self.increments, key=lambda call: (len(call.output), call.output))
        for number, call in enumerate(calls):
            if call.output != str(number):
                raise Wrong("an increment has read a wrong number", *calls[:number + 1][-3:])
        for node in self.nodes:
            await succeed(node, f"dash: cat {self.PATH}", str(len(calls)))


class FlockCounter(LockedCounter):
    PATH = "flock-count"
    INCREMENTS = [
        "dash: flock {path} sh -c 'n=$(cat {path}) && echo $((n + 1)) >{path} && echo $n'",
        "bash: (flock 9 && read -r n <&9 && echo $((n + 1)) >{path} && echo $n) 9<{path}",
        "python: with open('{path}', 'r+') as f: fcntl.flock(f, fcntl.LOCK_EX); n = int(f.read()); "
        "f.seek(0); print(n + 1, file=f); print(n)",
        r"perl: open F, '+<{path}' and flock F, 2 and $n = <F> and seek F, 0, 0 and truncate F, 0 "
        r"and print F $n + 1, qq(\n) and close F and print $n or die $!",
    ]

    def steps(self) -> list[Step]:
        return [self.increment]

    async def increment(self, node: Node) -> None:
        self.record(await node.run(self.next_of(self.INCREMENTS, path=self.PATH)))


class MkdirCounter(LockedCounter):
    PATH = "mkdir-count"
    LOCKS = ["dash: mkdir lock", "dash: busybox mkdir lock", "perl: mkdir 'lock' or die $!"]
    INCREMENTS = [
        "bash: n=$(<{path}) && echo $((n + 1)) >{path} && echo $n",
        "dash: read -r n <{path} && echo $((n + 1)) >{path} && echo $n",
        "ash: n=$(cat {path}) && echo $((n + 1)) >count.new && mv count.new {path} && echo $n",
    ]

    def steps(self) -> list[Step]:
        return [self.increment]

    async def increment(self, node: Node) -> None:
        lock = await node.run(self.next_of(self.LOCKS))
        if lock.code != 0 and "File exists" in lock.output:
            await asyncio.sleep(0.01)  # as a script does before it tries again
            return
        check(lock)
        call = await node.run(self.next_of(self.INCREMENTS, path=self.PATH))
        await succeed(node, "dash: rmdir lock")
        self.record(call)


IDIOMS: list[type[Idiom]] = [Key, RenamedFile, SwitchedLink, FileClaims, DirectoryClaims,
                             FlockCounter, MkdirCounter]
