#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# usage: nodes.sh OPTION...
# nodes.sh - starts three nodes for nodes.py, and runs the functions that it names on stdin.
# The output of each ends with the line "done". At the end of the input, all is removed.
# With STEPS_CLOCKS, the wall clocks of the nodes can be set.
# With DIES_AT_STEPS, the daemons are those of tests/tools/dying.c.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/clocks.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/holder.sh
. tests/lib/sh/services.sh

DISK_MIB=512
LIMITED=programs # the directory of all programs

launch() { DYING_STEPS=$CLUSTER_DIR/steps$1 ${STEPS_CLOCKS:+clocked "$1"} kept_launch "$1"; }
begin() { # OPTION...
	local n
	CLUSTER_NET=netns
	[ -z "${DIES_AT_STEPS:-}" ] || RAFTFS=$RAFTFS_BUILD/tests/tools/raftfs-dying
	guard_begin 3
	trap end EXIT
	holder_begin
	must chmod 755 "$CLUSTER_DIR"
	[ -z "${STEPS_CLOCKS:-}" ] || clocks_begin
	NODE_OPTIONS+=" $*"
	for n in 1 2 3; do
		cluster_state "mount ${DATA[n]}"
		must mount --mkdir -t tmpfs -o "size=${DISK_MIB}m,mode=0700" disk "${DATA[n]}"
		launch "$n"
	done
	wait_for ctl 1 mkdir -p "/$LIMITED" 2>/dev/null || fail "the nodes do not start"
	wait_for free_directory 2>/dev/null || fail "the directory gets no limit"
	transfer 1
	echo "$CLUSTER_DIR"
}
end() { # Forcing ends the calls that still wait.
	umount --force --lazy --no-canonicalize "${MNT[@]}" 2>/dev/null
	cluster_end >/dev/null
}
make_directories() { (cd "${MNT[1]}/$LIMITED" && mkdir -m 777 "$@") || fail "mkdir $*"; }

# A hard mount makes a change only after its locks have come back.
works() { # N
	local status
	status=$(ctl "$1" status --json 2>/dev/null) &&
		[[ $status = *'"quorum": true'*'"cut_off": false'*'"disk_low": false'* ]] &&
		[[ $status = *'"full": false'* ]] && in_time touch "${MNT[$1]}/probe" 2>/dev/null
}
settle() {
	local n
	for n in 1 2 3; do
		wait_for works "$n" || fail "n$n does not work again: $(ctl "$n" health 2>&1)"
	done
}
health() { ctl "$1" health 2>&1; }

answers() { ctl "$1" status >/dev/null 2>&1; }
comes_back() { wait_for answers "$1" || fail "n$1 does not come back"; }
kill_daemon() { daemon_kill9 "$1" && comes_back "$1"; }
serves() { wait_for node_is_up "$1" || fail "n$1 does not serve its mount"; }
has_died() { (($(grep -c 'the daemon has died' "${LOG[$1]}") >= $2)); } # N TIMES
survives_deaths() { # N TIMES
	wait_for has_died "$@" || fail "the guard of n$1 misses a death"
	comes_back "$1"
}
kill_with_guard() {
	node_freeze "$1"
	daemon_kill9 "$1"
	node_kill9 "$1" 2>/dev/null
	wait_for flock --nonblock "${DATA[$1]}/lock" true || fail "n$1 keeps its data"
}
stop() { node_stop "$1" || fail "n$1 exits with an error"; }
start() { launch "$1" && comes_back "$1"; }
upgrade() { ctl "$1" upgrade && comes_back "$1"; } # It may be refused in an outage.
freeze_daemon() { freeze "$(daemon_of "$1")"; }
thaw_daemon() { must kill -CONT "$(daemon_of "$1")"; }
transfer() { ctl "$1" transfer "n$1" >/dev/null 2>&1; }

# Another fault may keep a fault from taking effect, so this wait may end without a failure.
try_for() { # SECONDS COMMAND...
	local end=$(($(milliseconds) + 1000 * $1 * SLOW))
	until "${@:2}"; do
		(($(milliseconds) < end)) || return 1
		sleep 0.03 # between two looks
	done
}

# The log keeps up to 64 MiB and one segment for a node that is away.
outrun_log() { # N: a node that is not away
	try_for 10 has_quorum "$1" && timeout --kill-after=2 $((20 * SLOW)) \
		dd if=/dev/zero bs=512K count=200 status=none of="${MNT[$1]}/ballast" &&
		ctl "$1" rm /ballast
}
snapshots_installed() { ctl_status_of "$1" snapshots-installed; }

resize_disk() { mount -o "remount,size=$2k" "${DATA[$1]}"; } # N KIB
disk_is_low() { [[ $(ctl_status_of "$1" disk) = *full* ]]; }
# False if the node has taken more than the 16 MiB since the disk was measured.
shrink_disk() { resize_disk "$1" $(($(df --output=used "${DATA[$1]}" | tail -n 1) + 16 * 1024)); }
fill_disk() {
	must wait_for shrink_disk "$1"
	try_for 2 disk_is_low "$1"
}
free_disk() { must resize_disk "$1" $((DISK_MIB * 1024)); }
limit_directory() { ctl "$1" limits --bytes "$2" "/$LIMITED" >/dev/null; } # N SIZE
fill_directory() { # It may fail in an outage, but not for its arguments.
	limit_directory "$1" 4K || [ $? != 2 ] || fail "the lowest limit is refused"
}
free_directory() { limit_directory 1 1G; }
empty_directory() { wait_for free_directory || fail "the limit cannot be raised"; }

# These wait with the mount, so they run in the background.
write_back() { sync --file-system "${MNT[$1]}" >/dev/null 2>&1 </dev/null & }
evict() {
	mount --internal-only --options remount --target "${MNT[$1]}" >/dev/null 2>&1 </dev/null &
}

exec 2>&1
begin "$@"
while echo 'done' && read -ra words; do
	"${words[@]}" </dev/null
done
