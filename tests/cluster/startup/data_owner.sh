#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# data_owner.sh - root's daemon takes over the data directory of another user. If it
# cannot, it starts, and health says so. A directory that it refuses stays as it is.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
export LC_ALL=C

is_closed() { # the directory and all in it
	must test "$(stat -c '%u %a' "${DATA[1]}")" = '0 700'
	must test -z "$(find "${DATA[1]}" ! -uid 0)"
	mentions 0 OK ctl 1 health
}
is_refused() { # TEXT OPTION...
	mentions 1 "$1" in_time "$RAFTFS" -f --no-mount --data "${DATA[1]}" "${@:2}"
	must test -z "$(find "${DATA[1]}" ! -uid 65534)"
}

umask 022
cluster_begin 1
must chmod 1777 "$CLUSTER_DIR"
D=${DATA[1]} outside=$CLUSTER_DIR/outside

note "a directory with other files is refused and stays"
must as_nobody mkdir -m 775 "$D"
must as_nobody touch "$D/thesis"
is_refused "holds 'thesis'" --id n1
must rm "$D/thesis"

note "a new directory is taken, and its links lead nowhere"
echo unchanged >"$outside"
must as_nobody ln -s "$outside" "$D/identity.new"
must as_nobody ln -s "$outside.missing" "$D/lock"
must as_nobody ln -s "$outside.missing" "$D/state-1"
must as_nobody mkfifo "$D/raftfs.log"
cluster_start
is_closed
must test "$(cat "$outside")" = unchanged -a ! -e "$outside.missing"
must ctl 1 set /key first
must node_stop 1

note "another node's directory, and one in use, are refused and stay"
must chown -R 65534:65534 "$D"
is_refused 'belongs to node n1' --id n2
exec 7<"$D/lock" && must flock 7
must as_nobody touch "$D/control" # so the holder of the lock seems to serve
is_refused 'in use' --id n1

note "a node's data is taken, and old descriptors and hard links see nothing new"
must flock --unlock 7
must rm "$D/control"
must chmod -R a+rX "$D"
segment=$(find "$D/log" -type f | sort | head -n 1)
exec 8<"$segment"
must ln "$D/identity" "$CLUSTER_DIR/linked"
cluster_start
is_closed
must test "$(ctl 1 get /key)" = first
must ctl 1 set /key written-by-root
must grep -rq written-by-root "$D/log"
mentions 1 '' grep -q written-by-root /dev/fd/8
must test "$(stat -c '%u %h' "$CLUSTER_DIR/linked")" = '65534 1'
must node_stop 1
exec 7<&- 8<&-

note "an interrupted change of the owner is finished"
must chown 65534 "$D/promise"
must touch "$D/owner.new"
cluster_start
is_closed
must test ! -e "$D/owner.new"
must node_stop 1

note "a node keeps the user's link to its log on another disk, and says so"
must mv "$D/log" "$CLUSTER_DIR/disk"
must ln -s "$CLUSTER_DIR/disk" "$D/log"
must chown -R 65534 "$D"
cluster_start
mentions 1 "'log' is another user's symbolic link" ctl 1 health
must test "$(ctl 1 get /key)" = written-by-root
must node_stop 1
must rm "$D/log"
must mv "$CLUSTER_DIR/disk" "$D/log"

note "without the right to change owners, the node starts and says so"
must chown -R 65534 "$D"
must chmod 775 "$D"
printf '#!/bin/sh\nexec setpriv --bounding-set -chown "%s" "$@"\n' "$RAFTFS" >"$CLUSTER_DIR/weak"
must chmod +x "$CLUSTER_DIR/weak"
RAFTFS=$CLUSTER_DIR/weak cluster_start
mentions 1 "$D is not closed to other users (cannot change the owner" ctl 1 health
mentions 1 '"about": "data"' ctl 1 health --json
must test "$(ctl 1 get /key)" = written-by-root
must node_stop 1

note "a parent that others can write to is logged, and an untrusted link is a problem"
must as_nobody mkdir "$CLUSTER_DIR/home"
DATA[1]=$CLUSTER_DIR/home/data
must mv "$D" "${DATA[1]}"
cluster_start
is_closed
must grep -qF "can write to $CLUSTER_DIR/home," "${LOG[1]}"
must node_stop 1
must mv "${DATA[1]}" "$D"
must as_nobody ln -s "$D" "${DATA[1]}"
cluster_start
mentions 1 "link 'data' belongs to uid 65534" ctl 1 health
