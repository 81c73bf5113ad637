# SPDX-License-Identifier: Apache-2.0
"""The rounds of run_faults.sh. Each has one of the FAULTS, and must keep these promises:

- No two commands run at the same moment, unless the machine of one was paused.
- The fences of the commands rise, and no write follows one with a higher fence.
- While a fault lasts, a command runs on a healthy node after no more than the
  session's time, the lock's delay and an election.
- No update is lost or applied twice, and none that has failed is applied.
- No registered service is stopped, and each is listed again after the fault.
- Nothing is written to the disk below an absent mount.
"""
import multiprocessing
import os
import random
import signal
import subprocess
import sys
import threading
import time
from collections import Counter
from contextlib import ExitStack, contextmanager

import run_faults_job
from deadline import SLOW
from run_faults_cluster import (PROGRAMS, SESSION_SECONDS, TOP, Loop, Node, Story, children_of,
                                is_keeper, send, states_of, stop_family, wait_for)
from takeover_client import Wrong, expect
from tracing import traced

GRACE_SECONDS = 1.5  # so long that a command outlives its session
# As raftfsctl-run(8) gives it. The leader adds a fifth for the drift of clocks.
DELAY_SECONDS = 1.2 * (0.65 * SESSION_SECONDS + GRACE_SECONDS + 0.25)
ELECTION_SECONDS = 1.2
START_SECONDS = 0.3  # from the grant to the first statement of the job
UPDATERS = 12
EXIT_UNKNOWN = 74

# The file has the counter, and for each loop the number of its last applied attempt.
FILTER = """{ if (!index(allowed, " " $slot " ")) { print "found: " $0 >"/dev/stderr"; exit 99 }
              $1++; $slot = attempt; print }"""


# --- The users of the cluster --------------------------------------------------


class Runner(Loop):
    """Starts `raftfsctl run` again whenever it exits, as a unit with Restart= does."""

    def step(self):
        code = self.raftfsctl("run", "--grace", GRACE_SECONDS, self.node / "locks/job", "--",
                              sys.executable, "-IS", PROGRAMS / "job.py", self.story.path.parent,
                              self.name, self.node / "data/results")
        self.story.tell(f"{self.name} exits with {code}")
        time.sleep(0.3)


class Updater(Loop):
    """Updates the counter now and then, and several times in a row when a fault comes."""

    def __init__(self, number, node, story, seed):
        super().__init__(f"u{number}@{node}", node, story)
        self.slot = number + 2  # its field in the file
        self.draws = random.Random(f"{seed} {number}")
        self.hurry = threading.Event()
        self.attempts = self.successes = self.unknown = 0
        self.allowed = [0]  # the last success, and the unknown outcomes since

    def update(self):
        self.attempts += 1
        code = self.raftfsctl("update", self.node / "data/counter", "--", "awk",
                              "-v", f"slot={self.slot}", "-v", f"attempt={self.attempts}",
                              "-v", f"allowed= {' '.join(map(str, self.allowed))} ", FILTER)
        if code == 0:
            self.successes += 1
            self.allowed = [self.attempts]
        elif code == EXIT_UNKNOWN:
            self.unknown += 1
            self.allowed.append(self.attempts)
        elif code not in (1, 69):
            raise Wrong(f"attempt {self.attempts} of {self.name} exits with {code}; "
                        f"field {self.slot} may have one of {self.allowed}")

    def step(self):
        if self.hurry.wait(self.draws.uniform(1, 5)):
            self.hurry.clear()
            self.update()
        self.update()

    def has_ended(self):
        self.is_ending = True
        self.hurry.set()
        return not self.is_alive()


class Service(Loop):
    def step(self):
        code = self.raftfsctl("register", self.node / f"services/web/{self.node}", self.node,
                              "--", PROGRAMS / "sleep", "infinity")
        if not self.is_ending:
            raise Wrong(f"the service on {self.node} exits with {code}")


# --- One cluster ---------------------------------------------------------------


