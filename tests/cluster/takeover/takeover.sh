#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# takeover.sh - what programs have open, locked, mapped or watched on a mount
# survives a SIGKILL and an upgrade of its daemon, on a follower and on the
# leader. The cases are in takeover.py; ONLY=NAME runs one of them.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh

by_kill() { # N: the guard is frozen, so that the changes fall between two daemons
	node_freeze "$1"
	does client before
	daemon_kill9 "$1"
	does client during
	node_thaw "$1"
	daemon_returns "$1"
}
by_upgrade() { # N
	does client before
	tell client during
	daemon_upgrade "$1"
	answers client ok
}

round() { # WAY ROLE
	local n session
	note "$1 of the $2"
	n=$(wait_for "$2") || fail "no $2"
	must in_time mkdir "${MNT[n]}/$1-$2"
	session=$(status_of "$n" session)
	puppet_python client "$n" tests/cluster/takeover/takeover.py "${MNT[n]}/$1-$2" \
		"${MNT[n % 3 + 1]}/$1-$2" "$RAFTFSCTL" --data "${DATA[n]}" locks
	"by_$1" "$n"
	does client after
	[ "$(status_of "$n" session)" = "$session" ] || fail "n$n has left session $session"
	puppet_kill client
	must wait_for no_locks "$n"
}

guard_begin 3
cluster_start --timeout 1h --session-timeout 1h # neither may end a wait of the test
for role in follower leader; do
	round kill "$role"
	round upgrade "$role"
done
trees_are_equal || fail "the trees differ"
