# SPDX-License-Identifier: Apache-2.0
"""tags.py MOUNT FILE - a file handle with the inode number of a FILE in a tag does not open it."""
import ctypes
import errno
import os
import struct
import sys

libc = ctypes.CDLL(None, use_errno=True)
FUSE_HANDLE = 0x81
mount = os.open(sys.argv[1], os.O_RDONLY)


def open_by_number(ino: int) -> int:
    handle = struct.pack("IiIII", 12, FUSE_HANDLE, ino >> 32, ino & 0xFFFFFFFF, 0)
    return 0 if libc.open_by_handle_at(mount, handle, os.O_RDWR) >= 0 else ctypes.get_errno()


control = open_by_number(os.stat(sys.argv[1] + "/outside").st_ino)
if control == errno.EPERM:
    print("skipped: file handles need CAP_DAC_READ_SEARCH")
    sys.exit()
assert control == 0, os.strerror(control)
assert open_by_number(os.stat(sys.argv[2]).st_ino % 2**38) == errno.ESTALE
