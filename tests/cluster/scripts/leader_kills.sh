#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# leader_kills.sh - registered files cost no commit while nothing changes, and neither
# do running commands. Kills of the leader stop no command of another node, and remove
# none of its files. Every second kill takes the guard, too. n3 is never killed, so
# one command and its files must outlast all kills.
#
# The long half has 1,000 files and 2 kills, and then 30 files and $KILLS (100) kills.
# So many processes would slow other tests down if they stayed.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh

SESSION=10 # the default
declare -a RUNNER INODES

register_all() { # runs until it gets SIGTERM
	local i n
	trap 'kill $(jobs -pr); wait; exit 0' TERM
	for ((i = 0; i < FILES; i++)); do
		n=$((i % 3 + 1))
		"$RAFTFSCTL" register "${MNT[n]}/n$n/f$i" "$i" &
	done
	wait
}
end_registers() {
	kill "$REGISTERS" && wait "$REGISTERS"
	REGISTERS=''
}
end() {
	local rc=$?
	[ "$rc" = 0 ] || sed 's/.*f[0-9]*: //' "$CLUSTER_DIR/register.log" | sort | uniq -c
	[ -z "${REGISTERS:-}" ] || end_registers
	(exit "$rc")
	cluster_end
}
# A file that was removed and registered again has another inode.
inodes_of() { in_time ls -i "${MNT[$1]}/n$1" 2>/dev/null; } # N
has_files() { [ "$(in_time ls "${MNT[$1]}/n$1" 2>/dev/null | wc -l)" = "$2" ]; } # N COUNT

# Each run has a lock file of its own, so that it need not wait for a lock's delay.
start_command() { # N
	local started=$CLUSTER_DIR/started.$((++runs))
	# shellcheck disable=SC2016 # for the inner shell
	"$RAFTFSCTL" run "${MNT[$1]}/locks/$runs" -- sh -c ': >"$0"; exec "$1" infinity' \
		"$started" "$PROGRAMS/sleep" &
	RUNNER[$1]=$!
	wait_for test -e "$started" || fail "the command on n$1 does not start"
}
settle() { # N: what the node has from now on must stay
	wait_for has_files "$1" $(((FILES + 3 - $1) / 3)) || fail "n$1 lacks files"
	INODES[$1]=$(inodes_of "$1")
	start_command "$1"
}
is_unharmed() { # N
	! is_dead "${RUNNER[$1]}" || fail "kill $kill: the command on n$1 was stopped"
	[ "$(inodes_of "$1")" = "${INODES[$1]}" ] || fail "kill $kill: n$1 has lost a file"
}
end_command() { # N
	! jobs -pr | grep -qx "${RUNNER[$1]}" || kill "${RUNNER[$1]}"
	wait "${RUNNER[$1]}"
}

begin_all() { # FILES
	local n
	FILES=$1
	register_all 2>"$CLUSTER_DIR/register.log" &
	REGISTERS=$!
	for n in 1 2 3; do
		settle "$n"
	done
}
end_all() {
	local n
	for n in 1 2 3; do
		is_unharmed "$n"
		end_command "$n"
	done
	end_registers
	for n in 1 2 3; do
		if grep -q 'removal is not confirmed' "$CLUSTER_DIR/register.log"; then
			must wait_for has_files "$n" 0
		fi
		has_files "$n" 0 || fail "n$n has files after their holders have exited"
	done
}

# A round of verification is due after the start of a node, and would add entries. So
# it is run first.
idle_files_cost_no_commit() {
	local n before
	must ctl 1 verify >/dev/null
	before=$(status_of 1 commit)
	sleep $((SESSION + 1)) # any renewal would be due within this time
	[ "$(status_of 1 commit)" = "$before" ] ||
		fail "the commit index has gone from $before to $(status_of 1 commit)"
	for n in 1 2 3; do
		is_unharmed "$n"
	done
	note "$FILES files and 3 commands have cost no commit"
}

has_session() { [[ $(status_of "$1" session) = [1-9]* ]]; } # N
has_new_leader() { [ "$(status_of "$1" term)" -gt "$2" ] && leader_is_known; } # N TERM
another_node_leads() { # than n3
	[ "$(leader)" != 3 ] || ctl 3 transfer "n$((RANDOM % 2 + 1))" >/dev/null
	l=$(leader) && [ "$l" != 3 ]
}
kill_the_leader() {
	local l n term
	wait_for another_node_leads || fail "neither n1 nor n2 leads"
	kill=$((kill + 1)) n=$((l % 3 + 1)) term=$(status_of "$l" term)
	note "kill $kill: n$l"
	if [ $((kill % 2)) = 0 ]; then
		daemon_kill9 "$l"
		daemon_returns "$l"
		wait_for has_new_leader "$n" "$term" || fail "no new leader"
	else
		KILLED=$(daemon_of "$l")
		node_kill9 "$l"
		must kill -KILL "$KILLED"
		wait_for has_new_leader "$n" "$term" || fail "no new leader"
		node_start "$l"
	fi
	must wait_for cluster_is_one
	end_command "$l"
	settle "$l"
	is_unharmed "$n"
	is_unharmed $((6 - l - n))
}
kill_leaders() { # COUNT
	local i
	for ((i = 0; i < $1; i++)); do
		kill_the_leader
	done
}

guard_begin 3
# What runs from this directory is killed at the end, however the test ends.
program_install "$PROGRAMS/raftfsctl" "$RAFTFSCTL"
program_install "$PROGRAMS/sleep" "$(command -v sleep)"
RAFTFSCTL=$PROGRAMS/raftfsctl
# cluster_start would delete a file, whose purge is a commit some seconds later.
for n in 1 2 3; do
	node_launch "$n"
done
for n in 1 2 3; do
	must wait_for has_session "$n"
done
trap end EXIT
kill=0 runs=0
if [ -z "${LONG:-}" ]; then
	begin_all 30
	idle_files_cost_no_commit
	kill_leaders 4
else
	begin_all 1000
	idle_files_cost_no_commit
	kill_leaders 2
	end_all
	begin_all 30
	kill_leaders "${KILLS:-100}"
	sleep "$SESSION" # in which the last leader would end a session
fi
end_all
