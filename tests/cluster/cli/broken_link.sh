#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# broken_link.sh - two voters that reach the leader but not each other could not
# elect its successor. So the leader, too, says that no failure is tolerated.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

has_count() { grep -qx "raftfs_tolerated_failures $2" <(ctl "$1" metrics); } # N COUNT
all_tolerate() { # COUNT
	local i
	for i in 1 2 3; do
		wait_for has_count "$i" "$1" || fail "n$i: $(ctl "$i" health)"
	done
}
set_link() { # add|del: the routes that drop what n2 and n3 send each other
	must ip -n "$(net_name 2)" route "$1" blackhole 10.77.0.3
	must ip -n "$(net_name 3)" route "$1" blackhole 10.77.0.2
}

CLUSTER_NET=netns
cluster_begin 3
cluster_start
make_leader 1
all_tolerate 1
set_link add
all_tolerate 0
set_link del
all_tolerate 1
