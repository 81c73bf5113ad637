#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# soak.sh - under a steady mixed load, with a killed leader every ten minutes and a full history,
# no change is lost. Memory, descriptors, data and the bytes written for an operation level off.
#
# usage: [HOURS=2 | MINUTES=120] [AGED_FILES=10000] tests/soak/soak.sh
#
# Three nodes run as after `raftfsctl init`, and checked_load.py changes and checks their tree.
# The run consists of periods of ten minutes, and prints a line for each. n1 leads at the start
# of a period. It is never killed, because a new process would hide a leak. Halfway through,
# n2 or n3 takes over and is killed at two thirds. It starts again a few seconds later.
#
# After three periods, the history is limited to the size that it has then. The verdict compares
# the first third of the remaining periods with their last third, and allows 20 %. So the longer
# the run, the smaller the leak that it finds. No time is asserted.
#
# A run of less than two hours has twelve shorter periods. It may end before the caches of the
# nodes are full, and then fails.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/growth.sh
. tests/lib/sh/history.sh
. tests/bench/installed.sh

export AGED_FILES=${AGED_FILES:-10000} PYTHONPATH=$PYTHONPATH:$TOP/tests/bench
for number in "${HOURS:=2}" "${MINUTES:-1}"; do
	[[ $number =~ ^[1-9][0-9]{0,5}$ ]] ||
		fail "HOURS and MINUTES must be positive whole numbers"
done
[[ $AGED_FILES =~ ^[1-9][0-9]*00$ ]] || fail "AGED_FILES must be a multiple of 100"
MINUTES=${MINUTES:-$((HOURS * 60))}
PERIOD_SECONDS=$((MINUTES < 120 ? MINUTES * 5 : 600))
PERIODS=$((MINUTES * 60 / PERIOD_SECONDS))
FILLING_PERIODS=3
SAMPLES=$((PERIOD_SECONDS < 60 ? PERIOD_SECONDS : 60)) # in a period
declare -a DAEMON WRITTEN WRITTEN_BEFORE

start_load() {
	local source=$CLUSTER_DIR/source
	must python3 tests/bench/wear_load.py age "$source" "$AGED_FILES"
	must python3 tests/bench/wear_load.py prepare "$source"
	must at_length "$RAFTFSCTL" --data "${DATA[1]}" apply "$source" /soak >/dev/null
	python3 tests/soak/checked_load.py "$source" "$CLUSTER_DIR" "${MNT[@]/%//soak}" &
	LOAD=$!
	cluster_state "pid $LOAD $source"
	wait_for load_advances || fail "the load does not begin"
}
load_has_ended() { ! kill -0 "$LOAD" 2>/dev/null; }
# Sets $operations, $failed and $stale, which count from the start.
load_advances() {
	local before=${operations:-0}
	! load_has_ended || fail "the load has ended"
	read -r operations failed stale 2>/dev/null <"$CLUSTER_DIR/progress" &&
		((operations > before))
}
stop_load() {
	must touch "$CLUSTER_DIR/stop"
	at_length tail --pid "$LOAD" -f /dev/null && wait "$LOAD" || fail "the last check"
}

# Adds what the daemon has written since the last call to ${WRITTEN[N]}.
count_writes() { # N
	local bytes
	# The guard would restart a daemon that has crashed.
	[ "$(daemon_of "$1")" = "${DAEMON[$1]}" ] || fail "the daemon of n$1 has ended by itself"
	bytes=$(sed -n 's/^write_bytes: //p' "/proc/${DAEMON[$1]}/io") ||
		fail "this kernel does not count the writes of a process"
	WRITTEN[$1]=$((WRITTEN[$1] + bytes - WRITTEN_BEFORE[$1])) WRITTEN_BEFORE[$1]=$bytes
}
measure() {
	local n
	wait_for load_advances || fail "the load hangs"
	for n in 1 2 3; do
		count_writes "$n"
		echo "$n $(footprint_of "$n" "${PID[n]}" "${DAEMON[n]}")" >>"$CLUSTER_DIR/samples"
	done
}

