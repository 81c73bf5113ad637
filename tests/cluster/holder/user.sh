#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# user.sh - an ordinary user can keep a mount, with a socket in a private directory.
# Holders and daemons of different users refuse each other.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh

NOBODY=(setpriv --reuid 65534 --regid 65534 --clear-groups)
start() {
	must "${NOBODY[@]}" "$HOME/raftfs" --keep-mount --timeout "$HOLDER_TIMEOUT" --id n1 \
		--no-supervise --data "$HOME/data" "${MNT[1]}"
}
daemon() { pgrep --oldest --full -- "--data $HOME/data"; }
stop() {
	local pid
	pid=$(daemon) || fail "no daemon runs"
	must kill "$pid"
	must wait_for has_exited "$pid"
}

enter_mount_namespace tests/cluster/holder/user.sh # for a /dev/fuse that is open to all
cluster_begin 1
HOLDER_TIMEOUT=$DEADLINE
holder_begin
export HOME=$CLUSTER_DIR/home XDG_RUNTIME_DIR=$CLUSTER_DIR/run
cluster_state "processes $HOME/"
must chmod 755 "$CLUSTER_DIR"
must install -d -o 65534 "$HOME" "$XDG_RUNTIME_DIR" "${MNT[1]}"
must install "$RAFTFS" "$BUILD/tests/tools/puppet" "$HOME"
open_fuse_to_all

start
SOCKET[1]=$(find "$XDG_RUNTIME_DIR" -type s)
[ "$(stat -c %a "${SOCKET[1]%/*}" "${SOCKET[1]}" | xargs)" = '700 600' ] ||
	fail "the socket is not private"
puppet_start user 1 "${NOBODY[@]}" "$HOME/puppet" "$CLUSTER_DIR"
does user open "${MNT[1]}/file"
does user write before
stop
fails_with 'runs as another user' "$RAFTFS" --keep-mount --holder "${SOCKET[1]}" --id n1 \
	--data "${DATA[1]}" "${MNT[1]}"
start
does user write after
gets user 'before after' read

note "another cluster gets a new mount"
stop
must rm -r "$HOME/data"
start
gets user ENOTCONN read
puppet_kill user
must "${NOBODY[@]}" touch "${MNT[1]}/new"

stop
must "${NOBODY[@]}" fusermount3 -u "${MNT[1]}"
must wait_for holder_is_gone 1
