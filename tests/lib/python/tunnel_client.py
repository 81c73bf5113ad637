# SPDX-License-Identifier: Apache-2.0
"""A client of fs/control/tunnel.h that presents only the proofs that its caller asks for."""
import ctypes
import errno
import os
import struct

from ioctls import call

PART_BYTES = 16128
XXH3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
XXH3.restype = ctypes.c_uint64
XXH3.argtypes = [ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64]
BEGIN, MAKE, COMMIT = 1, 2, 6  # enum copy_kind


def field(number, value):
    """Encode bytes for proto/control.proto."""
    size = [len(value)] if len(value) < 128 else [len(value) & 127 | 128, len(value) >> 7]
    return bytes([number << 3 | 2, *size]) + value


def step(kind, depth=0, mode=0, owner=0, name=b"", data=b""):
    """Encode a step of fs/control/copy_step.h."""
    head = struct.pack("<BHIIIQI", kind, depth, mode, owner, owner, 0, len(data))
    return head + name + b"\0" + data


class Tunnel:
    def __init__(self, top):
        self.fd = os.open(top, os.O_RDONLY)
        self.token = call(self.fd, "r", 128, bytes(64)).split(b"\0")[0].decode()
        self.sent_count = 0

    def prove(self, function, *arguments):
        try:
            function(*arguments)
        except OSError as error:
            if error.errno != errno.EINPROGRESS:
                raise
        return self

    def reach(self, path):
        return self.prove(os.getxattr, path, "system." + self.token)

    def search(self, directory):
        os.path.lexists(directory / self.token)
        return self

    def may_name(self, directory):
        return self.prove(os.mknod, directory / self.token)

    def ask(self, command, path, *arguments, data=b""):
        """Return the name of the error in the first response, or None."""
        body = field(1, command.encode()) + field(2, path.encode()) + field(4, data)
        body += b"".join(field(5, word.encode()) for word in arguments)
        head = struct.pack("<IBBH", len(body), 1, 1, 0)
        checksum = XXH3(body, len(body), XXH3(head, len(head), self.sent_count))
        frame = head + struct.pack("<Q", checksum) + body
        self.sent_count += 1
        call(self.fd, "rw", 130, struct.pack(f"I{PART_BYTES}s", len(frame), frame))
        call(self.fd, "w", 132, struct.pack("iI", -1, 0))
        response = call(self.fd, "r", 131, bytes(4 + PART_BYTES))[20:]
        return errno.errorcode[response[1]] if response[0] == 1 << 3 else None
