# SPDX-License-Identifier: Apache-2.0
"""The ioctls for whole and registered files, written from raftfs-ioctl(2) alone."""
import errno
import fcntl
import os
import stat
import struct

PART_BYTES = 12288
CREATE_REGISTER = 1


def number(direction, index, size):
    return {"": 0, "w": 1, "r": 2, "rw": 3}[direction] << 30 | size << 16 | 0xd7 << 8 | index


def call(fd, direction, index, argument):
    argument = bytearray(argument)
    fcntl.ioctl(fd, number(direction, index, len(argument)), argument)
    return argument


def version(fd):
    return struct.unpack("Q", call(fd, "r", 32, bytes(8)))[0]


def part(fd, offset, data, size=None):
    """Return the token."""
    size = len(data) if size is None else size
    reply = call(fd, "rw", 33, struct.pack(f"II64s{PART_BYTES}s", offset, size, b"", data))
    return reply[8:72].rstrip(b"\0").decode()


def draft(fd, content):
    """Return the token."""
    for offset in range(0, max(len(content), 1), PART_BYTES):
        token = part(fd, offset, content[offset:offset + PART_BYTES])
    return token


def permit(directory, token, mode=0o666):
    try:
        os.mknod(os.path.join(directory, token), stat.S_IFREG | mode)
    except OSError as error:
        if error.errno != errno.EINPROGRESS:
            raise
    else:
        raise AssertionError(f"{token} was created")


def replace(fd, old_version, size, flags=0):
    call(fd, "w", 34, struct.pack("QII", old_version, size, flags))


def create(fd, name, size, flags=0):
    call(fd, "w", 35, struct.pack("II256s", size, flags, os.fsencode(name)))


def register_wait(fd):
    fcntl.ioctl(fd, number("", 48, 0))


def register_end(fd):
    fcntl.ioctl(fd, number("", 49, 0))