class Trial:
    def __init__(self, number, seed):
        self.directory = TOP / f"trial{number}"
        self.directory.mkdir()
        self.story = Story(self.directory / "story")
        self.judge = os.open(self.directory / "judge", os.O_RDWR | os.O_CREAT)
        self.draws = random.Random(seed)
        peers = range(3 * number + 1, 3 * number + 4)
        self.nodes = [Node(peer, peers) for peer in peers]
        self.runners = [Runner(f"r{i}@{self.nodes[i % 3]}", self.nodes[i % 3], self.story)
                        for i in range(5)]
        self.updaters = [Updater(i, self.nodes[i % 3], self.story, seed) for i in range(UPDATERS)]
        self.services = [Service(f"s@{node}", node, self.story) for node in self.nodes]
        self.loops = self.runners + self.updaters + self.services
        self.begun = []  # the events "begins"
        self.judged = 0  # so many events of the story
        self.excused = lambda fence: False
        self.tally = Counter()
        self.longest = 0

    def start(self):
        for node in self.nodes:
            node.start()
        self.wait_until_healthy()
        (self.nodes[0] / "data").mkdir()
        (self.nodes[0] / "data/results").touch()
        (self.nodes[0] / "data/counter").write_text("0" + " 0" * UPDATERS + "\n")
        for loop in self.loops:
            loop.start()

    def wait_until_healthy(self):
        def is_healthy():
            leaders = {node.status("quorum") == "yes" and node.status("leader")
                       for node in self.nodes}
            return len(leaders) == 1 and leaders <= {node.name for node in self.nodes}
        wait_for("all nodes follow one leader", is_healthy)

    def other_than(self, node):
        return self.draws.choice([other for other in self.nodes if other is not node])

    def lead(self, node):
        wait_for(f"{node} leads", lambda: node.status("role") == "leader"
                 or node.ctl("transfer", node.name).returncode == 0)
        self.wait_until_healthy()

    # --- The commands ---

    def runner_of(self, event):
        return next(runner for runner in self.runners if runner.name == event.runner)

    def events(self):
        """Judge what is new in the story, and return the events of this round."""
        events = self.story.read()
        for event in events[self.judged:]:
            if event.kind == "meets" and not self.excused(min(event.fence, int(event.words[0]))):
                raise Wrong(f"the command of {event.runner} with fence {event.fence} runs beside "
                            f"process {event.words[1]} with fence {event.words[0]}")
            if event.kind == "begins":
                if self.begun and event.fence <= self.begun[-1].fence:
                    raise Wrong(f"fence {event.fence} follows {self.begun[-1].fence}")
                self.begun.append(event)
        self.judged = len(events)
        for loop in self.loops:
            if loop.error is not None:
                raise loop.error
        return events

    def first(self, what, matches):
        return wait_for(what, lambda: next(filter(matches, self.events()), None))

    def holder(self):
        """Wait for a command that works, with both of its processes."""
        now = time.monotonic()
        self.first("a command writes", lambda event: (
            event.kind == "wrote" and event.time > now and event.fence == self.begun[-1].fence
            and len(self.processes_of(event.fence)) == run_faults_job.PROCESSES))
        return self.begun[-1]

    def processes_of(self, fence):
        return [pid for each, pid in run_faults_job.living(self.judge) if each == fence]

    def term(self, nodes):
        return max(int(node.status("term") or 0) for node in nodes)

    @contextmanager
    def takeover(self, without=None, after_fence=0):
        """A command must go on or begin in time, on a healthy node. If the fault of a node
        lasts, the time counts from the start of the block, and otherwise from its end."""
        healthy = [node for node in self.nodes if node is not without]
        term = self.term(healthy)
        start = time.monotonic()
        yield
        end = time.monotonic()
        since = start if without else end
        event = self.first("somebody takes over", lambda event: (
            event.kind == "wrote" and event.time > end and event.fence > after_fence
            and self.runner_of(event).node in healthy))
        began = next(each.time for each in reversed(self.begun) if each.fence == event.fence)
        elections = max(1, self.term(healthy) - term)
        limit = SLOW * (SESSION_SECONDS + DELAY_SECONDS + elections * ELECTION_SECONDS
                        + START_SECONDS)
        if began - since > limit:
            raise Wrong(f"{event.runner} takes over after {began - since:.1f} s, "
                        f"not within {limit:.1f} s")
        self.longest = max(self.longest, began - since)

    # --- The files ---

    def read(self, path):
        def attempt():
            result = self.nodes[0].ctl("get", path)
            return result.returncode == 0 and result.stderr == "" and [result.stdout]
        return wait_for(f"{path} can be read with a quorum", attempt)[0]

    def check_results(self):
        fences = [int(line) for line in self.read("/data/results").split()]
        for line, (before, fence) in enumerate(zip(fences, fences[1:]), 2):
            if fence < before:
                raise Wrong(f"a write with fence {fence} was applied after one with "
                            f"fence {before}, in line {line}")

    def check_counter(self):
        """No update may be in progress."""
        counter, *attempts = map(int, self.read("/data/counter").split())
        successes = sum(updater.successes for updater in self.updaters)
        unknown = sum(updater.unknown for updater in self.updaters)
        if not 0 < successes <= counter <= successes + unknown:
            raise Wrong(f"the counter is {counter} after {successes} successes "
                        f"and {unknown} unknown outcomes")
        for updater, attempt in zip(self.updaters, attempts):
            if attempt not in updater.allowed:
                raise Wrong(f"{updater.name} has left {attempt}, not one of {updater.allowed}")
        self.tally.update({"counter": counter, "updates": successes, "unknown": unknown})

    def wait_for_services(self):
        wait_for("all services are listed",
                 lambda: self.listed() == {node.name for node in self.nodes})

    def listed(self):
        self.events()
        return set(self.nodes[0].ctl("ls", "/services/web").stdout.split())

    # --- Rounds ---

    def play(self, number, fault):
        self.wait_for_services()
        # A new leader's runner tends to get the lock, but a follower has less time to stop.
        if self.draws.random() < 0.7:
            self.lead(self.other_than(self.runner_of(self.holder()).node))
        holder = self.holder()
        node = self.runner_of(holder).node
        if self.draws.random() < 0.25 and fault in FAULTS_OF_ANY_NODE:
            node = self.draws.choice(self.nodes)
        role = node.status("role")
        for updater in self.updaters:
            updater.hurry.set()
        time.sleep(self.draws.uniform(0, 0.1))  # so that the fault meets updates at any step
        self.story.tell(f"ROUND {number}: {fault.__name__}: {node} ({role}), "
                        f"while {holder.runner} has fence {holder.fence}")
        fault(self, node, holder)
        self.story.tell("the fault is over")
        self.wait_until_healthy()
        self.check_results()
        self.events()
        self.story.forget()
        self.judged = 0

    def finish(self):
        self.wait_for_services()
        for loop in self.loops:
            loop.is_ending = True
        wait_for("all loops have ended", lambda: all([loop.has_ended() for loop in self.loops]))
        wait_for("no command is left", lambda: not run_faults_job.living(self.judge))
        expect("the services that are left", self.listed(), set())
        self.check_results()
        self.check_counter()
        self.tally["commands"] = len(self.begun)
        for node in self.nodes:
            node.stop()
            expect(f"the disk below the mount of {node}", os.listdir(node.mount), [])


