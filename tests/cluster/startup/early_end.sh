#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# early_end.sh - a daemon that gets SIGTERM while it starts does not recover its
# state first, unless it takes a mount over. It exits with 0 and loses nothing.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh

# The next daemon will wait when it opens its database, because another process
# has a lease on a file of it (fcntl(2)).
hold_database() {
	coproc HOLDER {
		in_time python3 -u -c 'import fcntl, os, signal, sys
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGIO])
fcntl.fcntl(os.open(sys.argv[1], os.O_RDONLY), fcntl.F_SETLEASE, fcntl.F_WRLCK)
print("held")
signal.sigwait([signal.SIGIO])
print("wanted")
input()' "${DATA[1]}/state-1/CURRENT"
	}
	must read -r -u "${HOLDER[0]}"
	: >"${LOG[1]}"
}
end_waiting_daemon() { # TEXT: its log must have that
	must read -r -u "${HOLDER[0]}"
	must kill -TERM "$(daemon_of 1)"
	echo >&"${HOLDER[1]}"
	wait_for node_is_gone 1 || fail "it does not exit"
	wait "${PID[1]}" || fail "exit code $?"
	PID[1]=''
	grep -q "$1" "${LOG[1]}" || fail "its log lacks '$1'"
	! node_is_mounted 1 || fail "the mount is left"
}
write() { # PREFIX
	local i
	for i in {1..20}; do
		must ctl 1 set /key "$1$i"
	done
}
next_start_has() { # VALUE
	node_start 1
	must test "$(in_time cat "${MNT[1]}/key")" = "$1"
}

guard_begin 1
NODE_OPTIONS+=" --timeout 1h"
cluster_start

note "a new mount"
write a
must kill -STOP "${PID[1]}"
daemon_kill9 1
node_kill9 1
hold_database
node_launch 1
end_waiting_daemon "the next start recovers the state"
next_start_has a20

note "a takeover"
write b
hold_database
daemon_kill9 1
end_waiting_daemon "state recovered"
next_start_has b20
