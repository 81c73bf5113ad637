#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# truncation_once.sh - the O_TRUNC of a setuid or setgid file is committed at once. If the daemon
# dies before its reply, the next one does not erase what another node has written since.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh

as_stranger() { in_time setpriv --reuid 1234 --regid 1234 --clear-groups "$@"; }
is_emptied() { [ "$(stat -c '%a %s' "$1")" = '666 0' ]; }

RAFTFS=$RAFTFS_BUILD/tests/tools/raftfs-stopping
guard_begin 3
export STOP_ONCE=$CLUSTER_DIR/stop
chmod 711 "$CLUSTER_DIR"
cluster_start --hard
for mode in 2666 4666; do
	l=$(the_leader) && f=$(follower "$l") || exit 1
	must install -m "$mode" <(echo old) "${MNT[l]}/$mode"
	touch "$STOP_ONCE"
	as_stranger cp /dev/null "${MNT[f]}/$mode" &
	opener=$!
	must wait_for test ! -e "$STOP_ONCE"
	must wait_for is_emptied "${MNT[l]}/$mode"
	must cp <(echo later) "${MNT[l]}/$mode"

	daemon_kill9 "$f"
	daemon_returns "$f"

	wait "$opener" || fail "$mode: the open failed"
	[ "$(<"${MNT[l]}/$mode")" = later ] || fail "$mode: the file was truncated twice"
done

note "with CAP_FSETID, setgid stays, as on a local disk"
for file in "$CLUSTER_DIR/kept" "${MNT[1]}/kept"; do
	must install -m 2666 <(echo old) "$file"
	must as_stranger --{inh,ambient}-caps=+fsetid cp /dev/null "$file"
	must test "$(stat -c '%a %s' "$file")" = '2666 0'
done
