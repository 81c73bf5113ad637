#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# namespaces.sh - holder and node run as in containers, each with mount and network
# namespaces of its own and another path for the mount. Either can be replaced. An
# unmount on the host ends both. PARTS=NAME runs one part.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh

# Runs raftfs so that it has the host's directory only at $CLUSTER_DIR/VIEW, and no
# bind mount of the tree.
contained() { # VIEW UNSHARE-OPTIONS ARGUMENT...
	mkdir -p "$CLUSTER_DIR/$1"
	# shellcheck disable=SC2016,SC2086 # for the inner shell; options are words
	exec unshare --mount --net --propagation unchanged $2 bash -c '
		mount --rbind "$1" "$2" || exit
		mount --make-rprivate "$1" && umount --lazy "$1" && ip link set lo up || exit
		umount --lazy --no-canonicalize --quiet "$3"
		exec "${@:4}" "$2/mount"' _ "$HOST" "$CLUSTER_DIR/$1" "${BOUND[1]}" \
		"$RAFTFS" -f --holder "${SOCKET[1]}" --timeout "$HOLDER_TIMEOUT" "${@:3}" \
		>>"${LOG[1]}" 2>&1 </dev/null
}
node_contained() { # [UNSHARE-OPTIONS]
	contained of-node "${1:-}" --keep-mount --id n1 --data "${DATA[1]}" &
	PID[1]=$!
	cluster_state "pid $! $CLUSTER_DIR"
	wait_for node_is_up 1 || fail "n1 did not start"
}
holder_contained() {
	contained of-holder '' --hold &
	cluster_state "pid $! $CLUSTER_DIR"
	wait_for holder_is 1 $! && wait_for node_is_mounted 1 ||
		fail "the holder did not start"
}

the_node_is_replaced() {
	must node_stop 1
	node_contained
	container_works 1
	node_kill9 1
	node_contained
	container_works 1
	must wait_for holder_is_claimed 1
}

the_holder_is_replaced() {
	holder_signal 1 TERM
	container_works 1
	holder_contained
	must wait_for grep -q 'a holder keeps the mount again' "${LOG[1]}"
	must wait_for holder_is_claimed 1
	node_kill9 1
	node_contained
	container_works 1
}

# The numbers that the kernel gives would name other processes there.
another_pid_namespace_is_reported() {
	must node_stop 1
	node_contained '--pid --fork --kill-child --mount-proc'
	must nsenter "--pid=/proc/${PID[1]}/ns/pid_for_children" bash -c \
		"echo $((PUPPET[container] - 1)) >/proc/sys/kernel/ns_last_pid; sleep 1d & disown"
	does container use 1, open "${BOUND[1]}/named", write x, close, use 0
	must ctl 1 log >"$CLUSTER_DIR/journal"
	must grep -q named "$CLUSTER_DIR/journal"
	! grep sleep "$CLUSTER_DIR/journal" || fail "a caller was taken for another process"
	container_works 1
	must ctl 1 set /app/gone 1
	must test -e "${BOUND[1]}/gone"
	must ctl 1 rm /app/gone
	must test ! -e "${BOUND[1]}/gone"
	must health_says 1 'another PID namespace'
	node_kill9 1
	must wait_for flock --nonblock "${DATA[1]}/lock" true
	node_contained
	container_works 1
	must wait_for holder_is_claimed 1
}

a_node_that_cannot_see_the_mount_says_so() {
	must node_stop 1
	fails_with 'rshared' "$RAFTFS" --keep-mount --holder "${SOCKET[1]}" --id n1 \
		--data "${DATA[1]}" "$CLUSTER_DIR/n1"
	node_contained
	container_works 1
}

enter_mount_namespace tests/cluster/holder/namespaces.sh
cluster_begin 1
HOST=$CLUSTER_DIR/host
must mkdir "$HOST"
cluster_state "mount $HOST"
must mount -t tmpfs --make-shared host "$HOST"
MNT[1]=$HOST/mount
must mkdir "${MNT[1]}"
HOLDER_TIMEOUT=$DEADLINE
holder_begin
holder_contained
node_contained
container_begin 1
run_parts the_node_is_replaced the_holder_is_replaced another_pid_namespace_is_reported \
	a_node_that_cannot_see_the_mount_says_so
container_end 1
kept_umount 1
must umount "$HOST"
