#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# snapshot.sh - a node that was away for so long that the others have
# cut their logs gets the whole state as a snapshot, and programs
# that use its mount go on.
#
# First the node is frozen. A file that a program has open there, one that the
# others delete meanwhile, and a listing that is half read all survive the
# installation. Then the node is killed, and killed again in the middle of the
# transfer, which continues where it was. A writer on another node is never
# refused, and loses nothing.
#
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
# shellcheck disable=SC2034 # of cluster.sh
NODE_OPTIONS="--timeout $DEADLINE --session-timeout $((2 * DEADLINE)) --snapshot-rate 6"
NAMES=3000  # files in the directory that is listed
HEAVY=24    # MiB of data that do not compress
BEYOND=3600 # overwrites of 32 KiB: more than a log keeps for an absent node

write_beyond_the_log() { # until the logs of both possible senders are cut
	local n
	"$BUILD/tests/bench/overwrite" "${MNT[lead]}/hot" 50 16 "$BEYOND" 32768 \
		>/dev/null || fail "overwriting"
	for n in "$lead" "$other"; do
		wait_for log_was_cut "$n" || fail "the log of n$n was not cut"
	done
}
log_was_cut() { # N: its log begins after the last entry of the absent node
	local base
	base=$(sed -n 's/.*log cut base=\([0-9]*\).*/\1/p' "${LOG[$1]}" | tail -n 1)
	[ "${base:-0}" -gt "$had" ]
}
installed() { # N COUNT: so many snapshots since its start
	local count
	count=$(status_of "$1" snapshots-installed)
	[ "${count:-0}" -ge "$2" ]
}
taken() { # N BYTES
	local count
	count=$(status_of "$1" snapshot-bytes-taken)
	[ "${count:-0}" -ge "$2" ]
}
caught_up() { # N: it has applied all that the leader has committed
	local commit
	commit=$(status_of "$lead" commit)
	[ "$(status_of "$1" applied)" -ge "$commit" ]
}
sum_of() { # KEY: of both possible senders
	echo $(($(status_of "$lead" "$1") + $(status_of "$other" "$1")))
}
writer() { # appends lines one by one until $CLUSTER_DIR/over exists
	local line=0
	while [ ! -e "$CLUSTER_DIR/over" ]; do
		echo "$line" >>"${MNT[writing]}/lines" || exit 1
		line=$((line + 1))
		echo "$line" >"$CLUSTER_DIR/written"
	done
}

# Keeps files open in a process of its own. If another process had inherited
# them, it would wait for the frozen mount when it ends.
hold() {
	exec 7<"${MNT[away]}/deleted" 8<"${MNT[away]}/changed" \
		9>>"${MNT[away]}/appended"
	touch "$CLUSTER_DIR/held"
	read -r _ <"$CLUSTER_DIR/go"
	cmp - "$CLUSTER_DIR/deleted" <&7 || exit 1
	[ "$(cat <&8)" = after ] || exit 2
	echo appended >&9
}

cluster_begin 3
cluster_start
lead=$(the_leader) && away=$(follower "$lead") || exit 1
other=$((6 - lead - away))
writing=$other # this node is never absent
must mkdir "${MNT[lead]}/many" "${MNT[lead]}/hot"
for ((i = 0; i < NAMES; i++)); do
	: >"${MNT[lead]}/many/name-with-some-length-$i" || fail "creating names"
done
must dd if=/dev/urandom of="${MNT[lead]}/heavy" bs=1M count="$HEAVY" status=none
must dd if=/dev/urandom of="$CLUSTER_DIR/deleted" bs=64k count=5 status=none
must cp "$CLUSTER_DIR/deleted" "${MNT[lead]}/deleted"
echo before >"${MNT[lead]}/changed"
writer &
writer=$!
cluster_state "pid $writer writer"

