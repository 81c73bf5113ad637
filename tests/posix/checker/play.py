# SPDX-License-Identifier: Apache-2.0
"""Plays a plan on new nodes, and records a history for each program.

A step is waited for only briefly, so that calls can hang while the plan goes on. That wait
decides which calls overlap, but never a verdict. At the end all faults are healed, all processes
exit, and new ones read the final tree on each node.
"""
import asyncio
import itertools
import json
import os
import signal
import time
from collections import deque
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Callable, Optional

import process
from deadline import DEADLINE
from history import NEVER, Call, Finding, History, Process
from nodes import Broken, Nodes
from plan import FILES, NODES, Plan, Program, Step

USERS = (1234, 65534)
PATIENCE_SECONDS = 0.1  # for a call that has a reason to wait
SERIALS = itertools.count(1)
SIGNALS = {"Bus error": "SIGBUS", "Segmentation fault": "SIGSEGV", "Aborted": "SIGABRT"}


@dataclass
class Outcome:
    histories: list[History] = field(default_factory=list)
    faults: list[tuple[float, str]] = field(default_factory=list)
    snapshots: int = 0
    deaths: list[str] = field(default_factory=list)
    findings: list[Finding] = field(default_factory=list)  # about the nodes themselves


class Puppet:
    """The near end of a process of process.py."""

    def __init__(self, player: "Player", who: Process) -> None:
        self.player, self.who, self.serial = player, who, next(SERIALS)
        self.queue: deque[Call] = deque()
        self.unsent = b""
        self.writer: Optional[asyncio.StreamWriter] = None
        self.pidfd = -1
        self.killed = NEVER
        self.is_gone = False
        self.children: dict[Call, Puppet] = {}
        player.stage.puppets[self.serial] = self
        player.puppets.append(self)

    def send(self, *words: str, child: Optional["Puppet"] = None, thread: str = "") -> Call:
        value = next(self.player.values) if words[0] in ("write", "store", "begin") else 0
        call = Call(next(SERIALS), self.who, words, value, thread=thread)
        self.queue.append(call)
        if child:
            self.children[call] = child
        order = {"number": call.number, "words": words, "value": value, "thread": thread,
                 "child": child and child.serial}
        self.unsent += json.dumps(order).encode() + b"\n"
        self.flush()
        return call

    def flush(self) -> None:
        if self.writer and not self.writer.is_closing():
            if self.killed != NEVER:
                with suppress(ProcessLookupError):
                    signal.pidfd_send_signal(self.pidfd, signal.SIGKILL)
            else:
                # Unlike the writer, this does not discard what is unread if the process has died.
                with suppress(ConnectionError):
                    os.write(self.writer.get_extra_info("socket").fileno(), self.unsent)
            self.unsent = b""

    def kill(self) -> None:
        self.killed = min(self.killed, time.monotonic())
        self.flush()

    def interrupt(self) -> None:
        if self.writer and not self.writer.is_closing():
            begin = time.monotonic()
            with suppress(ProcessLookupError):
                signal.pidfd_send_signal(self.pidfd, signal.SIGUSR1)
            self.player.calls.append(Call(next(SERIALS), self.who, ("signal",), begin=begin,
                                          end=time.monotonic()))

    def may_wait_for_a_lock(self) -> bool:
        words = self.queue[0].words if self.queue else ("",)
        return words[-1] == "wait" or " ".join(words).startswith(("begin lmdb", "connect wal"))

    async def listen(self, pid: int, reader: asyncio.StreamReader,
                     writer: asyncio.StreamWriter) -> None:
        self.pidfd, self.writer = os.pidfd_open(pid), writer
        self.killed = max(self.killed, time.monotonic())  # Its parent may have forked only now.
        self.flush()
        last_words = ""
        with suppress(ConnectionError):
            while line := await reader.readline():
                if line.startswith(b"{"):
                    self.record(json.loads(line))
                else:
                    last_words += line.decode()
        writer.close()
        exited, loop = asyncio.Event(), asyncio.get_running_loop()
        loop.add_reader(self.pidfd, exited.set)
        await exited.wait()
        loop.remove_reader(self.pidfd)
        os.close(self.pidfd)
        if not self.who.parent:
            os.waitpid(pid, 0)
        self.record_end(next((s for text, s in SIGNALS.items() if text in last_words), "DIED"))

    def record(self, facts: dict[str, object]) -> None:
        call = self.queue[0]
        vars(call).update(facts)
        if not facts.keys() & {"end", "skipped"}:
            if call in self.children:
                call.result = self.children[call].who
            return
        self.queue.popleft()
        if "end" in facts:
            self.player.calls.append(call)
            if call.verb == "open" and not call.error:
                call.inode, call.description = call.result, call.number
            if call in self.children:
                call.result = self.children.pop(call).who
        elif call in self.children:
            self.children.pop(call).record_end("")
        self.player.progress.set()

    def record_end(self, cause: str) -> None:
        now = time.monotonic()
        call = self.queue[0] if self.queue and self.queue[0].begin != NEVER else None
        own = [c.begin for c in [*self.player.calls, call]
               if c and c.process is self.who and c.verb != "signal"]
        last = Call(next(SERIALS), self.who, ("kill",), begin=max([self.killed, *own]), end=now)
        if call and call.verb == "exit":
            last.words, last.begin = call.words, call.begin
        elif call:
            call.end, call.error = now, "KILLED" if cause == "DIED" and self.killed < now else cause
            self.player.calls.append(call)
        if last.begin == NEVER:
            last.words, last.begin = ("die",), max(own, default=now)
            last.error = "" if call else cause
        if self.writer:
            self.player.calls.append(last)
        for child in self.children.values():
            child.kill()
            if not child.writer:
                child.record_end("")
        self.queue.clear()
        self.is_gone = True
        self.player.progress.set()


