#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# alone
# long
# health_time.sh - `raftfsctl health` needs no quorum, and takes about three seconds if the
# daemon hangs. With a mount point it waits another second for a holder, and one more if it must
# ask the mount whether a word is a directory. raftfsctl(8) promises these times.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

is_critical_after() { # SECONDS PATTERN ARGUMENT...
	local began took limit=$((1000 * ($1 + SLOW)))
	shift
	began=$(milliseconds)
	replies 2 "CRITICAL: $1*" in_time "$RAFTFSCTL" "${@:2}" health
	took=$(($(milliseconds) - began))
	((took <= limit)) || fail "${*:2}: health took $took ms, the limit is $limit ms"
}

cluster_begin 2
cluster_start --timeout "$DEADLINE"

# When bash searches for a program, it looks at its working directory.
hash grep sleep tee timeout
cd "${MNT[2]}" || exit 1
node_freeze 2
is_critical_after 5 'inner: its daemon does not answer' inner
cd "$CLUSTER_DIR" || exit 1
is_critical_after 3 'the daemon at * does not answer within 3 s: ask again' --data "${DATA[2]}"
is_critical_after 4 '*/n2: its daemon does not answer within 3 s' "${MNT[2]}"
is_critical_after 4 'n2: its daemon does not answer' n2

must wait_for has_no_quorum 1
is_critical_after 3 'writes fail: no quorum' --data "${DATA[1]}"
node_thaw 2
