#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# old_kernel.sh - the main tests of the mount pass under Linux 6.1, the kernel of
# Debian 12. They name what they skip there. SQLite's WAL mode is not skipped.
#
# The kernel runs in an emulator, where the tests take almost an hour on a busy host.
# ONLY=posix/locks runs one script, which need not be in the list. MINUTES=10 is passed on to
# it, and counts by the clock of the guest.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh

SCRIPTS=(
	posix/{semantics,sqlite,single_node,mount_time,atomic,locks,checker}
	cluster/coherence/{read_methods,databases,overwrites} cluster/inotify/inotify
	cluster/takeover/{takeover,late,dead_mount} cluster/scripts/run
	cluster/locks/hard_locks cluster/faults/hard_readers
	cluster/holder/{stop,hard_stop,holder_restored} cluster/sqlite/{wal_calls,wal_programs}
)
[ -z "${ONLY:-}" ] || read -ra SCRIPTS <<<"$ONLY"

passes() { # SCRIPT: prints all of its output if it fails, or else what it skips
	local output=$TMPDIR/output rc=0
	SINGLE=1 STORIES=3 run_with_deadline $((WORK_DEADLINE + 60 * ${MINUTES:-0})) \
		"tests/$1.sh" >"$output" 2>&1 || rc=$?
	if [ "$rc" = 0 ]; then
		echo "ok $1"
		[ -z "${MINUTES:-}" ] || cat "$output"
		grep '^skipped: ' "$output" | sort -u
	else
		cat "$output"
		echo "FAILED: $1, with exit code $rc"
	fi
	return "$rc"
}

if [ "${1:-}" != in-guest ]; then
	for script in "${SCRIPTS[@]}"; do
		[ -x "tests/$script.sh" ] || fail "there is no script tests/$script.sh"
	done
	[ -x "$RAFTFS" ] || fail "$RAFTFS is not built"
	# The system's own programs start faster than wrappers in the user's PATH.
	PATH=/usr/sbin:/usr/bin:/sbin:/bin exec tests/lib/sh/emulate.sh env SLOW=3 \
		BUILD="$BUILD" RAFTFS_BUILD="$RAFTFS_BUILD" ONLY="${SCRIPTS[*]}" \
		DEADLINE="$DEADLINE" MINUTES="${MINUTES:-}" tests/posix/old_kernel.sh in-guest
fi

unset ONLY
kernel_is_at_least 6 1 && ! kernel_is_at_least 6 2 || fail "the guest runs Linux $(uname -r)"
failed=()
for script in "${SCRIPTS[@]}"; do
	passes "$script" || failed+=("$script")
done
[ "${#failed[@]}" = 0 ] || fail "under Linux $(uname -r): ${failed[*]}"
