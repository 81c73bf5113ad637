#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# alone
# long
# absence_time.sh - calls on a soft mount wait about --timeout for the next daemon. Then the
# holder fails them, and later ones immediately (WITHOUT A DAEMON in raftfs-outages(7)). The
# mount ends with its guard (CRASHES in raftfs(8)). PARTS=NAME runs one part.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh

HOLDER_TIMEOUT=2
LIMIT_MS=$((1000 * HOLDER_TIMEOUT + 2000 * SLOW))

start() { # [OPTION...]
	program_install "$RAFTFS"
	cluster_start "$@"
	puppet writer 1 file
}
meets_the_limit() { # COMMAND...
	local began took_ms
	began=$(milliseconds)
	"$@"
	took_ms=$(($(milliseconds) - began))
	note "$*: $took_ms ms"
	((took_ms < LIMIT_MS)) || fail "that is not under $LIMIT_MS ms"
}

# If each of them waited for the timeout, they would exceed the limit.
later_calls_fail() {
	local i
	for ((i = 0; i <= SLOW; i++)); do
		fails_with 'timed out' touch "${MNT[1]}/new"
		fails_with 'timed out' stat --file-system "${MNT[1]}"
		fails_with 'timed out' ls "${MNT[1]}/file"
	done
}
the_holder_fails_calls() {
	start --keep-mount --holder "${SOCKET[1]}"
	must node_stop 1
	meets_the_limit gets writer ETIMEDOUT write lost
	meets_the_limit later_calls_fail
	puppets_end
	kept_umount 1
}

a_crash_gives() { # ERROR
	daemon_kill9 1
	meets_the_limit gets writer "$1" write lost
	puppets_end
}
the_next_program_is_missing() {
	start
	must rm "$RAFTFS"
	a_crash_gives 'ENOTCONN|ECONNABORTED'
	must wait_for node_is_gone 1
}
the_next_program_hangs() {
	start
	printf '%s\n' '#!/bin/bash' 'exec -a "$0" sleep 1d' >"$CLUSTER_DIR/hanging"
	program_install "$RAFTFS" "$CLUSTER_DIR/hanging"
	a_crash_gives ETIMEDOUT
}

guard_begin 1
holder_begin
run_parts the_holder_fails_calls the_next_program_is_missing the_next_program_hangs
