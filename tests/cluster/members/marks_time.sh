#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# alone
# long half
# marks_time.sh - a marked voter that alone has the newest log wins the election.
# Under steady reads and writes, another voter leads at most 2 s later, which
# includes its catching up. So it does after a leader has been marked.
# raftfsctl-member(8) promises that time.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

ROUNDS=${ROUNDS:-${LONG:+10}}
LIMIT_MS=$((2000 * SLOW))

# Prints the time of the last such line in the log of node N, in milliseconds.
logged_at() { # N TEXT
	date +%s%3N -d "$(grep -F "$2" "${LOG[$1]}" | tail -n 1 | cut -d ' ' -f 1)"
}
must_take_over() { # N FROM TEXT: soon after node FROM has logged TEXT
	local ms
	wait_for leads "$1" || fail "n$1 does not take over"
	ms=$(($(logged_at "$1" 'became leader') - $(logged_at "$2" "$3")))
	note "n$1 leads $ms ms after '$3' on n$2"
	((ms >= 0 && ms <= LIMIT_MS)) || fail "the limit is $LIMIT_MS ms"
}

# The reads keep a read lease in force, for which a transfer has to wait.
keep_busy() {
	while [ -e "$CLUSTER_DIR/busy" ]; do
		echo "$RANDOM" >"${MNT[3]}/key" && read -r _ <"${MNT[3]}/key"
	done 2>/dev/null
}

the_tie_breaker_wins() {
	local l other
	l=$(the_leader) || exit 1
	other=$((3 - l))
	node_kill9 "$other"
	must ctl "$l" set /missed "$RANDOM"
	node_kill9 "$l"
	node_start "$other"
	must_take_over "$other" 3 'became leader'
	node_start "$l"
	must wait_for cluster_is_one
}

the_leader_is_marked() {
	local l
	l=$(the_leader) || exit 1
	must ctl 3 member mark "n$l"
	must_take_over $((3 - l)) "$l" "n$l=voter,avoid-leading"
	must ctl 3 member unmark "n$l"
}

cluster_begin 3
node_launch 1
node_launch 2
node_start 3 --avoid-leading
must wait_for cluster_is_one
must wait_for eval '! leads 3'
touch "$CLUSTER_DIR/busy"
keep_busy &
writer=$!
for ((round = 0; round < ${ROUNDS:-1}; round++)); do
	the_tie_breaker_wins
	the_leader_is_marked
done
rm "$CLUSTER_DIR/busy"
wait "$writer"
