# SPDX-License-Identifier: Apache-2.0
"""An NFSv4 client of the server that tests/lib/sh/ganesha.sh starts.

It calls libnfs, so the kernel needs no NFS, and nothing is cached. The programs of
libnfs-utils can neither write an existing file nor keep one open.
"""
import ctypes
import os
from contextlib import contextmanager
from ctypes import byref, c_int, c_uint64, c_void_p

from cases import LIBC, checked
from deadline import DEADLINE

WRITE_BYTES_MAX = 2048  # libnfs 4.0 cannot make much longer writes with NFSv4


def load_library():
    """These are the releases 4 and 5. Release 6 orders the arguments differently."""
    try:
        return ctypes.CDLL("libnfs.so.13")
    except OSError:
        return ctypes.CDLL("libnfs.so.14")


LIBNFS = load_library()
LIBNFS.nfs_init_context.restype = c_void_p
LIBNFS.nfs_get_error.restype = ctypes.c_char_p


def enter_network_of(pid):
    clone_newnet = 0x40000000
    with open(f"/proc/{pid}/ns/net", "rb") as namespace:
        checked(LIBC.setns(namespace.fileno(), clone_newnet))


class Client:
    """Paths are relative to the root of the tree. A failed call raises OSError."""

    def __init__(self):
        enter_network_of(os.environ["GANESHA"])
        self.context = c_void_p(LIBNFS.nfs_init_context())
        LIBNFS.nfs_set_timeout(self.context, 1000 * DEADLINE)
        self.call("set_version", c_int(4))
        self.call("mount", b"127.0.0.1", b"/tree")

    def call(self, name, *arguments):
        arguments = [b"/" + bytes(one) if isinstance(one, os.PathLike) else one
                     for one in arguments]
        result = getattr(LIBNFS, f"nfs_{name}")(self.context, *arguments)
        if result < 0:
            raise OSError(-result, f"{name}: {LIBNFS.nfs_get_error(self.context).decode()}")
        return result

    @contextmanager
    def opened(self, path, flags=os.O_RDWR):
        file = c_void_p()
        self.call("open", path, flags, byref(file))
        try:
            yield file
        finally:
            self.call("close", file)

    def read(self, file):
        content, piece = b"", ctypes.create_string_buffer(65536)
        while size := self.call("pread", file, c_uint64(len(content)), c_uint64(len(piece)),
                                piece):
            content += piece.raw[:size]
        return content

    def write(self, file, offset, data):
        while data:
            piece = data[:WRITE_BYTES_MAX]
            size = self.call("pwrite", file, c_uint64(offset), c_uint64(len(piece)), piece)
            offset, data = offset + size, data[size:]
        self.call("fsync", file)

    def content_of(self, path):
        with self.opened(path, os.O_RDONLY) as file:
            return self.read(file)
