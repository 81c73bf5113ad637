# SPDX-License-Identifier: Apache-2.0
"""What a run does, and its form as text.

A plan has several programs, which share the faults. Each program has its own directory and its
own processes, and is judged alone. A step is valid whatever came before it; at worst it is
skipped. So any step and any fault can be left out when a plan is shrunk.

The text of a plan with one program is a story:

    hard fresh 8; a1 open 0 f w,creat; cut 1; a1 write 0 0 1 &; heal

It begins with the kind of mount, the mode of reads and the size of a cell in bytes. Offsets and
sizes count cells. A step names its process by a letter and a node, and process.py has its calls.
nodes.py has the faults. After "&", the next step does not wait.

With "thread" before its verb, a call is made by a new thread, which then ends. With "worker", it is
made by a second thread that stays. Either way, a process makes one call at a time. The child of
"a1 fork" is k1. After "a1 daemonize", the parent exits, and a1 is the child.
"""
from dataclasses import dataclass

NODES = (1, 2, 3)
FILES = ("f", "g")
DATABASES = ("journal", "wal", "lmdb")
DEATHS = ("die-at", "die-in-recovery")  # These faults need the daemon of tests/tools/dying.c.
THREADS = ("thread", "worker")
# These faults put a node's wall clock so many seconds ahead. They excuse nothing.
CLOCK_STEPS = {"clock-right": 0, "clock-day-ahead": 90_000, "clock-day-behind": -90_000,
               "clock-years-ahead": 320_000_000, "clock-years-behind": -320_000_000}


@dataclass(frozen=True)
class Step:
    phase: int  # the number of faults before it
    actor: str  # empty for a fault
    words: tuple[str, ...]
    overlaps: bool = False
    thread: str = ""  # one of THREADS, or empty for the main thread

    def __str__(self) -> str:
        return " ".join(filter(None, [self.actor, self.thread, *self.words, "&" * self.overlaps]))


@dataclass(frozen=True)
class Program:
    cell_bytes: int
    steps: tuple[Step, ...]


@dataclass(frozen=True)
class Plan:
    is_hard: bool
    reads: str
    faults: tuple[Step, ...]  # each follows the steps of its phase
    programs: tuple[Program, ...]


def to_story(plan: Plan) -> str:
    program, = plan.programs
    steps = sorted(program.steps + plan.faults, key=lambda step: step.phase)
    mount = "hard" if plan.is_hard else "soft"
    return "; ".join([f"{mount} {plan.reads} {program.cell_bytes}", *map(str, steps)])


def from_story(story: str) -> Plan:
    (mount, reads, cell_bytes), *lines = (part.split() for part in story.split(";"))
    faults: list[Step] = []
    steps: list[Step] = []
    for line in lines:
        words = tuple(word for word in line if word not in ("&", *THREADS))
        if words[0][-1].isdigit():
            thread = line[1] if line[1] in THREADS else ""
            steps.append(Step(len(faults), words[0], words[1:], "&" in line, thread))
        else:
            faults.append(Step(len(faults), "", words, "&" in line))
    return Plan(mount == "hard", reads, tuple(faults), (Program(int(cell_bytes), tuple(steps)),))
