#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# apply_faults.sh - an apply whose operations are in flight when the leader stalls
# or changes makes an exact copy.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

describe() { # DIRECTORY
	(cd "$1" && find . -printf '%p %y %m %G\n' | sort &&
		find . -type f -exec cksum {} + | sort &&
		find . -print0 | sort -z | xargs -0 getfacl -ns)
}

command -v setfacl >/dev/null || skip "setfacl is not installed"
cluster_begin 3
NODE_OPTIONS+=" --timeout $DEADLINE"
cluster_start
source=$CLUSTER_DIR/source relay=$CLUSTER_DIR/relay

# Each directory has steps that must not overtake each other.
for d in "$source"/{1..50}/{a,b}; do
	must mkdir -p "$d"
	for i in {1..10}; do echo "$d $i" >"$d/$i"; done
	printf x | dd of="$d/1" bs=64K seek=3 status=none
done
must chgrp 90 "$source"/*/a
must chmod g+s "$source"/*/a
must setfacl -m d:u:13:rwx "$source"/*/b

# Starts an apply that pauses before its second pass, until $relay is removed.
begin_apply() { # N PATH
	python3 tests/cluster/history/apply_relay.py "$relay" "${DATA[$1]}/control" 3 &
	cluster_state "pid $! $relay"
	must wait_for test -S "$relay"
	in_time "$RAFTFSCTL" --socket "$relay" apply "$source" "$2" &
	client=$!
	must wait_for test -e "$relay.paused"
}
is_copy() { diff <(describe "$source") <(describe "$1"); }

note "the operations go to a leader that has stalled, and again to the next one"
l=$(the_leader) && f=$(follower "$l") || exit 1
begin_apply "$f" /stalled
node_freeze "$l"
must rm "$relay"
must wait "$client"
node_thaw "$l"
must wait_for cluster_is_one
must is_copy "${MNT[l]}/stalled"

note "the leadership goes round during an apply"
begin_apply 1 /moved
must rm "$relay"
for n in 2 1 3 1; do
	must wait_for ctl "$n" transfer "n$n"
done
must wait "$client"
must is_copy "${MNT[2]}/moved"
