# SPDX-License-Identifier: Apache-2.0
"""The system calls that a step can make. Each returns what is compared."""
import ctypes
import fcntl
import os
import re
import struct
import time
from collections.abc import Callable
from pathlib import Path

from tree import content, show_status, show_xattrs

LIBC = ctypes.CDLL(None, use_errno=True)
SPLICE: Callable[[int, int, int], int] = getattr(os, "splice")  # which mypy 1.0 does not know
AT_FDCWD = -100
RENAME_FLAGS = {"PLAIN": 0, "NOREPLACE": 1, "EXCHANGE": 2}
LOCK_TYPES = {"SH": fcntl.F_RDLCK, "EX": fcntl.F_WRLCK, "UN": fcntl.F_UNLCK}


def checked(result: int) -> None:
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def open_file(path: str, flags: str) -> int:
    return os.open(path, sum(getattr(os, "O_" + flag) for flag in flags.split("|")), 0o666)


def written(fd: int, count: int) -> int:
    """The position after an append can be wrong (exception 5), so no later step may use it."""
    if fcntl.fcntl(fd, fcntl.F_GETFL) & os.O_APPEND:
        os.lseek(fd, 0, os.SEEK_SET)
    return count


def through_pipe(fill: Callable[[int], int],
                 drain: Callable[[int, int], object] = os.read) -> object:
    reader, writer = os.pipe()
    try:
        return drain(reader, fill(writer))
    finally:
        os.close(reader)
        os.close(writer)


def are_distinct(*fds: int) -> bool:
    """A file is never copied onto itself, because the kernel decides that by its cached size
    (raftfs-calls(7), copy_file_range). Unlike fstat, this question does not reach the daemon."""
    return len({re.findall(r"ino:.*", Path(f"/proc/self/fdinfo/{fd}").read_text())[0]
                for fd in fds}) == len(fds)


def lock_range(command: int, fd: int, kind: str, start: int) -> None:
    fcntl.fcntl(fd, command, struct.pack("hhqqi4x", LOCK_TYPES[kind], os.SEEK_SET, start, 8, 0))


CALLS: dict[str, Callable[..., object]] = {
    "close": os.close,
    "read": os.read,
    "pread": os.pread,
    "lseek": lambda fd, offset, whence: os.lseek(fd, offset, getattr(os, "SEEK_" + whence)),
    "sendfile": lambda fd: through_pipe(lambda pipe: os.sendfile(pipe, fd, 0, 8192)),
    "splice": lambda fd: through_pipe(lambda pipe: SPLICE(fd, pipe, 8192)),
    "write": lambda fd, word, size: written(fd, os.write(fd, content(word, size))),
    "writev": lambda fd, word, size: written(
        fd, os.writev(fd, [b"(", content(word, size), b")"])),
    "pwrite": lambda fd, word, size, offset: os.pwrite(fd, content(word, size), offset),
    "splice_into": lambda fd, word: through_pipe(lambda pipe: os.write(pipe, word.encode()),
                                                 lambda pipe, size: SPLICE(pipe, fd, size)),
    "sendfile_into": lambda fd, source: are_distinct(fd, source) and os.sendfile(fd, source, 0, 16),
    "copy_file_range": lambda fd, source: (are_distinct(fd, source)
                                           and os.copy_file_range(source, fd, 4096, 0)),
    "fallocate": os.posix_fallocate,
    "fsync": os.fsync,
    "flock": lambda fd, kind: fcntl.flock(fd, getattr(fcntl, "LOCK_" + kind) | fcntl.LOCK_NB),
    "setlk": lambda *arguments: lock_range(fcntl.F_SETLK, *arguments),
    "ofd_setlk": lambda *arguments: lock_range(fcntl.F_OFD_SETLK, *arguments),
    # These take a path or a descriptor.
    "stat": lambda file: show_status(os.stat(file)),
    "truncate": os.truncate,
    "chmod": os.chmod,
    "chown": os.chown,
    "utime": lambda file, seconds: os.utime(file, (seconds, seconds)),
    "setxattr": lambda file, name, word: os.setxattr(file, name, word.encode()),
    "removexattr": os.removexattr,
    # These take paths.
    "content": lambda path: Path(path).read_bytes(),
    "xattrs": show_xattrs,
    "access": lambda path: checked(LIBC.access(path.encode(), os.W_OK)),
    "listdir": lambda path: sorted(os.listdir(path)),
    "readlink": os.readlink,
    "mkdir": os.mkdir,
    "rmdir": os.rmdir,
    "unlink": os.unlink,
    "link": os.link,
    "symlink": os.symlink,
    "rename": lambda old, new, flag: checked(LIBC.renameat2(
        AT_FDCWD, old.encode(), AT_FDCWD, new.encode(), RENAME_FLAGS[flag])),
    "pause": lambda milliseconds: time.sleep(milliseconds / 1000),
}
