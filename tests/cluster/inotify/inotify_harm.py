# SPDX-License-Identifier: Apache-2.0
"""The cases of inotify_harm.sh. After the arguments of inotify_client.py comes a mount with
`--inotify off`."""
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

from inotify_client import (Watch, approximations, daemon, exchange, injector, lagging, processes,
                            run, run_cases, running, stopped)
from takeover_client import expect

UNWATCHED = Path(sys.argv[4])
IS_LONG = bool(os.environ.get("LONG"))
ROUNDS = 500 if IS_LONG else 20


# --- Mounts in another namespace ---

class Container:
    """A private mount namespace. A volume is a tmpfs or a bound file that contains "private"."""

    def __init__(self, pid, file):
        self.pid, self.file = pid, file

    def inside(self, path):
        return Path(f"/proc/{self.pid}/root{path}")

    def mount(self, place):
        enter = ("nsenter", f"--mount=/proc/{self.pid}/ns/mnt", "mount", "--no-mtab")
        if place.is_dir():
            run(*enter, "-t", "tmpfs", "none", place)
            (self.inside(place) / "key").write_text("private")
        else:
            run(*enter, "--bind", self.file, place)

    def read(self, place):
        path = self.inside(place)
        try:
            return (path / "key" if path.is_dir() else path).read_text()
        except FileNotFoundError:
            return "absent"


@contextmanager
def container():
    with tempfile.NamedTemporaryFile("w") as file, running(
            "unshare", "--mount", "--propagation=private", "sh", "-c",
            "echo $$; exec sleep 300") as lines:
        print("private", end="", file=file, flush=True)
        yield Container(int(next(lines)), file.name)


def furnish(top):
    for name in "dir", "dir/sub", "other":
        (top / name).mkdir()
    for name in "file", "next":
        (top / name).write_text(name)


def shell(script, top):
    subprocess.run(["sh", "-ec", script], cwd=top, check=True)


def compare(here, there, script, before, after, wanted):
    """Run the script THERE, and mount a volume on `before` before it, or on `after` after it.
    When all events are raised, `after` must contain what is wanted, with and without them."""
    top = there / Path(tempfile.mkdtemp(dir=here)).name
    views = here / top.name, UNWATCHED / here.name / top.name
    furnish(views[0])
    watch = Watch(views[0], *views[0].rglob("*"))
    with container() as box:
        for view in views if before else ():
            box.mount(view / before)
        with lagging(views[0]):
            script(top) if callable(script) else shell(script, top)
            for view in () if before else views:
                box.mount(view / after)
        events = watch.rest(top)
        expect(f"{after} after `{script}` with and without {events}",
               [box.read(view / after) for view in views], [wanted, wanted])
    expect(f"`{script}` raises an event", events != [], True)
    expect("leaked files", list(top.rglob("key")), [])
    os.close(watch.fd)


def a_volume_outlives_the_events_of_earlier_changes(here, there):
    main = (("mkdir new", "new"),
            ("rm -r dir; mkdir -p dir/sub", "dir/sub"),
            ("mv dir new; mkdir dir", "dir"),
            ("mv -T dir other", "other"),
            ("rm file; echo >file", "file"),
            ("mv next file", "file"))
    more = (("mkdir -p new/deep", "new/deep"),
            ("rmdir other; mkdir other", "other"),
            ("mv dir new", "new/sub"),
            ("mv dir new; mv new dir", "dir"),
            ("mv dir/sub other; mv other dir", "dir/other/sub"),
            (lambda top: exchange(top / "dir", top / "other"), "other/sub"),
            ("rm file; mkdir file", "file"),
            ("echo >new", "new"),
            ("echo >>file; mv next file; echo >next", "file"),
            ("mv file new; mv new file", "file"),
            ("ln file new; rm file; ln new file", "file"))
    for script, place in main + more if IS_LONG else main:
        compare(here, there, script, None, place, "private")


def a_volume_follows_later_changes(here, there):
    """Without events, too, the next look-up detaches a volume whose place was deleted."""
    main = (("mv dir new", "dir/sub", "new/sub", "private"),
            ("ln file new; rm file; ln new file", "file", "file", "private"),
            ("rmdir other; mkdir other", "other", "other", "absent"))
    more = (("chmod 700 dir; echo >dir/hidden; rmdir dir/sub", "dir", "dir", "private"),
            ("echo >>file; chmod 600 file", "file", "file", "private"),
            ("mv dir new; mv new dir", "dir/sub", "dir/sub", "private"),
            ("mv file new; mv new file", "file", "file", "private"),
            ("mv -T other dir/sub; mkdir other", "dir", "dir", "private"),
            ("mv dir new; rmdir other; mv new dir", "dir", "dir", "private"),
            ("mv next file", "file", "file", "next"))
    for script, before, after, wanted in main + more if IS_LONG else main:
        compare(here, there, script, before, after, wanted)


