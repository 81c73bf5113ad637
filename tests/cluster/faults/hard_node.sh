#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# hard_node.sh - a reload turns `hard` on and off. On a hard node without a quorum, the
# status, `health` and the metrics report the calls that wait, raftfsctl and the volume
# plugin keep their time limits and exit codes, and the daemon stops and starts in time.
#
# It repeats this with strict reads, and with a daemon that cannot recognize
# its callers. PARTS=NAME runs one part.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh
. tests/lib/sh/volumes.sh

configure() { echo "hard = $1" >"$CLUSTER_DIR/n1.conf"; } # yes|no
reload() { configure "$1" && must ctl 1 upgrade; } # yes|no
start() { # [OPTION...]
	node_start 1 --config "$CLUSTER_DIR/n1.conf" "$@"
	must wait_for cluster_is_one
}
lacks_quorum() { ctl 1 status | grep -q '^quorum: no'; }
outage_begin() {
	node_freeze 2
	must wait_for lacks_quorum
}
outage_end() {
	node_thaw 2
	must wait_for cluster_is_one
}
metric() { ctl 1 metrics | sed -n "s/^raftfs_$1 //p"; } # NAME
nothing_waits() { [ "$(metric waiting_calls)" = 0 ]; }
has_waited() { (($(metric waiting_seconds) > HOLDER_TIMEOUT)); }

# These run side by side, each in a directory of its own, because the kernel locks that.
CHECKS=()
# Only a daemon that cannot recognize its callers may leave the limit to their supervisor.
exits_with() { # CODE ARGUMENT...
	(
		said=$(in_time "$RAFTFSCTL" "${@:2}" 2>&1)
		rc=$?
		[ "$rc" = "$1" ] || fail "raftfsctl ${*:2}: exit code $rc, not $1: $said"
		[[ -n ${IS_HIDDEN:-} || $said != *'the daemon '@(does|has)' not answer'* ]] ||
			fail "raftfsctl ${*:2}: $said"
	) &
	CHECKS+=($!)
}
plugin_refuses() { # TEXT CALL MEMBER=VALUE
	(! said=$(ask 1 "${@:2}") && [[ $said == *"$1"* ]] || fail "${*:2}: $said") &
	CHECKS+=($!)
}
await_checks() {
	local pid
	for pid in "${CHECKS[@]}"; do wait "$pid" || exit 1; done
	CHECKS=()
}

waiting_calls_are_reported() {
	must test "$(status_of 1 hard)" = no
	reload yes
	must test "$(status_of 1 hard)" = yes
	must grep -q '"hard": true' "${MNT[1]}/.raftfs/status.json"
	must test "$(metric hard_mount) $(metric waiting_calls)" = '1 0'
	puppet writer 1 file
	outage_begin
	tell writer write once
	must wait_for has_waited
	must test "$(metric waiting_calls)" = 1
	must health_says 1 '^CRITICAL: writes wait'
	must health_says 1 '^WARNING: calls wait in the hard mount: 1, the oldest for [1-9]'

	note "the call outlasts a reload that keeps the option, and no other"
	reload yes
	must wait_for has_waited
	has_no_answer writer
	reload no
	answers writer 'EROFS|ETIMEDOUT'
	must test "$(metric hard_mount) $(metric waiting_calls)" = '0 0'
	outage_end
	puppets_end
	reload yes
}

prepare_programs() {
	must mkdir -p "${MNT[1]}"/{run,register,update,job}
	must touch "${MNT[1]}"/{run/old,update/old}
	plugin_start 1
	must ask 1 Create Name=old >/dev/null
}
check_programs() { # PLUGIN-TEXT
	exits_with 1 --data "${DATA[1]}" set /key value
	exits_with 69 run --wait 0 "${MNT[1]}/run/new" -- true
	exits_with 69 run --wait 0 "${MNT[1]}/run/old" -- true
	exits_with 69 register "${MNT[1]}/register/new/name" value -- true
	exits_with 69 update "${MNT[1]}/update/old" -- echo new
	plugin_refuses "$1" Remove Name=old
	await_checks
}
programs_keep_their_limits() {
	prepare_programs
	puppet_start job 1 "$RAFTFSCTL" register "${MNT[1]}/job/name" value -- \
		"$BUILD/tests/tools/puppet" "$CLUSTER_DIR"
	does job open "${MNT[1]}/job/output"
	outage_begin
	tell job write once
	check_programs 'there is no quorum'
	exits_with 1 secret "${MNT[1]}/run/secret"
	[ -n "${IS_STRICT:-}" ] || exits_with 0 --data "${DATA[1]}" get /update/old
	await_checks
	has_no_answer job # the command of raftfsctl is an ordinary program
	outage_end
	answers job ok
	must kill -TERM "${PUPPET[job]}"
	must wait_for puppet_is_gone job
	unset 'PUPPET[job]'
	must plugin_stop 1
}

the_daemon_stops_and_starts_without_a_quorum() {
	puppet writer 1 file
	outage_begin
	tell writer write lost
	must wait_for has_waited
	must node_stop 1
	answers writer 'EROFS|ETIMEDOUT|EINTR|ENOTCONN'
	puppets_end

	note "with --keep-mount, the call waits on"
	node_thaw 2
	start --keep-mount --holder "${SOCKET[1]}"
	puppet writer 1 kept
	outage_begin
	tell writer write once
	must wait_for has_waited
	must node_stop 1
	kept_start 1 --config "$CLUSTER_DIR/n1.conf"
	must wait_for has_waited
	outage_end
	answers writer ok
	gets writer once read
	puppets_end
	kept_umount 1
}

# sync(2) cannot be killed while it waits for a write-back.
a_write_back_holds_up_no_stop() {
	local options sync
	for options in '' "--keep-mount --holder ${SOCKET[1]}"; do
		# shellcheck disable=SC2086 # options are words
		start $options
		puppet mapper 1 mapped
		does mapper write old, store new
		outage_begin
		sync --file-system "${MNT[1]}/mapped" 2>/dev/null &
		sync=$!
		must wait_for has_waited
		must node_stop 1
		[ -z "$options" ] || holder_signal 1 TERM
		must wait_for has_exited "$sync"
		puppets_end
		node_thaw 2
	done
}

strict_reads_keep_the_limits() {
	start --reads strict
	IS_STRICT=1 programs_keep_their_limits
	must node_stop 1
}

hidden_programs_keep_their_limits() {
	printf '#!/bin/sh\nexec unshare --pid --kill-child %s "$@"\n' "$RAFTFS" >"$PROGRAMS/hidden"
	must chmod +x "$PROGRAMS/hidden"
	for reads in fresh strict; do
		RAFTFS=$PROGRAMS/hidden start --reads "$reads"
		prepare_programs
		outage_begin
		IS_HIDDEN=1 check_programs 'does not answer in time'
		# With strict reads, the look-ups of the plugin's watcher wait on.
		[ "$reads" = strict ] || must wait_for nothing_waits
		outage_end
		[ "$reads" = strict ] || must test -d "${MNT[1]}/volumes/old"
		must plugin_stop 1
		must umount "${MNT[1]}"
		must wait_for node_is_gone 1
	done
}

guard_begin 2
HOLDER_TIMEOUT=$SLOW
holder_begin
configure "$([ -n "${PARTS:-}" ] && echo yes || echo no)"
node_launch 2 --no-supervise
start
run_parts waiting_calls_are_reported programs_keep_their_limits \
	the_daemon_stops_and_starts_without_a_quorum \
	a_write_back_holds_up_no_stop \
	strict_reads_keep_the_limits hidden_programs_keep_their_limits
