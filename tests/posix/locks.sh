#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# locks.sh - flock, POSIX and OFD locks keep their promises between two nodes,
# the leader's and a follower's, both ways round. The two ways share out the kinds
# of lock of each case. The long half runs all kinds both ways, and also between
# two followers and within one node. ONLY=NAME runs one case.
#
# Each case has a new file, which four processes have opened: a and c on the
# node $here, b and d on the node $there. The kernel reports the last close of a
# file only after close(2) has returned. So where a close frees a flock or OFD
# lock, the next holder waits for it.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/puppet.sh

# --- Conflicts ----------------------------------------------------------------

exclusive_lock_excludes_all_others() {
	does a try "$1" ex
	gets b EAGAIN try "$1" ex
	gets b EAGAIN try "$1" sh
	gets c EAGAIN try "$1" sh
	does b try "$1" un
	gets d EAGAIN try "$1" ex
	does b write locks-are-advisory
	does a try "$1" un
	does b try "$1" ex
}

writer_waits_for_the_last_reader() {
	does a try "$1" sh
	does b try "$1" sh
	blocks d wait "$1" ex
	does b try "$1" un
	still_waits d
	does a write last, try "$1" un
	answers d ok
	gets d last read
}

upgrade_waits_and_downgrade_admits_readers() {
	does a try "$1" sh
	does b try "$1" sh
	blocks a wait "$1" ex
	does b try "$1" un
	answers a ok
	blocks b wait "$1" sh
	does a try "$1" sh
	answers b ok
	does b try "$1" un
	gets b EAGAIN try "$1" ex
}

refused_upgrade_keeps_the_shared_lock() {
	does a try "$1" sh
	does b try "$1" sh
	gets a EAGAIN try "$1" ex
	gets b 'sh 0 0' test "$1" ex
}

# Otherwise two readers that keep trying would refuse each other for ever.
refused_flock_upgrade_frees_the_shared_lock() {
	does a try flock sh, try ofd sh
	does b try flock sh
	gets a EAGAIN try flock ex
	does b try flock ex
	gets a EAGAIN try flock ex
	gets b EAGAIN try ofd ex
}

two_flock_upgrades_do_not_block_each_other() {
	does a try flock sh
	does b try flock sh
	blocks a wait flock ex
	tell b wait flock ex, try flock un
	tell a try flock un
	answers a ok
	answers b ok
}

only_posix_and_ofd_locks_see_each_other() {
	does a try flock ex
	does b try posix ex
	gets a EAGAIN try ofd sh
	gets b EAGAIN try ofd sh
	does b try posix un, try ofd ex
	gets a EAGAIN try posix sh
}

lock_follows_the_file_and_not_its_name() {
	does a try "$1" ex
	must rm "${MNT[there]}/$file"
	gets b EAGAIN try "$1" ex
	does d close, open "${MNT[there]}/$file", try "$1" ex
}

# --- Ranges -------------------------------------------------------------------

ranges_conflict_only_where_they_overlap() {
	does a try "$1" ex 10 10
	gets b EAGAIN try "$1" ex 0 11
	gets b EAGAIN try "$1" ex 19 1
	gets b EAGAIN try "$1" ex 20 -1
	does b try "$1" ex 0 10, try "$1" ex 20 0
	gets a EAGAIN try "$1" sh 9223372036854775807 1
}

getlk_shows_ranges_merged_and_split() {
	gets b un test "$1" ex
	does a try "$1" ex 0 10, try "$1" ex 10 20
	gets a un test "$1" ex
	gets b 'ex 0 30' test "$1" sh 15 1
	does a try "$1" un 10 5, try "$1" sh 20 5
	gets b 'ex 0 10' test "$1" ex 9 2
	gets b un test "$1" ex 10 5
	gets b un test "$1" sh 20 5
	gets b 'sh 20 5' test "$1" ex 22 1
	gets b 'ex 25 5' test "$1" sh 20 0
}

getlk_joins_what_was_locked_through_two_descriptors() {
	does a try posix ex 10 10, use 1, open "${MNT[here]}/$file"
	does a try posix ex 20 10, try posix ex 5 5
	gets b 'ex 5 25' test posix sh 15 1
}

getlk_names_a_process_only_on_its_own_node() {
	does a try posix ex
	gets c "${PUPPET[a]}" test posix ex, pid
	[ "$here" = "$there" ] || gets b 0 test posix ex, pid
}

# --- Deadlocks ----------------------------------------------------------------

second_of_two_upgrades_is_a_deadlock() {
	does a try posix sh
	does b try posix sh
	blocks a wait posix ex
	gets b EDEADLK wait posix ex
	still_waits a
	does b close
	answers a ok
}

cycle_of_three_over_two_files_is_a_deadlock() {
	does a try posix ex 0 1
	does b try posix ex 1 1, use 1, open "${MNT[there]}/$file.2"
	does c use 1, open "${MNT[here]}/$file.2", try posix ex
	blocks a wait posix ex 1 1
	blocks b wait posix ex
	gets c EDEADLK use 0, wait posix ex 0 1
}

