#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# killed_helpers.sh - a process that is killed beside the daemon is replaced, or `health`
# says that it is missing. It also warns if the kernel may abort the mount.
# tests/cluster/scripts/run_processes.py kills the processes of `raftfsctl run`.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh
. tests/lib/sh/processes.sh

is_healthy() { ctl 1 health >/dev/null; }
start() { # [OPTION...]: in the background, where a daemon outlives its guard
	must marked "$RAFTFS" --id n1 --data "${DATA[1]}" --peers "$PEERS" --timeout 1h \
		--supervise "$@" "${MNT[1]}"
}
stop() {
	must in_time umount "${MNT[1]}"
	must wait_for count_is 0 'raftfs.*'
}
has_other() { processes "$1" | grep -qvxF "$2"; } # NAME PIDS
is_replaced() { # NAME [COMMAND...]: the command needs the process
	local old
	old=$(processes "$1")
	kill_all "$1"
	"${@:2}"
	must wait_for has_other "$1" "$old"
}

pages_are_replaced() {
	start
	puppet mapper 1 file-shm # Linux 6.1 maps only such files
	does mapper write ......
	is_replaced raftfs-pages does mapper store word, truncate
	puppet_kill mapper
	must wait_for is_healthy
	stop
}

health_names_the_others() {
	local name
	start
	for name in sentry guard; do
		must wait_for is_healthy
		must wait_for count_is 1 "raftfs-$name"
		kill_all "raftfs-$name"
		must wait_for health_says 1 "$name \(does not run\|has ended\)"
		must touch "${MNT[1]}/file"
		[ "$name" = guard ] || must ctl 1 upgrade
	done
	fails_with supervise "$RAFTFSCTL" --data "${DATA[1]}" upgrade
	stop
}

frozen_sentry_holds_up_no_stop() {
	start
	must wait_for count_is 1 raftfs-sentry
	freeze "$(processes raftfs-sentry)"
	must in_time umount "${MNT[1]}"
	must wait_for count_is 1 'raftfs.*'
	kill_all raftfs-sentry
}

holder_is_replaced() {
	local option
	for option in --keep-mount --hard; do
		start "$option" --holder "${SOCKET[1]}"
		is_replaced raftfs-holder
		must wait_for is_healthy
		stop
	done
}

survives_a_crash() {
	puppet writer 1 file
	is_replaced raftfs does writer write more
	puppet_kill writer
}
# As in a container with a read-only root.
read_only_directories_cost_no_takeover() {
	must mount -t tmpfs -o ro none /run
	start
	must wait_for is_healthy
	survives_a_crash
	stop
	must mount -t tmpfs -o ro none /dev/shm
	start
	must health_says 1 'no holder'
	survives_a_crash
	must ctl 1 upgrade
	stop
	must umount /run /dev/shm
}

# It would read the device beside the next daemon.
holder_that_cannot_be_asked_is_ended() {
	start
	freeze "$(processes raftfs-holder)"
	survives_a_crash
	must wait_for is_healthy
	must mount -t tmpfs -o ro none /run/raftfs
	survives_a_crash
	must count_is 0 raftfs-holder
	stop
	must umount /run/raftfs
}

# The calls of a hard mount would wait for two minutes.
mount_ends_with_guard_and_daemon() {
	start --hard
	kill_all 'raftfs(-guard)?'
	fails_with connect stat --file-system "${MNT[1]}"
	must wait_for count_is 0 'raftfs.*'
	must umount --no-canonicalize "${MNT[1]}"
}

# A holder has probes while another process has the mount. They wait while that is frozen.
probe_is_replaced() {
	node_start 1
	marked holder_start 1
	node_freeze 1
	must wait_for count_is 2 raftfs-probe
	is_replaced raftfs-probe
	node_thaw 1
	must node_stop 1
	must wait_for node_is_mounted 1
	stop
}

request_timeout_is_reported() {
	local name
	for name in default max; do
		must mount -t tmpfs none /proc/sys/fs
		must mkdir /proc/sys/fs/fuse
		echo 0 | tee /proc/sys/fs/fuse/{default,max}_request_timeout >/dev/null
		echo 60 >"/proc/sys/fs/fuse/${name}_request_timeout"
		start
		must umount /proc/sys/fs
		must health_says 1 request_timeout
		must ctl 1 upgrade # the mount keeps its limit
		must health_says 1 request_timeout
		stop
	done
}

enter_mount_namespace tests/cluster/takeover/killed_helpers.sh
cluster_begin 1
holder_begin
cluster_state "processes ${DATA[1]}"
run_parts pages_are_replaced health_names_the_others holder_is_replaced probe_is_replaced \
	read_only_directories_cost_no_takeover mount_ends_with_guard_and_daemon \
	holder_that_cannot_be_asked_is_ended frozen_sentry_holds_up_no_stop \
	request_timeout_is_reported
