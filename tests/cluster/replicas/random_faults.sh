#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# random_faults.sh - in a tree of $FILES files under load, $ROUNDS rounds of
# verification without a fault raise no alarm, over restarts, repairs, snapshots
# and the restoration of a backup. Then $FAULTS random faults are each found and
# repaired, and no call fails on the other nodes.
#
# A fault is a changed, missing or added key, or a flipped byte in a table, the
# manifest or the log. If the load overwrites it before a round, or if nothing
# can read it, another one is drawn. Whether a fault is gone is decided by
# comparing backups of the nodes, which does not rely on the verification. Some
# faults change the content of a file, whose path must then be named.
#
# SEED=N repeats the draws. The states on which they fall depend on timing.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh

FILES=${FILES:-10000} ROUNDS=${ROUNDS:-100} FAULTS=${FAULTS:-100}
SEED=${SEED:-$((SRANDOM % 1000000))}
HELPER=tests/cluster/replicas/random_faults.py
STATE_FAULT=$BUILD/tests/tools/state_fault
declare -a REPAIRS=(0 0 0 0) # that each node is expected to have begun
declare -A TALLY=()

draw() { # BOUND: sets $DRAWN
	local hash
	DRAWS=$((DRAWS + 1))
	hash=$(md5sum <<<"$SEED $DRAWS")
	DRAWN=$((0x${hash:0:12} % $1))
}
count() { TALLY[$1]=$((${TALLY[$1]:-0} + 1)); }
verify() { ctl "$1" verify >"$CLUSTER_DIR/verdict" 2>&1; } # N

# --- The tree and its load ----------------------------------------------------

make_tree() {
	must python3 "$HELPER" tree "$CLUSTER_DIR/source" "$FILES"
	must ctl 1 apply "$CLUSTER_DIR/source/tree" /tree
	rm -r "$CLUSTER_DIR/source"
	must ln "${MNT[1]}/tree/d1/f1" "${MNT[1]}/hard-link"
	must ln -s tree/d2/f2 "${MNT[1]}/symbolic-link"
	echo far | must dd of="${MNT[1]}/chunks" bs=1M seek=100 status=none
}
load() { # MODE N...
	local n
	for n in "${@:2}"; do
		tell "load$n" "$1"
	done
	for n in "${@:2}"; do
		answers "load$n" ok
	done
}

# --- Repairs ------------------------------------------------------------------

repairs_of() { grep -c 'does not vote until it is repaired' "${LOG[$1]}"; } # N
is_whole() { [ "$(status_of "$1" repair)" = none ]; }                      # N
await_cluster() {
	local n
	for n in 1 2 3; do
		wait_for is_whole "$n" || fail "n$n: repair: $(status_of "$n" repair)"
	done
	wait_for cluster_is_one || fail "the nodes are not one cluster"
}
assert_no_other_repair() {
	local n
	for n in 1 2 3; do
		[ "$(repairs_of "$n")" = "${REPAIRS[n]}" ] ||
			fail "n$n has begun $(repairs_of "$n") repairs, not ${REPAIRS[n]}"
	done
}

hash_state() { # N: writes "INDEX HASH" to a file
	local copy=$CLUSTER_DIR/copy$1
	rm -rf "$copy" "$copy.backup" "$copy.hash"
	ctl "$1" snapshot save "$copy.backup" >/dev/null &&
		"$STATE_FAULT" "$copy" unpack "$copy.backup" &&
		"$STATE_FAULT" "$copy" hash >"$copy.hash"
}
# False if the two backups are of different indexes.
compare_states() { # N N
	local job first second
	hash_state "$1" &
	job=$!
	hash_state "$2" || fail "no backup of n$2"
	wait "$job" || fail "no backup of n$1"
	first=$(<"$CLUSTER_DIR/copy$1.hash") second=$(<"$CLUSTER_DIR/copy$2.hash")
	[ "${first% *}" = "${second% *}" ] || return 1
	[ "$first" = "$second" ] || fail "n$1 and n$2 differ, although verify finds them equal"
}
assert_equal() { # N N
	load pause 1 2 3
	wait_for compare_states "$1" "$2" || fail "the log does not come to rest"
	load check 1 2 3
}

