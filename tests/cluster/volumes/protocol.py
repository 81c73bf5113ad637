# SPDX-License-Identifier: Apache-2.0
"""The cases of protocol.sh. n1 and n2 have a plugin, and the test looks through n3.

The directory that a case gets is outside the volumes, and its name serves as that of one.
"""
import fcntl
import os
import select
import signal
import socket
import stat
import termios
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path
from unittest.mock import ANY

from cases import (BUILD, CLUSTER, LONG, NODES, NotReached, Wrong, attempt, error_of, fork, frozen,
                   join, play_all, run, wait_for)
from deadline import DEADLINE
from volume_client import answer_of, connect, encode, header, receive, send

ONE, TWO = CLUSTER / "p1.sock", CLUSTER / "p2.sock"
VOLUMES = NODES[2] / "volumes"
USES, TRASH, REMOVED = (VOLUMES / ".plugin" / name for name in ("uses", "trash", "removed"))
ROUNDS = 300 if LONG else 25
NOBODY = 65534
LOOK_SECONDS = 15  # LOOK_MS of fs/volumes/watcher.c


def expect(got, wanted):
    if got != wanted:
        raise Wrong(f"got {got!r}, not {wanted!r}")


def ask(plugin, call, **members):
    return answer_of(send(plugin, encode(call, **members)))


def works(plugin, call, **members):
    answer = ask(plugin, call, **members)
    expect(answer.get("Err"), None)
    return answer


def refuses(text, plugin, call, **members):
    answer = ask(plugin, call, **members)
    if text not in answer.get("Err", ""):
        raise Wrong(f"{call} {members} gives {answer}, not an error with '{text}'")


def rights_of(path):
    status = os.lstat(path)
    return status.st_uid, status.st_gid, stat.S_IMODE(status.st_mode)


def uses_of(name):
    return [file for file in os.listdir(USES) if file.startswith(f"{name}@")]


def trash_is_emptied():
    wait_for("the trash is empty", lambda: not os.listdir(TRASH))


def entries_of(name):
    """The entries in .plugin/removed that have a volume."""
    return [volume.parent for volume in REMOVED.glob(f"{name}@*/volume")]


def sweep(plugin):
    """Every removal asks for a sweep."""
    works(plugin, "Remove", Name="none")


def let_a_day_pass(entry):
    """Only on n1 (fs/volumes/ages.h)."""
    (CLUSTER / "p1/ages" / entry.name).write_bytes(b"." * 145)
    sweep(ONE)
    wait_for("the volume has left its entry", lambda: not entry.exists())
    trash_is_emptied()


def logged(text):
    return sum(path.read_text().count(text) for path in CLUSTER.glob("*.log"))


def unread(connection):
    return fcntl.ioctl(connection, termios.TIOCOUTQ, bytes(4)) != bytes(4)


def make_deep(top, depth, link):
    level = os.open(top, os.O_RDONLY)
    for _ in range(depth):
        os.symlink(link, "link", dir_fd=level)
        os.mkdir("d" * 200, 0, dir_fd=level)
        parent, level = level, os.open("d" * 200, os.O_RDONLY, dir_fd=level)
        os.close(parent)
    os.close(level)


def as_nobody(check):
    def child():
        os.setuid(NOBODY)
        check()
    join("the other user", fork(child))


# --- Volumes -------------------------------------------------------------------


def a_volume_is_one_directory_on_all_nodes(directory):
    name = directory.name
    described = {"Name": name, "Mountpoint": str(NODES[1] / "volumes" / name)}
    expect(ask(ONE, "Activate"), {"Implements": ["VolumeDriver"]})
    expect(ask(ONE, "Capabilities"), {"Capabilities": {"Scope": "global"}})
    refuses("no such volume", TWO, "Get", Name=name)
    refuses("no such volume", TWO, "Mount", Name=name, ID="a")
    works(ONE, "Create", Name=name, Opts=None)
    expect(ask(TWO, "Get", Name=name), {"Volume": {**described, "CreatedAt": ANY}})
    expect(ask(TWO, "List"), {"Volumes": [described]})
    expect(ask(TWO, "Path", Name=name), described)
    expect(rights_of(VOLUMES / name), (0, 0, 0o755))
    works(TWO, "Remove", Name=name)
    works(ONE, "Remove", Name=name)
    expect(ask(ONE, "List"), {"Volumes": []})
    expect(uses_of(name), [])


