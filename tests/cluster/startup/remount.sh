#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# remount.sh - a node that was unmounted or told to exit can be mounted again at
# once. It does not matter what lies below its mount point, or which other
# process still has its tree open. And a daemon keeps no file, lock or pipe of
# the process that started it.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

boot() { # starts n1 in the background, until it serves; sets $out to its output
	cluster_state "mount ${MNT[1]}"
	out=$(in_time "$RAFTFS" --id n1 --data "${DATA[1]}" "${MNT[1]}" 2>&1 \
		</dev/null) || fail "exit code $?, it said: $out"
	# On a busy disk, the last daemon may take long enough for this message.
	out=$(grep -v '^raftfs: waiting for the previous daemon' <<<"$out")
	PID[1]=$(pgrep --full --newest -- "--data ${DATA[1]} ") ||
		fail "it does not run"
	cluster_state "pid ${PID[1]} ${MNT[1]}"
}
holds() { [ "$(in_time cat "${MNT[1]}/key")" = "$1" ] || fail "key is not $1"; }
has_mount() { # PID: the process has the mount in its mount namespace
	grep -qF " ${MNT[1]} " "/proc/$1/mountinfo"
}
has_open() { # FILE: the daemon holds it open
	[ -n "$(find "/proc/${PID[1]}/fd" -lname "$1")" ]
}

again() { # unmounting and mounting in one command line
	local i
	for i in 1 2 3; do
		must umount "${MNT[1]}"
		boot
		[ -z "$out" ] || fail "it said: $out"
		holds "$((i - 1))"
		must in_time bash -c 'echo "$1" >"$2/key"' _ "$i" "${MNT[1]}"
	done
	must kill -TERM "${PID[1]}"
	boot
	holds 3
}

exiting() { # a daemon that still answers one request can be gone at the next
	local said
	build_preload aborted_stat "$CLUSTER_DIR/aborted_stat.so"
	said=$(ABORTED=${MNT[1]} LD_PRELOAD=$CLUSTER_DIR/aborted_stat.so \
		in_time "$RAFTFS" --data "${DATA[1]}" "${MNT[1]}" 2>&1)
	[[ $said == *"already mounted at ${MNT[1]}" ]] || fail "it said: $said"
}

covered() { # a file was written below the mount point while nothing was mounted
	must umount "${MNT[1]}"
	must touch "${MNT[1]}/probe"
	boot
	[[ $out == *"was not empty: the mount covers 'probe'"* ]] ||
		fail "it said: $out"
	holds 3
	must umount "${MNT[1]}"
	must rm "${MNT[1]}/probe"
	boot
	[ -z "$out" ] || fail "it said: $out"
}

copied() { # a container has a copy of the mount; here it is a mount namespace
	local first container
	first=${PID[1]}
	unshare --mount --propagation private sleep "$TEST_DEADLINE" &
	container=$!
	cluster_state "pid $container"
	must wait_for grep -qx sleep "/proc/$container/comm"
	has_mount "$container" || fail "no copy"
	must umount "${MNT[1]}"
	must mount -t tmpfs raftfs-test "${MNT[1]}"
	wait_for node_is_gone 1 || fail "the daemon goes on for the copy"
	[ "$(stat -f -c %T "${MNT[1]}")" = tmpfs ] ||
		fail "it unmounted what was not its own"
	must umount "${MNT[1]}"
	boot
	[ "${PID[1]}" != "$first" ] || fail "that is the first one"
	holds 3
	kill "$container"
	wait "$container" 2>/dev/null
}

bound() { # a directory of the tree is mounted at a second place
	local place=$CLUSTER_DIR/bound
	must mkdir "$place" "${MNT[1]}/directory"
	must in_time bash -c 'echo inside >"$1/directory/file"' _ "${MNT[1]}"
	cluster_state "mount $place"
	must mount --bind "${MNT[1]}/directory" "$place"
	must umount "${MNT[1]}"
	sleep 1 # time for a wrong exit
	! node_is_gone 1 || fail "the daemon exits before its last mount"
	[ "$(in_time cat "$place/file")" = inside ] || fail "it was cut off"
	must umount "$place"
	wait_for node_is_gone 1 || fail "the daemon goes on without a mount"
	boot
	holds 3
}

used() { # `umount -l` while a program has a file of the tree open
	exec 8<"${MNT[1]}/key"
	must umount -l "${MNT[1]}"
	boot
	holds 3
	exec 8<&-
}

serving() { # a daemon that nobody has told to exit keeps running
	local said rc=0
	said=$(in_time "$RAFTFS" --id n1 --data "${DATA[1]}" --no-mount 2>&1) ||
		rc=$?
	[ "$rc" = 1 ] && [[ $said == *"is in use by a running node (pid ${PID[1]})"* ]] ||
		fail "exit code $rc, it said: $said"
	[[ $said != *'waiting for the previous daemon'* ]] || fail "it has waited for an exit"
	rc=0
	said=$(in_time "$RAFTFS" --data "${DATA[1]}" "${MNT[1]}" 2>&1) || rc=$?
	[ "$rc" = 1 ] && [[ $said == *"already mounted at ${MNT[1]}" ]] ||
		fail "exit code $rc, it said: $said"
	holds 3
}

left() { # the starting shell has a lock and a pipe
	must umount "${MNT[1]}"
	# Open the pipe before the lock, or its reader would inherit the lock.
	exec 8> >(cat >"$CLUSTER_DIR/pipe"; echo ended >>"$CLUSTER_DIR/pipe")
	exec 7>"$CLUSTER_DIR/job.lock"
	must flock 7
	boot
	exec 7>&- 8>&-
	must flock --nonblock "$CLUSTER_DIR/job.lock" true
	wait_for grep -qs ended "$CLUSTER_DIR/pipe" || fail "it holds a pipe"
}

handed_over() { # one file comes from a service manager, one from the command line
	must in_time "$RAFTFSCTL" --data "${DATA[1]}" snapshot save \
		"$CLUSTER_DIR/backup"
	must umount "${MNT[1]}"
	wait_for node_is_gone 1 || fail "it goes on"
	touch "$CLUSTER_DIR/given" "$CLUSTER_DIR/other"
	# shellcheck disable=SC2016 # the inner shell expands it
	bash -c 'exec 3<"$1/given" 4<"$1/other"; shift
		LISTEN_FDS=1 LISTEN_PID=$$ exec "$@"' _ "$CLUSTER_DIR" \
		"$RAFTFS" -f --id n1 --data "$CLUSTER_DIR/restored" \
		--restore <(cat "$CLUSTER_DIR/backup") "${MNT[1]}" \
		>>"${LOG[1]}" 2>&1 </dev/null &
	PID[1]=$!
	cluster_state "pid ${PID[1]} ${MNT[1]}"
	wait_for node_is_up 1 || fail "it does not start"
	holds 3
	has_open "$CLUSTER_DIR/given" || fail "it closed what it was handed over"
	! has_open "$CLUSTER_DIR/other" || fail "it holds what is not its own"
	must node_stop 1
}

cluster_begin 1
boot
must in_time bash -c 'echo 0 >"$1/key"' _ "${MNT[1]}"
for part in ${PARTS:-again exiting covered copied bound used serving left handed_over}; do
	note "$part"
	"$part"
done
