# SPDX-License-Identifier: Apache-2.0
"""The cases of inotify.sh. Arguments: HERE THERE GUARD.

Each case gets a new directory: HERE it is watched, and THERE it is changed.
GUARD is the process id of the guard of HERE. ONLY=NAME runs one case.
"""
import ctypes
import os
import select
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
from contextlib import contextmanager
from pathlib import Path

from takeover_client import PATIENCE_SECONDS, expect, wait_for

HERE, THERE, GUARD = Path(sys.argv[1]), Path(sys.argv[2]), sys.argv[3]
LIBC = ctypes.CDLL(None)
KINDS = {0x2: "MODIFY", 0x4: "ATTRIB", 0x8: "CLOSE_WRITE", 0x40: "MOVED_FROM", 0x80: "MOVED_TO",
         0x100: "CREATE", 0x200: "DELETE", 0x400: "DELETE_SELF", 0x800: "MOVE_SELF"}
IN_ISDIR, AT_FDCWD, RENAME_EXCHANGE = 0x40000000, -100, 2
ROUND = ("CREATE f", "MODIFY f", "CLOSE_WRITE f", "MODIFY f", "CLOSE_WRITE f",
         "CREATE new", "MODIFY new", "CLOSE_WRITE new", "MOVED_FROM new", "MOVED_TO f", "DELETE f")


class Watch:
    def __init__(self, *paths):
        self.fd, self.unread = LIBC.inotify_init1(os.O_CLOEXEC), b""
        for path in paths:
            expect("watch", LIBC.inotify_add_watch(self.fd, bytes(path), sum(KINDS)) > 0, True)

    def next(self):
        if not self.unread:
            if not select.select([self.fd], [], [], 3 * PATIENCE_SECONDS)[0]:
                return "nothing"
            self.unread = os.read(self.fd, 65536)
        _, mask, _, size = struct.unpack_from("iIII", self.unread)
        name, self.unread = self.unread[16:16 + size].rstrip(b"\0"), self.unread[16 + size:]
        slash = "/" if name and mask & IN_ISDIR else ""
        return f"{KINDS.get(mask & ~IN_ISDIR)} {name.decode()}{slash}".strip()

    def sees(self, *events):
        for number, event in enumerate(events):
            expect(f"event {number}", self.next(), event)


