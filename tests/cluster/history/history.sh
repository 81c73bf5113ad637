#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# history.sh - each version of a random run comes back byte for byte, with mode
# and owner: on every node, on one that got a snapshot, and after a backup was
# restored. The history stays within its limit. SEED chooses the run.
# long half
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/history.sh
SEED=${SEED:-1}
ROUNDS=8 OVERWRITES=10
[ -z "${LONG:-}" ] || ROUNDS=25 OVERWRITES=300

model() { in_time python3 tests/cluster/history/history.py "$@"; }
all_come_back() { # N
	must model compare "$PAST" "${MNT[$1]}/.raftfs/history"
}
has_snapshot() { [[ $(status_of 2 snapshots-installed) = [1-9]* ]]; }
database_is_below() { [ "$(status_of 1 state-bytes)" -lt "$1" ]; }

cluster_begin 3
cluster_start
MODEL=$CLUSTER_DIR/model PAST=$CLUSTER_DIR/past
must mkdir -m 755 "$MODEL" "$PAST" "${MNT[1]}/run"
for ((round = 1; round <= ROUNDS; round++)); do
	must model change "$MODEL" "$SEED.$round" "${MNT[@]}"
	version=$(end_version) || exit 1
	must cp -a "$MODEL" "$PAST/$version"
done
must rm -r "${MNT[2]}/run"
for n in 1 2 3; do
	all_come_back "$n"
done

note "a restored backup, and a new node that gets its state as a snapshot"
must ctl 1 snapshot save "$CLUSTER_DIR/backup"
for n in 1 2 3; do
	must node_stop "$n"
	rm -rf "${DATA[n]}"
done
PEERS=n1=${ADDR[1]}
node_start 1 --restore "$CLUSTER_DIR/backup"
must wait_for leads 1
must ctl 1 set /restored yes
all_come_back 1
must ctl 1 member add n2 "${ADDR[2]}"
JOIN[2]=${ADDR[1]}
node_start 2
must wait_for has_snapshot
must wait_for members_are 2 "n1=voter n2=voter"
all_come_back 2

note "$OVERWRITES versions of 500 kB leave no more than the limit in the state"
must ctl 1 limits --history-bytes 0 >/dev/null
must wait_for history_is_empty
must ctl 1 limits --history-bytes 2M >/dev/null
for ((round = 1; round <= OVERWRITES; round++)); do
	head -c 500000 /dev/urandom >"$CLUSTER_DIR/$((round % 4))"
	must ctl 2 set /hot - <"$CLUSTER_DIR/$((round % 4))"
	version=$(end_version) || exit 1
	must test "$(history_bytes)" -le $((2 << 20))
done
must cmp "$CLUSTER_DIR/$((round % 4))" "${MNT[2]}/.raftfs/history/$((version - 3))/hot"
# RocksDB frees space in large steps, so only the long half can tell.
note "the database has $(status_of 1 state-bytes) bytes"
[ -z "${LONG:-}" ] || must wait_for database_is_below $((64 << 20))
