#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# sandbox.sh - tests/lib/sh/sandbox.sh keeps its promises, with the control groups of this
# machine and with those of version 2 alone. No engine runs here, and the settings of the
# kernel are only asked whether they could be written.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/machine_checks.sh

# Prepares a mount namespace in which the sandbox is started.
declare -A SET_UP=(
	[native]=true
	[unified]='umount --lazy /sys/fs/cgroup && mount -t cgroup2 cgroup2 /sys/fs/cgroup'
	[bare]='umount --lazy /sys/fs/cgroup'
)
# In the machine's own cgroup namespace, a new mount of cgroup2 would reset the options of the
# machine's mount, such as nsdelegate.
on() { # KIND LINE
	local namespaces=(--mount)
	[ "$1" != unified ] || namespaces+=(--cgroup)
	KEEP='' unshare "${namespaces[@]}" sh -c "${SET_UP[$1]}"' && exec "$@"' sh \
		tests/lib/sh/sandbox.sh bash -c "$2" 2>&1
}

nothing_is_left_of() { # SANDBOX
	[[ $1 == /var/tmp/raftfs-test.* ]] || fail "no sandbox: $1"
	[ ! -e "$1" ] || fail "$1 is left"
	! pgrep --full "^$1" || fail "a process is left"
	! find /sys/fs/cgroup -name "${1##*/}" 2>/dev/null | grep . || fail "a group is left"
}
LINGER='echo $SANDBOX; cp /bin/sleep $SANDBOX; setsid --fork $SANDBOX/sleep infinity'

it_confines() { # KIND
	gives "$1" 'ip -o link show up | cut -d " " -f 2; find /run -type s' lo:
	gives "$1" 'for path in / /etc /var/lib . /sys/kernel /proc/sys/kernel/panic \
		/proc/sys/vm/overcommit_memory /proc/sys/net/ipv4/ip_forward $TMPDIR; do
			[ ! -w $path ] || echo $path; done' \
		$'/proc/sys/net/ipv4/ip_forward\n/var/tmp/raftfs-test.??????/tmp'
	DOCKER_HOST=unix:///none KUBECONFIG=/none gives "$1" 'echo "$DOCKER_HOST$KUBECONFIG"' ''
	gives "$1" 'tests/lib/sh/sandbox.sh echo nested' nested
	gives "$1" "$LINGER"'; for file in $(</run/sandbox.groups); do
		mkdir ${file%/*}/below || exit; done' '/var/tmp/raftfs-test.??????'
	nothing_is_left_of "$SAID"
}

it_ends_at_its_limit() {
	SAID=$(SANDBOX_LIMIT=$SLOW on native "$LINGER; sleep infinity")
	[ $? = 124 ] || fail "the limit: $SAID"
	nothing_is_left_of "${SAID%%$'\n'*}"
}

it_ends_with_a_signal() {
	KEEP='' tests/lib/sh/sandbox.sh bash -c "$LINGER; sleep infinity" >"$CLUSTER_DIR/said" &
	must wait_for test -s "$CLUSTER_DIR/said"
	kill $!
	wait $!
	nothing_is_left_of "$(<"$CLUSTER_DIR/said")"
}

it_refuses_to_go_on() {
	gives bare 'echo ran' 'FAILED: sandbox.sh: no control groups are mounted in /sys/fs/cgroup'
	SANDBOX_WRITABLE=$CLUSTER_DIR/none gives native 'echo ran' '*sandbox.sh: mount*/none'
}

cluster_begin 0
it_confines native
it_confines unified
it_ends_at_its_limit
it_ends_with_a_signal
it_refuses_to_go_on
on native 'exit 7'
[ $? = 7 ] || fail "the exit code is not passed on"