# --- Frozen -------------------------------------------------------------------
wait_for caught_up "$away" || fail "n$away is behind"
mkfifo "$CLUSTER_DIR/go"
hold &
holder=$!
cluster_state "pid $holder holder"
wait_for test -e "$CLUSTER_DIR/held" || fail "nothing is held open"
inode=$(stat -c %i "${MNT[away]}/changed")
mkfifo "$CLUSTER_DIR/listing"
find "${MNT[away]}/many" -mindepth 1 -printf '%f\n' >"$CLUSTER_DIR/listing" &
find=$!
exec 6<"$CLUSTER_DIR/listing"
read -r first <&6
had=$(status_of "$away" applied)
node_freeze "$away"
must rm "${MNT[lead]}/deleted"
must sh -c "echo after >'${MNT[lead]}/changed'"
write_beyond_the_log
must mkdir "${MNT[lead]}/later"
began=$(milliseconds)
node_thaw "$away"
wait_for installed "$away" 1 || fail "n$away did not install a snapshot"
wait_for caught_up "$away" || fail "n$away did not catch up"
note "installed after $(($(milliseconds) - began)) ms"

echo >"$CLUSTER_DIR/go"
wait "$holder" || fail "files that were open do not go on"
[ "$(cat "${MNT[lead]}/appended")" = appended ] || fail "the append is not seen"
[ "$(stat -c %i "${MNT[away]}/changed")" = "$inode" ] ||
	fail "the inode's number changed"
[ -d "${MNT[away]}/later" ] || fail "a new directory is not seen"
{
	echo "$first"
	cat <&6
} | sort >"$CLUSTER_DIR/listed"
wait "$find" || fail "the listing failed"
[ "$(wc -l <"$CLUSTER_DIR/listed")" = "$NAMES" ] &&
	[ "$(uniq "$CLUSTER_DIR/listed" | wc -l)" = "$NAMES" ] ||
	fail "a listing across it has $(wc -l <"$CLUSTER_DIR/listed") names"
exec 6<&-

# --- Killed, and in the middle ------------------------------------------------
# After the kill, the leader continues with the files that it has sent.
# Another leader must send all of its own. False if the leader changed, so
# that nothing was shown.
killed_in_the_middle() {
	local now term sent kept said
	now=$(the_leader) || exit 1
	[ "$now" != "$away" ] || away=$((6 - now - writing))
	lead=$now
	other=$((6 - lead - away))
	had=$(status_of "$away" applied)
	node_kill9 "$away"
	must dd if=/dev/urandom of="${MNT[lead]}/heavy" bs=1M count="$HEAVY" status=none
	write_beyond_the_log
	term=$(status_of "$lead" term)
	sent=$(sum_of snapshot-bytes-sent)
	kept=$(sum_of snapshot-bytes-kept)
	node_start "$away"
	wait_for taken "$away" $((6 << 20)) || fail "n$away takes nothing"
	said=$(ctl "$lead" health --json)
	! installed "$away" 1 || fail "too fast to be killed in the middle"
	node_kill9 "$away"
	note "killed in the middle"
	node_start "$away"
	wait_for installed "$away" 1 || fail "n$away did not install it after all"
	wait_for caught_up "$away" || fail "n$away did not catch up after all"
	sent=$(($(sum_of snapshot-bytes-sent) - sent))
	kept=$(($(sum_of snapshot-bytes-kept) - kept))
	note "sent $sent bytes in all, kept $kept"
	[ "$(status_of "$lead" term)" = "$term" ] || return
	[[ $said == *"tolerates 0 failures (not ready: "*"n$away"* ]] ||
		fail "the leader counted on n$away during the transfer: $said"
	[ "$kept" -ge $((4 << 20)) ] || fail "what had been sent was sent again"
}
for ((try = 1; ; try++)); do
	! killed_in_the_middle || break
	note "another one leads"
	[ "$try" -lt 3 ] || fail "no leader stays for the time of a transfer"
done

touch "$CLUSTER_DIR/over"
wait "$writer" || fail "the writer was refused"
written=$(cat "$CLUSTER_DIR/written")
[ "$written" -gt 200 ] || fail "the writer wrote $written lines only"
seq 0 $((written - 1)) | cmp - "${MNT[away]}/lines" || fail "lines are lost"
note "$written lines were written meanwhile"
trees_are_equal || fail "the trees differ"
