#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# alone
# holder_faults.sh - with --keep-mount, containers on three nodes outlive $ROUNDS
# random faults of daemons, guards and holders. No acknowledged line or row is lost or
# doubled, no mount is detached, watches miss nothing, nothing lands on a local disk, and
# a holder does not grow. No call waits much longer than twice --timeout (WITHOUT A DAEMON
# in raftfs-outages(7)).
#
# SEED=N repeats the draws. The calls on which they fall depend on timing.
# ONLY="FAULT..." draws from these faults.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh

ROUNDS=${ROUNDS:-100} SEED=${SEED:-$((SRANDOM % 1000000))}
TIMEOUT_MS=$((HOLDER_TIMEOUT * 1000)) SESSION_MS=$((HOLDER_TIMEOUT * 2000))
GROWTH_KIB=2048 NAME_FILES_MAX=128
declare -A COUNT=() LONGEST_MS=()

draw() { DRAWN=$(((RANDOM * 32768 + RANDOM) % $1)); } # BOUND
pause_ms() { sleep "$(($1 / 1000)).$(printf %03d $(($1 % 1000)))"; }
pause_up_to() { draw "$1" && pause_ms "$DRAWN"; } # MILLISECONDS
# It is short, about as long as --timeout, or longer than a session.
outage() {
	local least=(0 $((TIMEOUT_MS * 3 / 4)) "$SESSION_MS")
	draw 3
	pause_ms "${least[DRAWN]}"
	pause_up_to $((TIMEOUT_MS / 2))
}

# The kernel of n1 caches nothing, so its faults hit look-ups most often.
READS=('' strict fresh fresh)
launch() { kept_launch "$1" --reads "${READS[$1]}" "${@:2}"; } # N [OPTION...]
start() { kept_start "$1" --reads "${READS[$1]}"; }            # N

# --- Holders ------------------------------------------------------------------

has_new_holder() { # N PID
	local pid
	pid=$(holder_of "$1") && [ "$pid" != "$2" ] && holder_is_claimed "$1"
}
# Its own memory, and the takeover state.
kib_of() { awk '/^Rss(Anon|Shmem)/ { sum += $2 } END { print sum }' "/proc/$1/status"; }
# The name files of recent callers stay open, in a cache of a fixed size (fs/mount/kernel/caller.c).
name_files_of() { find "/proc/$1/fd" -lname '/proc/*/comm*' | wc -l; }
descriptors_of() { find "/proc/$1/fd" -mindepth 1 ! -lname '/proc/*/comm*' | wc -l; }

# The holder of n3 is never killed, so it sees all outages of its node.
holder_has_not_grown() {
	[ "$(holder_of 3)" = "$OLDEST" ] || fail "n3 has another holder"
	(($(kib_of "$OLDEST") <= KIB + GROWTH_KIB)) ||
		fail "the holder has grown from $KIB to $(kib_of "$OLDEST") KiB"
	(($(descriptors_of "$OLDEST") <= DESCRIPTORS + 2)) &&
		(($(name_files_of "$OLDEST") <= NAME_FILES_MAX)) ||
		fail "the holder has more descriptors: $(ls -l "/proc/$OLDEST/fd")"
}

# --- Faults: each gets N, and ends when the node has been started again ----------

# Another node makes a name, which the watch of node N must report.
mark() { # N
	must wait_for make_mark $(($1 % 3 + 1)) "$ROUND-during"
	MARKS+=("$ROUND-during")
}
make_mark() { # N NAME
	local path=${MNT[$1]}/app/marks/$2
	in_time ln -s nowhere "$path" 2>/dev/null || in_time test -L "$path"
}
await_exit() { # N
	wait_for node_is_gone "$1" || fail "n$1 does not exit"
	wait "${PID[$1]}" 2>/dev/null
	PID[$1]=''
}
come_back() { mark "$1" && outage && start "$1"; }

stop() { must node_stop "$1" && come_back "$1"; }
restart() { must node_stop "$1" && start "$1"; }
stop_two() {
	local other=$(($1 % 3 + 1))
	must node_stop "$1"
	must node_stop "$other"
	outage
	launch "$1"
	outage
	start "$other"
}
wrong_option() {
	must node_stop "$1"
	launch "$1" --inotify wacthed
	node_ends "$1" wacthed
	launch "$1" --id nobody # is refused only when the data directory is open
	node_ends "$1" nobody
	come_back "$1"
}
stop_during_start() {
	local signals=(TERM KILL)
	must node_stop "$1"
	pause_up_to "$TIMEOUT_MS"
	launch "$1"
	pause_up_to $((300 * SLOW))
	draw 2
	must kill "-${signals[DRAWN]}" "${PID[$1]}"
	await_exit "$1"
	wait_for has_no_daemon "$1" || fail "the daemon of n$1 outlives its guard"
	come_back "$1"
}
has_no_daemon() { flock --nonblock "${DATA[$1]}/lock" true; } # N

