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

run() { within $((30 * SLOW)) "$@"; }
as_user() { run setpriv --reuid 1234 --regid 1234 --clear-groups "$@"; }
says() { [[ $("${@:2}" 2>&1) = *"$1"* ]]; } # TEXT COMMAND...
answers() { says "$@" || fail "${*:2}: $("${@:2}" 2>&1)"; }
metric_is() { ctl 1 metrics | grep -qxF "raftfs_resource_$1{resource=\"$2\"} $3"; }
fill() { as_user dd if=/dev/zero of="$1" bs="$2" count=1 status=none; }

cluster_begin 2
NODE_OPTIONS='-o allow_other'
cluster_start
chmod 755 "$CLUSTER_DIR"
A=${MNT[1]} B=${MNT[2]}
says 'role: leader' ctl 1 status || A=${MNT[2]} B=${MNT[1]}
must ctl 1 limits --bytes 1M --inodes 16 --history-bytes 100k >/dev/null
must run mkdir -m 1777 "$A/tmp"

note "a deleted file counts while it is open"
must fill "$B/tmp/big" 1000k
exec 3<"$B/tmp/big"
must run rm "$A/tmp/big"
must wait_for $((15 * SLOW)) says '1024000 of these belong to uid 1234' ctl 1 health
must metric_is top_uid deleted_bytes 1234
answers 'No space left' fill "$B/tmp/big" 1000k
exec 3<&-
must wait_for $((15 * SLOW)) metric_is used deleted_bytes 0

note "hard links count, also for df"
for i in {1..13}; do must as_user ln "$B/tmp/big" "$B/tmp/$i"; done
answers 'No space left' as_user ln "$B/tmp/big" "$B/tmp/14"
[ "$(run df --output=iavail "$B" | tail -n 1 | xargs)" = 0 ] || fail "df shows free inodes"
must run rm "$B"/tmp/*

note "a lock is counted for the user who asks for it"
must ctl 1 set /f old
answers 'top_uid{resource="locks"} 1234' as_user flock "$B/f" cat "$B/.raftfs/metrics"

note "a user's rewrites push out only that user's versions"
must fill "$B/tmp/gone" 10
version=$(end_version) || exit 1
must ctl 1 set /f new
must run rm "$B/tmp/gone"
for i in {1..5}; do
	must fill "$B/tmp/busy" 32k
	end_version >/dev/null
done
answers 'most of them for uid 1234' ctl 1 health
answers 'OK: ' ctl 1 health
answers old ctl 1 show "/f@$version"
answers 'beyond a limit' ctl 1 show "/tmp/gone@$version"
old=$B/.raftfs/history/$version
answers old run cat "$old/f"
answers 'No data available' run cat "$old/tmp/gone"
answers 'No such file' run cat "$old/never"
answers "tmp/(incomplete)': No data available" run cp -a "$old" "$CLUSTER_DIR/copy"
answers old cat "$CLUSTER_DIR/copy/f"
answers '(further files)' ctl 1 restore "/tmp@$version"