def a_volume_keeps_its_time_of_creation(directory):
    def created(name):
        text = works(TWO, "Get", Name=name)["Volume"]["CreatedAt"]
        return datetime.strptime(text, "%Y-%m-%dT%H:%M:%S%z").timestamp()

    name, before = directory.name, int(time.time())
    works(ONE, "Create", Name=name)
    first = created(name)
    expect(before - 1 <= first <= time.time(), True)
    wait_for("the next second", lambda: time.time() > first + 1.1)
    (VOLUMES / name / "file").touch()
    expect(created(name), first)
    (VOLUMES / f"{name}-by-hand").mkdir()
    expect(created(f"{name}-by-hand"), int((VOLUMES / f"{name}-by-hand").stat().st_ctime))


def options_set_owner_and_mode_once(directory):
    name = directory.name
    works(ONE, "Create", Name=name, Opts={"uid": "1000", "gid": "50", "mode": "2770"})
    works(TWO, "Create", Name=name, Opts={"uid": "1000"})
    works(TWO, "Create", Name=name)
    for options in {"uid": "0"}, {"gid": "0"}, {"mode": "0770"}:
        refuses("another owner or mode", TWO, "Create", Name=name, Opts=options)
    expect(rights_of(VOLUMES / name), (1000, 50, 0o2770))


def of_two_different_creations_one_wins_whole(directory):
    rights = {ONE: (1, 1, 0o700, 4096), TWO: (2, 2, 0o750, 8192)}
    for turn in range(ROUNDS):
        name = f"{directory.name}-{turn}"
        calls = {plugin: send(plugin, encode("Create", Name=name, Opts={
            "uid": str(uid), "gid": str(gid), "mode": f"{mode:o}", "size": str(size)}))
            for plugin, (uid, gid, mode, size) in rights.items()}
        end = time.monotonic() + DEADLINE
        while not (VOLUMES / name).exists() and time.monotonic() < end:
            pass
        first_seen = *rights_of(VOLUMES / name), os.statvfs(VOLUMES / name).f_blocks * 4096
        winners = [plugin for plugin, call in calls.items() if "Err" not in answer_of(call)]
        expect([rights[plugin] for plugin in winners], [first_seen])
    trash_is_emptied()


def a_volume_in_use_is_not_removed(directory):
    name = directory.name
    works(ONE, "Create", Name=name)
    works(ONE, "Create", Name=name + "x")
    works(ONE, "Mount", Name=name + "x", ID="a")
    for use in "a", "b", "b":  # docker cp repeats an ID
        works(ONE, "Mount", Name=name, ID=use)
    expect(len(uses_of(name)), 2)
    expect(os.listdir(VOLUMES / name), [])
    for use in "unknown", "a", "b", "b":
        refuses("in use on this machine", ONE, "Remove", Name=name)
        refuses(f"in use on {socket.gethostname()[:47]}", TWO, "Remove", Name=name)
        works(ONE, "Unmount", Name=name, ID=use)
    works(TWO, "Remove", Name=name)
    works(ONE, "Unmount", Name=name + "x", ID="a")


def mount_and_remove_never_both_succeed(directory):
    for turn in range(ROUNDS):
        name = f"{directory.name}-{turn}"
        works(ONE, "Create", Name=name)
        removal = send(TWO, encode("Remove", Name=name))
        time.sleep(turn % 25 / 2500)  # moves one call along the other
        is_mounted = "Err" not in ask(ONE, "Mount", Name=name, ID="a")
        is_removed = "Err" not in answer_of(removal)
        expect((is_mounted and is_removed, (VOLUMES / name).exists()), (False, not is_removed))
        works(ONE, "Unmount", Name=name, ID="a")


def a_mount_cancels_a_removal_that_has_seen_no_use(directory):
    """The test is the remover, and pauses before its rename (fs/volumes/volume.h, VO3)."""
    name = directory.name
    works(ONE, "Create", Name=name)
    (REMOVED / f"{name}@0").mkdir(parents=True)
    try:
        target = os.open(REMOVED / f"{name}@0", os.O_RDONLY)
    except FileNotFoundError:
        raise NotReached("a sweep has removed the directory") from None
    works(TWO, "Mount", Name=name, ID="a")
    error = error_of(lambda: os.rename(VOLUMES / name, "volume", dst_dir_fd=target))
    os.close(target)
    expect((error in ("ENOENT", "ESTALE"), (VOLUMES / name).exists()), (True, True))
    works(TWO, "Unmount", Name=name, ID="a")


