#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# hung_task_panic.sh - `health` warns if a mount is hard and the kernel would panic over
# hung tasks. In a mount namespace of the test, plain files stand for the settings.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh

configure() { # PANIC TIMEOUT
	echo "$1" >"$CLUSTER_DIR/panic"
	echo "$2" >"$CLUSTER_DIR/timeout_secs"
}
is_healthy() { ctl 1 health >/dev/null; }

[ -e /proc/sys/kernel/hung_task_panic ] || skip "needs a kernel that detects hung tasks"
enter_mount_namespace "$0"
cluster_begin 1
configure 1 120
for name in panic timeout_secs; do
	must mount --bind "$CLUSTER_DIR/$name" "/proc/sys/kernel/hung_task_$name"
done
node_start 1
must wait_for 20 is_healthy
must node_stop 1

configure 0 120
node_start 1 --hard
must wait_for 20 is_healthy
configure 1 120
replies 1 'WARNING: the kernel panics over hung tasks*kernel.hung_task_panic*' ctl 1 health
configure 1 0
must is_healthy
