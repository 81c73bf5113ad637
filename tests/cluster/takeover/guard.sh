#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# guard.sh - an upgrade that cannot work changes nothing and says why in one
# line. If no daemon can come back after a crash, calls fail and do not hang.
# umount and SIGTERM stop the guard and its daemon. PARTS=NAME runs one part.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh

script_install() { # PATH COMMAND
	printf '#!/bin/bash\n%s\n' "$2" >"$CLUSTER_DIR/script"
	program_install "$1" "$CLUSTER_DIR/script"
}
# It keeps its path in its command line, so that it can be found.
hanging_install() { script_install "$1" 'exec -a "$0" sleep 1d'; } # PATH
hanging_once_install() { # PATH
	program_install "$1.good"
	script_install "$1" 'mv "$0.good" "$0"; exec -a "$0" sleep 1d'
}
none_runs() { ! pgrep --full -- "$1" >/dev/null; } # PATH

start() { # [OPTION...]: n1, and a process that holds a lock there
	program_install "$RAFTFS"
	node_start 1 "$@"
	must wait_for cluster_is_one
	puppet holder 1 file
	does holder wait flock ex
}
ends_by() { # umount|SIGTERM
	does holder write more
	puppet_kill holder
	case $1 in
	umount) must in_time umount "${MNT[1]}" ;;
	SIGTERM) must kill -TERM "${PID[1]}" ;;
	esac
	all_end || fail "exit code $? after $1"
	! node_is_mounted 1 || fail "the mount is left after $1"
}
all_end() { # returns the exit code of the guard
	local pid=${PID[1]}
	wait_for none_runs "$PROGRAMS/" && wait_for node_is_gone 1 ||
		fail "these go on: $(pgrep --list-full --full -- "$PROGRAMS/")"
	PID[1]=''
	wait "$pid"
}

# A daemon that stops serving for a moment begins a new term.
identity() {
	local pid
	pid=$(daemon_of 1) || pid=${PID[1]}
	echo "process $pid, program $(stat -L -c %i "/proc/$pid/exe")," \
		"term $(status_of 1 term), session $(status_of 1 session)"
}
is_refused() { # TEXT [PROGRAM]: the line must contain the text
	local before said rc=0
	before=$(identity)
	said=$(in_time "$RAFTFSCTL" --data "${DATA[1]}" upgrade "${@:2}" 2>&1) ||
		rc=$?
	echo "$said"
	[ "$rc" = 1 ] || fail "upgrade ${*:2}: exit code $rc"
	[[ $said == *"$1"* && $said != *$'\n'* ]] || fail "that is not one line with '$1'"
	[ "$(identity)" = "$before" ] || fail "before: $before; now: $(identity)"
	does holder write more
}

bad_programs_are_refused() {
	local name
	start
	must install -m 644 "$BUILT" "$PROGRAMS/not-executable"
	script_install "$PROGRAMS/failing" 'echo one >&2; echo two >&2; exit 3'
	script_install "$PROGRAMS/foreign" 'exit 0'
	hanging_install "$PROGRAMS/hanging"
	for name in missing not-executable failing foreign hanging; do
		is_refused "$PROGRAMS/$name" "$PROGRAMS/$name"
	done
	must wait_for none_runs "$PROGRAMS/hanging"
	must rm "$RAFTFS"
	is_refused "$RAFTFS"
	daemon_upgrade 1 "$PROGRAMS/elsewhere/raftfs"
	ends_by SIGTERM
}

plain_daemon_is_not_upgraded() {
	NODE_OPTIONS=${NODE_OPTIONS% --supervise} start
	is_refused --supervise
	ends_by SIGTERM
}

both_end() {
	local way
	for way in umount SIGTERM; do
		start
		[ "$(<"/proc/${PID[1]}/comm")" = raftfs-guard ] || fail "there is no guard"
		ends_by "$way"
		start
		daemon_kill9 1
		daemon_returns 1
		ends_by "$way"
	done
	start
	daemon_upgrade 1
	ends_by umount
}

# In the foreground, the caller knows only the guard, so no daemon may outlive it.
daemon_ends_if_its_guard_dies_during_its_start() {
	start
	puppet_kill holder
	program_install "$RAFTFS.good"
	script_install "$RAFTFS" 'echo $$ >"$0.pid"; kill -KILL $PPID
		while [ -e /proc/$PPID/exe ]; do :; done
		exec "$0.good" "$@"'
	daemon_kill9 1
	must wait_for node_is_gone 1
	# all_end could miss it, because a process has no command line during execve(2).
	wait_for is_dead "$(<"$RAFTFS.pid")" || fail "the daemon goes on"
	! all_end || fail "the guard exited with code 0"
	! node_is_mounted 1 || fail "the mount is left"
}

# absence_time.sh measures how long they wait.
crashes_after() { # COMMAND: it spoils the program
	start --timeout $((1 + SLOW))
	must "$1" "$RAFTFS"
	daemon_kill9 1
}
calls_fail_without_a_daemon() {
	crashes_after rm
	must wait_for has_lost_the_mount holder
	puppet_kill holder
	! all_end || fail "the guard exited with code 0"
	node_is_mounted 1 || fail "the directory below the mount is uncovered"
	crashes_after hanging_once_install
	gets holder ETIMEDOUT write lost
	must kill -KILL "$(pgrep --parent "${PID[1]}" --exact sleep)"
	daemon_returns 1
	ends_by SIGTERM
}