# --- Faults of the runner's processes ------------------------------------------


def command_of(holder):
    return int(holder.words[0])


def keeper_of(holder):
    return int(holder.words[1])


def terminated_runner(trial, node, holder):
    with trial.takeover(after_fence=holder.fence):
        trial.runner_of(holder).process.terminate()


def killed_command(trial, node, holder):
    """Its second process is left."""
    with trial.takeover(after_fence=holder.fence):
        send(command_of(holder), signal.SIGKILL)


def killed_runner(trial, node, holder):
    with trial.takeover(after_fence=holder.fence):
        trial.runner_of(holder).process.kill()


def killed_keeper(trial, node, holder):
    with trial.takeover(after_fence=holder.fence):
        send(keeper_of(holder), signal.SIGKILL)


def killed_agent(trial, node, holder):
    with trial.takeover(after_fence=holder.fence):
        for child in children_of(trial.runner_of(holder).process.pid):
            if child != keeper_of(holder):
                send(child, signal.SIGKILL)


def killed_runner_and_keeper(trial, node, holder):
    """Nobody is left to stop the command's second process, so it must keep the lock. It
    cannot if a busy machine costs its node the session meanwhile."""
    session = node.status("session")
    trial.excused = lambda fence: fence == holder.fence and node.status("session") != session
    for number in (signal.SIGSTOP, signal.SIGKILL):
        trial.runner_of(holder).process.send_signal(number)
        send(keeper_of(holder), number)
    time.sleep(DELAY_SECONDS + 0.5)  # in which nobody else may begin
    with trial.takeover(after_fence=holder.fence):
        for pid in trial.processes_of(holder.fence):
            send(pid, signal.SIGKILL)


# --- Faults of nodes -----------------------------------------------------------


def maybe_kill_a_process(trial, holder):
    """Runner and keeper must each keep the deadline alone."""
    victim = trial.draws.choice(["runner", "keeper", None, None])
    runner = trial.runner_of(holder).process
    time.sleep(trial.draws.uniform(0, 0.8) * SESSION_SECONDS)
    trial.story.tell(f"also killed: {victim}")
    if victim == "runner":
        runner.kill()
    elif victim == "keeper" and keeper_of(holder) in children_of(runner.pid):
        send(keeper_of(holder), signal.SIGKILL)


def partition(trial, node, holder):
    with trial.takeover(without=node):
        node.link("down")
        maybe_kill_a_process(trial, holder)
    node.link("up")


def short_partition(trial, node, holder):
    """It ends at about the time at which the runner or the leader gives up."""
    with trial.takeover():
        node.link("down")
        time.sleep(trial.draws.uniform(0.3, 1.1) * SESSION_SECONDS)
        node.link("up")
        trial.wait_until_healthy()


def lost_quorum(trial, node, holder):
    others = [other for other in trial.nodes if other is not node]
    with trial.takeover():
        for other in others:
            other.link("down")
        time.sleep(trial.draws.uniform(0.3, 1.5) * SESSION_SECONDS)
        for other in others:
            other.link("up")
        trial.wait_until_healthy()