def a_use_ends_with_its_volume(directory):
    name = directory.name
    for is_made_anew in False, True:
        works(ONE, "Create", Name=name)
        works(ONE, "Mount", Name=name, ID="a")
        works(ONE, "Mount", Name=name, ID="a")
        if is_made_anew:
            (VOLUMES / f"{name}-new").mkdir()
            (VOLUMES / f"{name}-new").rename(VOLUMES / name)
        else:
            (VOLUMES / name).rmdir()
        wait_for("the use has ended", lambda: not uses_of(name))
        works(ONE, "Remove", Name=name)


def a_mount_whose_caller_has_gone_leaves_no_use(directory):
    name = directory.name
    works(ONE, "Create", Name=name)
    with frozen(NODES[0].parent):
        gone = send(ONE, encode("Mount", Name=name, ID="gone"))
        patient = send(ONE, encode("Mount", Name=name, ID="patient"))
        wait_for("both are read", lambda: not unread(gone) and not unread(patient))
        gone.close()
        patient.shutdown(socket.SHUT_WR)
    expect(answer_of(patient).get("Err"), None)
    wait_for("the Mount is undone", lambda: logged(f"caller has gone volume={name}"))
    expect([use.name for use in CLUSTER.glob(f"p1/uses/{name}@*")], [f"{name}@patient"])
    works(ONE, "Unmount", Name=name, ID="patient")
    works(TWO, "Remove", Name=name)


