#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# ranges.sh - fallocate(2) and copy_file_range(2) on one node show in the reads,
# seeks and memory maps of files that are open there and on another node. cp(1)
# replaces a small file with a single entry of the log.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

cluster_begin 3
cluster_start
l=$(the_leader) && f=$(follower "$l") || exit 1

coherent() { # HERE THERE THIRD: three paths of one new file
	in_time python3 - "$@" <<'EOF' || fail "changes of $1"
import mmap, os, subprocess, sys

BLOCK = 32768
path, far_path, third_path = sys.argv[1:]
want = bytearray(b"a" * 4 * BLOCK)
here = os.open(path, os.O_RDWR | os.O_CREAT)
os.write(here, want)
there = os.open(far_path, os.O_RDWR)
# A node shows no holes in a file that is mapped there (fs/mount/ops/seek.c).
unmapped = os.open(third_path, os.O_RDONLY)
near_map, far_map = (mmap.mmap(fd, 0, mmap.MAP_PRIVATE) for fd in (here, there))

def check(what):
    assert near_map[:] == want[:4 * BLOCK], f"{what}: the map of this node"
    assert os.pread(there, 9 * BLOCK, 0) == want, f"{what}: a read"
    assert os.fstat(there).st_size == len(want), f"{what}: the size"
    assert far_map[:] == want[:4 * BLOCK], f"{what}: the map of the other node"

def fallocate(offset, size, *how):
    subprocess.run(["fallocate", *how, f"-o{offset}", f"-l{size}", path], check=True)
    want[offset:offset + size] = bytes(size)
    check(f"fallocate {how}")

check("write")
fallocate(BLOCK - 5, BLOCK + 10, "--punch-hole")
assert os.lseek(unmapped, 0, os.SEEK_HOLE) == BLOCK
assert os.lseek(unmapped, BLOCK, os.SEEK_DATA) == 2 * BLOCK
fallocate(len(want) - 7, 100, "--zero-range")
fallocate(len(want), 100)

source = os.open(path + ".source", os.O_RDWR | os.O_CREAT)
far_source = os.open(far_path + ".source", os.O_RDWR)
os.write(source, b"old content")
for text in b"new content", b"short", b"longer than it has ever been":
    os.pwrite(far_source, text, 0)
    os.ftruncate(far_source, len(text))
    done = 0
    while count := os.copy_file_range(source, here, BLOCK, done, BLOCK + done):
        done += count
    assert done == len(text), f"{done} bytes of {text}"
    want[BLOCK:BLOCK + done] = text
    check(f"copy of {text}")
EOF
}
coherent "${MNT[l]}/one" "${MNT[f]}/one" "${MNT[6 - l - f]}/one"
coherent "${MNT[f]}/two" "${MNT[l]}/two" "${MNT[6 - l - f]}/two"

# False if cp was so slow that it may have lost the race with the truncation timer of 100 ms.
# The report of its close is another entry.
replaces_at_once() { # SOURCE
	local before began taken count
	seq 9 >"${MNT[f]}/target" && before=$(status_of "$f" applied) || fail "no target"
	began=$(milliseconds)
	must cp "$1" "${MNT[f]}/target"
	taken=$(($(milliseconds) - began))
	must cmp "$1" "${MNT[l]}/target"
	count=$(ctl "$f" log /target | awk -v before="$before" '$1 > before' | wc -l)
	((count == 1 || taken >= 90)) || fail "cp of $1 has made $count entries in $taken ms"
	((count == 1))
}
echo v >"${MNT[l]}/short"
seq 100000 >"${MNT[l]}/long"
echo v >"${MNT[l]}/sparse" && must truncate -s 60000 "${MNT[l]}/sparse"
for name in short long sparse; do
	wait_for replaces_at_once "${MNT[f]}/$name" || fail "cp of $name is not atomic"
done

must cp "${MNT[f]}/.raftfs/status" "${MNT[f]}/status"
must grep -q '^role' "${MNT[l]}/status"
trees_are_equal || fail "the trees differ"
