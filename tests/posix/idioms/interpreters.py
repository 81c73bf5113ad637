# SPDX-License-Identifier: Apache-2.0
"""Runs commands on a node, and records when each began and ended.

A command is the name of an interpreter, a colon, and one line for it. Interpreters are reused,
because otherwise most of the time would go into starting them, and few calls would overlap.
"""
import asyncio
import os
import time
from asyncio.subprocess import PIPE, STDOUT, Process
from collections import defaultdict
from typing import NamedTuple

from deadline import DEADLINE

# After the output of each line, an interpreter prints END and an exit code.
END = b"\n== "
SHELL = r"""while read -r line; do eval "$line" </dev/null; printf '\n== %d\n' $?; done"""
PERL = r"""$| = 1; while ($line = <STDIN>) { eval $line; printf "%s\n== %d\n", $@, $@ ne "" }"""
PYTHON = r"""
import fcntl, os, sys
for line in sys.stdin:
    try:
        exec(line)
        print("\n== 0", flush=True)
    except Exception as error:
        print(f"{error}\n== 1", flush=True)
"""
INTERPRETERS = {
    "bash": ["bash", "-c", SHELL],
    "dash": ["dash", "-c", SHELL],
    "ash": ["busybox", "sh", "-c", SHELL],
    "perl": ["perl", "-e", PERL],
    "python": ["python3", "-ISc", PYTHON],
}


class Call(NamedTuple):
    node: int
    command: str
    begin: float
    end: float
    code: int
    output: str  # with stderr, and without newlines at its end

    @property
    def seconds(self) -> float:
        return self.end - self.begin

    def __str__(self) -> str:
        return (f"{self.begin:.3f} +{self.seconds:.3f} s, n{self.node}, {self.command} "
                f"=> exit code {self.code}, {self.output!r}")


class Node:
    def __init__(self, number: int, directory: str) -> None:
        self.number, self.directory = number, directory
        self.idle: dict[str, list[Process]] = defaultdict(list)

    async def start(self, name: str) -> Process:
        return await asyncio.create_subprocess_exec(
            *INTERPRETERS[name], stdin=PIPE, stdout=PIPE, stderr=STDOUT, cwd=self.directory,
            env={"PATH": os.environ["PATH"]})

    async def run(self, command: str) -> Call:
        name, line = command.split(": ", 1)
        process = self.idle[name].pop() if self.idle[name] else await self.start(name)
        assert process.stdin and process.stdout
        begin = time.monotonic()
        process.stdin.write(line.encode() + b"\n")
        try:
            output = await asyncio.wait_for(process.stdout.readuntil(END), DEADLINE)
        except (asyncio.TimeoutError, asyncio.IncompleteReadError) as error:
            raise RuntimeError(f"n{self.number}: this hangs or has died: {command}") from error
        code = int(await process.stdout.readline())
        self.idle[name].append(process)
        return Call(self.number, command, begin, time.monotonic(), code,
                    output.removesuffix(END).decode(errors="replace").rstrip("\n"))

    async def close(self) -> None:
        for process in sum(self.idle.values(), []):
            assert process.stdin
            process.stdin.close()
            await process.wait()
