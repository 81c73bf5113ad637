#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# failed_calls.sh - a call keeps its promises whichever of its barriers, proposals and reads of
# the store fails or is late. It leaks no handle and no view, or else the daemon would not exit
# with 0. The cases are in failed_calls.py; ONLY=NAME runs one.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/solo.sh
. tests/lib/sh/cases.sh

play() { # GROUP [OPTION...]
	note "$*"
	SOLO_OPTIONS=(--timeout 3600 "${@:2}")
	solo_start FAKE_KV_FAULTS="$CLUSTER_DIR/faults"
	run_cases "$TOP/tests/posix/failed_calls.py" "$1"
	solo_stop
}

cluster_begin 1
must chmod 711 "$CLUSTER_DIR" # other users must reach the mount
play calls
READS=local play order
READS=local play order --hard

note "a stop ends a call that waits, long before its deadline"
SOLO_OPTIONS=(--timeout 3600)
is_waiting() { ctl 1 metrics | grep -q 'resource_used{resource="waiting_bytes"} [1-9]'; }
solo_start
: >"$CLUSTER_DIR/cut"
mkdir d 2>/dev/null &
caller=$!
must wait_for is_waiting
cd "$TOP" || exit 1
must node_stop 1
! node_is_mounted 1 && [ ! -e "${DATA[1]}/control" ] || fail "the mount or the socket is left"
! wait "$caller" || fail "the call has succeeded without a quorum"

note "a daemon that may not mount says so"
mentions 1 "mounting at ${MNT[1]} failed: " in_time \
	setpriv --bounding-set -sys_admin \
	"$RAFTFS_BUILD/tests/tools/raftfs-fake-kv" -f --id solo --data "${DATA[1]}" "${MNT[1]}"