signal_ends_an_inherited_wait() {
	start
	puppet waiter 1 file
	blocks waiter wait flock ex
	daemon_kill9 1
	daemon_returns 1
	puppet_kill waiter
	does holder try flock un
	must wait_for no_locks 1
	ends_by SIGTERM
}

# The successor has another working directory, and must not look into the mount.
# The source is $RAFTFS, so that the daemon can be found.
relative_paths_stay() {
	program_install "$RAFTFS"
	echo "id = n1" >"$CLUSTER_DIR/conf"
	must ln -s n1/ "$CLUSTER_DIR/link"
	must env -C "${MNT[1]}" ../programs/raftfs --config ../conf --data ../d1 \
		--timeout 1h "$RAFTFS" ../link </dev/null
	puppet holder 1 file
	must kill -KILL "$(pgrep --oldest --full -- "$RAFTFS")"
	does holder write more
	must ctl 1 upgrade
	echo "options = noexec" >>"$CLUSTER_DIR/conf"
	ctl 1 upgrade 2>&1 | grep "'options' needs a restart" || fail "the change is not refused"
	echo "a typo" >>"$CLUSTER_DIR/conf"
	must kill -KILL "$(pgrep --oldest --full -- "$RAFTFS")"
	does holder write more
	puppet_kill holder
	must in_time umount "${MNT[1]}"
	must wait_for none_runs "$PROGRAMS/"
}

upgrade_to_liar() { # COMMAND: what the program does after it has passed the check
	script_install "$PROGRAMS/liar" "[ \$1 = --check-takeover ] || $1; echo can take over"
	ctl 1 upgrade "$PROGRAMS/liar" 2>&1 | grep "restarted instead" || fail "no complaint"
}
old_program_returns() {
	start
	upgrade_to_liar 'exit 1'
	ends_by SIGTERM
	start --timeout $((1 + SLOW))
	upgrade_to_liar 'exec -a "$0" sleep 1d'
	ends_by SIGTERM
}

has_status() { ctl 1 status >/dev/null 2>&1; }
# The new program needs longer than --timeout to open the lock of the data directory,
# because another process has a lease on that file (fcntl(2)).
slow_start_is_left_alone() {
	local delay='import fcntl, os, signal, sys, time
signal.signal(signal.SIGIO, signal.SIG_IGN)
fcntl.fcntl(os.open(sys.argv[1], os.O_RDONLY), fcntl.F_SETLEASE, fcntl.F_RDLCK)
if os.fork():
    os.execv(sys.argv[3], sys.argv[3:])
time.sleep(int(sys.argv[2]))'
	script_install "$PROGRAMS/slow" "[ \$1 != --check-takeover ] || exec $RAFTFS \"\$@\"
		exec python3 -S -c '$delay' ${DATA[1]}/lock $((2 + SLOW)) $RAFTFS \"\$@\""
	must ctl 1 upgrade "$PROGRAMS/slow"
}
old_program_returns_without_a_mount() {
	program_install "$RAFTFS"
	"$RAFTFS" -f --supervise --no-mount --timeout $((1 + SLOW)) --id n1 \
		--data "${DATA[1]}" >>"${LOG[1]}" 2>&1 &
	PID[1]=$!
	must wait_for has_status
	upgrade_to_liar 'exit 1'
	# This one first tells the guard that it has started (guard.h).
	upgrade_to_liar '{ set -- $RAFTFS_SUCCESSOR; printf G >&$2; exit 1; }'
	upgrade_to_liar 'exec -a "$0" sleep 1d'
	must wait_for has_status
	slow_start_is_left_alone
	must kill -TERM "${PID[1]}"
	all_end || fail "exit code $? after SIGTERM"
}

# A script may start a killed daemon itself.
start_after_a_kill_succeeds() {
	local line=("$RAFTFS" --id n1 --data "${DATA[1]}" --timeout 1h "${MNT[1]}")
	program_install "$RAFTFS"
	must "${line[@]}" </dev/null
	must kill -KILL "$(pgrep --oldest --full -- "$RAFTFS")"
	must "${line[@]}" </dev/null
	must in_time umount "${MNT[1]}"
	must wait_for none_runs "$PROGRAMS/"
}

is_unmounted() { ! node_is_mounted 1; }
auto_unmount_has_no_guard() {
	program_install "$RAFTFS"
	must "$RAFTFS" --id n1 --data "${DATA[1]}" -o auto_unmount "${MNT[1]}" </dev/null
	must kill -KILL "$(pgrep --oldest --full -- "$RAFTFS")"
	must wait_for is_unmounted
}

auto_unmount_waits_for_the_guard() { # also after an upgrade
	start -o auto_unmount
	daemon_upgrade 1
	does holder write more
	puppet_kill holder
	node_freeze 1
	daemon_kill9 1
	node_is_mounted 1 || fail "the guard gets no chance"
	must kill -KILL "${PID[1]}"
	must wait_for is_unmounted
	! all_end || fail "the guard exited with code 0"
}

NODE_OPTIONS+=" --timeout 1h" # the parts that outwait it give their own
guard_begin 1
for part in ${PARTS:-bad_programs_are_refused plain_daemon_is_not_upgraded both_end \
	daemon_ends_if_its_guard_dies_during_its_start \
	calls_fail_without_a_daemon \
	signal_ends_an_inherited_wait relative_paths_stay old_program_returns \
	old_program_returns_without_a_mount start_after_a_kill_succeeds \
	auto_unmount_has_no_guard auto_unmount_waits_for_the_guard}; do
	note "$part"
	"$part"
done
