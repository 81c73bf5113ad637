#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# semantics.sh - the mount keeps the promises of POSIX that semantics.c lists,
# on the leader and on a follower. At the end all trees are equal. With SINGLE=1
# the cluster has one node, which costs a sixth.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh

keeps_promises() { # N
	local rc=0
	must mkdir "${MNT[$1]}/posix$1"
	at_length "$BUILD/tests/posix/semantics" \
		"${MNT[$1]}/posix$1" raftfs >"$CLUSTER_DIR/out" 2>&1 || rc=$?
	grep -v '^ok' "$CLUSTER_DIR/out"
	[ "$rc" = 0 ] || fail "on n$1"
}

cluster_begin $((${SINGLE:-0} ? 1 : 3))
chmod 711 "$CLUSTER_DIR" # a user without rights must reach the mount
NODE_OPTIONS="-o allow_other"
cluster_start
l=$(the_leader) || exit 1
keeps_promises "$l"
[ "$NODES" -gt 1 ] || exit 0
f=$(follower "$l") || exit 1
keeps_promises "$f"
trees_are_equal || fail "trees differ"
