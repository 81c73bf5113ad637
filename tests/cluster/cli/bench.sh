#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# bench.sh - the benchmark measures every figure that has a target, updates its
# page and chart, compares two daemons, and leaves nothing behind. The sizes are
# tiny, and no speed is judged.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

[ "$(id -u)" = 0 ] && [ -c /dev/fuse ] || skip "needs root and /dev/fuse"
hash git sqlite3 python3 || skip "needs git, sqlite3 and python3"
unshare --net tc qdisc add dev lo root htb || skip "needs tc with htb"
[ -e /proc/self/io ] || skip "needs a kernel that counts the writes of a process"
out=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf --one-file-system "$out"' EXIT
[ -z "${CLUSTER_STATE:-}" ] || cluster_state "processes $out/data/"
export BENCH_DIR=$out/data BENCH_OUT=$out BENCH_NO_SYNC=1 ROUNDS=1 TURNS=1 SECONDS_EACH=0.01 \
	LARGE_MIB=1 LIST_FILES=40 WALK_FILES=10 TREE_FILES=3 APPLY_FILES=3 TRANSACTIONS=2 \
	PACED_SECONDS=0.05 ECHOES=1 IDLE_SECONDS=0.05 WAL_STATEMENTS=2 \
	NAMES=20 LINK_MIB=1 GITEA=''

is_between() { # COLUMN FIGURE LEAST MOST
	awk -v name="$1 $2" -v least="$3" -v most="$4" '
		$2 " " $3 == name && $4 >= least && $4 <= most { is_found = 1 }
		END { exit !is_found }' "$out/results" ||
		fail "$1 $2 is not between $3 and $4: $(grep " $1 $2 " "$out/results")"
}

page=$out/tests/bench/figures.md
must cp --parents README.md docs/performance.md tests/bench/figures.md "$out"
SYSTEMS=ours ROWS='' must tests/bench/run.sh "$out"
# Some targets are judged only at full size. Two need Gitea, three a peer, and five WAL mode.
unmeasured=5
kernel_allows 6 6 "the rows in WAL mode" || unmeasured=10
must grep -q "^Targets: 3 not judged, $unmeasured not measured," "$out/report.md"
must grep -q '^### Further figures' "$out/report.md"
must grep -q '^| tar x, a file (commits) ' "$page"
! grep -E '^### (Targets|Further figures)' "$page" || fail "the page has the report's tables"
must grep -q '^1.flock.1 leader flock.p50 ' "$out/results"
must grep -q '^| tar x, a file (µs) ' "$out/docs/performance.md"
must grep -q '^## What limits the speed' "$page"
must grep -qE '^\| overwrite and fsync a small file +(\| [0-9,.]+ ms +){2}\|$' "$out/README.md"
must grep -q 'raftfs follower' "${page%.md}.svg"
must python3 -c 'import sys, xml.dom.minidom as x; x.parse(sys.argv[1])' "${page%.md}.svg"
# Three files and their three directories are removed, each with one commit.
is_between follower rm.commits 2 2
is_between leader walk-cat.requests 2 20
# A busy machine makes nothing faster, so these show that the proxy delays.
is_between floor round-trip-150ms.p50 150000 1e9
is_between leader overwrite-20ms.p50 20000 1e9
is_between follower echo-150ms 150000 1e9
# The slow disk delays the syncs of a workload, and those of a daemon.
is_between floor slow-fdatasync.p50 2000 1e9
is_between local slow-overwrite-synced.p50 2000 1e9
is_between leader slow-overwrite.p50 2000 1e9
# 100 Mbit/s are 11.9 MiB/s, and a commit needs at least an append and its reply.
is_between follower link-write 0 13
is_between follower link-traffic 1 1e9
is_between leader slow-overwrite.messages 2 1e9
for figure in {stat,read}-user.p50 {overwrite,read}-64.rate names-{plain,long}; do
	is_between follower "$figure" 0 1e9
done
# Each piece waits for a sync of 2 ms, and so does each page of a checkpoint.
is_between leader slow-large-pieces 0 4
if kernel_is_at_least 6 6; then
	is_between leader slow-wal-mean.commits 2 1e9
	is_between leader slow-connect-wal.commits 2 1e9
fi

AGAINST=$RAFTFS SYSTEMS=leader ROWS=append must tests/bench/compare.sh >"$out/compared"
must grep '^| append on an open file .*| leader' "$out/compared"
must rmdir "$BENCH_DIR"