def a_volume_outlives_a_parent_that_an_earlier_daemon_gave(here, there):
    furnish(here)
    watch = Watch(here)
    watch.rest(there)  # a crash can lose the events of a watch that is not found yet
    with container() as box:
        box.mount(here / "dir/sub")
        with lagging(here):
            shell("mv dir new; mv new/sub kept; rmdir new", there)
            os.kill(daemon(), signal.SIGKILL)
        expect("the rename is raised", "MOVED_TO new/" in watch.rest(there), True)
        expect("the volume", box.read(here / "kept"), "private")


def a_volume_outlives_a_takeover(here, there):
    """The next daemon raises the events, but it does not know which names the kernel has."""
    watch = Watch(here)
    with container() as box:
        with lagging(here):
            shell("mkdir first dir; echo >file", there)
            for name in "dir", "file":
                box.mount(here / name)
            os.kill(daemon(), signal.SIGKILL)
        watch.rest(there)
        expect("volumes", [box.read(here / "dir"), box.read(here / "file")], ["private"] * 2)


def a_volume_is_found_right_after_a_search_for_mounts(here, there):
    """Many processes make the daemon reuse the search for "seen". One container exists during that
    search, and the other does not. lagging() would take too long to find the injector."""
    watch, pid = Watch(here), injector()
    with processes(2000), ExitStack() as stack:
        box = stack.enter_context(container())
        for name in "old", "new":
            watch.rest(there)
            with lagging(here):
                (there / f"seen-{name}").symlink_to("nowhere")
                (here / f"seen-{name}").lstat()
            watch.sees(f"CREATE seen-{name}")
            with stopped(pid):
                os.mknod(there / name)
                box = stack.enter_context(container()) if name == "new" else box
                box.mount(here / name)
            watch.sees(f"ATTRIB {name}")
            expect("the volume", box.read(here / name), "private")


def a_harmful_event_becomes_attrib_and_is_counted(here, there):
    watch, before = Watch(here), approximations()
    with container() as box:
        with lagging(here):
            shell("mkdir unknown known; ln -s x seen; : >covered", there)
            expect("they exist", [(here / "known").exists(), (here / "seen").is_symlink()],
                   [True, True])
            box.mount(here / "covered")
        watch.sees("CREATE unknown/", "ATTRIB known/", "CREATE seen", "ATTRIB covered",
                   "CLOSE_WRITE covered")
    expect("approximations", approximations() - before, 2)


# --- Paths ---

def expect_place(path):
    expect("getcwd", Path.cwd(), path)
    expect("..", os.stat("..").st_ino, path.parent.stat().st_ino)
    expect("content", Path("file").read_text(), "x")


def a_working_directory_outlives_late_events(here, there):
    shell("mkdir p q", there)
    watch = Watch(here, here / "p", here / "q")
    for script, place in (("mkdir p/a; printf x >p/a/file", "p/a"),
                          ("mv p/a q/b; mv q/b q/c", "q/c"),
                          ("mv q/c p/c; mv p r", "r/c"),
                          ("mv r/c q; rmdir r; mkdir r; mv q r", "r/q/c")):
        with lagging(here):
            shell(script, there)
            os.chdir(here / place)
        watch.rest(there)
        expect_place(here / place)
    os.chdir("/")


def a_removed_working_directory_keeps_its_parent_and_gets_no_name(here, there):
    shell("mkdir -p p/d/x", there)
    os.chdir(here / "p/d")
    watch = Watch(here, here / "p", here / "p/d")
    with lagging(here):
        shell("mkdir p/other; mv p/d/x p/x; rmdir p/d; mkdir p/d", there)
        os.listdir(here / "p/d")
    expect("its events are raised", "MOVED_FROM x/" in watch.rest(there), True)
    expect("its last name", os.readlink("/proc/self/cwd"), f"{here.resolve()}/p/d (deleted)")
    expect("the parent", os.stat("..").st_ino, (there / "p").stat().st_ino)
    os.chdir("/")


def a_late_rename_gives_no_name_to_a_directory_that_was_removed_here(here, there):
    (there / "old").mkdir()
    os.chdir(here / "old")
    watch = Watch(here)
    with lagging(here):
        (there / "old").rename(there / "new")
        (here / "new").rmdir()
    expect("the rename is raised", "MOVED_TO new/" in watch.rest(there), True)
    expect("its last name", os.readlink("/proc/self/cwd"), f"{here.resolve()}/new (deleted)")
    os.chdir("/")


