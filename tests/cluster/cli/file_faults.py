# SPDX-License-Identifier: Apache-2.0
"""The cases of file_faults.sh. n2 has a hard mount, which a holder keeps."""
import json
import os
import re
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from callers import RAFTFSCTL, ROOT, expect, shell
from cases import CLUSTER, NODES, NotReached, Wrong, frozen, play_all, run, wait_for
from deadline import DEADLINE
from tunnel_client import Tunnel

N1, N2, N3 = NODES
TUNNEL_WAIT, ANY_TUNNEL_CALL = "0x4008d784", "0x....d78."


@contextmanager
def cut_off(node):
    link = "ip", "-n", os.environ["HUB"], "link", "set", f"to{node.name[1:]}"
    N3.lead()
    run(*link, "down")
    try:
        wait_for(f"{node} has no quorum", lambda: node.status("quorum") != "yes")
        yield
    finally:
        run(*link, "up")
    wait_for(f"{node} has a quorum again", lambda: node.status("quorum") == "yes")


def waits(process, call=TUNNEL_WAIT):
    """Does it wait in that ioctl?"""
    with suppress(ProcessLookupError):
        return re.match(rf"\d+ \S+ {call} ", Path(f"/proc/{process.pid}/syscall").read_text())
    return False


def await_wait(process):
    wait_for("the command waits", lambda: waits(process) or process.poll() is not None)
    if process.poll() is not None:
        raise NotReached(f"it has ended: {process.stdout.read()}")


def outcome(process):
    try:
        output = process.communicate(timeout=DEADLINE)[0]
    except subprocess.TimeoutExpired:
        raise Wrong(f"{' '.join(process.args[1:])} hangs") from None
    return process.returncode, output


def version(path):
    return json.loads(ROOT.ctl("stat", "--json", path))["version"]


# --- Costs -------------------------------------------------------------------------


def the_mount_takes_no_more_commits_than_the_socket(d):
    """The cluster also commits on its own, so the least of some counts is compared."""
    def commits(*words):
        before = int(N3.status("commit"))
        ROOT.ctl("--data", N1.data, *words)
        return int(N3.status("commit")) - before

    def costs(directory):
        rounds = [(commits("set", f, "new"), commits("set", f, "again"),
                   commits("set", "--if-version", version(N1 / d / f.name), f, "swapped"),
                   commits("get", f))
                  for f in (directory / f"{len(directory.parts)}.{i}" for i in range(3))]
        return [min(counts) for counts in zip(*rounds)]

    N3.lead()
    expect("commits of the socket", costs("/" / d), [1, 1, 1, 0])
    expect("commits of the mount", costs(N1 / d), [1, 1, 1, 0])


def the_daemon_keeps_no_descriptors(d):
    def count():
        return len(os.listdir(f"/proc/{N1.daemon()}/fd"))

    ROOT.ctl("set", N1 / d / "f", "the first tunnel starts a thread")
    before = count()
    for _ in range(15):
        ROOT.ctl("get", N1 / d / "f")
        ROOT.ctl("get", N1 / d / "missing", code=1)
        ROOT.ctl("get", N1 / ".raftfs/status", code=1)
        with ROOT.started(RAFTFSCTL, "watch", N1 / d) as watch:
            await_wait(watch)
            watch.kill()
            expect("the end of the watch", outcome(watch)[0], -signal.SIGKILL)
    wait_for("the descriptors are closed", lambda: count() < before + 5)


# --- Races -------------------------------------------------------------------------


def compare_and_swap_loses_no_increment(d):
    def count(node):
        f, done = node / d / "n", 0
        while done < 10:
            old = version(f)
            code = ROOT.attempt(RAFTFSCTL, "set", "--if-version", old, f,
                                int(ROOT.ctl("get", f)) + 1).returncode
            expect(f"exit code {code} is 0 or 4", code in (0, 4), True)
            done += code == 0

    ROOT.ctl("set", N1 / d / "n", 0)
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(count, NODES))
    ROOT.ctl("get", N1 / d / "n", says="^30\n")


