#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# registered_files.sh - a file that is registered through the ioctls goes with its
# handle or its session, every node reports that, and nothing brings it back.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

has_only_the_plain_file() {
	[ "$(in_time ls "${MNT[1]}/kept")" = plain ] || fail "$1: $(ls "${MNT[1]}/kept")"
	must wait_for leads 1
	must in_time touch "${MNT[1]}/kept/plain"
	said=$(ctl 1 verify 2>&1) || fail "$1: $said"
}

guard_begin 3
NODE_OPTIONS+=" --session-timeout $((2 * SLOW))"
cluster_start
run_cases tests/cluster/scripts/registered_files.py
[ -z "${ONLY:-}" ] || exit 0

note "a backup does not show a registered file"
must mkdir "${MNT[1]}/kept"
exec 3>"${MNT[1]}/kept/plain"
echo unclosed >&3
must in_time "$RAFTFSCTL" register "${MNT[1]}/kept/entry" v -- \
	"$RAFTFSCTL" --data "${DATA[1]}" snapshot save "$CLUSTER_DIR/backup"
exec 3>&-
said=$(in_time "$RAFTFSCTL" snapshot ls "$CLUSTER_DIR/backup" /kept) || fail "no listing"
[[ $said == *plain* && $said != *entry* ]] || fail "snapshot ls: $said"
must in_time "$RAFTFSCTL" snapshot extract "$CLUSTER_DIR/backup" / "$CLUSTER_DIR/out"
[ "$(ls "$CLUSTER_DIR/out/kept")" = plain ] || fail "extracted: $(ls "$CLUSTER_DIR/out/kept")"
! in_time "$RAFTFSCTL" snapshot ls "$CLUSTER_DIR/backup" /kept/entry 2>/dev/null ||
	fail "snapshot ls finds it by its path"

if [ -n "${LONG:-}" ]; then
	note "a recovered cluster does not have it"
	"$RAFTFSCTL" register "${MNT[2]}/kept/entry" v 2>/dev/null &
	holder=$!
	cluster_state "pid $holder ${MNT[2]}"
	must wait_for test -e "${MNT[1]}/kept/entry"
	must node_stop 1
	must kill "$holder"
	wait "$holder"
	must node_stop 2
	must node_stop 3
	must in_time "$RAFTFSCTL" --data "${DATA[1]}" recover --yes >/dev/null
	PEERS=n1=${ADDR[1]}
	node_start 1
	has_only_the_plain_file "after the recovery"
else
	must node_stop 3
	must node_stop 2
fi

note "a restored cluster does not have it"
must node_stop 1
rm -rf "${DATA[1]}"
PEERS=n1=${ADDR[1]}
NODE_OPTIONS="--session-timeout 1h"
node_start 1 --restore "$CLUSTER_DIR/backup"
has_only_the_plain_file "after --restore"

note "a killed node does not meet the file of its last session"
"$RAFTFSCTL" register "${MNT[1]}/kept/entry" old 2>/dev/null &
holder=$!
cluster_state "pid $holder ${MNT[1]}"
must wait_for test -e "${MNT[1]}/kept/entry"
node_kill9 1
must kill "$holder"
wait "$holder"
node_start 1
must in_time "$RAFTFSCTL" register "${MNT[1]}/kept/entry" new -- true
has_only_the_plain_file "after a restart"