class Player:
    """Plays one program."""

    def __init__(self, stage: "Stage", program: Program, directory: str) -> None:
        self.stage, self.program, self.directory = stage, program, directory
        self.puppets: list[Puppet] = []
        self.actors: dict[str, Puppet] = {}
        self.calls: list[Call] = []
        self.values = itertools.count(1)
        self.progress = asyncio.Event()
        self.quiet = NEVER

    async def until(self, is_reached: Callable[[], bool], seconds: float) -> bool:
        with suppress(asyncio.TimeoutError):
            async with asyncio.timeout(seconds):
                while not is_reached():
                    self.progress.clear()
                    await self.progress.wait()
        return is_reached()

    def new_puppet(self, actor: str, parent: Optional[Process] = None) -> Puppet:
        earlier = sum(puppet.who.name.startswith(actor) for puppet in self.puppets)
        who = Process(actor + "'" * earlier, int(actor[1]), parent)
        puppet = self.actors[actor] = Puppet(self, who)
        if not parent:
            path = self.stage.nodes.path(who.node, self.directory)
            calls = process.Calls(self.stage.address, path, self.program.cell_bytes)
            process.start(calls, puppet.serial, USERS[ord(actor[0]) % 2])
        return puppet

    def puppet(self, actor: str) -> Puppet:
        puppet = self.actors.get(actor)
        return puppet if puppet and not puppet.is_gone else self.new_puppet(actor)

    def issue(self, actor: str, *words: str, thread: str = "") -> Puppet:
        puppet, verb = self.puppet(actor), words[0]
        if verb in ("exit", "kill"):
            del self.actors[actor]
        if verb == "kill":
            puppet.kill()
        elif verb == "signal":
            puppet.interrupt()
        elif verb == "fork":
            puppet.send(verb, child=self.new_puppet("k" + actor[1], puppet.who))
        elif verb == "daemonize":
            puppet.send("fork", "setsid", child=self.new_puppet(actor, puppet.who))
            puppet.send("exit")
        else:
            ender = {"open": "close", "dup": "close", "map": "unmap", "connect": "disconnect"}
            if verb in ender:
                puppet.send(ender[verb], words[2 if verb == "dup" else 1])
            puppet.send(*words, thread=thread)
        return puppet

    async def play(self, phase: int) -> None:
        for step in self.program.steps:
            if step.phase == phase:
                await self.play_step(step)

    async def play_step(self, step: Step) -> None:
        puppet = self.issue(step.actor, *step.words, thread=step.thread)
        if step.overlaps:
            return
        began = puppet.queue[0].begin if puppet.queue and step.words != ("kill",) else NEVER
        may_wait = (self.stage.nodes.active or step.words[-1] == "wait"
                    or any(p.may_wait_for_a_lock() for p in self.puppets))
        patience = PATIENCE_SECONDS * (2 if may_wait else 10) - max(0, time.monotonic() - began)
        await self.until(lambda: puppet.is_gone or (not puppet.queue and puppet.killed == NEVER),
                         patience)

    def alive(self) -> list[Puppet]:
        return [puppet for puppet in self.puppets if not puppet.is_gone]

    async def end_processes(self) -> bool:
        """Programs can deadlock, so those that only wait for locks are killed."""
        for puppet in self.alive():
            puppet.send("exit")
        self.actors.clear()
        deadline = time.monotonic() + DEADLINE
        while not await self.until(lambda: not self.alive(), 3 * PATIENCE_SECONDS):
            born = [puppet for puppet in self.alive() if puppet.writer]
            if born and all(puppet.may_wait_for_a_lock() for puppet in born):
                for puppet in born:
                    puppet.kill()
            if time.monotonic() > deadline:
                self.record_hangs()
                return False
        return True

    def record_hangs(self) -> None:
        for puppet in self.alive():
            call = puppet.queue[0] if puppet.queue else Call(0, puppet.who, ("kill",))
            # This must be a copy, because the kill gives the call another result.
            self.calls.append(replace(call, begin=min(call.begin, puppet.killed, time.monotonic()),
                                      error="HANGS"))
            puppet.kill()

    async def perform(self, actor: str, *calls: str) -> None:
        for call in calls:
            puppet = self.issue(actor, *call.split())
        if not await self.until(lambda: not puppet.queue, DEADLINE):
            raise asyncio.TimeoutError

    def names(self) -> list[str]:
        return [name for name in FILES if any(name in call.words for call in self.calls)]

    async def read_files(self) -> None:
        for node, name in itertools.product(NODES, self.names()):
            await self.perform(f"z{node}", f"open 0 {name} r", "read 0", "close 0")

    async def read_database(self, node: int, name: str) -> None:
        """The node that had the database before may not have let go of it yet."""
        deadline = time.monotonic() + DEADLINE
        while time.monotonic() < deadline:
            count = len(self.calls)
            await self.perform(f"z{node}", f"connect {name} full", f"query {name}",
                               f"disconnect {name}")
            if all(call.error != "BUSY" for call in self.calls[count:]):
                return
            await asyncio.sleep(PATIENCE_SECONDS)
        self.calls[-1].error = "HANGS"

    async def finish(self) -> None:
        if not await self.end_processes():
            return
        try:
            if any("trunc" in call.flags for call in self.calls):
                await self.read_files()  # This waits for the truncations that are on their way.
            self.quiet = time.monotonic()
            await self.read_files()
            for name in {call.database for call in self.calls} - {""}:
                for node in NODES:
                    await self.read_database(node, name)
            for name in self.names() if any(call.verb == "lock" for call in self.calls) else ():
                await self.perform("z1", f"open 0 {name} rw", "lock 0 flock ex all wait",
                                   "lock 0 posix ex all wait", "close 0")
        except asyncio.TimeoutError:
            for puppet in self.alive():
                if not puppet.queue:
                    puppet.send("exit")
            await self.until(lambda: False, 1)
            self.record_hangs()
            return
        await self.end_processes()


