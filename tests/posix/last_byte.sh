#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# last_byte.sh - what a program writes through a shared memory map to the end of
# a file that has just grown stays there, although the daemon tells the kernel
# the new size at the same time (fs/mount/cache/invalidate.c).
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh

kernel_allows 6 6 "a store to the last byte of a shared map stays" || exit 0
cluster_begin 1
cluster_start
in_time python3 - "${MNT[1]}/f" <<'EOF' || fail "writes through a map"
import mmap, os, sys

ROUNDS = 400
file = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
os.ftruncate(file, ROUNDS)
shared = mmap.mmap(file, ROUNDS)
for at in range(ROUNDS):
    os.ftruncate(file, at + 1)
    shared[at] = 1
    shared.flush()
lost = ROUNDS - os.pread(file, ROUNDS, 0).count(1)
assert lost == 0, f"{lost} of {ROUNDS} bytes are lost"
EOF
