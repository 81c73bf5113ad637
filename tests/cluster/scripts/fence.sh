#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# fence.sh - once a run has lost its lock, no change of its processes is applied,
# and nobody else is affected. ONLY=NAME runs one case.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

# The daemon may not see all processes in /proc. Its mount is in its own namespace.
with_hidepid() {
	exec unshare --mount sh -c 'mount -t proc -o hidepid=2,gid=60009 proc /proc &&
		exec setpriv --bounding-set -sys_ptrace "$@"' - "$PROGRAMS/raftfs" "$@"
}

on_n2() { in_time nsenter --mount --target "${PID[2]}" "$@"; }

guard_begin 3
chmod 755 "$CLUSTER_DIR" # other users must reach the mounts
NODE_OPTIONS+=" --session-timeout $((2 * SLOW))"
node_launch 1
node_launch 2
RAFTFS=in_pid_namespace NODE_OPTIONS=${NODE_OPTIONS/--supervise/} node_launch 3
for i in 1 2 3; do
	wait_for node_is_up "$i" || fail "n$i did not start"
done
wait_for cluster_is_one || fail "they did not become one cluster"
run_cases tests/cluster/scripts/fence.py
for first in ${LONG:+daemon command keeper runner}; do
	run_cases tests/cluster/scripts/fence.py "$first"
done
trees_are_equal "" || fail "the trees differ"

if [ "${ONLY:-hidepid}" = hidepid ]; then
	note "with hidepid, the runner says that there is no fence"
	node_stop 2
	RAFTFS=with_hidepid node_launch 2
	wait_for on_n2 grep -qs '^quorum: yes' "${MNT[2]}/.raftfs/status" ||
		fail "n2 did not start"
	said=$(on_n2 "$RAFTFSCTL" run "${MNT[2]}/lock" -- true 2>&1) ||
		fail "the run failed: $said"
	[[ $said == *"cannot recognize"* ]] || fail "the runner said: $said"
fi
