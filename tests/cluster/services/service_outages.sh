#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# service_outages.sh - real services on a hard mount see no error through outages, restarts,
# crashes and upgrades. Nothing is lost or doubled, and each service acknowledges a change
# when its node has a quorum again. service_outages_long.sh limits that time with $LIMIT_MS.
#
# Git and SQLite in both modes run on n1, through one outage that ends the session and one
# restart. With LONG, Redis and LevelDB run too, through $OUTAGES random outages of 1 to 40 s,
# with other faults during and between them. tests/lib/sh/services.sh has further variables.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/holder.sh
. tests/lib/sh/services.sh

OUTAGES=${OUTAGES:-100}
KINDS="git journal wal ${LONG:+redis leveldb}"
LIMIT_MS=${LIMIT_MS:-$((1000 * DEADLINE))}
SESSIONS_LOST=0
declare -A SERVICE_PID=() COUNT=() AFTER_QUORUM_MS=() AFTER_FAULT_MS=()

# --- The services -------------------------------------------------------------

services_start() {
	local kind scratch
	cluster_state "processes $CLUSTER_DIR/local/"
	for kind in $KINDS; do
		scratch=$CLUSTER_DIR/local/$kind
		must mkdir -p "${MNT[1]}/$kind" "$scratch"
		"${SERVICE[@]}" serve "$kind" "${MNT[1]}/$kind" "$scratch" \
			>"$scratch.acknowledged" 2>"$scratch.errors" &
		SERVICE_PID[$kind]=$!
	done
	for kind in $KINDS; do
		wait_for serves_since "$kind" 0 || fail "$kind does not start"
	done
}

has_failed() { # KIND
	local rc=0
	wait "${SERVICE_PID[$1]}" || rc=$?
	[ "$rc" != 0 ] && cat "$CLUSTER_DIR/local/$1.errors" && echo "exit code $rc"
}
serves_since() { # KIND MILLISECONDS: sets $SERVED to the time of the first acknowledgment
	! is_dead "${SERVICE_PID[$1]}" || { has_failed "$1"; fail "$1 has ended"; }
	SERVED=$(awk -v since="$2" '$2 >= since { print $2; exit }' \
		"$CLUSTER_DIR/local/$1.acknowledged")
	[ -n "$SERVED" ]
}

# Call it when the fault has ended. The nodes must still connect, and may have to elect a leader.
services_return() {
	local kind ended quorum
	ended=$(milliseconds)
	wait_for has_quorum 1 || fail "n1 gets no quorum"
	quorum=$(milliseconds)
	for kind in $KINDS; do
		wait_for serves_since "$kind" "$quorum" ||
			fail "$kind does not serve again: $(ctl 1 health; ctl 1 locks)"
		((SERVED - quorum <= LIMIT_MS)) ||
			fail "$kind serves only $((SERVED - quorum)) ms after the quorum's return"
		((SERVED - quorum <= AFTER_QUORUM_MS[$kind])) ||
			AFTER_QUORUM_MS[$kind]=$((SERVED - quorum))
		((SERVED - ended <= AFTER_FAULT_MS[$kind])) ||
			AFTER_FAULT_MS[$kind]=$((SERVED - ended))
	done
}

# Another node and then n1 open the data anew. Both must find each acknowledged number once.
services_end() {
	local kind scratch n
	for kind in $KINDS; do
		must touch "$CLUSTER_DIR/local/$kind/end"
	done
	for kind in $KINDS; do
		scratch=$CLUSTER_DIR/local/$kind
		wait_for is_dead "${SERVICE_PID[$kind]}" || fail "$kind does not end"
		! has_failed "$kind" || fail "$kind has failed"
		for n in 2 1; do
			at_length "${SERVICE[@]}" list "$kind" "${MNT[n]}/$kind" \
				"$scratch" >"$scratch.found" || fail "n$n cannot read $kind"
			cut -d ' ' -f 1 "$scratch.acknowledged" | diff - "$scratch.found" ||
				fail "$kind on n$n differs from what was acknowledged"
		done
		note "$kind: $(wc -l <"$scratch.found") changes, each once"
	done
}

# --- Faults -------------------------------------------------------------------

nothing() { :; }
upgrade() { daemon_upgrade "$1" >/dev/null; } # N
stop() {                                      # N
	must node_stop "$1"
	draw_seconds
	sleep "$DRAWN" # the length of the fault
	start_again "$1"
}

sleep_until() { # MILLISECONDS
	local left=$(($1 - $(milliseconds)))
	((left <= 0)) || sleep "${left}e-3" # the length of the fault
}
is_led_without() { [[ $(ctl_status_of 1 leader) == n[^$1] ]]; } # N

# The fault strikes n1 at a random time of the outage.
outage() { # n1|leader|all SECONDS FAULT
	local nodes=1 n began
	[ "$1" != all ] || nodes='1 2 3'
	[ "$1" != leader ] || nodes=$(the_leader) || exit 1
	for n in $nodes; do node_cut "$n"; done
	began=$(milliseconds)
	if [[ $nodes == [23] ]]; then # n1 and the third node are a quorum
		wait_for is_led_without "$nodes" || fail "no new leader"
		services_return
	fi
	sleep_until $((began + RANDOM % 1000 * $2))
	"$3" 1
	sleep_until $((began + 1000 * $2))
	for n in $nodes; do node_heal "$n"; done
}

play() { # FAULT ARGUMENT...
	local session name=$*
	note "$*"
	session=$(ctl_status_of 1 session)
	"$@"
	services_return
	wait_for cluster_is_one || fail "the nodes are not one cluster"
	[ "$(ctl_status_of 1 session)" = "$session" ] || SESSIONS_LOST=$((SESSIONS_LOST + 1))
	[ "$1" = outage ] && name="outage of $2, with $4" || name=$1
	COUNT[$name]=$((${COUNT[$name]:-0} + 1))
}

draw_seconds() { # most are short, and about half of them outlast a session
	draw 3 3 3 3 3 3 7 7 7 7 7 7 7 7 7 15 15 15 15 40
	DRAWN=$((1 + RANDOM % DRAWN))
}

random_faults() {
	local round place seconds fault
	for ((round = 1; round <= OUTAGES; round++)); do
		draw n1 leader all && place=$DRAWN
		draw_seconds && seconds=$DRAWN
		((round > 1)) || place=n1 seconds=40
		draw nothing nothing nothing restart crash
		play outage "$place" "$seconds" "$DRAWN"
		draw nothing nothing nothing stop restart crash upgrade && fault=$DRAWN
		draw 1 1 1 1 2 3
		[ "$fault" = nothing ] || play "$fault" "$DRAWN"
	done
}

type -P git ${LONG:+redis-server} >/dev/null || skip "needs git${LONG:+ and redis-server}"
services_begin
services_start
if [ -n "${LONG:-}" ]; then
	random_faults
else
	play outage n1 $((SESSION_SECONDS + 1)) nothing
	((SESSIONS_LOST == 1)) || fail "the outage has not ended the session"
	play restart 1
fi
services_end
trees_are_equal || fail "the trees differ"
for name in "${!COUNT[@]}"; do
	printf '%-32s %3d times\n' "$name" "${COUNT[$name]}"
done | sort
echo "n1 has lost its session in $SESSIONS_LOST of these faults"
for kind in $KINDS; do
	echo "$kind was back at most ${AFTER_QUORUM_MS[$kind]:-0} ms after the quorum," \
		"and ${AFTER_FAULT_MS[$kind]:-0} ms after the end of a fault"
done
