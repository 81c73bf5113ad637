# SPDX-License-Identifier: Apache-2.0
"""The cases of inotify.sh for fanotify(7). inotify_client.py explains the arguments."""
import ctypes
import os
import select
import signal
import struct
from contextlib import closing

from deadline import DEADLINE
from inotify_client import (AT_FDCWD, HERE, LIBC, PID, Watch, daemon, error_of, lagging, run,
                            run_cases)
from takeover_client import expect, wait_for

CLASS_CONTENT, REPORT_FID = 0x4, 0x200
MARK_ADD, MARK_INODE, MARK_MOUNT, MARK_FILESYSTEM = 0x1, 0, 0x10, 0x100
CLOSE_WRITE, OPEN_PERM, ON_CHILD = 0x8, 0x10000, 0x8000000
ALLOW, DENY = 1, 2
EVENT = struct.Struct("IBBHQii")


class Scanner:
    def __init__(self, flags=0):
        self.fd = LIBC.fanotify_init(flags, os.O_RDWR)

    def close(self):
        os.close(self.fd)

    def mark(self, kind, mask, path):
        return LIBC.fanotify_mark(self.fd, MARK_ADD | kind, ctypes.c_uint64(mask | ON_CHILD),
                                  AT_FDCWD, bytes(path)) == 0

    def read(self, size):
        expect("an event has come", select.select([self.fd], [], [], DEADLINE)[0], [self.fd])
        return os.read(self.fd, size)

    def scan(self, answer=None):
        """Return the content of the file of the next event."""
        fd = EVENT.unpack(self.read(EVENT.size))[5]
        content = os.read(fd, 100)
        expect("size", os.fstat(fd).st_size, len(content))
        if answer:
            os.write(self.fd, struct.pack("iI", fd, answer))
        os.close(fd)
        return content


def a_scanner_reads_what_was_written(here, there):
    """A mark of everything may also hear the changes that came just before it."""
    for kind in MARK_INODE, MARK_MOUNT, MARK_FILESYSTEM:
        (here / str(kind)).mkdir()
        with closing(Scanner()) as scanner:
            expect("mark", scanner.mark(kind, CLOSE_WRITE, here / str(kind)), True)
            (there / str(kind) / "f").write_bytes(b"%d" % kind)
            while scanner.scan() != b"%d" % kind:
                pass


def set_and_delete(here, there):
    with lagging(here):
        run(os.environ["RAFTFSCTL"], HERE, "set", f"/{here.name}/f", "gone")
        (there / "f").unlink()


def a_deleted_file_is_scanned_as_empty(here, there):
    with closing(Scanner()) as scanner:
        expect("mark", scanner.mark(MARK_INODE, CLOSE_WRITE, here), True)
        set_and_delete(here, there)
        expect("content", scanner.scan(), b"")


def the_empty_file_has_no_attributes_and_cannot_be_changed(here, there):
    with closing(Scanner()) as scanner:
        expect("mark", scanner.mark(MARK_INODE, CLOSE_WRITE, here), True)
        set_and_delete(here, there)
        fd = EVENT.unpack(scanner.read(EVENT.size))[5]
        expect("getxattr", error_of(os.getxattr, fd, "user.a"), "ENODATA")
        expect("write", error_of(os.write, fd, b"x"), "ESTALE")
        expect("chmod", error_of(os.fchmod, fd, 0o600), "ESTALE")
        os.close(fd)


def a_watcher_hears_whatever_a_scanner_answers(here, there):
    watch = Watch(here)
    with closing(Scanner(CLASS_CONTENT)) as scanner:
        if not scanner.mark(MARK_INODE, OPEN_PERM, here):
            print("skipped: this kernel has no permission events")
            return
        for name, answers, event in (("a", [ALLOW], "CLOSE_WRITE"),
                                     ("b", [DENY, ALLOW], "CLOSE_WRITE"),
                                     ("c", [DENY, DENY], "ATTRIB")):
            (there / name).write_bytes(b"x")
            for answer, content in zip(answers, (b"x", b"")):
                expect("content", scanner.scan(answer), content)
            expect("its write is heard", f"MODIFY {name}" in list(watch.until(f"{event} {name}")),
                   True)


def a_handle_opens_what_was_written(here, there):
    handle_pos = EVENT.size + 12
    with closing(Scanner(REPORT_FID)) as scanner:
        if not scanner.mark(MARK_INODE, CLOSE_WRITE, here):
            print("skipped: this kernel reports no file handles on FUSE")
            return
        (there / "f").write_bytes(b"x")
        top = os.open(here, os.O_RDONLY)
        fd = LIBC.open_by_handle_at(top, scanner.read(4096)[handle_pos:], os.O_RDONLY)
        expect("content", os.read(fd, 100), b"x")
        os.close(fd)
        os.close(top)


def a_silent_scanner_does_not_prevent_a_stop(here, there):
    with closing(Scanner(CLASS_CONTENT)) as scanner:
        expect("mark", scanner.mark(MARK_INODE, OPEN_PERM, here), True)
        (there / "f").write_bytes(b"x")
        scanner.read(EVENT.size)
        pid = daemon()
        os.kill(PID, signal.SIGTERM)
        wait_for("the daemon has exited", lambda: not os.path.exists(f"/proc/{pid}"))


if Scanner().fd < 0:
    print("skipped: fanotify is not available")
else:
    run_cases([a_scanner_reads_what_was_written, a_deleted_file_is_scanned_as_empty,
               the_empty_file_has_no_attributes_and_cannot_be_changed,
               a_watcher_hears_whatever_a_scanner_answers, a_handle_opens_what_was_written],
              long=[a_silent_scanner_does_not_prevent_a_stop])
