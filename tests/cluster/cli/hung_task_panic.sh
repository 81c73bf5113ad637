#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# hung_task_panic.sh - `health` has a note if a mount is hard and the kernel would panic
# over hung tasks, and still exits with 0. In a mount namespace of the test,
# plain files stand for the settings.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh

configure() { # PANIC TIMEOUT
	echo "$1" >"$CLUSTER_DIR/panic"
	echo "$2" >"$CLUSTER_DIR/timeout_secs"
}
has_no_note() {
	local said
	said=$(ctl 1 health) && [[ $said != *panic* ]]
}

[ -e /proc/sys/kernel/hung_task_panic ] || skip "needs a kernel that detects hung tasks"
enter_mount_namespace "$0"
cluster_begin 1
configure 1 120
for name in panic timeout_secs; do
	must mount --bind "$CLUSTER_DIR/$name" "/proc/sys/kernel/hung_task_$name"
done
node_start 1
must wait_for has_no_note
must node_stop 1

configure 0 120
node_start 1 --hard
must wait_for has_no_note
configure 1 120
replies 0 'OK*set kernel.hung_task_panic to 0*' ctl 1 health
mentions 0 '"notes"*"panic"' ctl 1 health --json
configure 1 0
must has_no_note
