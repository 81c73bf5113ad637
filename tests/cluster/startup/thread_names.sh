#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# thread_names.sh - each thread of the daemon has a name that says what it does.
# Only the main thread is called raftfs, and RocksDB's timer, which inherits that.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

EXPECTED='apply command control events expire fuse load log maintain node notify prepare'
EXPECTED+=' snapshot timer usage verify watch work'

# RocksDB names its other threads. A thread is listed before it gets its name.
all_are_named() {
	names=$(cat "/proc/${PID[1]}"/task/*/comm | grep -v '^rocksdb:' | LC_ALL=C sort)
	[ "$(grep -cx raftfs <<<"$names")" -le 2 ] &&
		[ "$(uniq <<<"$names" | sed 's/^raftfs-//' | xargs)" = "raftfs $EXPECTED" ]
}

cluster_begin 1
cluster_start
must grep -qx raftfs "/proc/${PID[1]}/comm"
wait_for all_are_named || fail "the threads are: $(uniq -c <<<"$names" | xargs)"
