#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# clock.sh - when the wall clock of one machine is a day ahead, every node
# reports it with the name of that node, whichever node leads. The report ends
# when the clock is right.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

cluster_begin 3
build_preload wrongclock "$CLUSTER_DIR/clock.so"

is_named() { # N: its status, its health and its log name n2
	[ "$(status_of "$1" clock)" = "n2 is 86400 s ahead" ] &&
		ctl "$1" health | grep -q '^WARNING: wall clocks differ, .*: n2 is 86400 s ahead' &&
		grep -q ' warn n.: wall clocks differ: n2 is 86400 s ahead' "${LOG[$1]}"
}
all_name_it() {
	local i
	for i in 1 2 3; do
		wait_for is_named "$i" ||
			fail "n$i: $(status_of "$i" clock), $(ctl "$i" health)"
	done
}
is_right() { [ "$(status_of "$1" clock)" = ok ]; }

node_launch 1
node_launch 3
LD_PRELOAD=$CLUSTER_DIR/clock.so WRONGCLOCK=86400 node_launch 2
must wait_for cluster_is_one

note "it leads"
ctl 1 transfer n2 || is_agreed_leader 2 || fail "n2 does not lead"
must wait_for is_agreed_leader 2
all_name_it

ctl 1 status --json | grep -q '"clock_ahead_ms": 86[34]' ||
	fail "$(ctl 1 status --json)"

note "it follows"
must ctl 2 transfer n1
must wait_for is_agreed_leader 1
all_name_it

note "it is right again"
node_stop 2
node_start 2
for i in 1 2 3; do
	wait_for is_right "$i" || fail "n$i: $(status_of "$i" clock)"
done
