#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# alone
# slow_successor.sh - a soft mount that is not kept stays while the next daemon is slow or late,
# and calls fail after --timeout meanwhile (CRASHES in raftfs(8)). PARTS=NAME runs one part.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh
. tests/lib/sh/processes.sh

old=$(tests/lib/sh/released.sh) || { rc=$?; echo "$old"; exit "$rc"; }
HOLDER_TIMEOUT=$((4 + SLOW))
LIMIT_MS=$((1000 * HOLDER_TIMEOUT + 2000 * SLOW))

launch() {
	HELD_START=$CLUSTER_DIR LD_PRELOAD=$CLUSTER_DIR/held_start.so \
		ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 \
		marked node_start 1 --session-timeout 1h
	await_serving 1
	container_begin 1
}
under_guard() { # [PROGRAM]
	program_install "$RAFTFS" "$@"
	launch
	program_install "$RAFTFS"
}
under_systemd() { # [PROGRAM]
	local program=$RAFTFS
	program_install "$RAFTFS" "$@"
	SERVICE=$program NOTIFY_SOCKET=$CLUSTER_DIR/notify \
		NODE_OPTIONS=${NODE_OPTIONS/--supervise/} \
		RAFTFS=tests/cluster/takeover/fd_store.py launch
	program_install "$RAFTFS"
}
finish() {
	container_end 1
	must wait_for node_is_up 1
	must node_stop 1
}

crash() { daemon_kill9 1; }
upgrade() { ctl 1 upgrade "$@" & }
hold() { # STEP COMMAND...: held_start.c has the steps
	must touch "$CLUSTER_DIR/$1"
	"${@:2}"
	must wait_for test -e "$CLUSTER_DIR/held"
	BEGAN=$(milliseconds)
}
release() { must rm "$CLUSTER_DIR/held"; }
is_late() { (($(milliseconds) - BEGAN > LIMIT_MS)); }
calls_time_out() {
	gets container ETIMEDOUT write refused
	! is_late || fail "the call has waited for over $LIMIT_MS ms"
}
mount_stays() {
	calls_time_out
	must wait_for is_late
	gets container ETIMEDOUT write refused
}
mount_works() {
	must wait_for node_is_up 1
	container_works 1
}
survives() { # STEP COMMAND...
	hold "$@"
	mount_stays
	release
	mount_works
}

slow_starts_keep_the_mount() {
	local start
	for start in under_guard under_systemd; do
		"$start"
		does container wait flock ex
		survives node crash
		survives load crash
		survives node upgrade
		wait $! || fail "the upgrade has failed"
		! no_locks 1 || fail "the lock is lost"
		finish
	done
}
# The last release cannot open data of a newer level.
renew_by_the_last_release() {
	must rm -rf "${DATA[1]}"
	under_guard "$old/raftfs"
	finish
}
they_do_after_the_last_release() {
	local start
	renew_by_the_last_release
	for start in under_guard under_systemd; do
		"$start" "$old/raftfs"
		survives node upgrade
		survives node crash
		survives load crash
		finish
	done
}
the_last_release_continues_after_failed_calls() {
	renew_by_the_last_release
	under_guard
	hold node crash
	calls_time_out
	program_install "$RAFTFS" "$old/raftfs"
	node_freeze 1
	crash
	release
	node_thaw 1
	mount_works
	finish
}
append_until_failure() { # NAME: prints the number of the line that has failed
	local line=1
	while echo "$line" >&3; do
		line=$((line + 1))
	done 3>>"${MNT[1]}/$1" 2>"$CLUSTER_DIR/$1.error"
	echo "$line"
}
interrupted_changes_land_at_most_once() {
	local name failed found
	under_guard
	for name in a b c d; do
		append_until_failure $name >"$CLUSTER_DIR/$name.failed" &
		must wait_for test -s "${MNT[1]}/$name"
	done
	survives node crash
	for name in a b c d; do
		must wait_for test -s "$CLUSTER_DIR/$name.failed"
		must grep -q 'timed out' "$CLUSTER_DIR/$name.error"
		failed=$(tail -n 1 "$CLUSTER_DIR/$name.failed") found=$(<"${MNT[1]}/$name")
		[[ $found == "$(seq "$failed")" || $found == "$(seq $((failed - 1)))" ]] ||
			fail "line $failed has failed, and $name ends with: ${found: -30}"
	done
	finish
}
a_stopped_successor_keeps_the_mount() {
	under_guard
	hold node crash
	freeze "$(daemon_of 1)"
	release
	mount_stays
	must kill -CONT "$(daemon_of 1)"
	mount_works
	finish
}
a_failed_upgrade_of_the_last_release_is_undone() {
	renew_by_the_last_release
	under_guard "$old/raftfs"
	program_install "$RAFTFS" "$old/raftfs"
	program_install "$PROGRAMS/next/raftfs"
	hold control upgrade "$PROGRAMS/next/raftfs"
	mount_stays
	crash
	! wait $! || fail "the upgrade has succeeded"
	must daemon_runs 1 "$RAFTFS"
	release
	mount_works
	finish
}
a_failed_way_back_is_undone() {
	renew_by_the_last_release
	under_guard
	program_install "$PROGRAMS/next/raftfs" "$old/raftfs"
	hold control upgrade "$PROGRAMS/next/raftfs"
	crash
	! wait $! || fail "the upgrade has succeeded"
	release
	mount_works
	finish
}
systemd_may_be_late() {
	under_systemd "$BUILT"
	node_freeze 1
	crash
	BEGAN=$(milliseconds)
	mount_stays
	node_thaw 1
	mount_works
	finish
}
the_holder_may_be_killed_too() {
	local start
	for start in under_guard under_systemd; do
		"$start"
		does container wait flock ex
		hold node kill_all 'raftfs(-holder)?'
		mount_stays
		release
		mount_works
		! no_locks 1 || fail "the lock is lost"
		finish
	done
}

guard_begin 1
holder_begin
build_preload held_start "$CLUSTER_DIR/held_start.so"
run_parts slow_starts_keep_the_mount they_do_after_the_last_release \
	the_last_release_continues_after_failed_calls a_stopped_successor_keeps_the_mount \
	a_failed_upgrade_of_the_last_release_is_undone systemd_may_be_late \
	a_failed_way_back_is_undone the_holder_may_be_killed_too \
	interrupted_changes_land_at_most_once
