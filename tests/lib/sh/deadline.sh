# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced - how long tests wait. A deadline only detects a hang, so a test that passes never
# reaches one. All deadlines derive from the number in tests/lib/deadline.h.
#
#   $DEADLINE        seconds for one step, such as a command or an election
#   $WORK_DEADLINE   seconds for work that takes minutes, such as a build
#   $TEST_DEADLINE   seconds for a whole test; hours if LONG is set
#   $SLOW            is no deadline. A test that must outwait a timeout of the daemon shortens
#                    that timeout, and multiplies it by this factor for busy machines.

[ -n "${DEADLINE:-}" ] ||
	DEADLINE=$(sed -n 's/^#define DEADLINE_SECONDS_DEFAULT //p' \
		"${BASH_SOURCE[0]%/*}/../deadline.h")
SLOW=${SLOW:-3}
if ! [[ $DEADLINE =~ ^[1-9][0-9]{0,4}$ && $SLOW =~ ^[1-9][0-9]{0,2}$ ]]; then
	echo "DEADLINE and SLOW must be positive whole numbers" >&2
	exit 2
fi
export DEADLINE SLOW WORK_DEADLINE=$((10 * DEADLINE)) TEST_DEADLINE=$((15 * DEADLINE))
[ -z "${LONG:-}" ] || WORK_DEADLINE=$((40 * DEADLINE)) TEST_DEADLINE=$((120 * DEADLINE))

# The file $HANGS lets a test fail at its end even if the caller has expected or ignored an error.
report_hang() { # SECONDS COMMAND...
	echo "FAILED: still waiting after $1 s: ${*:2}" | tee -a "${HANGS:-/dev/null}" >&2
}

# Repeats the command until it succeeds. Never use it for what must be true at once.
wait_for() { # COMMAND...
	local wait_end=$((SECONDS + DEADLINE))
	until "$@"; do
		((SECONDS < wait_end)) || { report_hang "$DEADLINE" "$@"; return 1; }
		sleep 0.03 # between two looks
	done
}

run_with_deadline() { # SECONDS PROGRAM [ARGUMENT...]
	local end=$((SECONDS + $1)) rc=0
	timeout --kill-after=2 "$@" || rc=$?
	((rc == 0 || SECONDS < end)) || report_hang "$@"
	return "$rc"
}
# These run a program, and end it if it hangs, also in a frozen mount.
in_time() { run_with_deadline "$DEADLINE" "$@"; }
at_length() { run_with_deadline "$WORK_DEADLINE" "$@"; }

# True if the program has not ended after that time. A busy machine cannot make it false.
blocks_for() { # SECONDS PROGRAM [ARGUMENT...]
	timeout --kill-after=2 "$@"
	(($? == 124 || $? == 137))
}

milliseconds() { echo $((${EPOCHREALTIME/[.,]/} / 1000)); }
