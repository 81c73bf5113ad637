# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after cluster.sh, guard.sh and holder.sh - hard mounts for real services.
#
#   services_begin        starts three nodes whose links can be cut
#   "${SERVICE[@]}" ...   runs tests/cluster/services/service.py
#   crash 1               kills the daemon of n1, or its guard too, and starts it again
#   draw A B C            sets $DRAWN to one of its arguments
#
# SEED=N repeats the draws. The calls on which the faults fall depend on timing. With HARD= the
# mounts are soft, and the tests must fail.

SEED=${SEED:-$((SRANDOM % 1000000))}
SESSION_SECONDS=${SESSION_SECONDS:-$((2 + 2 * SLOW))}
PYTHON=/usr/bin/python3 # the one that has Debian's modules
[ -x "$PYTHON" ] || PYTHON=python3
# shellcheck disable=SC2034 # for the tests
SERVICE=("$PYTHON" -B tests/cluster/services/service.py)

draw() {
	shift $((RANDOM % $#))
	DRAWN=$1
}

services_begin() {
	local n
	[ -z "${LONG:-}" ] || "$PYTHON" -c 'import plyvel' || skip "needs python3-plyvel"
	note "SEED=$SEED"
	RANDOM=$SEED
	# shellcheck disable=SC2034 # for cluster.sh
	CLUSTER_NET=netns
	guard_begin 3
	holder_begin
	NODE_OPTIONS+=" ${HARD---hard} --session-timeout $SESSION_SECONDS"
	for n in 1 2 3; do
		kept_launch "$n"
	done
	wait_for cluster_is_one || fail "the nodes do not become one cluster"
}

# The mount would not answer while the node is stopped.
ctl_status_of() { ctl "$1" status 2>/dev/null | sed -n "s/^$2: *//p"; } # N KEY
has_quorum() { [ "$(ctl_status_of "$1" quorum)" = yes ]; }              # N
daemon_answers() { [ -n "$(ctl_status_of "$1" role)" ]; }               # N

start_again() { # N: it needs no quorum
	kept_launch "$1"
	wait_for daemon_answers "$1" || fail "n$1 did not start"
}
restart() { must node_stop "$1" && start_again "$1"; } # N
crash() {                                              # N
	draw daemon guard
	if [ "$DRAWN" = daemon ]; then
		daemon_kill9 "$1"
		wait_for daemon_answers "$1" || fail "the guard of n$1 starts no daemon"
	else
		node_freeze "$1"
		daemon_kill9 "$1"
		node_kill9 "$1" 2>/dev/null
		wait_for flock --nonblock "${DATA[$1]}/lock" true || fail "n$1 keeps its data"
		start_again "$1"
	fi
}
