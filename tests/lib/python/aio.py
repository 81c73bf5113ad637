# SPDX-License-Identifier: Apache-2.0
"""Writes with Linux AIO."""
import ctypes
import platform
import struct

IO_SETUP, IO_SUBMIT, IO_GETEVENTS = {"x86_64": (206, 209, 208),
                                     "aarch64": (0, 2, 4)}[platform.machine()]
PWRITE = 1
LIBC = ctypes.CDLL(None)
ONE = ctypes.c_long(1)


class Writes:
    """Up to `count` writes of the same data at offset 0 can be in flight."""

    def __init__(self, data: bytes, count: int) -> None:
        self.data = ctypes.create_string_buffer(data, len(data))
        self.context = ctypes.c_ulong()
        assert LIBC.syscall(IO_SETUP, count, ctypes.byref(self.context)) == 0

    def submit(self, fd: int) -> None:
        block = ctypes.create_string_buffer(struct.pack(
            "=16xHhIQQq16x", PWRITE, 0, fd, ctypes.addressof(self.data), len(self.data), 0))
        blocks = ctypes.c_void_p(ctypes.addressof(block))
        assert LIBC.syscall(IO_SUBMIT, self.context, ONE, ctypes.byref(blocks)) == 1

    def result(self) -> int:
        """Wait for a write. Return its size, or a negative errno."""
        event = ctypes.create_string_buffer(32)
        assert LIBC.syscall(IO_GETEVENTS, self.context, ONE, ONE, event, None) == 1
        return int(struct.unpack_from("=q", event, 16)[0])