kill_daemon() { daemon_kill9 "$1" && daemon_returns "$1"; }
kill_guard() {
	local daemon
	daemon=$(daemon_of "$1") || fail "n$1 has no daemon"
	node_kill9 "$1"
	wait_for is_dead "$daemon" || fail "the daemon of n$1 outlives its guard"
	come_back "$1"
}
kill_guard_and_daemon() {
	node_freeze "$1"
	daemon_kill9 "$1"
	node_kill9 "$1"
	come_back "$1"
}
kill_holder() {
	local holder n=$((($1 - 1) % 2 + 1))
	holder=$(holder_of "$n") || fail "n$n has no holder"
	must kill -KILL "$holder"
	wait_for has_new_holder "$n" "$holder" || fail "n$n: $(ctl "$n" health)"
}
upgrade() { daemon_upgrade "$1" >/dev/null; }

freeze_holder() {
	local holder
	holder=$(holder_of "$1") || fail "n$1 has no holder"
	freeze "$holder"
	outage
	must kill -CONT "$holder"
}
# Nobody can answer for a daemon that is frozen, so calls wait that much longer.
freeze_daemon() {
	local daemon began
	daemon=$(daemon_of "$1") || fail "n$1 has no daemon"
	began=$(milliseconds)
	freeze "$daemon"
	outage
	must kill -CONT "$daemon"
	FROZEN_MS=$(($(milliseconds) - began))
}

# --- Rounds -------------------------------------------------------------------

# The call that a holder has kept waiting may wait again in the next daemon.
judge() { # FAULT N
	local errors longest_ms name
	for name in "${MARKS[@]}"; do
		does "c$2" sees "$name"
	done
	gets "c$2" '[0-9]+ [0-9]+' works
	read -r errors longest_ms <<<"$ANSWER"
	longest_ms=$((longest_ms - FROZEN_MS))
	((longest_ms <= 2 * TIMEOUT_MS + 500 * SLOW)) || fail "n$2: a call took $longest_ms ms"
	((longest_ms <= ${LONGEST_MS[$1]:-0})) || LONGEST_MS[$1]=$longest_ms
	[[ $errors = 0 || $1 != @(upgrade|kill_holder|freeze_holder) ]] ||
		fail "n$2: $errors calls have failed"
	[ "$(grep -cF " ${MNT[$2]} " /proc/self/mountinfo)" = 1 ] || fail "n$2: not one mount"
}

one_round() {
	local fault n
	draw ${#FAULTS[@]}
	fault=${FAULTS[DRAWN]}
	draw 3
	n=$((DRAWN + 1))
	pause_up_to 500
	note "round $ROUND: $fault n$n"
	MARKS=("$ROUND-after") FROZEN_MS=0
	does "c$n" walk
	"$fault" "$n"
	wait_for cluster_is_one || fail "the nodes are not one cluster"
	must make_mark $((n % 3 + 1)) "$ROUND-after"
	for n in 1 2 3; do
		judge "$fault" "$n"
	done
	holder_has_not_grown
	COUNT[$fault]=$((${COUNT[$fault]:-0} + 1))
}

start_containers() {
	local n
	must mkdir -p "${MNT[1]}"/app/{marks,etc/tmp}
	must touch "${MNT[1]}"/app/{etc/config,host-lines}
	must ln "${MNT[1]}/app/host-lines" "${MNT[1]}/host-lines"
	for n in 1 2 3; do
		puppet_python "c$n" "$n" tests/cluster/holder/holder_faults.py \
			"${MNT[n]}" "n$n" "${BOUND[n]}"
		gets "c$n" '0 [0-9]+' works
	done
}

verify_and_end() {
	local n
	for n in 1 2 3; do
		does "c$n" stop
	done
	for n in 1 2 3; do
		gets "c$n" '[0-9 ]+' verify
		note "acknowledged on n$n (host, echo, open file, SQLite): $ANSWER"
	done
	puppets_end
	trees_are_equal || fail "the trees differ"
	for n in 1 2 3; do
		must wait_for umount "${MNT[n]}" # it is busy while an event is raised
		await_exit "$n"
		must wait_for holder_is_gone "$n"
		must rmdir "${MNT[n]}" # so nothing has landed on the disk
	done
}

read -r -d '' -a FAULTS <<<"${ONLY:-stop restart stop_two wrong_option stop_during_start
	kill_daemon kill_guard kill_guard_and_daemon kill_holder upgrade freeze_holder
	freeze_daemon}"
note "SEED=$SEED"
RANDOM=$SEED
guard_begin 3
holder_begin
NODE_OPTIONS+=" --session-timeout $((SESSION_MS / 1000))"
for n in 1 2 3; do
	launch "$n"
done
wait_for cluster_is_one || fail "the nodes do not become one cluster"
start_containers
OLDEST=$(holder_of 3) || fail "n3 has no holder"
KIB=$(kib_of "$OLDEST") DESCRIPTORS=$(descriptors_of "$OLDEST")
for ((ROUND = 1; ROUND <= ROUNDS; ROUND++)); do
	one_round
done
note "the holder of n3: from $KIB to $(kib_of "$OLDEST") KiB," \
	"from $DESCRIPTORS to $(descriptors_of "$OLDEST") descriptors"
verify_and_end
for fault in "${!COUNT[@]}"; do
	printf '%-22s %3d times, longest call %d ms\n' "$fault" "${COUNT[$fault]}" \
		"${LONGEST_MS[$fault]:-0}"
done | sort
