#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# future_stamps.sh - a cluster at level 6 has deleted files and replaced a directory while
# its clock was ten years ahead. After the upgrade to level 7, that garbage is freed.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/clocks.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/two_releases.sh

site_uses() { ctl 1 limits /site --json | grep -q "\"bytes_used\": $1\b"; } # BYTES

cluster_begin 1
PROGRAMS=$CLUSTER_DIR/programs BUILT=$RAFTFS
clocks_begin
clocked 1 restore_at_level 1 6
must mkdir "${MNT[1]}/site" "$CLUSTER_DIR/site"
must ctl 1 limits /site --bytes 2M >/dev/null
head -c 400K /dev/urandom | tee "$CLUSTER_DIR/site/page" >"${MNT[1]}/site/key"
must ctl 1 set /f before

set_wall_clock 1 $((3650 * 86400))
RAFTFSCTL=$old/raftfsctl must ctl 1 apply "$CLUSTER_DIR/site" /site >/dev/null
must ctl 1 set /f ahead
exec 7<"${MNT[1]}/site/page" # so that the release does not free the garbage
RAFTFSCTL=$old/raftfsctl must ctl 1 apply "$CLUSTER_DIR/site" /site >/dev/null
! site_uses 409600 || fail "there is no garbage"
node_kill9 1
exec 7<&-

set_wall_clock 1 0
clocked 1 launch 1 "$BUILT"
await_serving 1
must ctl 1 set /f after
DEADLINE=$WORK_DEADLINE must wait_for site_uses 409600
must ctl 1 forget --wait /site/key
must test "$(ctl 1 show /f@0s 2>/dev/null)" = after
