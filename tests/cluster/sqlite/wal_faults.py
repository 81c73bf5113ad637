# SPDX-License-Identifier: Apache-2.0
"""One cluster of wal_faults.sh: wal_faults.py FIRST-NODE FIRST-SEED COUNT

Each seed has a database of its own, which goes through a takeover and one more fault.
Any 16 seeds in a row have each fault on both kinds of mount. The promises:

- Another node finds the state after the last confirmed transaction, or after a later one
  whose commit has failed. integrity_check passes there.
- On a hard mount, statements fail only after a failover or a power cut. On a soft mount
  they may also fail after a stop or an outage, or if a takeover took about --timeout.
- After a failover, the former writer changes nothing.
- After any error, a new connection works. No error calls the database malformed.
"""
import fcntl
import itertools
import os
import random
import signal
import struct
import subprocess
import sys
import time
import traceback
from contextlib import ExitStack, suppress

import run_faults_cluster
from deadline import SLOW
from run_faults_cluster import TOP, send, states_of, wait_for
from takeover_client import Wrong, expect
from wal_model import (ALL_ROWS, KINDS, PAGE_SIZES, SPILLS, SYNCHRONOUS, Failed, Load, Program,
                       Writer, about_one_entry, error_of, is_locked, one_row, rows_of, rows_of_copy)

FIRST_NODE, FIRST_SEED, COUNT = map(int, sys.argv[1:])
TIMEOUT_SECONDS, SESSION_SECONDS = 3 * SLOW, 6 * SLOW  # a call can fail while the session lasts
DISK, IMAGE = TOP / f"disk.{FIRST_NODE}", TOP / f"image.{FIRST_NODE}"  # of all three nodes


def mount_disk():
    device = subprocess.check_output(["losetup", "--find", "--show", IMAGE], text=True).strip()
    try:
        subprocess.run(["mount", device, DISK], check=True)
    finally:
        subprocess.run(["losetup", "--detach", device], check=True)  # acts with the unmount


def shut_disk_down():
    """It writes neither data nor its journal, as in tests/cluster/faults/powercut_disks.sh."""
    fs_ioc_shutdown, no_log_flush = 0x8004587d, 2
    fd = os.open(DISK, os.O_RDONLY)
    fcntl.ioctl(fd, fs_ioc_shutdown, struct.pack("I", no_log_flush))
    os.close(fd)
    wait_for("the disk is unmounted", lambda: subprocess.call(["umount", DISK]) == 0)


