# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after cluster.sh - runs the test scripts in $SCRIPTS, or those in $ONLY, in a guest.
#
#   enter_guest GUEST SCRIPT   goes on with `SCRIPT in-guest` there (emulate.sh)
#   scripts_pass               in the guest: runs them all, and fails if one has failed

[ -z "${ONLY:-}" ] || read -ra SCRIPTS <<<"$ONLY"
unset ONLY

enter_guest() { # GUEST SCRIPT
	local script
	for script in "${SCRIPTS[@]}"; do
		[ -x "tests/$script.sh" ] || fail "there is no script tests/$script.sh"
	done
	# The system's own programs start faster than wrappers in the user's PATH.
	PATH=/usr/sbin:/usr/bin:/sbin:/bin exec tests/lib/sh/emulate.sh "$1" env SLOW=3 \
		BUILD="$BUILD" RAFTFS_BUILD="$RAFTFS_BUILD" ONLY="${SCRIPTS[*]}" \
		DEADLINE="$DEADLINE" MINUTES="${MINUTES:-}" "$2" in-guest
}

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

scripts_pass() {
	local script failed=()
	for script in "${SCRIPTS[@]}"; do
		passes "$script" || failed+=("$script")
	done
	[ "${#failed[@]}" = 0 ] || fail "under Linux $(uname -r): ${failed[*]}"
}