is_dead() { ! grep -qs '^State:.[^Z]' "/proc/$1"/task/*/status; } # PID: a zombie is, too
# The guard dies too, so the mount ends as in a crash of the machine. It dies last, because a
# daemon hands its leadership over when its guard is gone.
kill_leader() { # N
	count_writes "$1"
	leads "$1" || make_leader "$1" >/dev/null
	node_freeze "$1"
	must kill -KILL "${DAEMON[$1]}"
	wait_for is_dead "${DAEMON[$1]}" || fail "n$1 survived SIGKILL"
	node_kill9 "$1" 2>/dev/null
	# cluster_is_one would write, and a daemon keeps a descriptor for each recent writer.
	wait_for leader_is_known || fail "the others elect no leader"
	sleep $((PERIOD_SECONDS / 100 + 1)) # so that it misses some changes
	node_start "$1"
	await_serving "$1"
	DAEMON[$1]=$(daemon_of "$1") WRITTEN_BEFORE[$1]=0
}

# Appends the means of the period to the file `periods`, and prints them in one line.
report() { # PERIOD OPERATIONS FAILED STALE HISTORY_BYTES
	awk -v period="$1" -v operations="$2" -v written="${WRITTEN[*]}" '
	{ count[$1]++; for (i = 2; i <= 4; i++) sum[$1, i] += $i }
	END {
		split(written, bytes, " ")
		for (n = 1; n <= 3; n++)
			print period, "n" n, sum[n, 2] / count[n], sum[n, 3] / count[n],
				sum[n, 4] / count[n], bytes[n] / operations
	}' "$CLUSTER_DIR/samples" | tee -a "$CLUSTER_DIR/periods" | awk -v counts="$*" '
	{
		memory = memory sprintf(" %5.1f", $3 / 1024); open = open sprintf(" %4.0f", $4)
		data = data sprintf(" %4.0f", $5 / 1024); wear = wear sprintf(" %5.1f", $6 / 1024)
	}
	END {
		split(counts, c, " ")
		printf "%6d %10d %6d %5d %7.1f |%s |%s |%s |%s\n", c[1], c[2], c[3], c[4],
			c[5] / 1048576, memory, open, data, wear
	}'
}

run_period() { # PERIOD
	local victim=$((2 + $1 % 2)) before=("$operations" "$failed" "$stale") i due used
	WRITTEN=([1]=0 [2]=0 [3]=0)
	: >"$CLUSTER_DIR/samples"
	make_leader 1 >/dev/null
	for ((i = 1; i <= SAMPLES; i++)); do
		due=$((($1 - 1) * PERIOD_SECONDS + i * PERIOD_SECONDS / SAMPLES))
		((SECONDS >= due)) || sleep $((due - SECONDS))
		measure
		((i != SAMPLES / 2)) || make_leader "$victim" >/dev/null
		((i != SAMPLES * 2 / 3)) || kill_leader "$victim"
	done
	used=$(history_bytes)
	report "$1" $((operations - before[0])) $((failed - before[1])) $((stale - before[2])) \
		"$used"
	if (($1 == FILLING_PERIODS)); then
		HISTORY_LIMIT=$used
		must ctl 1 limits --history-bytes "$HISTORY_LIMIT" >/dev/null
	elif (($1 > FILLING_PERIODS && (used < HISTORY_LIMIT / 2 || used > HISTORY_LIMIT * 6 / 5)))
	then
		fail "the history has $used bytes, but its limit is $HISTORY_LIMIT"
	fi
}

# The compared periods are an even number apart, so that the same nodes were killed in them.
judge() {
	local width=$(((PERIODS - FILLING_PERIODS) / 3)) early=$((FILLING_PERIODS + 1)) late
	late=$((PERIODS - width + 1)) early=$((early + (late - early) % 2))
	echo "Periods $early to $((early + width - 1)) against $late to $PERIODS:"
	levels_off "$CLUSTER_DIR/periods" "$FOOTPRINT,bytes written for an operation" \
		"$early" $((early + width)) "$late"
}

installed_begin 3
# shellcheck disable=SC2119 # the options are in NODE_OPTIONS
cluster_start
check_installed
((PERIOD_SECONDS == 600)) ||
	must ctl 1 limits --history-interval $((PERIOD_SECONDS / 10 + 1))s >/dev/null
start_load
for n in 1 2 3; do
	DAEMON[n]=$(daemon_of "$n") WRITTEN[n]=0 WRITTEN_BEFORE[n]=0
	count_writes "$n"
done

note "$PERIODS periods of $PERIOD_SECONDS s in $CLUSTER_DIR; figures of n1, n2 and n3"
printf '%s | %-17s | %-14s | %-14s | %s\n' 'period operations failed stale history' \
	'memory, MiB' descriptors 'data, MiB' 'KiB an operation'
SECONDS=0
for ((period = 1; period <= PERIODS; period++)); do
	run_period "$period"
done
stop_load
trees_are_equal || fail "the trees differ"
must at_length "$RAFTFSCTL" --data "${DATA[1]}" verify >/dev/null
note "Nothing was lost in $operations operations, with $PERIODS killed leaders."
judge || fail "a node has grown"
note "PASSED: nothing was lost, and all figures level off."
