#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# greedy_user.sh - what one user takes on a follower counts against the limits and
# is named by health. Root keeps its locks and its old versions, and an old tree
# that has lost that user's files says so.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/history.sh
export LC_ALL=C

prints_text() { [[ $("${@:2}" 2>&1) = *"$1"* ]]; } # TEXT COMMAND...
must_print() { prints_text "$@" || fail "${*:2}: $("${@:2}" 2>&1)"; }
metric_is() { ctl 1 metrics | grep -qxF "raftfs_resource_$1{resource=\"$2\"} $3"; }
fill() { as_user dd if=/dev/zero of="$1" bs="$2" count=1 status=none; }

cluster_begin 2
NODE_OPTIONS='-o allow_other'
cluster_start
chmod 755 "$CLUSTER_DIR"
A=${MNT[1]} B=${MNT[2]}
prints_text 'role: leader' ctl 1 status || A=${MNT[2]} B=${MNT[1]}
must ctl 1 limits --bytes 1M --inodes 16 --history-bytes 100k >/dev/null
must in_time mkdir -m 1777 "$A/tmp"

note "a deleted file counts while it is open"
must fill "$B/tmp/big" 1000k
exec 3<"$B/tmp/big"
must in_time rm "$A/tmp/big"
must wait_for prints_text '1024000 of these belong to uid 1234' ctl 1 health
must metric_is top_uid deleted_bytes 1234
must_print 'No space left' fill "$B/tmp/big" 1000k
exec 3<&-
must wait_for metric_is used deleted_bytes 0

note "hard links count, also for df"
for i in {1..13}; do must as_user ln "$B/tmp/big" "$B/tmp/$i"; done
must_print 'No space left' as_user ln "$B/tmp/big" "$B/tmp/14"
[ "$(in_time df --output=iavail "$B" | tail -n 1 | xargs)" = 0 ] || fail "df shows free inodes"
must in_time rm "$B"/tmp/*

note "a lock is counted for the user who asks for it"
must ctl 1 set /f old
must_print 'top_uid{resource="locks"} 1234' as_user flock "$B/f" cat "$B/.raftfs/metrics"

note "a user's rewrites push out only that user's versions"
must fill "$B/tmp/gone" 10
version=$(end_version) || exit 1
must ctl 1 set /f new
must in_time rm "$B/tmp/gone"
for i in {1..16}; do
	must fill "$B/tmp/busy" 8k
	end_version >/dev/null
done
must_print 'most of them for uid 1234' ctl 1 health
must_print 'OK: ' ctl 1 health
must_print old ctl 1 show "/f@$version"
must_print 'lacks that version of /tmp/gone' ctl 1 show "/tmp/gone@$version"
old=$B/.raftfs/history/$version
must_print old in_time cat "$old/f"
must_print 'No data available' in_time cat "$old/tmp/gone"
must_print 'No such file' in_time cat "$old/never"
must_print "tmp/(incomplete)': No data available" in_time cp -a "$old" "$CLUSTER_DIR/copy"
must_print old cat "$CLUSTER_DIR/copy/f"
must_print 'nothing was changed' ctl 1 restore "/tmp@$version"
