#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# holder_released.sh - the processes of the last release that outlive an upgrade work
# with the current daemon: the holder, the volume plugin, `raftfsctl run` and
# `raftfsctl register`. Over an upgrade, a crash, the way back and the rise of the
# level, a container keeps its file and its lock, the run keeps its lock, and no
# registered file is removed. After a stop and a start the mount and the files are back.
#
# The long half also goes back by a stop and a start, and under the current holder.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh
. tests/lib/sh/volumes.sh
. tests/lib/sh/two_releases.sh

start_kept() { # PROGRAM: on n1
	launch 1 "$1" --keep-mount --holder "${SOCKET[1]}"
	must wait_for node_is_up 1
	must wait_for cluster_is_one
}

# --- What runs on n1 -------------------------------------------------------------

# The command of the run is a puppet, so its changes carry the fence of the run.
run_begin() { # RAFTFSCTL
	puppet_start job 1 "$1" run "${MNT[1]}/jobs/lock" -- \
		"$BUILD/tests/tools/puppet" "$CLUSTER_DIR"
	does job open "${MNT[1]}/jobs/output" trunc
	OUTPUT=''
}
run_goes_on() {
	local rc=0
	does job write x
	OUTPUT+=x
	must test "$(in_time tr -d '\n' <"${MNT[2]}/jobs/output")" = "$OUTPUT"
	in_time "$RAFTFSCTL" run --wait 0 "${MNT[2]}/jobs/lock" -- true 2>/dev/null || rc=$?
	[ "$rc" = 75 ] || fail "a second run exits with $rc"
}
run_has_ended() {
	wait_for puppet_is_gone job || fail "the run goes on"
	unset 'PUPPET[job]'
}
run_end() { # it frees its lock without a delay
	must kill -TERM "${PUPPET[job]}"
	run_has_ended
	must in_time "$RAFTFSCTL" run --wait 0 "${MNT[2]}/jobs/lock" -- true
}

# Prints their inode numbers, which change if a file is removed and registered again.
registered_files() {
	in_time stat -c %i "${MNT[2]}/service" "${MNT[2]}"/volumes/.plugin/uses/* 2>/dev/null
}
files_are_registered() { [ "$(registered_files | wc -l)" = 2 ]; }
files_are_new() { files_are_registered && ! registered_files | grep -qxF "$FILES"; }

plugin_works() {
	! SAID=$(ask 2 Remove Name=data) && [[ $SAID == *'in use on'* ]] ||
		fail "the use of the volume is lost: $SAID"
	works 1 Create Name=brief
	works 1 Mount Name=brief ID=b
	works 1 Unmount Name=brief ID=b
	works 1 Remove Name=brief
}

# After these, nothing_is_lost compares with the present state.
take_locks() { # RAFTFSCTL
	does container wait flock ex
	run_begin "$1"
	wait_for files_are_new || fail "the files are not registered"
	FILES=$(registered_files) SESSION=$(status_of 1 session) HOLDER_PID=$(holder_of 1)
}
nothing_is_lost() { # AFTER-WHAT
	note "$1"
	container_works 1
	in_time flock --nonblock --conflict-exit-code 9 "${MNT[2]}/app/file" true
	[ $? = 9 ] || fail "the lock of the container is lost"
	run_goes_on
	plugin_works
	[ "$(registered_files)" = "$FILES" ] || fail "a registered file was removed"
	must test "$(status_of 1 session)" = "$SESSION"
	must holder_is 1 "$HOLDER_PID"
	must wait_for holder_answers
}
holder_answers() { [ "$(status_of 1 keep-mount)" = yes ]; }
has_new_holder() {
	local pid
	pid=$(holder_of 1) && [ "$pid" != "$HOLDER_PID" ] && holder_is 1 "$pid" && holder_answers
}

# A stop ends the session. The container opens its file again, through the same mount.
stop_and_start() { # PROGRAM RAFTFSCTL
	run_end
	does container try flock un
	must node_stop 1
	must node_is_mounted 1
	start_kept "$1"
	must holder_is 1 "$HOLDER_PID"
	take_locks "$2"
}
go_back() { BUILT=$old/raftfs upgrade 1 && must runs 1 "$old/raftfs"; }

# --- Everything begins with the release ------------------------------------------

guard_begin 3
HOLDER_TIMEOUT=$DEADLINE # no call fails only because the machine is busy
holder_begin
NODE_OPTIONS+=" --session-timeout=$((20 * SLOW))" # `run` confirms its lock 20 times in it
RAFTFS=$old/raftfs holder_start 1
launch 2 "$old/raftfs"
launch 3 "$old/raftfs"
start_kept "$old/raftfs"
lead 2
for i in 1 2; do RAFTFS_VOLUMES=$old/raftfs-volumes plugin_start "$i"; done
works 1 Create Name=data
works 1 Mount Name=data ID=a
"$old/raftfsctl" register "${MNT[1]}/service" 10.0.0.1:80 </dev/null &
register=$!
cluster_state "pid $register ${MNT[1]}"
container_begin 1
FILES=none
take_locks "$old/raftfsctl"

upgrade 1
nothing_is_lost "an upgrade"
daemon_kill9 1
daemon_returns 1
nothing_is_lost "a crash of the current program"
go_back
nothing_is_lost "the way back"
program_install "$(path_of 1)"
daemon_kill9 1
daemon_returns 1
must runs 1 "$BUILT"
nothing_is_lost "a crash of the release, after the current program was installed"

if [ -n "${LONG:-}" ]; then
	stop_and_start "$BUILT" "$RAFTFSCTL"
	nothing_is_lost "a stop and a start of the current program"
	stop_and_start "$old/raftfs" "$RAFTFSCTL"
	nothing_is_lost "the way back by a stop and a start"
	lead 1
	upgrade 1
	nothing_is_lost "an upgrade of the leader, under a current run"

	holder_signal 1 TERM
	must wait_for has_new_holder
	HOLDER_PID=$(holder_of 1)
	must cmp "/proc/$HOLDER_PID/exe" "$BUILT"
	go_back
	nothing_is_lost "the way back under the current holder"
	stop_and_start "$old/raftfs" "$old/raftfsctl"
	nothing_is_lost "a stop and a start of the release under the current holder"

	RAFTFS=$old/raftfs holder_start 1
	must wait_for has_new_holder
	HOLDER_PID=${HOLDER[1]}
	upgrade 1
	nothing_is_lost "an upgrade under the holder of the release again"
fi

upgrade 2
upgrade 3
raise_level 1
nothing_is_lost "the rise of the level"
stop_and_start "$BUILT" "$old/raftfsctl"
nothing_is_lost "a stop and a start at the new level"
must cmp "/proc/$HOLDER_PID/exe" "$old/raftfs"

note "the current plugin knows the uses of its predecessor"
must plugin_stop 1
plugin_start 1
must wait_for files_are_registered
plugin_works
works 1 Unmount Name=data ID=a
works 2 Remove Name=data

note "the commands of the release end as usual"
run_end
must kill -TERM "$register"
must wait_for has_exited "$register"
must test ! -e "${MNT[2]}/service"
for i in 1 2; do must plugin_stop "$i"; done
container_end 1
trees_are_equal || fail "the trees differ"
kept_umount 1