# --- Rounds without a fault ---------------------------------------------------

restart() { # N [COMMAND...]: the command runs while the node is stopped
	load off "$1"
	must node_stop "$1"
	"${@:2}"
	node_start "$1"
}
crash() { # N
	daemon_kill9 "$1"
	daemon_returns "$1"
}
lose_state() { # N
	rm "${DATA[$1]}/state"
	REPAIRS[$1]=$((REPAIRS[$1] + 1))
}
repair() { restart "$1" lose_state "$1"; }
lead() { [ "$(leader_by "$1")" = "$1" ] || ctl "$1" transfer "n$1" >/dev/null 2>&1; }
back_up() {
	rm -f "$CLUSTER_DIR/backup"
	must ctl "$1" snapshot save "$CLUSTER_DIR/backup" >/dev/null
}
nothing() { :; }

# The log of the new cluster begins at the backup, so from now on a node that
# joins or is repaired loads a snapshot.
restore() {
	local n
	back_up "$1"
	load off 1 2 3
	assert_no_alarm
	for n in 1 2 3; do
		must node_stop "$n"
		rm -r "${DATA[n]}"
		puppet_kill "load$n" # what it has seen may be newer than the backup
	done
	PEERS=n1=${ADDR[1]}
	node_start 1 --restore "$CLUSTER_DIR/backup"
	for n in 2 3; do
		must wait_for ctl 1 member add "n$n" "${ADDR[n]}" >/dev/null
		JOIN[n]=${ADDR[1]}
		node_start "$n"
	done
	must wait_for members_are 1 "n1=voter n2=voter n3=voter"
	must rm -r "${MNT[1]}/load"
	start_load
}
start_load() {
	local n
	for n in 1 2 3; do
		puppet_start "load$n" "$n" python3 "$HELPER" load "${MNT[n]}" "n$n" "$FILES"
	done
	load check 1 2 3
}

