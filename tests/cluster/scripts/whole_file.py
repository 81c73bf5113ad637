# SPDX-License-Identifier: Apache-2.0
"""The cases of whole_file.sh."""
import ctypes
import mmap
import os
import select
import stat
import struct
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager

from cases import (LIBC, NODES, Map, NotReached, checked, error_of, fork, frozen, join,
                   play_all, run)
from ioctls import PART_BYTES, create, draft, part, permit, replace, version
from takeover_client import expect, wait_for

N1, N2, N3 = NODES
USER, OTHER, GROUP, SECOND_GROUP = 60001, 60002, 60010, 60011
MIB = 1 << 20
IN_MODIFY, IN_CLOSE_WRITE, IN_CREATE = 0x2, 0x8, 0x100


@contextmanager
def opened(path, flags=os.O_RDONLY):
    fd = os.open(path, flags)
    try:
        yield fd
    finally:
        os.close(fd)


@contextmanager
def user(uid, groups=()):
    os.setgroups(groups)
    os.setegid(GROUP)
    os.seteuid(uid)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(0)
        os.setgroups([])


def store(fd, content, old_version=None):
    old_version = version(fd) if old_version is None else old_version
    draft(fd, content)
    replace(fd, old_version, len(content))


def make(directory, name, content=b"new", mode=0o666):
    with opened(N1.mount) as handle:
        permit(directory, draft(handle, content), mode)
        create(handle, name, len(content))


def rights_of(path):
    found = os.stat(path)
    return found.st_uid, found.st_gid, stat.S_IMODE(found.st_mode)


def held_bytes():
    line = 'raftfs_resource_used{resource="draft_bytes"} '
    return int(N1.ctl("metrics").partition(line)[2].split()[0])


# --- Content and conditions ----------------------------------------------------


def content_of_every_size_arrives(d):
    for size in 0, 1, PART_BYTES, PART_BYTES + 1, MIB:
        content = os.urandom(size)
        make(N1 / d, str(size), content)
        expect("the new file", (N2 / d / str(size)).read_bytes() == content, True)
        with opened(N1 / d / "0", os.O_WRONLY | os.O_APPEND) as fd:
            store(fd, content)
        expect("the old file", (N2 / d / "0").read_bytes() == content, True)


def every_change_cancels_a_replacement(d):
    for number, change in enumerate([lambda path: path.write_text("other"),
                                     lambda path: path.chmod(0o600),
                                     lambda path: path.rename(f"{path}.old"),
                                     lambda path: path.unlink()]):
        name = d / str(number)
        (N1 / name).write_text("old")
        with opened(N1 / name, os.O_RDWR) as fd:
            old_version = version(fd)
            change(N2 / name)
            expect(f"change {number}", error_of(store, fd, b"new", old_version), "ECANCELED")
    expect("creating it again", error_of(make, N1 / d, "0"), "EEXIST")
    expect("its content", (N1 / d / "0").read_text(), "other")


def bad_arguments_change_nothing(d):
    (N1 / d / "f").write_text("old")
    with opened(N1 / d / "f", os.O_RDWR) as fd:
        now = version(fd)
        expect("no draft", error_of(replace, fd, now, 0), "ENODATA")
        expect("a large part", error_of(part, fd, 0, b"", PART_BYTES + 1), "EINVAL")
        expect("a large draft", error_of(draft, fd, bytes(MIB + 1)), "EFBIG")
        expect("what is left of it", error_of(replace, fd, now, MIB), "ENODATA")
        draft(fd, b"new")
        expect("a gap", error_of(part, fd, 4, b"x"), "ENODATA")
        draft(fd, b"new")
        expect("a flag", error_of(replace, fd, now, 3, 1), "EINVAL")
        expect("another size", error_of(replace, fd, now, 2), "ENODATA")
        expect("version 0", error_of(store, fd, b"new", 0), "ECANCELED")
        expect("the version", version(fd), now)
    for name, error in (("", "EINVAL"), ("..", "EINVAL"), ("a/b", "EINVAL"),
                        ("x" * 256, "ENAMETOOLONG")):
        expect(f"the name {name!r}", error_of(make, N1 / d, name), error)
    expect("a reserved name", error_of(make, N1.mount, ".raftfs"), "EPERM")
    expect("the directory", os.listdir(N1 / d), ["f"])


