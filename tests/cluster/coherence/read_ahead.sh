#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# read_ahead.sh - a program that reads a large file in sequence sees each change
# that another node makes just ahead of it, although that part is already loaded,
# or is kept from earlier passes.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

cluster_begin 3
cluster_start
l=$(the_leader) && f=$(follower "$l") || exit 1

paths=("${MNT[f]}/large" "${MNT[l]}/large")
in_time python3 - "${paths[@]}" <<'EOF' || fail "a read is wrong"
import os, subprocess, sys

MIB = 1 << 20
path, far_path = sys.argv[1:]
want = bytearray(os.urandom(12 * MIB + 77))
with open(far_path, "wb") as file:
    file.write(want)
there = os.open(far_path, os.O_RDWR)

def overwrite(offset):
    text = os.urandom(20)
    os.pwrite(there, text, offset + 10)
    want[offset + 10:offset + 30] = text

def punch(offset):
    subprocess.run(["fallocate", "--punch-hole", f"-o{offset + 5}", "-l70000", far_path],
                   check=True)
    want[offset + 5:offset + 70005] = bytes(70000)

def cut(offset):
    os.ftruncate(there, offset + 3)
    del want[offset + 3:]

def nothing(offset):
    pass

def read_through(size, change):
    here = os.open(path, os.O_RDONLY)
    offset, is_changed = 0, False
    while piece := os.read(here, size):
        assert piece == want[offset:offset + size], (size, change.__name__, offset)
        offset += len(piece)
        if offset >= 6 * MIB and not is_changed:
            change(offset)
            is_changed = True
    assert offset == len(want), (size, change.__name__, offset)
    os.close(here)

for size, change in ((128 << 10, overwrite), (MIB, overwrite), (999999, punch), (300000, cut)):
    for step in [nothing] * 6 + [change]:
        read_through(size, step)
EOF
