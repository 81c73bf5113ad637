#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# no_growth.sh - after an hour of changes, restarts, backups and steps of the wall clocks, no
# node has more memory, descriptors or data than after the first quarter, within 20 %.
#
# The log and the database grow and shrink in cycles. So each node is measured after every
# round, and the mean of the last eighth of the time is compared with that of the eighth
# that ends the first quarter. n1 is never restarted, because that would hide a leak.
# Garbage and log entries stay for some seconds, so their size follows the rate of changes.
# Rounds therefore begin at a fixed pace, whatever else the machine does.
#
# MINUTES=30 shortens the run. The caches take dozens of rounds to fill, so a run fails if it
# is too short for that to happen in its first eighth.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/clocks.sh
. tests/lib/sh/growth.sh
MINUTES=${MINUTES:-60}
ROUND_SECONDS=8
YEAR=$((365 * 86400))
# One node's clock is wrong by each of these for a round, in turn with the others.
STEPS=($((10 * YEAR)) -86400 3600 $((-5 * YEAR)) 0)

launch() { clocked "$1" node_launch "$1"; } # N

make_source() {
	must mkdir -p "$SOURCE/small"
	head -c 64K /dev/urandom | must split -b 2K - "$SOURCE/small/"
	head -c 8M /dev/urandom | must split -b 2M - "$SOURCE/large."
}

# Each round uses new names, and leaves the tree as large as it was.
change_the_tree() { # WRITER READER
	local here=${MNT[$1]}/round$round there=${MNT[$2]}/round$round held
	must in_time cp -r "$SOURCE" "$here"
	must in_time diff -r "$SOURCE" "$there"
	must in_time flock "$there/lock" cp "$SOURCE/large.aa" "$there/large.ab"
	must in_time mv "$here/large.ac" "${MNT[$1]}/latest"
	# The daemon keeps descriptors for recent callers. Many callers fill that cache early.
	must in_time "$RAFTFSCTL" run "$here/job" -- \
		find "$here/small" -type f -exec touch {} ';'
	exec {held}<"$there/large.ad"
	must in_time rm -r "$here"
	must in_time cmp "$SOURCE/large.ad" - <&"$held"
	exec {held}<&-
}

restart() { # N
	if ((round % 4 == 0)); then node_kill9 "$1"; else must node_stop "$1"; fi
	launch "$1"
	must wait_for node_is_up "$1"
	must wait_for cluster_is_one
}

measure() {
	local n
	for n in 1 2 3; do
		echo "$SECONDS n$n $(footprint_of "$n" "${PID[n]}")"
	done >>"$CLUSTER_DIR/samples"
}

cluster_begin 3
SOURCE=$CLUSTER_DIR/source NODE_OPTIONS+=" --timeout $DEADLINE"
clocks_begin
make_source
for n in 1 2 3; do
	launch "$n"
done
must wait_for cluster_is_one
# By default, the history may grow for 30 days.
must ctl 1 limits --history-bytes 4M --history-interval 5s >/dev/null

SECONDS=0
for ((round = 0; SECONDS < MINUTES * 60; round++)); do
	node=$((round % 3 + 1)) due=$((SECONDS + ROUND_SECONDS))
	set_wall_clock "$node" "${STEPS[round % ${#STEPS[@]}]}"
	change_the_tree "$node" $((node % 3 + 1))
	set_wall_clock "$node" 0
	must ctl "$node" snapshot save "$CLUSTER_DIR/backup" >/dev/null
	must rm "$CLUSTER_DIR/backup"
	measure
	((round % 2 == 1)) || restart $((round % 8 < 4 ? 2 : 3))
	# The leader's clock is the one that stamps, so each node has to lead at times.
	((round % 7 != 0)) || leads "$node" || must ctl "$node" transfer "n$node" >/dev/null
	((SECONDS >= due)) || sleep $((due - SECONDS))
done
note "$round rounds"
eighth=$((MINUTES * 60 / 8))
levels_off "$CLUSTER_DIR/samples" "$FOOTPRINT" "$eighth" $((2 * eighth)) $((7 * eighth)) ||
	fail "a node has grown"
trees_are_equal || fail "the trees differ"
