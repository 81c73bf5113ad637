#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# guarded.sh - with --keep-mount, the guard only restarts: the mount outlives a daemon
# that does not come back in time. An upgrade keeps locks, and can turn the option on
# and off or name another holder. PARTS=NAME runs one part.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh

configure() { printf '%s\n' "holder = ${SOCKET[1]}" "$@" >"$CLUSTER_DIR/conf"; }
start() { node_start 1 --config "$CLUSTER_DIR/conf"; }
has_device() { find "/proc/$1/fd" -lname /dev/fuse | grep -q .; } # PID
still_locks() {
	container_works 1
	! in_time flock --nonblock "${BOUND[1]}/file" true || fail "the lock is lost"
}

an_upgrade_turns_it_on() {
	must has_device "${PID[1]}"
	configure 'keep-mount = yes'
	daemon_upgrade 1
	still_locks
	must has_device "$(holder_of 1)"
	! has_device "${PID[1]}" || fail "the guard still has the device"
}

a_crash_and_an_upgrade_keep_locks() {
	daemon_kill9 1
	daemon_returns 1
	still_locks
	daemon_upgrade 1
	still_locks
}

an_edit_does_not_count_after_a_crash() {
	configure 'keep-mount = yes' 'reads = strcit'
	daemon_kill9 1
	daemon_returns 1
	still_locks
	configure 'keep-mount = yes'
}

an_upgrade_names_another_holder() {
	local old
	old=$(holder_of 1)
	SOCKET[1]+=.next
	configure 'keep-mount = yes'
	daemon_upgrade 1
	must wait_for has_exited "$old"
	must wait_for holder_is_claimed 1
	daemon_kill9 1
	daemon_returns 1
	still_locks
}

an_upgrade_turns_it_off() {
	configure
	daemon_upgrade 1
	must wait_for holder_is_gone 1
	daemon_kill9 1
	daemon_returns 1
	still_locks
	configure 'keep-mount = yes'
	daemon_upgrade 1
}

a_slow_restart_keeps_the_mount() {
	local gate=$CLUSTER_DIR/gate
	does container try flock un
	must mkfifo "$gate"
	program_install "$PROGRAMS/good/raftfs"
	printf '#!/bin/bash\nread -r <%q; exec %q "$@"\n' "$gate" "$PROGRAMS/good/raftfs" \
		>"$CLUSTER_DIR/slow"
	program_install "$RAFTFS" "$CLUSTER_DIR/slow"
	daemon_kill9 1
	fails_with 'timed out' ls "${BOUND[1]}"
	echo >"$gate"
	daemon_returns 1
	container_works 1
	program_install "$RAFTFS"
}

a_start_without_it_ends_the_holder() {
	must node_stop 1
	configure
	start
	container_works 1
	must wait_for holder_is_gone 1
	container_end 1
	must node_stop 1
	! node_is_mounted 1 || fail "the mount is left"
}

without_it_the_mount_ends_after_two_minutes() {
	local began=$SECONDS
	start
	puppet writer 1 file
	node_freeze 1
	daemon_kill9 1
	DEADLINE=$((120 + DEADLINE)) must wait_for has_lost_the_mount writer
	((SECONDS >= began + 120)) || fail "the mount has ended too early"
	puppet_kill writer
	node_thaw 1
	daemon_returns 1
	must node_stop 1
}

guard_begin 1
holder_begin
configure
start
container_begin 1
does container wait flock ex
run_parts an_upgrade_turns_it_on a_crash_and_an_upgrade_keep_locks \
	an_edit_does_not_count_after_a_crash an_upgrade_names_another_holder \
	an_upgrade_turns_it_off a_slow_restart_keeps_the_mount a_start_without_it_ends_the_holder \
	without_it_the_mount_ends_after_two_minutes