chain_that_returns_to_its_node_is_no_deadlock() {
	does a try posix ex 0 1
	does b try posix ex 1 1
	does c try posix ex 2 1
	blocks b wait posix ex 0 1, close
	blocks c wait posix ex 1 1
	does a close
	answers b ok
	answers c ok
}

withdrawn_wait_is_no_part_of_a_deadlock() {
	does a try posix ex 0 1
	does b try posix ex 1 1
	blocks a wait posix ex 1 1
	must kill -USR1 "${PUPPET[a]}"
	answers a EINTR
	blocks b wait posix ex 0 1
}

# Any process that shares the open file could still unlock it.
cycle_of_open_files_is_no_deadlock() {
	does a try "$1" ex, use 1, open "${MNT[here]}/$file.2"
	does b use 1, open "${MNT[there]}/$file.2", try "$1" ex
	blocks a wait "$1" ex
	blocks b use 0, wait "$1" ex
}

# --- Waiting ------------------------------------------------------------------

waiters_are_served_in_order() {
	local name
	does a try "$1" ex
	for name in b c d; do
		blocks "$name" wait "$1" ex, write "$name", try "$1" un
	done
	gets a 'b c d' try "$1" un, wait "$1" ex, read
}

# Two readers take turns so that one of them holds the lock at any time. Sooner
# or later the next one must yield to the writer.
overlapping_readers_do_not_starve_a_writer() {
	local old=a new=c
	does a try "$1" sh
	blocks b wait "$1" ex, write b, close
	wait_for readers_change_over "$1" || fail "the writer starves"
	answers b ok
}
readers_change_over() { # KIND: true if the writer came in between
	local was=$old
	tell "$new" wait "$1" sh, read
	must wait_for is_granted_or_yields "$new"
	does "$old" try "$1" un
	answers "$new" 'b?'
	old=$new new=$was
	[ "$ANSWER" = b ]
}
is_granted_or_yields() { has_answer "$1" || waiters_are "$here" 2; }

interrupted_wait_is_withdrawn() {
	does a try "$1" ex
	blocks b wait "$1" ex
	must kill -USR1 "${PUPPET[b]}"
	answers b EINTR
	does a try "$1" un
	does d try "$1" ex
}

interrupted_upgrade_keeps_the_shared_lock() {
	does a try "$1" sh
	does b try "$1" sh
	blocks b wait "$1" ex
	must kill -USR1 "${PUPPET[b]}"
	answers b EINTR
	gets a 'sh 0 0' test "$1" ex
}

wait_goes_on_after_a_handler_with_sa_restart() {
	does a try "$1" ex
	blocks b wait "$1" ex
	must kill -USR2 "${PUPPET[b]}"
	answers b signal
	still_waits b
	does a try "$1" un
	answers b ok
}

grant_that_races_with_a_signal_is_reported_or_given_back() {
	local i
	for ((i = 0; i < 3; i++)); do
		does a try "$1" ex
		blocks b wait "$1" ex
		tell a try "$1" un
		must kill -USR1 "${PUPPET[b]}"
		answers a ok
		answers b 'ok|EINTR'
		if [ "$ANSWER" = ok ]; then
			gets a EAGAIN try "$1" ex
			does b try "$1" un
		fi
		does d try "$1" ex, try "$1" un
	done
}

many_waiters_hold_up_nothing() {
	local i crowd=()
	does a try flock ex
	for ((i = 0; i < 70; i++)); do # more than the daemon has threads
		flock -w "$DEADLINE" 9 9<"${MNT[there]}/$file" &
		crowd+=($!)
	done
	must wait_for waiters_are "$there" 70
	gets b x write x, fsync, try posix ex, read, close
	does b open "${MNT[there]}/$file.2", wait flock ex
	does a close
	for i in "${crowd[@]}"; do
		wait "$i" || fail "a waiter did not get the lock"
	done
}

# --- Owners -------------------------------------------------------------------

close_of_any_descriptor_frees_posix_locks() {
	does a try posix ex, use 1, open "${MNT[here]}/$file", try posix ex 0 1
	does c close
	gets b EAGAIN try posix ex
	does a use 2, open "${MNT[here]}/$file", close
	does b try posix ex, dup 1, close
	does d try posix ex
}

child_neither_inherits_nor_frees_posix_locks() {
	does a try posix ex
	gets a EAGAIN child try posix ex
	does a child try posix un, child close
	gets b EAGAIN try posix ex
}

second_open_is_another_owner() {
	does a try "$1" ex, use 1, open "${MNT[here]}/$file"
	gets a EAGAIN try "$1" ex
	does a close
	gets b EAGAIN try "$1" ex
}

lock_lasts_until_the_last_copy_of_its_descriptor_is_closed() {
	local child
	does a try "$1" ex, dup 1, close
	gets b EAGAIN try "$1" ex
	gets a '[0-9]+' use 1, fork, close
	child=$ANSWER
	cluster_state "pid $child $CLUSTER_DIR"
	blocks b wait "$1" ex
	must kill -KILL "$child"
	answers b ok
}

child_can_unlock_an_inherited_descriptor() {
	does a try "$1" ex, child try "$1" ex, child try "$1" un
	does b try "$1" ex
}

