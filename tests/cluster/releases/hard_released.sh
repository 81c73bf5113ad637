#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# hard_released.sh - the current program takes over a hard mount of the last release in
# the middle of an outage. Calls that wait take effect once, locks that nobody has wanted
# come back, and a process that has lost one changes nothing more.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/two_releases.sh

has_content() { [ "$(tr -d '\0' <"${MNT[2]}/$1" | xargs)" = "$2" ]; } # FILE WORDS
calls_wait() { grep -q "^raftfs_waiting_calls $1\$" <(ctl 1 metrics); }
is_hard() { [ "$(status_of 1 hard)" = yes ]; }

kernel_allows 6 6 "shared maps of ordinary files" || exit 0
CLUSTER_NET=netns
guard_begin 3
NODE_OPTIONS+=" --hard --session-timeout=$((3 * SLOW))"
for n in 1 2 3; do launch "$n" "$old/raftfs"; done
for n in 1 2 3; do must wait_for node_is_up "$n"; done
must wait_for cluster_is_one
must wait_for is_hard
lead 2

note "programs use the mount of the release"
for name in keeper loser emptier mapper; do
	puppet "$name" 1 "$name"
	does "$name" write before
done
puppet successor 2 loser
does keeper try posix ex
does loser try flock ex, use 1, open "${MNT[1]}/data"
does mapper try flock ex, store BEF

note "an outage outlasts its session"
node_cut 1
does successor wait flock ex, write next
tell keeper write during
tell loser write late
tell emptier open "${MNT[1]}/emptier" trunc, close
wait_for calls_wait 3 || fail "not three calls wait: $(ctl 1 metrics | grep ^raftfs_waiting_calls)"

note "the current program takes over"
program_install "$(path_of 1)"
daemon_kill9 1
node_heal 1
daemon_returns 1
must runs 1 "$BUILT"
answers keeper ok
answers loser EIO
answers emptier ok
does mapper fsync
must has_content keeper 'before during'
must has_content loser 'before next'
must has_content data ''
must has_content emptier ''
must has_content mapper BEFore
gets successor EAGAIN use 1, open "${MNT[2]}/keeper", try posix sh
gets successor EAGAIN use 2, open "${MNT[2]}/mapper", try flock sh
puppets_end
trees_are_equal || fail "the trees differ"
