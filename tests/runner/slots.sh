# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced by tests/run.sh - runs tests side by side, and shows what is running.
#
# Most tests spend most of their time waiting for elections and disks, so each
# core has eight slots, and a test takes some of them. UNIT and SCRIPT are for
# tests that keep a core busy less than half of their time, CORE is for those
# that always do, and a test of WHOLE runs alone.
#
# After each test, its remaining mounts, daemons and namespaces are removed. The file
# $CLUSTER_STATE lists them.

# shellcheck disable=SC2034 # groups.sh uses them
CORE=8 SLOTS=$((8 * JOBS)) WHOLE=$SLOTS UNIT=2 SCRIPT=4
SILENCE_SECONDS=10 # after so long without a result, a line tells what is running
[ -z "$LONG" ] || SILENCE_SECONDS=60
used=0 timer='' last_line_at=0
declare -A name_of=() slots_of=() start_of=()

log_of() { echo "$LOGS/${1//\//-}.log"; } # NAME

# Each timeout(1) puts its command into a process group of its own, so each needs a signal.
timeouts_from() { # PID: prints those among its descendants, parents first
	local child children=()
	read -r -a children <"/proc/$1/task/$1/children"
	for child in "${children[@]}"; do
		[ "$(cat "/proc/$child/comm")" != timeout ] || echo "$child"
		timeouts_from "$child"
	done
} 2>/dev/null

play() { # NAME COMMAND...: runs one test; returns its exit code
	local log rc pid='' is_ended=''
	trap 'is_ended=yes; kill "$pid" $(timeouts_from "$pid") 2>/dev/null' TERM INT HUP
	log=$(log_of "$1")
	CLUSTER_STATE=$(mktemp "${TMPDIR:-/tmp}/raftfs-state.XXXXXX") || exit 1
	export CLUSTER_STATE
	timeout --kill-after=30 "$TEST_DEADLINE" "${@:2}" >"$log" 2>&1 </dev/null &
	pid=$!
	[ -z "$is_ended" ] || kill "$pid"
	wait "$pid"
	rc=$?
	while kill -0 "$pid" 2>/dev/null; do # A signal ends a wait, but not the test.
		wait "$pid"
	done
	times >"$log.times"
	[ "$rc" != 124 ] || echo "time limit of $TEST_DEADLINE s reached" >>"$log"
	tests/lib/sh/reap.sh "$CLUSTER_STATE" >>"$log" 2>&1
	rm -f "$CLUSTER_STATE"
	return "$rc"
}

show_progress() {
	local pid name line=''
	((SECONDS - last_line_at >= SILENCE_SECONDS)) || return 0
	for pid in "${!name_of[@]}"; do
		name=${name_of[$pid]}
		line+=", $name ($((SECONDS - start_of[$pid])) s"
		[[ $name != */build ]] || line+=", $(grep -c '^CC ' "$(log_of "$name")") files"
		line+=')'
	done
	echo "running: ${line#, }"
	last_line_at=$SECONDS
}

collect() { # waits for the next test that ends, and reports it
	local pid rc
	while :; do
		[ -n "$timer" ] || { sleep 1 &>/dev/null & timer=$!; }
		wait -n -p pid "${!name_of[@]}" "$timer"
		rc=$?
		[ "$pid" = "$timer" ] || break
		timer=''
		show_progress
		for pid in "${!name_of[@]}"; do # `wait -n` can miss a process that was killed.
			kill -0 "$pid" 2>/dev/null || { wait "$pid"; rc=$?; break 2; }
		done
	done
	used=$((used - slots_of[$pid])) last_line_at=$SECONDS
	report "$rc" "${name_of[$pid]}" $((SECONDS - start_of[$pid]))
	unset "name_of[$pid]" "slots_of[$pid]" "start_of[$pid]"
	return "$rc"
}
drain() { # waits for all running tests
	while [ "${#name_of[@]}" -gt 0 ]; do
		collect
	done
}
await() { # PID: waits for that test, and returns its exit code
	local rc=0
	while [ -n "${name_of[$1]:-}" ]; do
		collect
		rc=$?
	done
	return "$rc"
}
start() { # SLOTS NAME COMMAND...: starts it when enough slots are free
	local slots=$1
	shift
	[ "$slots" -lt "$WHOLE" ] || drain # also the tests that take no slot
	while [ $((used + slots)) -gt "$SLOTS" ]; do
		collect
	done
	play "$@" &
	name_of[$!]=$1 slots_of[$!]=$slots start_of[$!]=$SECONDS
	used=$((used + slots))
}

# Ends all running tests, and waits until they have cleared up.
interrupted() {
	trap '' INT TERM HUP
	# shellcheck disable=SC2046 # process IDs, also of a test that has just been started
	kill -TERM $(jobs -p) 2>/dev/null
	wait
	echo "interrupted"
	exit 130
}
