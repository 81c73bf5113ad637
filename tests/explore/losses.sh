#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# losses.sh - within small bounds, no committed entry is lost when a log is repaired
# (raft/core/extensions/repair.c) or a disk goes back in time (raft/core/extensions/acked_index.h),
# even if nodes crash.
# long half
set -u
cd "$(dirname "$0")/../.." || exit 1
explore=${BUILD:-build}/tests/explore/explore

rc=0
run() { # EXPECTED NAME=VALUE...
	local out
	echo "${*:2}"
	out=$("$explore" QUIET=1 TERMS=1 CRASHES=0 PROPOSALS=0 HEARTBEATS=0 RIVALS=0 "${@:2}")
	echo "$out"
	[[ $out =~ $1 ]] || {
		echo "expected: $1"
		rc=1
	}
}

safe=' [1-9][0-9]* states at risk, [1-9][0-9]* recovered.complete: nothing is broken'
run 'the same for real cores' WALK=30 TERMS=5 HEARTBEATS=1 LAG=1 REPAIRS=1
run "$safe" REPAIRS=1 CRASHES=1 LAG=1
run "$safe" REWINDS=1 CRASHES=1 EXPIRY=1 RIVALS=1
run "$safe" OPENING=1 REWINDS=1 TERMS=2
run "$safe" OPENING=1 REWINDS=1 TERMS=2 PROPOSALS=1 OFFERS=1
# The opening commits no entry that the restored node could put at risk.
run ' [1-9][0-9]* recovered.complete: nothing is broken' \
	OPENING=7 JOINED=1 REWINDS=1 TERMS=2 HEARTBEATS=1
run "$safe" OPENING=2 REWINDS=1 CRASHES=1 PROPOSALS=1 OFFERS=1 LAG=1
run "$safe" OPENING=3 REWINDS=1 TERMS=3 CRASHES=2 RECENT=1 LAG=2 ENTRIES=2
# No leader is left within these bounds, so the node cannot recover.
run ' [1-9][0-9]* states at risk, 0 recovered.complete: nothing is broken' \
	OPENING=4 REWINDS=1 TERMS=2 CRASHES=1 PROPOSALS=1 EXPIRY=1 ACKED_INDEXES=1 HEARTBEATS=1
# The search finds two cases that raft/core/extensions/acked_index.h lists as not covered.
run 'broken: E1' REWINDS=1 CRASHES=1 EXPIRY=1 NOTES=0
run 'broken: E1' OPENING=5 REWINDS=1 TERMS=2 CRASHES=1 EXPIRY=1 NEAREST=1
[ -n "${LONG:-}" ] || exit "$rc"

run "$safe" REPAIRS=1 CRASHES=1 ACKED_INDEXES=1
run "$safe" REWINDS=1 CRASHES=1 EXPIRY=1 LAG=1
run "$safe" REPAIRS=2 CRASHES=1
run "$safe" REPAIRS=1 TERMS=2
run "$safe" REPAIRS=1 PROPOSALS=1 OFFERS=1
run "$safe" REWINDS=1 CRASHES=2 NOTES=0 RIVALS=1
run "$safe" REWINDS=1 PROPOSALS=1 OFFERS=1 RECENT=1 EXPIRY=1
run "$safe" OPENING=1 REWINDS=1 TERMS=2 CRASHES=1 PROPOSALS=1
run "$safe" OPENING=6 REPAIRS=1 TERMS=2 CRASHES=1 PROPOSALS=1 HEARTBEATS=1
exit "$rc"