def run(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout


def child_of(parent, name):
    return int(run("pgrep", "--newest", "--parent", str(parent), "--exact", name))


def mimic():
    return child_of(child_of(GUARD, "raftfs"), "raftfs-inotify")


@contextmanager
def lagging(here):
    """The events are raised only when all changes of the block are applied."""
    pid = mimic()
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
        here.exists()
    finally:
        os.kill(pid, signal.SIGCONT)


def make_round(there):
    (there / "f").write_text("created")
    with open(there / "f", "r+") as file:
        file.write("changed")
    (there / "new").write_text("replaced")
    (there / "new").rename(there / "f")
    (there / "f").unlink()


def each_kind_is_seen(here, there):
    watch = Watch(here)
    (there / "d").mkdir()
    watch.sees("CREATE d/")
    (there / "s").symlink_to("/nowhere")
    os.lchown(there / "s", 1, 1)
    watch.sees("CREATE s", "ATTRIB s")
    LIBC.renameat2(AT_FDCWD, bytes(there / "s"), AT_FDCWD, bytes(there / "d"), RENAME_EXCHANGE)
    watch.sees("MOVED_FROM s", "MOVED_TO d", "MOVED_FROM d/", "MOVED_TO s/")
    (there / "d").rename(there / "s/gone")
    watch.sees("MOVED_FROM d")
    shutil.rmtree(there / "s")
    there.chmod(0o700)
    watch.sees("DELETE s/", "ATTRIB")


def each_change_is_seen_once(here, there):
    watch = Watch(here)
    for top in there, here, there:
        for _ in range(10):
            make_round(top)
        watch.sees(*ROUND * 10)
    (here / "f").write_text("x")
    run(os.environ["RAFTFSCTL"], HERE, "rm", f"/{here.name}/f")
    watch.sees(*ROUND[:3], "DELETE f")


def a_watched_file_ends_with_its_last_name(here, there):
    (here / "f").touch()
    (here / "new").touch()
    watch = Watch(here / "f")
    with lagging(here):
        with open(there / "f", "a") as file:
            file.write("x")
        (there / "f").rename(there / "g")
        (there / "new").rename(there / "g")
    watch.sees("MODIFY", "CLOSE_WRITE", "MOVE_SELF", "ATTRIB", "DELETE_SELF")


def a_program_is_not_opened_for_writing(here, there):
    (here / "f").touch(0o755)
    watch = Watch(here)
    with open(there / "f", "a") as file:
        file.write("x")
    (there / "f").unlink()
    watch.sees("MODIFY f", "DELETE f")


def changes_in_a_removed_folder_are_seen(here, there):
    (here / "a/b").mkdir(parents=True)
    watch = Watch(here / "a/b")
    with lagging(here):
        make_round(there / "a/b")
        (there / "a/d").mkdir()
        (there / "a/d").rename(there / "a/b/d")
        shutil.rmtree(there / "a")
    watch.sees(*ROUND, "MOVED_TO d/", "DELETE d/", "DELETE_SELF")


def changes_in_a_purged_folder_are_seen(here, there):
    (here / "a/b").mkdir(parents=True)
    top = os.open(here / "a", os.O_PATH)  # this does not keep the inode
    watch = Watch(here / "a/b")
    with lagging(here):
        make_round(there / "a/b")
        shutil.rmtree(there / "a")
        wait_for("the inodes are purged", lambda: not os.path.exists(top), 3 * PATIENCE_SECONDS)
    watch.sees(*ROUND, "DELETE_SELF")


def changes_in_a_replaced_folder_are_seen(here, there):
    (here / "sub").mkdir()
    watch = Watch(here / "sub")
    with lagging(here), tempfile.TemporaryDirectory() as source:
        make_round(there / "sub")
        Path(source, "sub").mkdir()
        run(os.environ["RAFTFSCTL"], THERE, "apply", source, f"/{there.name}")
    watch.sees(*ROUND)


def a_new_folder_is_not_disturbed_by_events_of_the_old_one(here, there):
    (here / "a").mkdir()
    (here / "a/f").touch()
    watch = Watch(here / "a/f")
    with lagging(here):
        (there / "a/f").chmod(0o600)
        shutil.rmtree(there / "a")
        (there / "a").mkdir()
        os.chdir(here / "a")
    watch.sees("ATTRIB")
    expect("getcwd", Path.cwd(), here.resolve() / "a")
    os.chdir("/")


def an_applied_folder_is_seen_and_the_old_one_stays_readable(here, there):
    (here / "sub").mkdir()
    (here / "sub/f").write_text("old")
    old = os.open(here / "sub", os.O_RDONLY)
    watch = Watch(here)
    with tempfile.TemporaryDirectory() as source:
        Path(source, "f").write_text("new")
        run(os.environ["RAFTFSCTL"], THERE, "apply", source, f"/{there.name}")
    expect("events", {watch.next() for _ in range(6)},
           {"ATTRIB sub/", "DELETE sub/", *ROUND[:3], "ATTRIB"})
    expect("old names", os.listdir(old), ["f"])
    os.close(old)


def others_never_see_the_past(here, there):
    watch = Watch(here)
    with lagging(here):
        for _ in range(30):
            make_round(there)
        (there / "f").write_text("today")
    for event in ROUND * 30:
        expect("content", (here / "f").read_text(), "today")
        expect("the old name exists", (here / "new").exists(), False)
        watch.sees(event)


def a_mount_inside_the_tree_stays_untouched(here, there):
    (here / "old").mkdir()
    (here / "old/f").touch()
    watch = Watch(here, here / "old")
    mounts = []
    try:
        with lagging(here):
            (there / "first").mkdir()
            (there / "new").mkdir()
            (there / "old/f").unlink()
            (there / "last").mkdir()
            for place in here / "new", here / "old":
                run("mount", "-t", "tmpfs", "none", place)
                mounts.append(place)
                (place / "f").touch()
        watch.sees("CREATE first/", "CREATE last/")
        expect("files", [(place / "f").exists() for place in mounts], [True, True])
    finally:
        subprocess.run(["umount", *mounts])


def a_takeover_misses_and_changes_nothing(here, there):
    watch = Watch(here)
    names = [str(number) for number in range(150)]
    with lagging(here):
        for name in names:
            (there / name).mkdir()
            (there / name).rmdir()
            (there / name).mkdir()
        (there / "last").mkdir()
    seen = []
    while (event := watch.next()) not in ("CREATE last/", "nothing"):
        if seen[-1:] != [event]:  # the one that was under way may come twice
            seen.append(event)
            if len(seen) % 100 == 1:
                here.exists()  # this waits for the last takeover
                os.kill(child_of(GUARD, "raftfs"), signal.SIGKILL)
    expect("events", seen, [f"{kind} {name}/" for name in names
                            for kind in ("CREATE", "DELETE", "CREATE")])
    expect("names", sorted(os.listdir(there)), sorted(names + ["last"]))


@contextmanager
def running(*command):
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True) as process:
        try:
            yield (line.strip() for line in process.stdout)
        finally:
            process.kill()


def inotifywait_sees_a_thousand_rounds(here, there):
    with running("inotifywait", "--monitor", "--event", "create,modify,close_write,move,delete",
                 "--format", "%e %f", here) as lines:
        wait_for("it watches", lambda: next(lines) == "Watches established.")
        for _ in range(1000):
            make_round(there)
        for event in ROUND * 1000:
            expect("line", next(lines).replace(",CLOSE", ""), event)


def tail_follows_a_thousand_files(here, there):
    with running("tail", "-F", "--sleep-interval=0.001", here / "f") as lines:
        for number in range(1000):
            (there / "new").write_text(f"{number}\n")
            (there / "new").rename(there / "f")
            expect("line", next(line for line in lines if line.isdigit()), str(number))


CASES = [each_kind_is_seen, each_change_is_seen_once, a_watched_file_ends_with_its_last_name,
         a_program_is_not_opened_for_writing, changes_in_a_removed_folder_are_seen,
         changes_in_a_replaced_folder_are_seen,
         a_new_folder_is_not_disturbed_by_events_of_the_old_one,
         an_applied_folder_is_seen_and_the_old_one_stays_readable,
         others_never_see_the_past, a_mount_inside_the_tree_stays_untouched,
         a_takeover_misses_and_changes_nothing]
if os.environ.get("LONG"):
    CASES += [changes_in_a_purged_folder_are_seen,
              inotifywait_sees_a_thousand_rounds, tail_follows_a_thousand_files]
for case in CASES:
    if os.environ.get("ONLY", case.__name__) == case.__name__:
        print(case.__name__, flush=True)
        (HERE / case.__name__).mkdir()
        case(HERE / case.__name__, THERE / case.__name__)
