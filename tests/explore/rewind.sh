#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# rewind.sh - within small bounds, a voter whose disk goes back in time does no
# harm (raft/core/extensions/acked_index.h). Some minutes on one core.
# long
set -u
cd "$(dirname "$0")/../.." || exit 1
explore=${BUILD:-build}/tests/explore/explore

rc=0
run() { # NAME=VALUE...
	local out
	echo "$*"
	out=$("$explore" QUIET=1 CRASHES=0 HEARTBEATS=0 REWINDS=1 "$@")
	tail -n 3 <<<"$out"
	grep -q '^complete: nothing is broken' <<<"$out" || rc=1
}

run TERMS=2 PROPOSALS=0
run TERMS=1 PROPOSALS=1 LAG=1
exit "$rc"