def turns_that_need_events() -> Iterator[int]:
    """If each of them waited for the plugin's periodic look, they would outlast the deadline."""
    end = time.monotonic() + DEADLINE
    yield from range(DEADLINE // LOOK_SECONDS + 3)
    if time.monotonic() > end:
        raise Wrong("the plugin notices changes only at its periodic look")


def a_plugin_learns_the_names_of_other_nodes(directory: Path) -> None:
    known = CLUSTER / "p1/names" / directory.name
    for _ in turns_that_need_events():
        works(TWO, "Create", Name=directory.name)
        wait_for("the name is known", known.exists)
        works(TWO, "Remove", Name=directory.name)
        wait_for("the name is forgotten", lambda: not known.exists())


def a_removed_file_of_a_use_comes_back(directory):
    name = directory.name
    works(ONE, "Create", Name=name)
    works(ONE, "Mount", Name=name, ID="a")
    for _ in turns_that_need_events():
        (USES / uses_of(name)[0]).unlink()
        wait_for("the use is registered again", lambda: uses_of(name))
    works(ONE, "Unmount", Name=name, ID="a")
    wait_for("the use has ended", lambda: not uses_of(name))


def a_full_tree_is_explained(directory):
    name = directory.name
    works(ONE, "Create", Name=name)
    NODES[2].ctl("limits", "--inodes", 16)
    try:
        for number in range(16):
            error_of(os.mkdir, VOLUMES / name / str(number))
        for call in "Mount", "Remove":
            refuses("delete files", ONE, call, Name=name)
    finally:
        NODES[2].ctl("limits", "--inodes", 1 << 20)


def many_uses_begin_at_once(directory):
    name = directory.name
    works(ONE, "Create", Name=name)
    count = 1000 if LONG else 100
    for call, files in ("Mount", count), ("Unmount", 0):
        calls = [send(ONE, encode(call, Name=name, ID=str(use))) for use in range(count)]
        expect([answer for answer in map(answer_of, calls) if "Err" in answer], [])
        expect(len(uses_of(name)), files)


def an_ended_use_is_not_registered_again(directory):
    """The plugin looks for lost files while uses end. Its listing is long, so some end
    before it is complete. A file that came back for a moment would take an inode number."""
    name, uses = directory.name, NODES[0] / "volumes/.plugin/uses"
    fillers = [uses / f"filler@{number:0240}" for number in range(500)]
    groups = [range(first, first + 10) for first in range(0, 200, 10)]

    def call_all(call, group):
        calls = [send(ONE, encode(call, Name=name, ID=str(use))) for use in group]
        expect([answer for answer in map(answer_of, calls) if "Err" in answer], [])

    def next_inode(file):
        (NODES[0] / directory / file).touch()
        return (NODES[0] / directory / file).stat().st_ino

    works(ONE, "Create", Name=name)
    for filler in fillers:
        filler.touch()
    for group in groups:
        call_all("Mount", group)
    before = next_inode("before")
    for group in groups:
        time.sleep(0.07)  # longer than the plugin pauses between two looks
        os.utime(uses)
        call_all("Unmount", group)
    after = next_inode("after")
    for filler in fillers:
        filler.unlink()
    expect(after - before, 1)


# --- Sizes ---------------------------------------------------------------------


def status_of(name):
    """The node of TWO reads its own copy, which may lag."""
    return works(ONE, "Get", Name=name)["Volume"].get("Status")


def a_volume_has_its_size_and_its_share_of_inodes(directory):
    name = directory.name
    works(ONE, "Create", Name=name, Opts={"size": "64K"})
    works(TWO, "Create", Name=name, Opts={"size": "65536"})
    refuses("another size", TWO, "Create", Name=name, Opts={"size": "1M"})
    (VOLUMES / name / "data").write_bytes(b"x" * 65536)
    expect(error_of((VOLUMES / name / "more").write_bytes, b"x"), "ENOSPC")
    expect(status_of(name), {"Size": 65536, "Used": 65536, "Inodes": 10485, "InodesUsed": 2})
    for size, inodes in ("1G", 131072), ("1T", 1048576):
        works(ONE, "Create", Name=name + size, Opts={"size": size})
        expect(status_of(name + size)["Inodes"], inodes)
    works(ONE, "Create", Name=f"{name}-free")
    expect(status_of(f"{name}-free"), None)
    refuses("another size", TWO, "Create", Name=f"{name}-free", Opts={"size": "1M"})


def deletion_stays_within_limits(directory):
    """The second volume is in the trash already, as after an interrupted deletion."""
    own, old, inner = (f"{directory.name}-{kind}" for kind in ("own", "old", "inner"))
    works(ONE, "Create", Name=inner)
    (VOLUMES / inner / "a/b/limited").mkdir(parents=True)
    NODES[2].ctl("limits", f"/volumes/{inner}/a/b/limited", "--inodes", 8)
    make_deep(VOLUMES / inner / "a/b/limited", 4, "/")
    for name in own, old:
        works(ONE, "Create", Name=name, Opts={"size": "4K"})
        make_deep(VOLUMES / name, 4, "/" * 1024)
    (VOLUMES / f"{old}-entry").mkdir()
    (VOLUMES / old).rename(VOLUMES / f"{old}-entry/volume")
    (VOLUMES / f"{old}-entry").rename(TRASH / f"{old}@0")
    for name in own, inner:
        works(ONE, "Remove", Name=name)
        let_a_day_pass(*entries_of(name))


# --- Removed volumes -----------------------------------------------------------


def a_removed_volume_comes_back_whole(directory):
    name, content = directory.name, os.urandom(1_100_000)
    works(ONE, "Create", Name=name, Opts={"uid": str(NOBODY), "mode": "0777"})
    (VOLUMES / name / "data").write_bytes(content)
    works(ONE, "Remove", Name=name)
    [entry] = entries_of(name)
    as_nobody(lambda: expect(error_of(os.stat, entry / "volume/data"), "EACCES"))
    os.utime(entry, (0, 0))
    entry = entry.rename(REMOVED / f"{name}@1970-01-01T00:00:00Z@0")
    works(TWO, "Create", Name=name)
    works(TWO, "Remove", Name=name)
    let_a_day_pass(next(other for other in entries_of(name) if other != entry))
    run("mv", "-T", entry / "volume", VOLUMES / name)
    works(TWO, "Mount", Name=name, ID="a")
    expect((VOLUMES / name / "data").read_bytes() == content, True)
    expect(rights_of(VOLUMES / name), (NOBODY, 0, 0o777))
    works(TWO, "Unmount", Name=name, ID="a")
    expect(entry.exists(), False)


def deletion_takes_any_depth_and_follows_no_link(directory):
    name = directory.name
    (NODES[2] / directory / "precious").write_text("kept")
    works(ONE, "Create", Name=name)
    make_deep(VOLUMES / name, 300 if LONG else 30, NODES[0] / directory)
    works(ONE, "Remove", Name=name)
    works(TWO, "Create", Name=name)
    let_a_day_pass(*entries_of(name))
    expect(os.listdir(VOLUMES / name), [])
    expect((NODES[2] / directory / "precious").read_text(), "kept")


def a_crowded_tree_loses_only_its_oldest_removed_volume(directory):
    def remove_three(fill):
        run("rm", "-rf", *entries_of("*"))
        for name in names:
            works(ONE, "Create", Name=name)
            fill(VOLUMES / name)
            works(ONE, "Remove", Name=name)

    def crowd(option, used, default):
        NODES[2].ctl("limits", option, used * 100 // 95)
        try:
            sweep(ONE)
            sweep(TWO)
            wait_for("the oldest is gone", lambda: not entries_of(names[0]))
            trash_is_emptied()
        finally:
            NODES[2].ctl("limits", option, default)
        expect([len(entries_of(name)) for name in names], [0, 1, 1])

    names = [f"{directory.name}-{letter}" for letter in "bca"]
    remove_three(lambda volume: (volume / "data").write_bytes(b"x" * 500_000))
    tree = os.statvfs(VOLUMES)
    crowd("--bytes", (tree.f_blocks - tree.f_bfree) * tree.f_frsize, "8G")
    remove_three(lambda volume: [(volume / str(number)).mkdir() for number in range(20)])
    tree = os.statvfs(VOLUMES)
    crowd("--inodes", tree.f_files - tree.f_ffree, 1 << 20)
    expect(logged(f"deleting the removed volume {names[0]}@"), 2)


def the_removal_of_a_volume_that_fills_the_tree_makes_room(directory):
    name = directory.name
    works(ONE, "Create", Name=name)
    (VOLUMES / name / "log").write_bytes(b"x" * 3_000_000)
    NODES[2].ctl("limits", "--bytes", "2M")
    try:
        works(ONE, "Remove", Name=name)
        wait_for("it is deleted", lambda: not entries_of(name))
        trash_is_emptied()
        (NODES[2] / directory / "new").write_text("fits")
    finally:
        NODES[2].ctl("limits", "--bytes", "8G")


# --- What leads out of the tree ------------------------------------------------


def a_link_is_no_volume(directory):
    name = directory.name
    (VOLUMES / name).symlink_to(NODES[0] / directory)
    for call in "Get", "Path", "Create", "Mount", "Remove":
        refuses("not a volume", ONE, call, Name=name)
    expect([volume for volume in ask(ONE, "List")["Volumes"] if volume["Name"] == name], [])
    wait_for("the refused Mount has left no use", lambda: not uses_of(name))


def a_volume_with_a_mount_on_it_is_refused(directory):
    name = directory.name
    works(ONE, "Create", Name=name)
    run("mount", "-t", "tmpfs", "tmpfs", NODES[0] / "volumes" / name)
    try:
        works(ONE, "Get", Name=name)
        refuses("not a volume", ONE, "Mount", Name=name)
    finally:
        run("umount", NODES[0] / "volumes" / name)


def directories_that_others_can_change_are_refused(directory):
    name = directory.name
    works(ONE, "Create", Name=name)
    for path in NODES[2].mount, VOLUMES:
        for owner, mode in (NOBODY, 0o755), (0, 0o775), (0, 0o757):
            os.chown(path, owner, 0)
            os.chmod(path, mode)
            refuses("only root can change", ONE, "Mount", Name=name)
        os.chmod(path, 0o755)
    os.chmod(NODES[2].mount, 0o1777)
    works(ONE, "Create", Name=name)
    os.chmod(NODES[2].mount, 0o755)


@contextmanager
def plugin_in(directory):
    """Yield the socket of a plugin on n3 that has this directory as its mount point."""
    state = CLUSTER / "p3"
    pid = fork(os.execv, BUILD / "raftfs-volumes", [
        "raftfs-volumes", "--socket", f"{state}.sock", "--state", state, NODES[2] / directory])
    try:
        wait_for("it listens", lambda: not error_of(lambda: connect(f"{state}.sock").close()))
        yield f"{state}.sock"
    finally:
        os.kill(pid, signal.SIGTERM)
        join("the plugin", pid)


def a_size_within_other_limits_is_refused(directory):
    NODES[2].ctl("limits", f"/{directory}", "--bytes", "1M")
    with plugin_in(directory) as plugin:
        refuses("do not nest", plugin, "Create", Name="a", Opts={"size": "64K"})
        expect(ask(plugin, "List"), {"Volumes": []})


def a_link_in_the_place_of_the_volumes_is_refused(directory):
    (NODES[2] / directory / "volumes").symlink_to(CLUSTER / "p1")
    with plugin_in(directory) as plugin:
        refuses("symbolic links", plugin, "Create", Name="a")
    expect(sorted(os.listdir(CLUSTER / "p1")), ["ages", "names", "uses"])


# --- Bad requests --------------------------------------------------------------


def bad_requests_get_an_error(directory):
    chunked = header("Create", 0).replace(b"Content-Length: 0", b"Transfer-Encoding: chunked")
    for request, status in [
            (encode("Create", Name=f"../{directory.name}/out"), 400),
            (encode("Remove", Name=".plugin"), 400),
            (encode("Create", Name="a", Opts={"size": "big"}), 400),
            (header("Create", 3) + b"\xff{[", 400),
            (header("Create", 60000) + b"[" * 60000, 400),
            (header("Create", 1 << 40), 413),
            (chunked + b"10001\r\n" + b" " * 0x10001 + b"\r\n0\r\n\r\n", 413),
            (header("Create", "many"), 400),
            (header("Resize", 0), 404),
            (header("List", 0, "GET"), 405),
            (b"POST /VolumeDriver.List HTTP/1.1\r\nX: " + b"x" * 40000 + b"\r\n\r\n", 431)]:
        expect((request[:60], receive(send(ONE, request))[0]), (request[:60], status))
    expect(os.listdir(NODES[2] / directory), [])


def unfinished_requests_delay_nobody(_):
    idle = [send(ONE, encode("List")[:size]) for size in range(len(encode("List")))]
    works(ONE, "List")
    for connection in idle:
        if LONG:
            expect(connection.recv(1), b"")
        connection.close()


def only_root_is_served(_):
    as_nobody(lambda: expect(error_of(connect, ONE), "EACCES"))
    os.chmod(ONE, 0o666)
    as_nobody(lambda: expect(receive(send(ONE, header("List", 0)))[0], 403))
    os.chmod(ONE, 0o600)


# --- Starts and stops ----------------------------------------------------------


class Systemd:
    """Stands in for the socket unit and the descriptor store of a plugin on n3."""

    def __init__(self, name):
        self.state, self.path = CLUSTER / name, CLUSTER / f"{name}.sock"
        self.listener = socket.create_server(str(self.path), family=socket.AF_UNIX)
        self.messages = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.messages.bind(f"{self.state}.notify")
        self.stored = {}

    def execute(self):
        passed = {"raftfs-volumes.socket": self.listener.fileno(), **self.stored}
        os.environ.update(LISTEN_FDS=str(len(passed)), LISTEN_FDNAMES=":".join(passed),
                          LISTEN_PID=str(os.getpid()), NOTIFY_SOCKET=self.messages.getsockname())
        copies = [fcntl.fcntl(fd, fcntl.F_DUPFD_CLOEXEC, 100) for fd in passed.values()]
        for number, fd in enumerate(copies, 3):
            os.dup2(fd, number)
        os.execv(BUILD / "raftfs-volumes", [
            "raftfs-volumes", "--state", self.state, "--socket", "/dev/null/unused",
            NODES[2].mount])

    @contextmanager
    def plugin(self, ending=signal.SIGTERM):
        pid = fork(self.execute)
        try:
            yield
        finally:
            os.kill(pid, ending)
            code = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
        expect(code, 0 if ending == signal.SIGTERM else -ending)

    def names(self):
        """Obey the messages so far, and return the names in the store."""
        while select.select([self.messages], [], [], 0)[0]:
            text, fds, _, _ = socket.recv_fds(self.messages, 4096, 1)
            fields = dict(line.split("=") for line in text.decode().splitlines())
            if "FDSTORE" in fields:
                expect(stat.S_ISSOCK(os.fstat(fds[0]).st_mode), True)  # not of the mount
                os.set_inheritable(fds[0], False)
                self.stored[fields["FDNAME"]] = fds[0]
            elif fields.get("FDNAME") in self.stored:
                os.close(self.stored.pop(fields["FDNAME"]))
        return set(self.stored)


def a_socket_of_systemd_outlives_the_plugin(_):
    systemd = Systemd("p5")
    for _ in range(2):
        waiting = send(systemd.path, encode("List"))
        with systemd.plugin():
            expect(list(answer_of(waiting)), ["Volumes"])


def a_use_protects_its_volume_while_systemd_restarts_the_plugin(directory):
    name = directory.name
    systemd = Systemd("p6")
    works(ONE, "Create", Name=name)
    with systemd.plugin():
        works(systemd.path, "Mount", Name=name, ID="a")
    for ending in signal.SIGKILL, signal.SIGTERM:
        old_names, old_files = systemd.names(), uses_of(name)
        expect((len(old_names), len(old_files)), (1, 1))
        refuses("in use on", TWO, "Remove", Name=name)
        with systemd.plugin(ending):
            wait_for("the old handle is dropped", lambda: not systemd.names() & old_names)
            expect(len(systemd.names()), 1)
            wait_for("its file is gone", lambda: old_files[0] not in uses_of(name))
    old_names = systemd.names()
    with systemd.plugin():
        wait_for("the old handle is dropped", lambda: not systemd.names() & old_names)
        works(systemd.path, "Unmount", Name=name, ID="a")
        expect(systemd.names(), set())
    wait_for("the use has ended", lambda: not uses_of(name))


def a_wrong_start_says_why(_):
    other = ["--socket", CLUSTER / "p4.sock", "--state", CLUSTER / "p4"]
    (CLUSTER / "empty.conf").write_text("id = n1\n")
    for words, code, text in [
            (["mnt"], 2, "absolute path"),
            (["--directory", "a/b", "/mnt"], 2, "single name"),
            (["--config", CLUSTER / "empty.conf"], 2, "no mount point"),
            (["--wait", "91", "/mnt"], 2, "0 to 90"),
            (["--wait", "2m", "/mnt"], 2, "0 to 90"),
            (["--state", CLUSTER / "down/state", CLUSTER / "down"], 2, "is in the tree"),
            (["--state", NODES[1] / "state", NODES[0].mount], 2, "is in the tree"),
            (["--socket", NODES[1] / "a/b.sock", NODES[0].mount], 2, "is in the tree"),
            (["--socket", "", NODES[0].mount], 1, "No such file"),
            (["--socket", ONE, NODES[0].mount], 1, "Address already in use"),
            (["--state", CLUSTER / "p1", NODES[0].mount], 1, "another raftfs-volumes")]:
        done = attempt(BUILD / "raftfs-volumes", *other, *words)
        expect((words, done.returncode, text in done.stderr), (words, code, True))
    works(ONE, "List")


play_all([
    a_volume_is_one_directory_on_all_nodes,
    a_crowded_tree_loses_only_its_oldest_removed_volume,
    the_removal_of_a_volume_that_fills_the_tree_makes_room,
    a_removed_volume_comes_back_whole,
    deletion_takes_any_depth_and_follows_no_link,
    deletion_stays_within_limits,
    a_volume_has_its_size_and_its_share_of_inodes,
    a_volume_keeps_its_time_of_creation,
    options_set_owner_and_mode_once,
    of_two_different_creations_one_wins_whole,
    a_volume_in_use_is_not_removed,
    mount_and_remove_never_both_succeed,
    a_mount_cancels_a_removal_that_has_seen_no_use,
    a_use_ends_with_its_volume,
    a_mount_whose_caller_has_gone_leaves_no_use,
    a_plugin_learns_the_names_of_other_nodes,
    a_removed_file_of_a_use_comes_back,
    a_full_tree_is_explained,
    many_uses_begin_at_once,
    an_ended_use_is_not_registered_again,
    a_link_is_no_volume,
    a_volume_with_a_mount_on_it_is_refused,
    directories_that_others_can_change_are_refused,
    a_size_within_other_limits_is_refused,
    a_link_in_the_place_of_the_volumes_is_refused,
    bad_requests_get_an_error,
    unfinished_requests_delay_nobody,
    only_root_is_served,
    a_socket_of_systemd_outlives_the_plugin,
    a_use_protects_its_volume_while_systemd_restarts_the_plugin,
    a_wrong_start_says_why,
])