class Node(run_faults_cluster.Node):
    def __init__(self, number, peers):
        super().__init__(number, peers)
        self.data = DISK / self.name

    def start(self):
        with open(TOP / f"{self}.log", "ab") as log:
            self.guard = subprocess.Popen(
                ["nsenter", f"--net=/run/netns/{os.environ['NET_PREFIX']}{self.number}",
                 self.program, "-f", "--supervise", "--insecure", "--id", self.name,
                 "--data", self.data, "--peers", self.peers, *([] if self is SOFT else ["--hard"]),
                 "--keep-mount", "--holder", TOP / f"run/{self}", f"--timeout={TIMEOUT_SECONDS}",
                 f"--session-timeout={SESSION_SECONDS}", self.mount],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def holder(self):
        return int((TOP / f"run/{self}.pid").read_text())

    def takes_changes(self):
        expect(f"the exit code of {self}", self.guard.poll(), None)
        with suppress(OSError):
            if self.status("quorum") == "yes":
                os.utime(self.mount)
                return self is SOFT or self.status("hard") == "yes"
        return False


NUMBERS = range(FIRST_NODE, FIRST_NODE + 3)
NODES = SOFT, HARD, OTHER = [Node(number, NUMBERS) for number in NUMBERS]


def wait_for_nodes():
    for node in NODES:
        wait_for(f"{node} takes changes", node.takes_changes)


def kill_all(pids):
    for pid in pids:
        send(pid, signal.SIGKILL)
    wait_for("the processes are dead", lambda: all(states_of(pid) <= {"Z"} for pid in pids))


# --- Faults --------------------------------------------------------------------
#
# Each yields once, when it has struck.


def kill(play):
    kill_all([play.node.daemon()])
    yield


def upgrade(play):
    play.node.install()
    done = play.node.ctl("upgrade")
    expect(f"the exit code of the upgrade ({done.stderr})", done.returncode, 0)
    yield


def stop(play, then=lambda: None):
    play.node.stop()
    yield
    then()
    play.node.start()


def stop_and_failover(play):
    yield from stop(play, play.fail_over)


def cut(play, then):
    play.node.link("down")
    yield
    then()
    play.node.link("up")


def short_cut(play):
    seconds = play.random.choice([0.3, TIMEOUT_SECONDS + 0.1])
    yield from cut(play, lambda: time.sleep(seconds))  # the length of the fault


def cut_beyond_the_session(play):
    yield from cut(play, play.wait_until_unlocked)


def cut_and_failover(play):
    yield from cut(play, play.fail_over)


def power_cut(play):
    daemons, holders = [node.daemon() for node in NODES], [node.holder() for node in NODES]
    pids = [node.guard.pid for node in NODES] + daemons + holders
    for number, pid in itertools.product((signal.SIGSTOP, signal.SIGKILL), pids):
        send(pid, number)
    play.writer.sql.kill()
    for node in NODES:
        subprocess.run(["umount", "--force", "--lazy", "--no-canonicalize", node.mount], check=True)
    kill_all(pids)
    shut_disk_down()
    yield
    mount_disk()
    for node in NODES:
        node.guard.wait()
        node.start()


TAKEOVERS = [kill, upgrade]
FAULTS = [kill, cut_and_failover, cut_beyond_the_session, short_cut, power_cut, stop,
          stop_and_failover, upgrade]


# --- One seed ------------------------------------------------------------------


class Play(ExitStack):
    def __init__(self, seed):
        super().__init__()
        self.random = random.Random(seed)
        draw = self.random.choice
        self.name = f"{seed}.db"
        self.faults = draw(TAKEOVERS), FAULTS[seed % len(FAULTS)]
        self.node = (HARD, SOFT)[(seed + seed // len(FAULTS)) % 2]
        self.leader = draw([self.node, OTHER, OTHER])
        self.parameters = f"psow={draw([0, 1, 1, 1])}"
        self.pragmas = {"page_size": draw(PAGE_SIZES + [4096] * 4),
                        "synchronous": draw(SYNCHRONOUS),
                        "locking_mode": draw(["NORMAL"] * 7 + ["EXCLUSIVE"]),
                        "wal_autocheckpoint": draw([20, 200]),
                        "journal_size_limit": draw([-1, -1, 20000])}
        self.story = ["soft" if self.node is SOFT else "hard"]
        self.writer = self.successor = self.inherited = None
        # No process is forked while the thread of a Load runs.
        self.standby = self.enter_context(Program(OTHER / self.name))

    def open(self, rows):
        sql = self.enter_context(Program(self.node / self.name, self.parameters))
        self.writer = Writer(sql, self.random.random(), rows, **self.pragmas)

    def work(self, writer):
        for kind in self.random.choices(KINDS * 4 + [about_one_entry], k=3):
            writer.play(kind)

    def wait_until_unlocked(self):
        wait_for("the locks have ended", lambda: not is_locked(OTHER / self.name))

    def fail_over(self):
        self.wait_until_unlocked()
        self.inherited = dict(self.standby(ALL_ROWS))
        self.successor = Writer(self.standby, self.random.random(), self.inherited, **self.pragmas)
        self.work(self.successor)
        self.successor.play(one_row)

    def strike(self, fault):
        """Return the failure of a statement, or None."""
        kind = self.random.choice(KINDS + SPILLS)
        moment = self.random.choice(["before", "before", "during", "after"])
        self.story.append(f"{fault.__name__} ({kind.__name__} goes on {moment} it)")
        steps, parts = kind(self.writer), fault(self)
        list(itertools.islice(steps, self.random.choice([1, 1, 2])))
        if moment == "before":
            load = Load(self.writer, steps)
            time.sleep(self.random.uniform(0, 0.05))  # to vary the call that is hit
        next(parts)
        if moment == "during":
            load = Load(self.writer, steps)
        if moment != "after":
            load.end_soon()
        list(parts)
        wait_for_nodes()
        if moment == "after":
            load = Load(self.writer, steps)
        return load.finish()

    def go_on(self):
        """Do what a service does after an error: roll back, and use the same connection."""
        error_of(self.writer.sql, "ROLLBACK")
        rows = dict(self.writer.sql(ALL_ROWS))
        self.writer.check("the same connection", rows)
        self.writer.confirmed = rows
        self.writer.play(one_row)

    def survive(self, fault):
        self.work(self.writer)
        began = time.monotonic()
        error = self.strike(fault)
        is_outage = fault not in TAKEOVERS or time.monotonic() - began > TIMEOUT_SECONDS - 0.5
        if error is not None:
            self.story.append(f"'{error}'")
            if not (self.successor or fault is power_cut or self.node is SOFT and is_outage):
                raise error
        if self.successor:
            self.writer.check("what the successor has found", self.inherited)
            if error is None or error_of(self.go_on) is None:
                raise Wrong("the former writer still commits")
            self.reopen(self.successor)
            return
        self.writer.check("a copy after the fault", rows_of_copy(OTHER / self.name))
        if error is not None and error_of(self.go_on) is not None:
            self.reopen(self.writer)

    def survive_failed_write_back(self):
        """The cut outlasts a call but not the session, so the locks stay."""
        self.story.append("a write-back fails")
        self.writer.play(one_row)
        self.node.link("down")
        self.writer.sql("WRITE BACK")
        self.node.link("up")
        wait_for_nodes()
        if error_of(self.go_on) is not None:
            self.reopen(self.writer)

    def reopen(self, last_writer):
        self.story.append("opened again")
        with suppress(Failed):  # the program may have died
            self.writer.sql("CLOSE")
        rows = rows_of_copy(OTHER / self.name)
        last_writer.check("a copy after the close", rows)
        if self.successor:
            self.standby("CLOSE")
        self.wait_until_unlocked()
        self.open(rows)

    def run(self):
        wait_for(f"{self.leader} leads", lambda: self.leader.status("role") == "leader" or
                 self.leader.ctl("transfer", self.leader.name).returncode == 0)
        self.open({})
        for fault in self.faults:
            self.survive(fault)
        has_memory = self.pragmas["locking_mode"] == "NORMAL"
        if has_memory and self.node is SOFT and short_cut in self.faults:
            self.survive_failed_write_back()
        self.work(self.writer)
        self.writer.check("a copy at the end", rows_of_copy(OTHER / self.name))
        self.writer.sql("CLOSE")
        self.writer.check("another node", rows_of(OTHER / self.name))
        (OTHER / self.name).unlink()


def unplayed_seeds():
    """Each seed belongs to the cluster that asks for it first."""
    for seed in range(FIRST_SEED, FIRST_SEED + COUNT):
        with suppress(FileExistsError):
            (TOP / f"seed.{seed}").mkdir()
            yield seed


def main():
    mount_disk()
    for node in NODES:
        node.start()
    wait_for_nodes()
    for seed in unplayed_seeds():
        began = time.monotonic()
        play = Play(seed)
        try:
            with play:
                play.run()
        except (Wrong, OSError):
            sys.exit(f"{traceback.format_exc()}FAILED: SEED={seed} COUNT=1, on {play.node} with "
                     f"{play.parameters} and {play.pragmas}: {', '.join(play.story)}")
        print(f"ok {seed}: {', '.join(play.story)} ({time.monotonic() - began:.1f} s)", flush=True)
    for node in NODES:
        node.stop()


main()
