#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# alone
# long
# health_time.sh - `raftfsctl health` needs no quorum, and takes about three seconds if the
# daemon hangs, however that is named. raftfsctl(8) promises that time.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

LIMIT_MS=$((3000 + 2000 * SLOW))

is_soon_critical() { # PATTERN ARGUMENT...
	local began took
	began=$(milliseconds)
	replies 2 "CRITICAL: $1*" in_time "$RAFTFSCTL" "${@:2}" health
	took=$(($(milliseconds) - began))
	((took <= LIMIT_MS)) || fail "${*:2}: health took $took ms, the limit is $LIMIT_MS ms"
}

cluster_begin 2
cluster_start --timeout "$DEADLINE"

# When bash searches for a program, it looks at its working directory.
hash grep sleep tee timeout
cd "${MNT[2]}" || exit 1
node_freeze 2
is_soon_critical 'inner: its daemon does not answer' inner
cd "$CLUSTER_DIR" || exit 1
is_soon_critical 'the daemon at * does not answer within 3 s: ask again' --data "${DATA[2]}"
is_soon_critical '*/n2: its daemon does not answer within 3 s' "${MNT[2]}"
is_soon_critical 'n2: its daemon does not answer' n2

must wait_for has_no_quorum 1
is_soon_critical 'writes fail: no quorum' --data "${DATA[1]}"
node_thaw 2
