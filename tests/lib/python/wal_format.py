# SPDX-License-Identifier: Apache-2.0
"""The locked bytes of SQLite's NAME-shm, and the layout of its NAME-wal."""
import struct

WRITE_LOCK, NODE_LOCK = 120, 128
PAGE, HEADER, FRAME = 4096, 32, 24 + 4096
SALTS = b"saltSALT"


def header_of(magic=0x377f0682, version=3007000):
    header = struct.pack(">IIII", magic, version, PAGE, 0) + SALTS
    first = second = 0
    for one, other in struct.iter_unpack(">II" if magic & 1 else "<II", header):
        first = (first + one + second) % 2**32
        second = (second + other + first) % 2**32
    return header + struct.pack(">II", first, second)
