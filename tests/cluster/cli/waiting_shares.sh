#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# waiting_shares.sh - in an outage, a user with too many waiting calls gets EAGAIN, and
# health names that user. The calls of root and of other users still wait, and succeed.
# Thousands of waiting writes leave the daemon time for its other work.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

outage() { # HERE THERE KIND
	note "n$1: $3"
	must wait_for cluster_is_one
	must at_length python3 tests/cluster/cli/waiting_shares.py "$3" "${MNT[$1]}" \
		"${PID[$1]}" "${PID[$2]}" "$RAFTFSCTL" --data "${DATA[$1]}"
}

cluster_begin 2
must chmod 755 "$CLUSTER_DIR"
NODE_OPTIONS="--timeout $((2 * DEADLINE)) --session-timeout $((2 * DEADLINE)) --reads strict"
node_launch 1 --hard
node_launch 2
outage 1 2 hard_writes
outage 1 2 tiny_writes
outage 2 1 soft_writes
[ -z "${LONG:-}" ] || outage 1 2 reads
