#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# top_released.sh - `raftfsctl top` shows what the daemon of release 0.4.0 knows, and a
# current daemon sends that one no message that it does not understand.
#
# long
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/monitoring.sh

old=$(tests/lib/sh/released.sh 0.4.0) || { rc=$?; echo "$old"; exit "$rc"; }
cluster_begin 3
RAFTFS=$old/raftfs cluster_start --reads fresh
for n in 2 3; do
	must node_stop "$n"
	node_start "$n"
done
must wait_for ctl 2 transfer n2
must ctl 2 set /file value

await_top 1 '^This daemon reports no elections' '^n1 +follower +up +[0-9]+  \[#+ ' \
	'^n3 +follower +up +-  \[ unknown ' 'n2 (created|wrote) /file '
await_top 2 '^n1 +follower +up +-  \[#+ +\] +- +0$' '^n3 +follower +up +[0-9]+  \[#+ '
! has_logged 1 'does not decode' || fail "n1 was asked"
