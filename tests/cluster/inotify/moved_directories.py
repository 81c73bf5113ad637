# SPDX-License-Identifier: Apache-2.0
"""The cases of moved_directories.sh. After the arguments of inotify_client.py comes a mount with
`--inotify off`, and its guard."""
import os
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from threading import Event, Timer

from inotify_client import (Watch, child_of, daemon, error_of, exchange, injector, lagging, run,
                            run_cases, stopped)
from takeover_client import expect, wait_for

UNWATCHED, UNWATCHED_GUARD = Path(sys.argv[4]), int(sys.argv[5])


def shell(script, top):
    subprocess.run(["sh", "-ec", script], cwd=top, check=True)


def path_of(fd):
    """Return what getcwd(3) says in this directory, without looking a name up."""
    os.fchdir(fd)
    try:
        return Path.cwd()
    except FileNotFoundError:
        return None
    finally:
        os.chdir("/")


def expect_paths(here, there, script, moves, used=()):
    """`moves` maps the old paths to the new ones. The paths in `used` are looked up after the
    script, before the injectors can run."""
    top = there / Path(tempfile.mkdtemp(dir=there)).name
    views = (here / top.name).resolve(), (UNWATCHED / here.name / top.name).resolve()
    for path in "a/sub", "b/sub":
        (top / path).mkdir(parents=True)
    held = {(view, old): os.open(view / old, os.O_PATH) for view in views for old in moves}
    with lagging(here), stopped(child_of(daemon(UNWATCHED_GUARD), "raftfs-inotify")):
        script(top) if callable(script) else shell(script, top)
        for view in views:
            for path in used:
                (view / path).exists()
    for (view, old), fd in held.items():
        wait_for(f"after `{script}`, {view / old} is {moves[old]}",
                 lambda: path_of(fd) == (moves[old] and view / moves[old]))
        os.close(fd)


def a_working_directory_follows_a_move(here, there):
    expect_paths(here, there, "mv a b/c", {"a": "b/c", "a/sub": "b/c/sub"})
    expect_paths(here, there, "mkdir -p p/q; mv a c; mv c p/q", {"a/sub": "p/q/c/sub"})


def it_follows_after_its_old_name_was_used(here, there):
    expect_paths(here, there, "mv a old; mv b a", {"a/sub": "old/sub", "b/sub": "a/sub"}, ["a/sub"])
    expect_paths(here, there, "mv a c", {"a": "c"}, ["a"])


def both_sides_of_an_exchange_follow(here, there):
    moves = {"a/sub": "b/sub", "b/sub": "a/sub"}
    expect_paths(here, there, lambda top: exchange(top / "a", top / "b"), moves)
    expect_paths(here, there, "mv a c; mv b a; mv c b", moves)


def a_parent_follows_into_its_child(here, there):
    """The move of b keeps the daemon waiting for the injector, so it finds the others together."""
    expect_paths(here, there, "mv b e; sleep 1; mv a/sub c; mv a c; mv c d",
                 {"b": "e", "a": "d/a", "a/sub": "d"})


def a_removed_directory_has_no_path(here, there):
    expect_paths(here, there, "rm -r a; mv b a", {"a/sub": None, "b/sub": "a/sub"}, ["a/sub"])


def a_directory_that_apply_has_replaced_has_no_path(here, there):
    def apply(top):
        with tempfile.TemporaryDirectory() as source:
            for name in "other", "a/sub":  # the first apply removes the old directories
                Path(source, name).mkdir(parents=True)
                run(os.environ["RAFTFSCTL"], there.parent, "apply", source,
                    f"/{there.name}/{top.name}")

    expect_paths(here, there, apply, {"a": None, "a/sub": None, "b/sub": None}, ["a/sub"])


def a_new_watch_still_hears_the_rename(here, there):
    (here / "a").mkdir()
    fd, watch = os.open(here / "a", os.O_PATH), Watch(here)
    (there / "a").rename(there / "b")
    expect("events", watch.rest(there), ["MOVED_FROM a/", "MOVED_TO b/"])
    expect("the path", path_of(fd), here.resolve() / "b")
    os.close(fd)


def a_new_watch_hears_earlier_changes_first(here, there):
    for name in "a", "b":
        (here / name).mkdir()
    watch = Watch(here)
    (there / "b").rmdir()
    (there / "a").rename(there / "b")
    expect("events", watch.rest(there), ["DELETE b/", "MOVED_FROM a/", "MOVED_TO b/"])


