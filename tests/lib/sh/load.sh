# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after cluster.sh - writers that change files on mounts, and a program
# that judges their history: no change fails, none takes longer than --timeout,
# and no acknowledged change is lost.
#
#   load_start NAME SECONDS NODE...   starts writers on these nodes in the background,
#                                     for longer if MINIMUM changes are not done yet
#   load_judge NAME NODE...           waits for the writers, then compares their history
#                                     with the trees of these nodes
#
# Variables: WRITERS (8), MINIMUM acknowledged changes (200), CALM_MS (5000 times SLOW),
# which is also --timeout, and HISTORY, the directory where histories are kept.

WRITERS=${WRITERS:-8}
MINIMUM=${MINIMUM:-200}
CALM_MS=${CALM_MS:-$((5000 * SLOW))}
NODE_OPTIONS+=" --timeout=$((CALM_MS / 1000))"
HISTORY=${HISTORY:-$RAFTFS_BUILD/test-logs/history-$(basename "$0" .sh)}
history=$BUILD/tests/tools/writer
judge=$BUILD/tests/tools/judge
LOAD_PIDS=()

load_start() { # NAME SECONDS NODE...
	local name=$1 seconds=$2 w n kept=$HISTORY/$1
	local least=$(((MINIMUM + WRITERS - 1) / WRITERS))
	shift 2
	rm -rf "$kept"
	mkdir -p "$kept"
	LOAD_PIDS=()
	in_time mkdir -p "${MNT[$1]}/work" || fail "no directory to work in"
	in_time "$history" setup "${MNT[$1]}/work/$name" "$WRITERS" ||
		fail "$name could not be set up"
	for n in "$@"; do
		timeout $((seconds + 2 * DEADLINE)) "$history" watch \
			"${MNT[n]}/.raftfs/status" "$n" "$WRITERS" "$kept" \
			>"$kept/stale.$n" &
		LOAD_PIDS+=($!)
	done
	for ((w = 1; w <= WRITERS; w++)); do
		n=${*:(w % $#) + 1:1}
		timeout $((seconds + DEADLINE)) "$history" write \
			"${MNT[n]}/work/$name" "$w" "$WRITERS" "$n" "$w$$" \
			"$seconds" "$least" "$kept" &
		LOAD_PIDS+=($!)
	done
}

load_applied() { # NODE...: all have applied the same entries, and none lags behind
	local n first=''
	for n in "$@"; do
		[ "$(status_of "$n" lag)" = 0 ] || return 1
		: "${first:=$(status_of "$n" applied)}"
		[ "$(status_of "$n" applied)" = "$first" ] || return 1
	done
}

load_judge() { # NAME NODE...
	local name=$1 pid n trees=() kept=$HISTORY/$1
	shift
	for pid in "${LOAD_PIDS[@]}"; do
		wait "$pid" || fail "$name: a writer did not end"
	done
	cat "$kept"/stale.* >"$kept/stale"
	wait_for load_applied "$@" || fail "$name: they do not catch up"
	for n in "$@"; do
		trees+=("${MNT[n]}/work/$name")
	done
	printf '%s: ' "$name"
	in_time "$judge" "--calm=$CALM_MS" "$kept" "$MINIMUM" \
		"${trees[@]}" || fail "$name: the judge (history in $kept)"
}
