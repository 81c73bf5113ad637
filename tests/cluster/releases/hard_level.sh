#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# hard_level.sh - a mount with --hard stays soft below level 6 and under a holder of
# release 0.3.0. The status and `health` say why, and it becomes hard by itself.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh
RELEASE=0.3.0
. tests/lib/sh/two_releases.sh

hard_is() { [[ $(status_of 1 hard) =~ ^$1 ]]; } # PATTERN
is_soft_because() { # TEXT
	wait_for hard_is "no .wanted, but .*$1" || fail "hard: $(status_of 1 hard)"
	must grep -q "not hard yet, because .*$1" <(ctl 1 health --json)
	node_freeze 2
	gets writer 'EROFS|ETIMEDOUT' write x
	node_thaw 2
	must wait_for cluster_is_one
}
a_call_outwaits_the_timeout() {
	local pattern='calls wait.*the oldest for ([0-9]+) s'
	[[ $(ctl 1 health) =~ $pattern ]] && ((BASH_REMATCH[1] > HOLDER_TIMEOUT))
}
has_level_6() { (($(status_of 1 level | cut -d " " -f 1) >= 6)); }

guard_begin 2
HOLDER_TIMEOUT=$SLOW
holder_begin
echo 'keep-mount = yes' >"$CLUSTER_DIR/n1.conf"
launch 1 "$old/raftfs" --config "$CLUSTER_DIR/n1.conf" --holder "${SOCKET[1]}"
launch 2 "$old/raftfs" --no-supervise
must wait_for node_is_up 1
must wait_for cluster_is_one
puppet writer 1 file

note "the holder of the release"
echo 'hard = yes' >>"$CLUSTER_DIR/n1.conf"
upgrade 1
must wait_for hard_is "no.*holder is of raftfs 0.3.0"

note "level 5"
holder_start 1
is_soft_because 'level 6'

note "level 6, and the holder of the release again"
restart 2 "$BUILT" --no-supervise
must wait_for ctl 1 level now
must wait_for has_level_6
must hard_is yes
holder_signal 1 TERM
RAFTFS=$old/raftfs holder_start 1
is_soft_because 'restart raftfs-holder'

note "the advice works"
holder_signal 1 TERM
must wait_for hard_is yes
node_freeze 2
tell writer write x
must wait_for a_call_outwaits_the_timeout
node_thaw 2
answers writer ok
puppets_end
kept_umount 1
