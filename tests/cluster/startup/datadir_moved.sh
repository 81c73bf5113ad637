#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# datadir_moved.sh - a data directory is moved away while its daemon runs, and
# another daemon makes a new one at the same path. Until it exits, the old
# daemon writes only to its own directory, and each daemon keeps the changes
# that it has acknowledged.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

serve() { # N DIRECTORY: starts daemon N without a mount, and waits until it takes writes
	"$RAFTFS" -f --id n1 --data "$2" --no-mount >>"${LOG[$1]}" 2>&1 </dev/null &
	PID[$1]=$!
	cluster_state "pid $! --data"
	wait_for has_quorum "$2" || fail "n$1 does not serve"
	must in_time "$RAFTFSCTL" --data "$2" set /probe x
}
has_quorum() { in_time "$RAFTFSCTL" --data "$1" status 2>/dev/null | grep -qx 'quorum: yes'; }
ctl() { in_time "$RAFTFSCTL" --data "$data" "$@"; }
fill() { # WORD: writes enough for a flush, so that the database has files
	local i
	for ((i = 0; i < 8; i++)); do
		head -c 1000000 /dev/zero | ctl set "/fill$i" - || return
	done
	ctl set /key "$1"
}
files_of() { (cd "$1" && find . -type f ! -path './log/*' -exec cksum {} + | sort -k 3); }

cluster_begin 2 # two daemons, without peers or mounts
data=$CLUSTER_DIR/data
serve 1 "$data"
must fill old

note "the directory is moved away, and a new one is made at its path"
node_freeze 1
mv "$data" "$CLUSTER_DIR/moved"
serve 2 "$data"
must fill new
node_freeze 2 # so that its files stay as they are
files_of "$data" >"$CLUSTER_DIR/before"
node_thaw 1
node_stop 1 || fail "the old daemon exited with code $?"
files_of "$data" >"$CLUSTER_DIR/after"
diff "$CLUSTER_DIR/before" "$CLUSTER_DIR/after" ||
	fail "the old daemon changed the new one's directory"
[ -S "$data/control" ] || fail "the old daemon removed the new one's socket"
node_thaw 2
[ "$(ctl get /key)" = new ] || fail "the new one lost its key"
node_stop 2 || fail "the new daemon exited with code $?"

note "each starts again with what it had"
serve 2 "$data"
[ "$(ctl get /key)" = new ] || fail "the new one lost its key"
node_stop 2 || fail "the new daemon exited with code $?"
data=$CLUSTER_DIR/moved
serve 1 "$data"
[ "$(ctl get /key)" = old ] || fail "the old one lost its key"
[ "$(ctl get /fill7 | wc -c)" = 1000000 ] || fail "the old one lost content"
node_stop 1 || fail "the old daemon exited with code $?"
