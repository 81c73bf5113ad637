#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# leases.sh - under a read lease the kernel answers a hot stat(2) alone, and yet
# no read is stale. The cases are in leases.py; ONLY=NAME runs one of them.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

cases() { # GROUP N: N is the node that reads first
	RAFTFSCTL=$RAFTFSCTL at_length \
		python3 tests/cluster/coherence/leases.py "$CLUSTER_DIR" "$1" "$2" "${PID[@]}" ||
		fail "$1"
}

command -v setfacl >/dev/null || skip "setfacl is not installed"
# A stale name would only be noticed if the commit takes less than its timeout.
[ "$(df --output=avail /dev/shm | tail -n 1)" -lt 1000000 ] ||
	CLUSTER_BASE=${CLUSTER_BASE:-/dev/shm}
cluster_begin 3
chmod 711 "$CLUSTER_DIR" # a user without rights must reach the mount
NODE_OPTIONS+=" --timeout $DEADLINE"
cluster_start --reads fresh
cases changes 1
l=$(the_leader) && f=$(follower "$l") || exit 1
cases others "$f"
[ -z "${ONLY:-}" ] || exit 0

f=$((6 - l - f)) # the follower that was frozen may be refused a lease
cases killed "$f"
wait "${PID[f]}" 2>/dev/null
for mode in strict local; do
	node_start "$f" --reads "$mode"
	cases uncached "$f"
	must node_stop "$f"
done