killed_holder_and_killed_waiter_leave_nothing() {
	does a try "$1" ex
	blocks b wait "$1" ex
	blocks d wait "$1" ex
	puppet_kill b
	must wait_for waiters_are "$there" 1
	still_waits d
	puppet_kill a
	answers d ok
}

# --- Cost and order -----------------------------------------------------------

# The leader may add a few entries of its own meanwhile.
lock_and_unlock_cost_one_commit_each() {
	local i before cost
	before=$(status_of "$here" commit)
	for ((i = 0; i < 10; i++)); do
		does a wait "$1" ex, try "$1" un
	done
	cost=$(($(status_of "$here" commit) - before))
	((cost >= 20 && cost < 25)) || fail "10 locks and 10 unlocks cost $cost commits"
}

truncation_at_open_comes_before_the_unlock() {
	does a try "$1" ex, write old
	blocks b wait "$1" ex, write new
	does a use 1, open "${MNT[here]}/$file" trunc, use 0, try "$1" un
	answers b ok
	does a use 1, close
	gets b new read
}

stores_to_a_shared_map_come_before_the_unlock() {
	does a try "$1" ex, write old, store new
	blocks b wait "$1" ex, read
	does a try "$1" un
	answers b new
}

stores_come_before_an_upgrade_that_frees_the_lock() { # try or wait
	does b try flock sh
	does a try flock sh, write old, store new
	if [ "$1" = try ]; then
		gets a EAGAIN try flock ex
	else
		blocks a wait flock ex
	fi
	gets b new try flock ex, read
	does b try flock un
	[ "$1" = try ] || answers a ok
}

# --- The runs -----------------------------------------------------------------

count=0
run() { # CASE KIND...
	local kind turn=$((here < there))
	[ "${ONLY:-$1}" = "$1" ] || return 0
	for kind in "${@:2}"; do
		[ -n "${LONG:-}" ] || (($# == 2 || turn++ % 2)) || continue
		echo "n$here and n$there, $kind: $1"
		file=file$((++count))
		puppet a "$here" "$file"
		puppet b "$there" "$file"
		puppet c "$here" "$file"
		puppet d "$there" "$file"
		"$1" "$kind"
		puppets_end
		wait_for no_locks "$here" || fail "locks are left: $(ctl "$here" locks)"
	done
}

run_all() { # HERE THERE
	here=$1 there=$2
	run exclusive_lock_excludes_all_others flock posix ofd
	run writer_waits_for_the_last_reader flock posix ofd
	run upgrade_waits_and_downgrade_admits_readers flock posix ofd
	run refused_upgrade_keeps_the_shared_lock posix ofd
	run refused_flock_upgrade_frees_the_shared_lock flock
	run two_flock_upgrades_do_not_block_each_other flock
	run only_posix_and_ofd_locks_see_each_other all
	run lock_follows_the_file_and_not_its_name flock posix
	run ranges_conflict_only_where_they_overlap posix ofd
	run getlk_shows_ranges_merged_and_split posix ofd
	run getlk_joins_what_was_locked_through_two_descriptors posix
	run getlk_names_a_process_only_on_its_own_node posix
	run second_of_two_upgrades_is_a_deadlock posix
	run cycle_of_three_over_two_files_is_a_deadlock posix
	run chain_that_returns_to_its_node_is_no_deadlock posix
	run withdrawn_wait_is_no_part_of_a_deadlock posix
	run cycle_of_open_files_is_no_deadlock flock ofd
	run waiters_are_served_in_order flock posix ofd
	run overlapping_readers_do_not_starve_a_writer flock posix
	run interrupted_wait_is_withdrawn flock posix ofd
	run interrupted_upgrade_keeps_the_shared_lock posix ofd
	run wait_goes_on_after_a_handler_with_sa_restart flock posix
	run grant_that_races_with_a_signal_is_reported_or_given_back flock posix
	run many_waiters_hold_up_nothing flock
	run close_of_any_descriptor_frees_posix_locks posix
	run child_neither_inherits_nor_frees_posix_locks posix
	run second_open_is_another_owner flock ofd
	run lock_lasts_until_the_last_copy_of_its_descriptor_is_closed flock ofd
	run child_can_unlock_an_inherited_descriptor flock ofd
	run killed_holder_and_killed_waiter_leave_nothing flock posix ofd
	run lock_and_unlock_cost_one_commit_each flock posix ofd
	run truncation_at_open_comes_before_the_unlock flock posix ofd
	if kernel_allows 6 6 stores_to_a_shared_map_come_before_the_unlock; then
		run stores_to_a_shared_map_come_before_the_unlock flock posix
		run stores_come_before_an_upgrade_that_frees_the_lock try wait
	fi
}

cluster_begin 3
cluster_start
l=$(the_leader) && f=$(follower "$l") || exit 1
run_all "$l" "$f"
run_all "$f" "$l"
if [ -n "${LONG:-}" ]; then
	run_all "$f" $((6 - l - f))
	run_all "$f" "$f"
fi
[ "$count" -gt 0 ] || fail "there is no case named ${ONLY:-}"
echo "$count cases passed"