def a_set_never_changes_a_file_that_has_lost_its_name(d, removes):
    """A consumer takes the file while a set presents its proofs, or waits for its commit."""
    raced_count = 0
    N3.lead()
    with ExitStack() as files:
        for i, call in enumerate([TUNNEL_WAIT, ANY_TUNNEL_CALL] * 10):
            (N3 / d / "f").write_text("old\n")
            file = files.enter_context(open(N3 / d / "f", "rb", buffering=0))
            with ROOT.started(RAFTFSCTL, "set", N1 / d / "f", "new") as setter:
                while setter.poll() is None and not waits(setter, call):
                    pass
                if removes:
                    os.unlink(N3 / d / "f")
                else:
                    os.rename(N3 / d / "f", N3 / d / f"taken.{i}")
                value = os.pread(file.fileno(), 9, 0)
                expect("the set", outcome(setter), (0, ""))
            if value == b"old\n":
                raced_count += 1
                expect("the file with the name", ROOT.ctl("get", N3 / d / "f", code=None), "new\n")
    if raced_count == 0:
        raise NotReached("each set came first")


def a_command_restarts_if_its_path_has_changed_since_the_proofs(d):
    """Otherwise `get --default` would call a file missing that never was."""
    for removal in "rm -r old", "rm old/f":
        shell(N1 / d, "rm -rf now old; mkdir now; touch now/f")
        now = N1 / d / "now"
        tunnel = Tunnel(N1 / d).reach(now).reach(now / "f").search(now)
        shell(N1 / d, f"mv now old; mkdir now; touch now/f; {removal}")
        answer = tunnel.ask("get-default", "/f")
        os.close(tunnel.fd)
        expect(f"the answer after {removal}", answer, "ERESTART")


# --- Faults ------------------------------------------------------------------------


def commands_end_in_an_outage(d, node):
    top, local = node / d, CLUSTER / f"source.{d}"
    local.mkdir()
    (local / "f").touch()
    shell(top, "for f in read set swap rm; do echo old >$f; done; mkdir sub")
    old = version(top / "swap")
    with cut_off(node), ExitStack() as stack:
        commands = [stack.enter_context(ROOT.started(RAFTFSCTL, *words)) for words in (
            ("set", top / "set", 1), ("set", top / "new", 1), ("rm", top / "rm"),
            ("set", "--if-version", old, top / "swap", 1), ("mkdir", top / "made"),
            ("get", "--default", 1, top / "missing"), ("apply", local, top / "sub"),
            ("tag", top / "sub", "refused"), ("limits", top / "sub", "--bytes", "1M"))]
        for command in commands:
            code, output = outcome(command)
            expect(f"exit code {code} of {command.args[1:]} ({output}) is 1 or 74",
                   code in (1, 74), True)
        ROOT.ctl("get", top / "read", says="^old\n.*out of date")
        (N3 / d / "read").write_text("newer\n")
    for words in ("set", top / "read", "stale"), ("rm", top / "read"):
        ROOT.ctl(*words, code=1, says="Stale")
    ROOT.ctl("get", top / "read", says="^newer")
    ROOT.ctl("set", top / "read", "fresh")


@contextmanager
def waiting_set(node, path):
    """The set has reached the daemon, which cannot commit it."""
    node.lead()
    with frozen(*(other.daemon() for other in NODES if other is not node)), \
            ROOT.started(RAFTFSCTL, "set", path, "new") as command:
        await_wait(command)
        yield command


def a_takeover_ends_a_waiting_command(d, node):
    (node / d / "f").write_text("old\n")
    with ROOT.started(RAFTFSCTL, "watch", node / d) as watch:
        await_wait(watch)
        with waiting_set(node, node / d / "f") as command:
            os.kill(node.daemon(), signal.SIGKILL)
            code, output = outcome(command)
        expect(f"the exit code ({output})", code, 74)
        wait_for(f"{node} has a quorum again", lambda: node.status("quorum") == "yes")
        ROOT.ctl("set", node / d / "after", 1)
        expect("the watch goes on", any("after" in line for line in watch.stdout), True)


def a_stop_ends_a_waiting_command(d, node):
    (node / d / "f").write_text("old\n")
    with waiting_set(node, node / d / "f") as command:
        os.kill(node.parent, signal.SIGTERM)
        code, output = outcome(command)
    expect(f"the exit code ({output})", code, 74)


play_all([
    the_mount_takes_no_more_commits_than_the_socket,
    the_daemon_keeps_no_descriptors,
    compare_and_swap_loses_no_increment,
    *((a_set_never_changes_a_file_that_has_lost_its_name, removes) for removes in (False, True)),
    a_command_restarts_if_its_path_has_changed_since_the_proofs,
    *((commands_end_in_an_outage, node) for node in (N1, N2)),
    *((a_takeover_ends_a_waiting_command, node) for node in (N1, N2)),
    (a_stop_ends_a_waiting_command, N2),  # last, because n2 stays away
] if len(sys.argv) == 1 else [(a_stop_ends_a_waiting_command, N1)])