class Stage:
    def __init__(self, plan: Plan) -> None:
        self.plan = plan
        self.address = f"\0raftfs-checker-{os.getpid()}-{next(SERIALS)}"
        self.puppets: dict[int, Puppet] = {}
        self.nodes = Nodes(plan)
        self.players = [Player(self, program, f"p{i}") for i, program in enumerate(plan.programs)]

    async def greet(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(asyncio.CancelledError):
            hello = json.loads(await reader.readline())
            puppet = self.puppets[hello["serial"]]
            if puppet.is_gone:  # Its parent was killed within fork(2).
                puppet.is_gone = False
            await puppet.listen(hello["pid"], reader, writer)

    async def perform(self) -> None:
        await self.nodes.open([player.directory for player in self.players])
        faults = {fault.phase: fault for fault in self.plan.faults}
        steps = [step for program in self.plan.programs for step in program.steps]
        running: list[asyncio.Task[None]] = []
        for phase in sorted({step.phase for step in steps} | set(faults)):
            await asyncio.gather(*running, *(player.play(phase) for player in self.players))
            running = []
            if fault := faults.get(phase):
                running = [asyncio.create_task(self.nodes.inflict(*fault.words))]
                if not fault.overlaps:
                    await running.pop()
        await asyncio.gather(*running)
        if self.nodes.is_in_trouble():
            await self.nodes.inflict("settle")
        await self.nodes.ask_health(*NODES)
        await asyncio.gather(*(player.finish() for player in self.players))
        await self.nodes.ask_health(*NODES)
        self.nodes.read_logs()

    async def run(self) -> Outcome:
        nodes, outcome = self.nodes, Outcome()
        server = await asyncio.start_unix_server(self.greet, self.address, backlog=1024)
        try:
            await self.perform()
            outcome = Outcome([History(p.directory, self.plan.is_hard, self.plan.reads,
                                       list(p.calls), nodes.episodes, nodes.health, p.quiet)
                               for p in self.players], nodes.faults, nodes.snapshots,
                              nodes.deaths())
            logs = {node: nodes.log(node) for node in NODES}
            for history in outcome.histories:
                history.run, history.logs = outcome.histories, logs
        except Broken as error:
            outcome.findings.append(Finding("the nodes do not recover", None, str(error)))
        finally:
            outcome.findings += [Finding("a daemon crashes", None, c) for c in nodes.crashes()]
            server.close()
            for puppet in self.puppets.values():
                puppet.kill()
            nodes.close()
        for player in self.players:
            await player.until(lambda: not player.alive(), 1)
        return outcome


def play(plan: Plan) -> Outcome:
    async def run() -> Outcome:
        return await Stage(plan).run()
    return asyncio.run(run())