def a_deferred_truncation_is_not_exposed(d):
    (N1 / d / "f").write_text("old")
    with opened(N1 / d / "f", os.O_RDWR) as fd:
        old_version = version(fd)
        draft(fd, b"update")
        with opened(N1 / d / "f", os.O_WRONLY | os.O_TRUNC) as shell:
            error = error_of(replace, fd, old_version, 6)
            if (N2 / d / "f").read_bytes() == b"":
                raise NotReached("the truncation was sent")
            os.write(shell, b"v")
    expect("the replacement", error, "EAGAIN")
    expect("the content", (N2 / d / "f").read_text(), "v")


# --- Rights --------------------------------------------------------------------


def replacing_needs_a_descriptor_for_writing(d):
    (N1 / d / "f").write_text("old")
    for name, flags in ("f", os.O_RDONLY), ("f", 3), (".", os.O_RDONLY):
        with opened(N1 / d / name, flags) as fd:
            expect(f"{name} with flags {flags}", error_of(store, fd, b"new"), "EBADF")


def a_read_only_bind_mount_permits_nothing(d):
    def try_below_bind_mount():
        new_namespace, private_tree, bind, read_only_remount = 0x20000, 0x44000, 0x1000, 0x21
        path = bytes(N1 / d)
        checked(LIBC.unshare(new_namespace))
        for source, target, flags in ((None, b"/", private_tree), (path, path, bind),
                                      (None, path, bind | read_only_remount)):
            checked(LIBC.mount(source, target, None, ctypes.c_ulong(flags), None))
        expect("creating", error_of(make, N1 / d, "f"), "EROFS")

    join("the child", fork(try_below_bind_mount))
    expect("the directory", os.listdir(N1 / d), [])


def the_kernel_decides_who_may_create(d):
    os.chown(N1 / d, 0, SECOND_GROUP)
    os.chmod(N1 / d, 0o731)
    with user(USER):
        expect("a stranger", error_of(make, N1 / d, "a"), "EACCES")
    with user(USER, [SECOND_GROUP]):
        make(N1 / d, "b", mode=0o6777)
    run("setfacl", "-m", f"user:{OTHER}:wx", N1 / d)
    with user(OTHER):
        make(N1 / d, "c")
    expect("the files", {name: rights_of(N2 / d / name) for name in os.listdir(N2 / d)},
           {"b": (USER, GROUP, 0o755), "c": (OTHER, GROUP, 0o644)})


def a_new_file_inherits_as_with_open(d):
    os.chown(N1 / d, 0, SECOND_GROUP)
    os.chmod(N1 / d, 0o2777)
    run("setfacl", "-m", f"default:user:{OTHER}:rw", N1 / d)
    with user(USER):
        make(N1 / d, "made")
        (N1 / d / "opened").write_text("new")
    for get in rights_of, lambda path: os.getxattr(path, "system.posix_acl_access"):
        expect("the rights", get(N2 / d / "made"), get(N2 / d / "opened"))


def only_root_keeps_setuid(d):
    (N1 / d / "f").write_text("old")
    for uid, mode in (0, 0o6777), (USER, 0o777), (USER, 0o666):
        os.chmod(N1 / d / "f", 0o6000 | mode)
        with user(uid), opened(N1 / d / "f", os.O_WRONLY) as fd:
            store(fd, b"new")
            expect(f"the rights after uid {uid}", rights_of(fd), (0, 0, mode))


def a_permit_serves_one_draft_and_user_once(d):
    with opened(N1 / d) as fd, opened(N1 / d) as second:
        token = draft(fd, b"a")
        draft(second, b"b")
        permit(N1 / d, token)
        expect("another handle", error_of(create, second, "f", 1), "EACCES")
        with user(USER):
            expect("another user", error_of(create, fd, "f", 1), "EACCES")
        expect("an old token", error_of(permit, N1 / d, token), "ENODATA")
        with user(USER):
            token = draft(fd, b"a")
        expect("another user's token", error_of(permit, N1 / d, token), "ENODATA")
        permit(N1 / d, draft(fd, b"a"))
        create(fd, "f", 1)
        expect("a second use", error_of(create, fd, "g", 1), "ENODATA")
    expect("the directory", os.listdir(N1 / d), ["f"])


def drafts_are_bounded_and_end_with_their_file(d):
    (N1 / d / "f").touch()
    with ExitStack() as files:
        with user(USER):
            errors = [error_of(draft, files.enter_context(opened(N1 / d / name)), bytes(MIB))
                      for name in ["f", "."] * 16]
        expect("the drafts of one user", errors, [None] * 31 + ["ENOBUFS"])
        make(N1 / d, "g", bytes(MIB))
    wait_for("they are freed", lambda: held_bytes() == 0)


# --- The kernel ----------------------------------------------------------------