def paths_are_right_while_events_are_raised(here, there):
    shell("mkdir p q", there)
    watch = Watch(here, here / "p", here / "q")
    for name in map(str, range(ROUNDS)):
        (there / "p" / name).mkdir()
        os.chdir(here / "p" / name)
        (there / "p" / name / "file").write_text("x")
        expect_place(here / "p" / name)
        (there / "p" / name).rename(there / "q" / name)
        for _ in range(5):
            expect("content", (here / "q" / name / "file").read_text(), "x")
            expect_place(here / "q" / name)
    os.chdir("/")
    expect("there are events", len(watch.rest(there)) >= ROUNDS, True)


# --- Watchers that use what they watch ---

def deliver(there, names):
    for number, name in enumerate(names):
        if number % 2:
            (there / "in" / name).write_text(name)
        else:
            (there / name).write_text(name)
            (there / name).rename(there / "in" / name)
    (there / "in/end").symlink_to("nowhere")


def a_watcher_that_lists_and_reads_hears_of_each_file(here, there):
    (there / "in").mkdir()
    watch, heard, read = Watch(here / "in"), [], {"end"}
    names = [str(number) for number in range(1000 if IS_LONG else 100)]
    with ThreadPoolExecutor() as pool:
        writer = pool.submit(deliver, there, names)
        for event in watch.until("CREATE end"):
            if event.startswith(("CREATE", "MOVED_TO")):
                heard.append(event.split()[1])
            for name in set(os.listdir(here / "in")) - read:
                expect("content", (here / "in" / name).read_text() in ("", name), True)
                read.add(name)
        writer.result()
    expect("missed", sorted(set(names) - set(heard)), [])
    expect("names", heard, names)


def a_recursive_watcher_does_not_disturb_a_reader(here, there):
    source = Path(__file__).resolve().parent
    with running("inotifywait", "--monitor", "--recursive", "--quiet", "--outfile", os.devnull,
                 here):
        for _ in range(10):
            shutil.copytree(source, there / "new/a/b")
            run("diff", "-r", source, here / "new/a/b")
            (there / "new").rename(there / "live")
            run("diff", "-r", source, here / "live/a/b")
            shutil.rmtree(there / "live")
            expect("names", os.listdir(here), [])


# --- Sizes ---

def the_size_is_right_after_a_write_elsewhere(here, there):
    with open(there / "f", "wb", 0) as writer, open(here / "f", "rb", 0) as reader:
        watch = Watch(here, here / "f")
        for size in range(1, 5 * ROUNDS):
            writer.write(b"x")
            for _ in range(3):
                if size % 2:
                    expect("lseek", reader.seek(0, os.SEEK_END), size)
                else:
                    expect("fstat", os.fstat(reader.fileno()).st_size, size)
    expect("there are events", "MODIFY f" in watch.rest(there), True)


def the_size_is_right_after_a_truncation_elsewhere(here, there):
    """The reply to the injector, or to the other process, can make the kernel discard the one that
    lseek waits for."""
    poller = "import os, sys; f = open(sys.argv[1]); print(flush=True)\nwhile 1: os.stat(f.name)"
    with open(there / "f", "wb", 0) as writer, open(here / "f", "rb", 0) as reader, running(
            sys.executable, "-c", poller, here / "f") as lines:
        writer.write(bytes(10 * ROUNDS))
        next(lines)
        watch = Watch(here / "f")
        for size in reversed(range(10 * ROUNDS)):
            writer.truncate(size)
            expect("lseek", reader.seek(0, os.SEEK_END), size)
    watch.sees("MODIFY")


def the_size_is_right_after_a_write_here(here, there):
    with open(here / "f", "wb", 0) as writer, ThreadPoolExecutor() as pool:
        watch = Watch(here)
        changes = pool.submit(lambda: [os.utime(there / "f") for _ in range(5 * ROUNDS)])
        size = 0
        while not changes.done():
            expect("lseek", writer.seek(0, os.SEEK_END), size)
            size += writer.write(b"x")
            expect("fstat", os.fstat(writer.fileno()).st_size, size)
        changes.result()
    expect("content", (there / "f").read_bytes(), b"x" * size)
    expect("there are events", "ATTRIB f" in watch.rest(there), True)


run_cases([a_volume_outlives_the_events_of_earlier_changes, a_volume_follows_later_changes,
           a_harmful_event_becomes_attrib_and_is_counted, a_working_directory_outlives_late_events,
           a_removed_working_directory_keeps_its_parent_and_gets_no_name,
           a_late_rename_gives_no_name_to_a_directory_that_was_removed_here,
           paths_are_right_while_events_are_raised,
           a_watcher_that_lists_and_reads_hears_of_each_file,
           the_size_is_right_after_a_write_elsewhere, the_size_is_right_after_a_write_here,
           the_size_is_right_after_a_truncation_elsewhere, a_volume_outlives_a_takeover,
           a_volume_outlives_a_parent_that_an_earlier_daemon_gave],
          long=[a_recursive_watcher_does_not_disturb_a_reader,
                a_volume_is_found_right_after_a_search_for_mounts])
