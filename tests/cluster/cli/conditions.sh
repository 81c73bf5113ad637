#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# conditions.sh - conditional changes on several nodes lose nothing, a file that is
# made again has a new version, and a node without a quorum says so instead of
# printing a default.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
export LC_ALL=C

version() { ctl "$1" stat "$2" | sed -n 's/^version: //p'; } # N PATH

count() { # N: adds 10 to the counter, as raftfsctl-files(8) shows it
	local added=0 version value
	while ((added < 10)); do
		version=$(version "$1" /counter) && value=$(ctl "$1" get /counter) || return
		ctl "$1" set --if-version "$version" /counter $((value + 1)) 2>/dev/null
		case $? in
		0) added=$((added + 1)) ;;
		4) ;;
		*) return 1 ;;
		esac
	done
}

cluster_begin 3
node_launch 1 --timeout $((2 * DEADLINE))
node_launch 2
node_launch 3 --reads local
for n in 1 2 3; do wait_for node_is_up "$n" || fail "n$n did not start"; done
wait_for cluster_is_one || fail "they did not become one cluster"

note "of three nodes, one creates the file, and no increment is lost"
pids=() codes=''
for n in 1 2 3; do
	ctl "$n" set --if-absent /counter 0 2>/dev/null &
	pids+=($!)
done
for pid in "${pids[@]}"; do
	wait "$pid"
	codes+=$?$'\n'
done
must test "$(sort <<<"$codes" | xargs)" = '0 4 4'
for n in 1 2 3; do
	count "$n" &
	pids[n - 1]=$!
done
for pid in "${pids[@]}"; do must wait "$pid"; done
replies 0 30 ctl 1 get /counter

note "each change, through a mount or not, gives a version that is new"
must ctl 1 mkdir -p /app/etc
file=${MNT[2]}/app/etc/f
must mkdir "$CLUSTER_DIR/local"
echo same >"$CLUSTER_DIR/local/f"
seen=' '
changes() { # COMMAND...
	local now
	must "$@" >/dev/null
	now=$(version 1 /app/etc/f)
	[[ -n $now && $seen != *" $now "* ]] || fail "$*: version '$now' after$seen"
	must test "$now" = "$(version 2 /app/etc/f)"
	seen+="$now "
}
changes ctl 1 apply "$CLUSTER_DIR/local" /app/etc
revision=$(ctl 1 history /app/etc/f | awk 'END { print $1 }')
must chmod g+w "$CLUSTER_DIR/local/f"
changes ctl 1 apply "$CLUSTER_DIR/local" /app/etc
changes chmod 600 "$file"
changes touch -d @-1.5 "$file"
replies 0 '*"mode": "0600"*"mtime": "1969-12-31T23:59:58Z"*' ctl 1 stat --json /app/etc/f
changes ln "$file" "$file.2"
changes rm "$file.2"
changes ctl 1 restore "/app/etc/f@$revision"
must rm "$file"
changes ctl 1 set /app/etc/f same

note "conditions concern the file in the mount, even if the tree has the first name of its path"
must ln -s "${MNT[1]}" "$CLUSTER_DIR/link"
must ctl 1 mkdir "/$(cut -d / -f 2 <<<"${MNT[1]}")"
for top in "${MNT[1]}" "$CLUSTER_DIR/link"; do
	replies 0 x ctl 1 get --default x "$top/missing"
	replies 0 30 ctl 1 get --default x "$top/counter"
	before=$(version 1 /counter)
	must ctl 1 set --if-version "$before" "$top/counter" 30
	replies 4 '*' ctl 1 set --if-version "$before" "$top/counter" 0
done
must ctl 1 mkdir -p "$CLUSTER_DIR/link/a/b"
replies 0 b ctl 1 ls /a

note "without a quorum, reads warn"
warns() { [[ $(ctl "$1" get /counter 2>&1) = *'warning: '*'no quorum'*$'\n30' ]]; }
must node_stop 2
node_freeze 3
must wait_for warns 1

note "a conditional change waits for the next leader, as any other does"
is_waiting() { [ "$(status_of 1 proposals)" -gt 0 ]; }
ctl 1 set --if-absent /late x &
late=$!
must wait_for is_waiting
node_thaw 3
must wait "$late"

note "the same warning with --reads local, and nothing is known to be absent"
must node_stop 1
must wait_for has_no_quorum 3
must warns 3
replies 1 '*no quorum*' ctl 3 get --default x /missing