def replace_below_map(path):
    with opened(path, os.O_RDWR) as fd, \
            Map(fd, 3 * 4096, mmap.PROT_READ, mmap.MAP_PRIVATE) as pages:
        for count in range(1, 40):
            content = bytes([count]) * (1 + count % 3 * 4096)
            store(fd, content)
            expect("the last byte in a map", pages.load(len(content) - 1), content[-1:])
            expect("the size", os.fstat(fd).st_size, len(content))


def the_caches_are_current_at_once(d):
    (N1 / d / "f").write_bytes(b"0")
    join("the user of the map", fork(replace_below_map, N1 / d / "f"))
    for _ in range(200):  # until the kernel may cache that it is absent
        os.path.exists(N1 / d / "g")
    make(N1 / d, "g")
    expect("the new file exists", os.path.exists(N1 / d / "g"), True)


def read_events(fd, events):
    while select.select([fd], [], [], 0)[0]:
        data = os.read(fd, 4096)
        while data:
            _, mask, _, size = struct.unpack_from("iIII", data)
            events.append((mask, data[16:16 + size].rstrip(b"\0").decode()))
            data = data[16 + size:]
    return events


def every_node_sees_a_write_and_a_close(d):
    (N1 / d / "f").write_text("old")
    watches = [(checked(LIBC.inotify_init()), []) for _ in NODES]
    for node, (fd, _) in zip(NODES, watches):
        expect(f"the file exists on {node}", (node / d / "f").exists(), True)
        checked(LIBC.inotify_add_watch(fd, bytes(node / d),
                                       IN_MODIFY | IN_CLOSE_WRITE | IN_CREATE))
    with opened(N1 / d / "f", os.O_WRONLY) as writer:
        make(N1 / d, "first")
        store(writer, b"new")
        make(N1 / d, "g")
        for node, (fd, events) in zip(NODES, watches):
            wait_for("the last event", lambda: (IN_CLOSE_WRITE, "g") in read_events(fd, events))
            expect(f"the events on {node}", events[events.index((IN_CREATE, "first")):][-5:],
                   [(IN_MODIFY, "f"), (IN_CLOSE_WRITE, "f"),
                    (IN_CREATE, "g"), (IN_MODIFY, "g"), (IN_CLOSE_WRITE, "g")])
            os.close(fd)


# --- Takeovers -----------------------------------------------------------------


def a_takeover_loses_drafts_but_no_rights(d):
    (N1 / d / "f").write_text("old")
    with opened(N1 / d / "f", os.O_WRONLY) as fd, opened(N1 / d / "f") as reader:
        old_version = version(fd)
        token = draft(fd, b"new")
        with N1.killed():
            pass
        expect("the permit", error_of(permit, N1 / d, token), "ENODATA")
        expect("the draft", error_of(replace, fd, old_version, 3), "ENODATA")
        expect("the reader", error_of(store, reader, b"new"), "EBADF")
        store(fd, b"new", old_version)


def a_call_in_flight_gets_its_true_result(d):
    """The leader receives the proposals only after the death of their daemon."""
    N2.lead()
    (N1 / d / "f").write_text("old")
    with opened(N1 / d / "f", os.O_WRONLY) as fd, opened(N1 / d) as handle, \
            ThreadPoolExecutor() as threads:
        old_version = version(fd)
        draft(fd, b"new")
        permit(N1 / d, draft(handle, b"new"))
        with ExitStack() as stall:
            stall.enter_context(frozen(N2.daemon()))
            calls = [threads.submit(error_of, replace, fd, old_version, 3),
                     threads.submit(error_of, create, handle, "g", 3)]
            time.sleep(0.1)
            with N1.killed():
                was_answered = any(call.done() for call in calls)
                stall.close()
        errors = [call.result() for call in calls]
    for name, error in zip("fg", errors):
        is_stored = (N2 / d / name).exists() and (N2 / d / name).read_text() == "new"
        expect(f"the result for {name}", error, None if is_stored else "ENODATA")
    if was_answered or errors != [None, None]:
        raise NotReached("a proposal was answered or lost before the takeover")


play_all([content_of_every_size_arrives,
          every_change_cancels_a_replacement,
          bad_arguments_change_nothing,
          a_deferred_truncation_is_not_exposed,
          replacing_needs_a_descriptor_for_writing,
          a_read_only_bind_mount_permits_nothing,
          the_kernel_decides_who_may_create,
          a_new_file_inherits_as_with_open,
          only_root_keeps_setuid,
          a_permit_serves_one_draft_and_user_once,
          drafts_are_bounded_and_end_with_their_file,
          the_caches_are_current_at_once,
          every_node_sees_a_write_and_a_close,
          a_takeover_loses_drafts_but_no_rights,
          a_call_in_flight_gets_its_true_result])