@contextmanager
def sorting_mail(top):
    """These renames keep the kernel's one lock for moves between directories."""
    def sort():
        while not is_over.is_set():
            (top / "new/mail").rename(top / "cur/mail")
            (top / "cur/mail").rename(top / "new/mail")

    is_over = Event()
    shell("mkdir new cur; touch new/mail", top)
    with ThreadPoolExecutor(1) as pool:
        sorter = pool.submit(sort)
        try:
            yield
        finally:
            is_over.set()
    sorter.result()


def use_moved_directories(here, there, rounds=10):
    """Every other directory is held open, so the kernel cannot just drop its old entry."""
    uses = {"rename": lambda job: job.rename(job.parent.parent / "done" / job.name),
            "stat": Path.stat, "list": os.listdir, "read": lambda job: (job / "f").read_text(),
            "create": lambda job: (job / "g").touch(), "unlink": lambda job: (job / "f").unlink()}
    top = Path(tempfile.mkdtemp(dir=there)).name
    shell("mkdir staging live done", there / top)
    for name, use in uses.items():
        for i in range(rounds):
            job = f"{name}{i}"
            (here / top / "staging/draft").mkdir()
            (here / top / "staging/draft/f").touch()
            fd = os.open(here / top / ("staging/draft" if i % 2 else "."), os.O_PATH)
            (there / top / "staging/draft").rename(there / top / "staging" / job)
            (there / top / "staging" / job).rename(there / top / "live" / job)
            expect(f"the error for {job}", error_of(use, here / top / "live" / job), "none")
            os.close(fd)


def a_moved_directory_can_be_used_at_once(here, there):
    use_moved_directories(here, there)
    with sorting_mail(here):
        use_moved_directories(here, there)


def so_it_can_without_events(here, there):
    use_moved_directories(UNWATCHED / here.name, there, rounds=2)


def move_on_before_the_replay(here, there):
    with ExitStack() as delay:
        delay.enter_context(stopped(injector()))
        (there / "staging/x").rename(there / "live/x")
        Timer(0.2, delay.close).start()
        (here / "live/x").rename(here / "done/x")


def a_call_waits_for_a_late_replay(here, there):
    shell("mkdir -p staging/x live done", here)
    move_on_before_the_replay(here, there)


def so_it_does_after_a_takeover(here, there):
    """Only the earlier daemon has seen the directory."""
    shell("mkdir -p staging/x live done", here)
    held, before = os.open(here / "staging/x", os.O_PATH), daemon()
    os.kill(before, signal.SIGKILL)
    here.stat()
    expect("a new daemon serves", daemon() != before, True)
    move_on_before_the_replay(here, there)
    os.close(held)


def mkdir_finds_it_before_the_replay(here, there):
    shell("mkdir -p staging/x live", here)
    with lagging(here):
        (there / "staging/x").rename(there / "live/x")
        expect("mkdir", error_of(os.mkdir, here / "live/x"), "EEXIST")


def a_path_that_is_too_long_holds_up_no_other_change(here, there):
    """The journal has no such path, so the renames raise no events."""
    (here / "a").mkdir()
    deep, watch = os.open(there, os.O_PATH), Watch(here)
    held = os.open(here / "a", os.O_PATH)
    for name in ["x" * 255] * 17:
        os.mkdir(name, dir_fd=deep)
        parent, deep = deep, os.open(name, os.O_PATH, dir_fd=deep)
        os.close(parent)
    watch.rest(there)
    os.rename(there / "a", "a", dst_dir_fd=deep)
    watch.rest(there)
    os.rename("a", there / "b", src_dir_fd=deep)
    watch.rest(there)
    wait_for("it follows back", lambda: path_of(held) == here.resolve() / "b")
    os.close(held)
    os.close(deep)


def it_follows_after_a_takeover(here, there):
    def move(top):
        shell("mv a c", top)
        os.kill(daemon(), signal.SIGKILL)

    expect_paths(here, there, move, {"a/sub": "c/sub"})


run_cases([a_working_directory_follows_a_move, it_follows_after_its_old_name_was_used,
           both_sides_of_an_exchange_follow, a_parent_follows_into_its_child,
           a_removed_directory_has_no_path, a_new_watch_still_hears_the_rename,
           a_new_watch_hears_earlier_changes_first, a_moved_directory_can_be_used_at_once,
           so_it_can_without_events, a_call_waits_for_a_late_replay,
           mkdir_finds_it_before_the_replay,
           so_it_does_after_a_takeover,
           a_path_that_is_too_long_holds_up_no_other_change,
           it_follows_after_a_takeover], long=[a_directory_that_apply_has_replaced_has_no_path])