# This covers the rounds that began by themselves, too.
assert_no_alarm() {
	! grep 'verification failed' "${LOG[@]}" || fail "an alarm without a fault"
	assert_no_other_repair
}
quiet_round() { # NUMBER
	local events=(nothing restart crash repair lead back_up) event n
	draw 3
	n=$((DRAWN + 1))
	draw ${#events[@]}
	event=${events[DRAWN]}
	(($1 != ROUNDS / 2)) || event=restore
	note "round $1: $event n$n"
	"$event" "$n"
	await_cluster
	load check 1 2 3
	draw 3
	verify $((DRAWN + 1)) || fail "verify: $(<"$CLUSTER_DIR/verdict")"
	assert_no_alarm
	count "rounds after: $event"
}

# --- Faults -------------------------------------------------------------------

plant_key() { # N SEED: sets $FAULT
	FAULT=$("$STATE_FAULT" "${DATA[$1]}"/state-* draw "$2") || fail "no fault"
}
# The last byte of a small file's record belongs to its content.
plant_content() { # N SEED: sets $FAULT, and $NAMED to the path of the file
	local number=$(($2 % FILES | 1)) key value
	NAMED=/tree/d$((number % 100))/f$number
	key=$(printf 69%016x "$(stat -c %i "${MNT[$1 % 3 + 1]}$NAMED")")
	value=$("$STATE_FAULT" "${DATA[$1]}"/state-* get "$key") || fail "no $NAMED"
	must "$STATE_FAULT" "${DATA[$1]}"/state-* put "$key" \
		"${value%??}$(printf %02x $((0x${value: -2} ^ 1)))"
	FAULT="content of $NAMED"
}
flip_byte() { # N SEED: sets $FAULT. A running node may remove the chosen file.
	FAULT=$(wait_for python3 "$HELPER" flip "${DATA[$1]}" "$2") || fail "no flip"
	FAULT="flip $FAULT"
}
has_begun_repair() { (($(repairs_of "$1") > REPAIRS[$1])); } # N
leads_or_repairs() { has_begun_repair "$1" || lead "$1"; }   # N

# Sets $FAULT, and $PLACE to the role that the node has with it.
plant() { # N
	local ways=(flip_running flip_byte plant_content plant_key{,,,,}) way seed leads
	draw ${#ways[@]}
	way=${ways[DRAWN]}
	draw 3
	leads=$((DRAWN == 0))
	draw 8000000
	seed=$DRAWN PLACE=follower NAMED=''
	if [ "$way" = flip_running ]; then
		((!leads)) || must wait_for lead "$1"
		[ "$(leader_by "$1")" != "$1" ] || PLACE=leader
		load lenient "$1"
		flip_byte "$1" "$seed"
		PLACE="running $PLACE"
		return
	fi
	restart "$1" "$way" "$1" "$seed"
	((!leads)) || must wait_for leads_or_repairs "$1"
	if [ "$(leader_by "$1")" = "$1" ] && ! has_begun_repair "$1"; then
		PLACE=leader
	fi
	load blind "$1"
}

await_equal() { # N: another node than the one with the fault
	wait_for verify "$1" || fail "verify: $(<"$CLUSTER_DIR/verdict")"
}
# shellcheck disable=SC2086 # FAULT has words
excuse() {
	case $FAULT in
	flip*) python3 "$HELPER" excuse ${FAULT#flip } ;;
	*) echo "the key has been written again" ;; # assert_equal shows that
	esac
}

one_fault() {
	local n other outcome=found
	draw 3
	n=$((DRAWN + 1)) other=$(((DRAWN + 1) % 3 + 1))
	plant "$n"
	note "fault $((FOUND + 1)): n$n, $PLACE: $(cut -c 1-150 <<<"${FAULT/$CLUSTER_DIR\//}")"
	await_equal "$other"
	if [[ $FAULT = flip*/log/* ]] && ! has_begun_repair "$n"; then
		# An entry that is applied is only read to be sent, and at a start.
		outcome="found at the next start"
		restart "$n"
		await_equal "$other"
	fi
	[ -z "$NAMED" ] || grep -qE "verification failed.*n$n.*$NAMED\>" "${LOG[other]}" ||
		fail "n$other does not name n$n and $NAMED"
	if has_begun_repair "$n"; then
		REPAIRS[n]=$((REPAIRS[n] + 1)) FOUND=$((FOUND + 1))
		count "$outcome: ${FAULT%% *}"
		count "found on a $PLACE"
	else
		outcome="not counted: $(excuse)" || fail "the flipped byte is not found"
		count "$outcome"
	fi
	await_cluster
	assert_equal "$n" "$other"
	assert_no_other_repair
	note "  $outcome"
}

note "SEED=$SEED"
DRAWS=0 FOUND=0
guard_begin 3
NODE_OPTIONS+=" --timeout $((10 * SLOW)) --session-timeout $((20 * SLOW))"
cluster_start
make_tree
start_load
for ((round = 1; round <= ROUNDS; round++)); do
	quiet_round "$round"
done
while ((FOUND < FAULTS)); do
	one_fault
done
for n in 1 2 3; do
	gets "load$n" '[0-9]+' steps
	note "checked steps of the load on n$n: $ANSWER"
done
puppets_end
trees_are_equal || fail "the trees differ"
note "snapshots installed: $(cat "${LOG[@]}" | grep -c 'snapshot installed')"
for key in "${!TALLY[@]}"; do
	printf '%4d %s\n' "${TALLY[$key]}" "$key"
done | sort -k 2
