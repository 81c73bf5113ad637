#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# takeover_once.sh - while many processes use a mount at full speed, its daemon
# is killed or upgraded again and again. No call fails, and each change happens
# exactly once. The load is takeover_once.py. MORE=N adds N rounds.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh

starts() { grep -c ': started term=' "${LOG[$1]}"; } # N
has_more_starts() { [ "$(starts "$1")" -gt "$2" ]; } # N COUNT

kill_once() { # N
	daemon_kill9 "$1"
	daemon_returns "$1"
}
kill_again_at_start() { # N
	daemon_kill9 "$1"
	must wait_for daemon_is_new "$1"
	kill_once "$1"
}
kill_again_in_takeover() { # N: the next daemon has its state, and gets the old requests
	local before
	before=$(starts "$1")
	daemon_kill9 "$1"
	must wait_for has_more_starts "$1" "$before"
	kill_once "$1"
}

# The first disturbance hits the leader. After it, that node mostly follows.
under_load() { # NAME DISTURBANCE...
	local n disturb
	n=$(the_leader) || exit 1
	puppet_python load "$n" tests/cluster/takeover/takeover_once.py "${MNT[n]}/$1" \
		"${MNT[n % 3 + 1]}/$1" "${LOG[n]}"
	does load advance
	for disturb in "${@:2}"; do
		note "$disturb: n$n, the $(status_of "$n" role)"
		"$disturb" "$n"
		does load advance
	done
	does load finish
	puppet_kill load
	must wait_for no_locks "$n"
}

round=0
guard_begin 3
cluster_start --timeout 1h --session-timeout 1h # neither may end a wait of the test
under_load killed kill_once kill_once kill_again_at_start \
	kill_once kill_again_in_takeover kill_once
for _ in $(seq "${MORE:-0}"); do
	under_load "more$((++round))" kill_once{,,,,,,,} daemon_upgrade
	sleep 2 # the guard gives up after 20 daemons that lived less long
done
under_load upgraded daemon_upgrade daemon_upgrade daemon_upgrade daemon_upgrade
trees_are_equal || fail "the trees differ"
