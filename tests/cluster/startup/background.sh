#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# background.sh - a daemon without a terminal and without syslog still reports
# its errors. The command that started it prints why it did not start.
# raftfs.log in the data directory says why it refuses writes or why it died.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

launch() { # OPTION...: starts n1 in the background, until it serves; sets $out
	cluster_state "mount ${MNT[1]}"
	out=$(in_time "$RAFTFS" --id n1 --data "${DATA[1]}" "$@" "${MNT[1]}" 2>&1 \
		</dev/null) || return
	PID[1]=$(pgrep --full -- "--data ${DATA[1]} ") || fail "it does not run"
	cluster_state "pid ${PID[1]} ${MNT[1]}"
}
log() { cat "${DATA[1]}/raftfs.log"; }
put() { in_time bash -c 'echo "$1" >"$2/key"' _ "$1" "${MNT[1]}"; }

cluster_begin 1
LOG[1]=${DATA[1]}/raftfs.log
must launch
[ -z "$out" ] || fail "it said: $out"
must put one
[ "$(stat -f -c %T "${DATA[1]}")" = tmpfs ] || ! log | grep tmpfs ||
	fail "it takes a disk for tmpfs"
[ "$(stat -c %a "${LOG[1]}")" = 600 ] || fail "its log is for others too"
log | grep -q ' info n1: became leader' || fail "$(log)"

note "another daemon on the same directory"
before=$(log)
if said=$(in_time "$RAFTFS" --id n1 --data "${DATA[1]}" --no-mount 2>&1); then
	fail "it started"
fi
grep -q '^raftfs: .*in use' <<<"$said" || fail "it said: $said"
[ "$(log)" = "$before" ] || fail "it wrote into the log of the first"

note "an orderly shutdown"
node_end() { # as an administrator would; the daemon is no child of this shell
	kill -TERM "${PID[1]}"
	wait_for node_is_gone 1 || fail "it does not exit"
	PID[1]=''
}
node_end
log | grep -q ' info n1: ending' || fail "$(log)"

note "a full disk"
DATA[1]=$CLUSTER_DIR/disk/d1
LOG[1]=${DATA[1]}/raftfs.log
mkdir "$CLUSTER_DIR/disk"
cluster_state "mount $CLUSTER_DIR/disk"
must mount -t tmpfs -o size=80m raftfs-test "$CLUSTER_DIR/disk"
must launch
[ -z "$out" ] || fail "it said: $out"
wait_for grep -q ' warn .*data directory is on tmpfs' "${LOG[1]}" ||
	fail "no warning of tmpfs: $(log)"
free_mib() { in_time df --output=avail --block-size=1M "${MNT[1]}" | tail -n 1; }
[ "$(free_mib)" -le 40 ] || fail "df reports $(free_mib) MiB on a data disk of 80"
# With notrunc, because a truncation frees space: it is not refused, but waits.
refuses() {
	! in_time dd if=/dev/urandom of="${MNT[1]}/big" bs=1M count=1 conv=notrunc \
		status=none 2>"$CLUSTER_DIR/dd"
}
# The node first frees space by dropping a part of its log. Once nothing is left
# to drop, it refuses writes. A write in progress at that moment waits as well,
# and times out with an unknown outcome.
refuses_when_filled() {
	cat /dev/zero >>"$CLUSTER_DIR/disk/filler" 2>/dev/null
	refuses && grep -q 'No space left' "$CLUSTER_DIR/dd"
}
wait_for refuses_when_filled || fail "a full disk takes writes: $(cat "$CLUSTER_DIR/dd")"
[ "$(free_mib)" -eq 0 ] || fail "df reports $(free_mib) MiB on a full data disk"
log | grep -q 'the data disk is nearly full' || fail "it is not logged: $(log)"
must rm "$CLUSTER_DIR/disk/filler"
wait_for put again || fail "it takes no writes again: $(log)"
[ "$(free_mib)" -gt 0 ] || fail "df reports nothing, and writes are taken"

note "a fatal error: no file can be opened any more"
full=$(log)
must prlimit --pid "${PID[1]}" --nofile=10:10
for ((i = 0; i < 200; i++)); do
	in_time dd if=/dev/urandom of="${MNT[1]}/f" bs=1M count=1 status=none \
		2>/dev/null || break
done
wait_for node_is_gone 1 || fail "it survived"
last=$(log | tail -c +$((${#full} + 1)))
grep -q ' error n1: .*Too many open files' <<<"$last" || fail "it is not logged: $last"
echo "$last"

note "in the foreground, and nobody reads what it says"
PID[1]='' DATA[1]=$CLUSTER_DIR/unread LOG[1]=$CLUSTER_DIR/pipe
must mkfifo "${LOG[1]}"
exec 8<>"${LOG[1]}" # the pipe has a reader, but nobody reads
node_launch 1 -d
LOG[1]=/dev/null # a command that reads the log must not wait for the pipe
wait_for node_is_up 1 || fail "it does not start"
for ((i = 0; i < 100; i++)); do
	put "$i" || fail "write $i hangs"
done
blocks_for 1 dd if=/dev/zero of="$CLUSTER_DIR/pipe" bs=4096 count=1 status=none ||
	fail "this shows nothing: there was space for more lines"
must node_stop 1
