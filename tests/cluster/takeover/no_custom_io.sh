#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# no_custom_io.sh - with a libfuse that refuses custom I/O, a daemon or a holder can mount, and the
# mount outlives a crash, an upgrade and a stop. A preloaded library stands for that libfuse.
# tests/cluster/takeover/newer_libfuse.sh uses the real ones.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh

preloaded() { # COMMAND...
	LD_PRELOAD=$CLUSTER_DIR/no_custom_io.so \
		ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 "$@"
}
still_works() {
	container_works 1
	must grep -q no_custom_io.so "/proc/$(daemon_of 1)/maps"
}

a_daemon_mounts_and_is_taken_over() {
	preloaded node_start 1
	container_begin 1
	daemon_kill9 1
	daemon_returns 1
	still_works
	daemon_upgrade 1
	still_works
	container_end 1
	must node_stop 1
	! node_is_mounted 1 || fail "the mount is left"
}

a_holder_mounts_and_outlives_a_stop() {
	preloaded holder_start 1
	preloaded kept_start 1
	container_begin 1
	must node_stop 1
	preloaded kept_start 1
	still_works
	container_end 1
	kept_umount 1
}

guard_begin 1
HOLDER_TIMEOUT=$DEADLINE
holder_begin
build_preload no_custom_io "$CLUSTER_DIR/no_custom_io.so"
run_parts a_daemon_mounts_and_is_taken_over a_holder_mounts_and_outlives_a_stop
! grep 'fuse: ' "${LOG[1]}" || fail "libfuse has complained"
