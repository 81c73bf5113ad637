#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# atomic.sh - a write(2) or writev(2) up to the size that raftfs(7) calls atomic
# becomes a single entry of the log, whatever the alignment of its buffer.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh

cluster_begin 1
cluster_start
# The node may add entries of its own meanwhile, so the smallest of
# several counts is used.
in_time python3 - "$RAFTFSCTL" "${DATA[1]}" "${MNT[1]}/f" <<'EOF' ||
import json, os, subprocess, sys

ctl, data, path = sys.argv[1:]
file = os.open(path, os.O_RDWR | os.O_CREAT)

def applied():
    said = subprocess.run([ctl, "--data", data, "status", "--json"],
                          capture_output=True, check=True)
    return json.loads(said.stdout)["applied"]

def entries_of(write):
    counts = []
    for _ in range(5):
        before = applied()
        write()
        counts.append(applied() - before)
    return min(counts)

MOST = (1 << 20) - 4096
unaligned = memoryview(bytearray(MOST + 4096))
for at in 0, 1, 2048, 4095:
    count = entries_of(lambda: os.pwrite(file, unaligned[at:at + MOST], 0))
    assert count == 1, f"write(2) at {at}: {count} entries"
pieces = [unaligned[i * 5000:i * 5000 + 3000] for i in range(128)]
count = entries_of(lambda: os.pwritev(file, pieces, 0))
assert count == 1, f"writev(2): {count} entries"
EOF
	fail "a write is not atomic"
