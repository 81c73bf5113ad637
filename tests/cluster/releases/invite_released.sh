#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# invite_released.sh - `invite` prints the same command for a script and for a terminal, whether
# the daemon and raftfsctl are current or of the last release.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

old=$(tests/lib/sh/released.sh) || { rc=$?; echo "$old"; exit "$rc"; }
hide_secret() { sed -E 's/\r//; /^This node has /d; s/-[0-9a-f]{32}@/-SECRET@/'; }
invites() { # RAFTFSCTL
	local command="$1 --data ${DATA[1]} invite n2"
	in_time sh -c "$command" | hide_secret
	in_time script -qec "$command" /dev/null </dev/null | hide_secret
}

cluster_begin 1
must "$RAFTFSCTL" secret "$CLUSTER_DIR/secret" >/dev/null
expected="raftfs --join n2-SECRET@${ADDR[1]} /mnt/raftfs
Type this as root on n2, within an hour:
    raftfsctl join n2-SECRET@${ADDR[1]}"
for daemon in "$old/raftfs" "$RAFTFS"; do
	RAFTFS=$daemon node_start 1 --secret "$CLUSTER_DIR/secret"
	must wait_for ctl 1 invite n2 >/dev/null
	for client in "$old/raftfsctl" "$RAFTFSCTL"; do
		said=$(invites "$client")
		[ "$said" = "$expected" ] || fail "$client with $daemon says: $said"
	done
	must node_stop 1
done

note "a name that is an address gets a warning and its invitation, also on a terminal"
node_start 1 --secret "$CLUSTER_DIR/secret"
must wait_for ctl 1 member remove n2
mentions 0 'warning: *raftfsctl join 127.0.0.5-' in_time \
	script -qec "exec $RAFTFSCTL --data ${DATA[1]} invite 127.0.0.5" /dev/null </dev/null
