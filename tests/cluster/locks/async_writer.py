# SPDX-License-Identifier: Apache-2.0
"""async_writer.py FILE - a puppet (puppet.sh) that writes FILE.data under a lock on FILE.

  lock     take the lock, and write "old"
  submit   have a thread begin to write "new" with Linux AIO, and exit
  result   wait for that write
"""
import ctypes
import errno
import fcntl
import os
import platform
import struct
import sys
import threading

IO_SETUP, IO_SUBMIT, IO_GETEVENTS = {"x86_64": (206, 209, 208),
                                     "aarch64": (0, 2, 4)}[platform.machine()]
PWRITE = 1

libc = ctypes.CDLL(None)
context = ctypes.c_ulong()
new = ctypes.create_string_buffer(b"new")


def submit(fd):
    block = ctypes.create_string_buffer(
        struct.pack("=16xHhIQQq16x", PWRITE, 0, fd, ctypes.addressof(new), 3, 0))
    blocks = ctypes.c_void_p(ctypes.addressof(block))
    assert libc.syscall(IO_SUBMIT, context, ctypes.c_long(1), ctypes.byref(blocks)) == 1


def result():
    event = ctypes.create_string_buffer(32)
    one = ctypes.c_long(1)
    assert libc.syscall(IO_GETEVENTS, context, one, one, event, None) == 1
    written, = struct.unpack_from("=q", event, 16)
    return errno.errorcode[-written] if written < 0 else "ok"


assert libc.syscall(IO_SETUP, 1, ctypes.byref(context)) == 0
data = os.open(sys.argv[1] + ".data", os.O_WRONLY | os.O_CREAT | os.O_DIRECT)
for line in sys.stdin:
    if line == "lock\n":
        fcntl.flock(os.open(sys.argv[1], os.O_RDWR | os.O_CREAT), fcntl.LOCK_EX)
        os.write(data, b"old")
        print("locked", flush=True)
    elif line == "submit\n":
        thread = threading.Thread(target=submit, args=[data])
        thread.start()
        thread.join()
        print("submitted", flush=True)
    else:
        print(result(), flush=True)
