#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# lock_level.sh - while a node of the first release is a member, locks fail with
# ENOLCK. Once it is upgraded and the level is raised, they work without a
# remount, through the descriptors that were refused before.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/puppet.sh

old=$(tests/lib/sh/released.sh) || { rc=$?; echo "$old"; exit "$rc"; }

locks_are_refused() {
	local name kind
	for name in a b; do
		for kind in flock posix ofd; do
			gets "$name" ENOLCK try "$kind" ex
			gets "$name" ENOLCK wait "$kind" sh
		done
		gets "$name" ENOLCK test posix ex
	done
}
has_level_of_locks() { [ "$(ctl "$1" level | sed 's/[^0-9].*//;q')" -ge 3 ]; }

cluster_begin 3
node_launch 1
node_launch 2
RAFTFS=$old/raftfs node_start 3
must wait_for cluster_is_one
puppet a 1 file
puppet b 2 file
locks_are_refused

must node_stop 3
node_start 3
must wait_for cluster_is_one
locks_are_refused

must ctl 1 level now
must wait_for has_level_of_locks 1
must wait_for has_level_of_locks 2
for kind in flock posix ofd; do
	does a try "$kind" ex
	gets b EAGAIN try "$kind" ex
	does a try "$kind" un
	does b try "$kind" ex, try "$kind" un
done
puppets_end