def frozen_daemon(trial, node, holder):
    daemon = node.daemon()
    with trial.takeover(without=node):
        send(daemon, signal.SIGSTOP)
        maybe_kill_a_process(trial, holder)
    send(daemon, signal.SIGCONT)


def killed_daemon(trial, node, holder):
    """The guard starts the next one."""
    daemon = node.daemon()
    with trial.takeover():
        send(daemon, signal.SIGKILL)
        wait_for("the daemon is dead", lambda: states_of(daemon) <= {"Z"})


def killed_daemon_and_guard(trial, node, holder):
    with trial.takeover(without=node):
        node.kill()
    node.start()


def stopped_node(trial, node, holder):
    with trial.takeover(without=node):
        node.stop()
    expect(f"the disk below the mount of {node}", os.listdir(node.mount), [])
    node.start()


def upgrade(trial, node, holder):
    node.install()
    with trial.takeover():
        result = node.ctl("upgrade")
        if result.returncode != 0:
            raise Wrong(f"the upgrade fails: {result.stderr}")


def hand_over(trial, node, holder):
    other = trial.other_than(node)
    with trial.takeover():
        trial.lead(other if node.status("role") == "leader" else node)


def paused_machine(trial, node, holder):
    """A paused machine has no clock, but stopped processes have one. So the runner's
    own processes go on only when the command has tried to write again."""
    with ExitStack() as keepers:
        with trial.takeover(without=node):
            stopped = [pid for runner in trial.runners if runner.node is node
                       for pid in stop_family(runner.process.pid)]
            for pid in filter(is_keeper, stopped):
                keepers.enter_context(traced(pid))
            stopped += stop_family(node.guard.pid)
            late = {fence for fence, pid in run_faults_job.living(trial.judge) if pid in stopped}
            trial.excused = lambda fence: fence in late
        commands = [pid for fence in late for pid in trial.processes_of(fence)]
        for pid in stopped[stopped.index(node.guard.pid):] + commands:
            send(pid, signal.SIGCONT)
        trial.wait_until_healthy()
        if commands:
            try_late_writes(trial, late)
    for pid in reversed(stopped):
        send(pid, signal.SIGCONT)
    wait_for("the paused command is gone", lambda: not any(map(trial.processes_of, late)))


def try_late_writes(trial, late):
    """The node has a new session by now, so only the fence can refuse these writes."""
    since = time.monotonic()
    wait_for("the paused command has tried to write", lambda: sum(
        event.fence in late and event.time > since for event in trial.events()) >= 6)
    trial.check_results()
    trial.tally["fenced commands"] += 1


FAULTS_OF_ANY_NODE = [partition, short_partition, lost_quorum, frozen_daemon, killed_daemon,
                      killed_daemon_and_guard, stopped_node, upgrade, hand_over]
FAULTS = FAULTS_OF_ANY_NODE + [paused_machine, terminated_runner, killed_command, killed_runner,
                               killed_keeper, killed_agent, killed_runner_and_keeper]


# --- Running the trials --------------------------------------------------------


def run_trial(number, seed, rounds, has_failed):
    trial = Trial(number, f"{seed} {number}")
    try:
        trial.start()
        for each in rounds:
            if has_failed.is_set():
                return
            trial.play(*each)
        trial.finish()
    except (Wrong, OSError, subprocess.SubprocessError) as error:
        has_failed.set()
        print(f"--- the story of {', '.join(map(str, trial.nodes))}:\n"
              f"{trial.story.last_lines(80)}\nFAILED: {error}", flush=True)
        sys.exit(1)
    print(f"ok {len(rounds)} rounds; the longest takeover took {trial.longest:.1f} s;",
          ", ".join(f"{name}: {count}" for name, count in trial.tally.items()), flush=True)


def main():
    """The faults are dealt like cards, so that even a short run has each of them."""
    seed, count, clusters = (int(os.environ[name]) for name in ("SEED", "ROUNDS", "CLUSTERS"))
    deck = [fault for fault in FAULTS if os.environ.get("ONLY", "") in ("", fault.__name__)]
    if not deck:
        sys.exit(f"there is no fault named {os.environ['ONLY']}")
    draws, faults = random.Random(seed), []
    while len(faults) < count:
        faults += draws.sample(deck, len(deck))
    rounds = list(enumerate(faults[:count], 1))
    context = multiprocessing.get_context("fork")
    has_failed = context.Event()
    trials = [context.Process(target=run_trial, args=(i, seed, rounds[i::clusters], has_failed))
              for i in range(clusters)]
    for trial in trials:
        trial.start()
    for trial in trials:
        trial.join()
    sys.exit(any(trial.exitcode != 0 for trial in trials))


main()
