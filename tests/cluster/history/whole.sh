#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# whole.sh - a restore gives the content of the second that was asked for, at any size, or it
# fails, changes nothing and names the nearest whole versions.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/history.sh
export LC_ALL=C

is_after() { [ "$EPOCHSECONDS" -gt "$1" ]; }
# Prints a time that has all changes so far, and none of the later ones.
moment() {
	must wait_for is_after "$EPOCHSECONDS"
	date -u +%FT%TZ
}

cluster_begin 1
cluster_start
M=${MNT[1]} BIG=$CLUSTER_DIR/big
must in_time mkdir "$M/app"

note "a mistake right after a good change"
for value in first good bad; do
	echo "$value" >"$M/app/conf"
done
good=$(ctl 1 history /app/conf | awk '$6 == 5 { print $1 }')
must ctl 1 restore "/app/conf@$good"
replies 0 good in_time cat "$M/app/conf"

note "a directory has a row for the state before each change below it, and for no other"
must in_time mkdir -p "$M/site/sub"
for value in one two three; do
	echo "$value" >"$M/site/sub/page"
	moment >/dev/null
	echo "$value" >"$M/elsewhere"
	moment >/dev/null
done
for version in $(ctl 1 history /site | awk 'NR > 1 { print $1 }' | tail -n 3); do
	in_time cat "$M/.raftfs/history/$version/site/sub/page"
done >"$CLUSTER_DIR/pages"
replies 0 'one two three' xargs <"$CLUSTER_DIR/pages"

note "a large file that is overwritten in place, and then removed"
head -c 20M /dev/urandom >"$BIG"
must in_time cp "$BIG" "$M/app/big"
before=$(moment) used=$(history_bytes)
must in_time dd if=/dev/urandom of="$M/app/big" bs=4K seek=3000 count=1 conv=notrunc status=none
must test $(($(history_bytes) - used)) -le $((128 << 10))
must in_time cmp "$BIG" "$M/.raftfs/history/$before/app/big"
must in_time rm "$M/app/big"
must ctl 1 restore "/app@$before"
must in_time cmp "$BIG" "$M/app/big"

note "a lost file stops the restore, unless it is excepted"
whole=$(end_version) || exit 1
echo secret >"$M/app/log"
lost=$(moment)
must in_time rm "$M/app/log"
must ctl 1 forget /app/log >/dev/null
moment >/dev/null
echo spoiled >"$M/app/conf"
said=$(ctl 1 restore "/app@$lost" 2>&1) && fail "$said"
mentions 0 "lacks that version of /app/log; the nearest whole one is version $whole of 20*Z or \
version * of 20*Z; *nothing was changed" echo "$said"
replies 0 spoiled in_time cat "$M/app/conf"
mentions 1 'No data available' in_time cat "$M/.raftfs/history/$lost/app/log"
mentions 1 'No data available' in_time cat "$M/.raftfs/history/2001-01-01/app/log"
mentions 1 '(incomplete)*No data available' \
	in_time cp -r "$M/.raftfs/history/$lost/app" "$CLUSTER_DIR/copy"
must in_time ln -s . "$M/app/link"
mentions 1 'lgo: it exists neither now nor' \
	ctl 1 restore --except /app/log --except /app/lgo "/app@$lost"
mentions 1 'symbolic links' ctl 1 restore --except /app/log --except /app/link/conf "/app@$lost"
must ctl 1 restore --except /app/log "/app@$lost"
replies 0 good in_time cat "$M/app/conf"
mentions 0 'passes its checks' ctl 1 verify
