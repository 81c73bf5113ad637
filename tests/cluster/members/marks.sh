#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# marks.sh - a member is marked at its start or by a command, keeps its mark, and
# leads only while no other voter can. A demoted voter stays a learner.
# marks_time.sh judges how soon a marked leader hands over.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

marks_of() { # N: the marked members, as in "n1 n3"
	ctl "$1" member list | awk '/ avoid-leading/ { print $1 }' | paste -s -d ' '
}
marks_are() { [ "$(marks_of "$1")" = "$2" ]; } # N NAMES
await_marks() {
	wait_for marks_are "$@" || fail "n$1 has the marks '$(marks_of "$1")', not '$2'"
}
leader_is() { [[ $(leader) == ["$1"] ]]; } # DIGITS: one of these nodes
await_leader() { wait_for leader_is "$1" || fail "n$(leader) leads, not one of $1"; }
await_members() { wait_for members_are "$@" || fail "the members are $(members_of "$1")"; }
ctl_replies() { # CODE TEXT N COMMAND...
	local code=$1 text=$2 out
	shift 2
	out=$(ctl "$@" 2>&1)
	[[ $? = "$code" && $out == *"$text"* ]] || fail "raftfsctl ${*:2}: $out"
}

founders_are_marked_by_the_option() {
	echo 'avoid-leading = yes' >"$CLUSTER_DIR/conf"
	node_launch 1 --config "$CLUSTER_DIR/conf"
	node_launch 2
	node_start 3
	must wait_for cluster_is_one
	await_leader 23
	ctl_replies 0 "n1 ${ADDR[1]} voter avoid-leading " 2 member list
	ctl_replies 0 "member: n1 ${ADDR[1]} voter avoid-leading self" 1 status
	ctl_replies 0 '"avoid_leading": true' 2 status --json
	ctl_replies 0 'raftfs_member_avoid_leading{member="n1"} 1' 2 metrics
	ctl_replies 0 'raftfs_member_avoid_leading{member="n2"} 0' 2 metrics
	ctl_replies 0 "${ADDR[1]}  avoid-leading" 2 top
	ctl_replies 1 'n1 should not lead while' 2 transfer n1
}

the_option_wins_over_the_command() {
	ctl_replies 1 'n1 runs with --avoid-leading' 2 member unmark n1
	must node_stop 1
	ctl_replies 0 'n1 is not marked' 2 member unmark n1
	node_start 1 -o avoid_leading
	await_marks 2 n1
	must node_stop 1
	node_start 1
	must wait_for cluster_is_one
	await_marks 1 n1
	ctl_replies 0 'n1 is not marked' 1 member unmark n1
	ctl_replies 0 'n1 leads' 2 transfer n1
}

a_marked_leader_hands_over_unless_all_are_marked() {
	ctl_replies 1 'there is no member n9' 2 member mark n9
	ctl_replies 0 'n2 is marked' 3 member mark n2
	ctl_replies 0 'n1 is marked' 1 member mark n1
	await_leader 3
	ctl_replies 0 'n3 is marked' 1 member mark n3
	ctl_replies 0 'n3 is marked' 1 member mark n3
	ctl_replies 0 'n2 leads' 1 transfer n2
	must wait_for cluster_is_one
	! grep 'should not lead: transferring' "${LOG[2]}" "${LOG[3]}" ||
		fail "a needless hand-over"
	must ctl 1 member unmark n3
	await_leader 3
	must ctl 1 member unmark n2
}

a_stop_prefers_an_unmarked_voter() {
	local wins
	wins=$(grep -c 'became leader' "${LOG[1]}")
	must node_stop 3
	await_leader 2
	[ "$(grep -c 'became leader' "${LOG[1]}")" = "$wins" ] || fail "n1 has led"
}

a_demotion_keeps_the_quorum() { # n3 has just been stopped, n2 leads
	ctl_replies 1 'the cluster would lose its quorum' 1 member demote n1
	node_start 3
	must wait_for cluster_is_one
	ctl_replies 0 'n2 is a learner; only n1 and n3 can vote now' 2 member demote n2
	await_leader 3
	ctl_replies 0 'n1 is a learner; only n3 can vote now, so the cluster tolerates no failure' \
		2 member demote n1
	ctl_replies 1 'n1 is a learner already' 2 member demote n1
	ctl_replies 1 'n3 is the only voter' 2 member demote n3
	must node_stop 2
	node_start 2
	must wait_for cluster_is_one
	ctl_replies 0 'n1 is a voter' 2 member promote n1
	await_members 2 "n1=voter n2=learner n3=voter"
	await_marks 2 n1
}

a_joiner_is_marked_before_it_votes() {
	must ctl 1 member add n4 "${ADDR[4]}"
	NODES=4 JOIN[4]=${ADDR[1]}
	node_start 4 --avoid-leading
	await_members 4 "n1=voter n2=learner n3=voter n4=voter"
	await_marks 4 "n1 n4"
	grep -q 'n4=incoming,avoid-leading' "${LOG[3]}" || fail "n4 was promoted without its mark"
}

a_removal_keeps_the_quorum_too() {
	must node_stop 4
	ctl_replies 1 'the cluster would lose its quorum' 3 member remove n1
}

a_replacement_gets_the_mark() { # n4 is down
	rm -r "${DATA[4]}"
	must wait_for ctl 3 member replace n4 n4 "${ADDR[4]}"
	node_start 4
	await_members 4 "n1=voter n2=learner n3=voter n4=voter"
	await_marks 4 "n1 n4"
}

a_new_cluster_has_no_marks() {
	local n
	must ctl 1 snapshot save "$CLUSTER_DIR/backup"
	for n in 4 2 1 3; do
		must node_stop "$n"
	done
	must ctl 1 recover --yes
	PEERS=n1=${ADDR[1]}
	node_start 1
	await_members 1 n1=voter
	await_marks 1 ''
	must node_stop 1
	rm -r "${DATA[1]}"
	node_start 1 --restore "$CLUSTER_DIR/backup"
	await_members 1 n1=voter
	await_marks 1 ''
	must node_stop 1
	node_start 1 --avoid-leading
	await_marks 1 n1
	must ctl 1 set /key value
}

cluster_begin 4
NODES=3
PEERS=${PEERS%,*}
founders_are_marked_by_the_option
the_option_wins_over_the_command
a_marked_leader_hands_over_unless_all_are_marked
a_stop_prefers_an_unmarked_voter
a_demotion_keeps_the_quorum
[ -n "${LONG:-}" ] || exit 0
a_joiner_is_marked_before_it_votes
a_removal_keeps_the_quorum_too
a_replacement_gets_the_mark
a_new_cluster_has_no_marks
