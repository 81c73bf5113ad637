#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# upgrade_steps.sh - an upgrade fails while the cluster is below level 7, or while the daemon or
# its holder is older than 0.6.0. The old daemon goes on, the error names the missing step, and
# the upgrade succeeds after it. A node that is restarted instead changes nothing under an
# old leader, and `health` names the same step.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh
. tests/lib/sh/two_releases.sh

upgrade_needs() { # TEXT
	local before
	before=$(daemon_of 1)
	program_install "$(path_of 1)"
	mentions 1 "nothing has changed*$1" ctl 1 upgrade
	must test "$(daemon_of 1)" = "$before"
	! runs 1 "$BUILT" || fail "n1 runs the new program"
	container_works 1
}
finish() {
	container_end 1
	kept_umount 1
	rm -r "${DATA[1]}"
}
has_holder() { holder_of 1 >/dev/null && [ "$(status_of 1 keep-mount)" = yes ]; }

guard_begin 2
HOLDER_TIMEOUT=$DEADLINE
holder_begin
KEPT=(--keep-mount --holder "${SOCKET[1]}")
# Only the last release is built. This copy of it differs in nothing but its version.
older=$PROGRAMS/older/raftfs
program_install "$older" "$old/raftfs"
must sed -i 's/raftfs 1\.0\.0/raftfs 0.5.0/g' "$older"
must test "$("$older" --version)" = "raftfs 0.5.0"

note "a node that is in no cluster yet has no level to raise"
launch 1 "$old/raftfs" --timeout 1 # an upgrade waits that long for the cluster
must wait_for node_is_up 1
upgrade 1
must node_stop 1
rm -r "${DATA[1]}"

note "a lower level"
restore_at_level 1 6 "${KEPT[@]}"
container_begin 1
upgrade_needs "first run raftfsctl level now"

note "a current follower under that leader"
must ctl 1 member add n2 "${ADDR[2]}" --learner >/dev/null
JOIN[2]=${ADDR[1]}
launch 2 "$BUILT" --timeout 1
await_serving 2
mentions 2 'until the cluster is at level 7*raftfsctl level now' ctl 2 health
! ctl 2 set /early value || fail "n2 has made a change at level 6"
must test ! -e "${MNT[1]}/early"
# Lower levels record fewer events, or none, so a watch would silently miss changes.
must ctl 2 log / >/dev/null
mentions 1 'raftfsctl level now' ctl 2 watch /
fails_with 'not supported' dd if="${MNT[2]}/.raftfs/events" count=0

must ctl 2 level now
must wait_for ctl 2 set /late value
must node_stop 2
upgrade 1
container_works 1
finish

note "a mount that 0.2.0 has made keeps its format, and is taken over"
launch 1 "$old/raftfs" "${KEPT[@]}"
await_serving 1
container_begin 1
state=$(find "/proc/$(daemon_of 1)/fd" -lname '/memfd:raftfs-ledger*' -print -quit)
printf '\2' | must dd of="$state" conv=notrunc status=none
upgrade 1
container_works 1
finish

note "an older holder"
RAFTFS=$older holder_start 1
launch 1 "$old/raftfs" "${KEPT[@]}"
await_serving 1
container_begin 1
upgrade_needs "first restart raftfs-holder"
holder_signal 1 TERM
must wait_for has_holder
upgrade 1
container_works 1
finish

note "an older daemon, and the holder that it has started"
launch 1 "$older" "${KEPT[@]}"
await_serving 1
container_begin 1
upgrade_needs "first upgrade all nodes to 1.0.0"
BUILT=$old/raftfs upgrade 1
upgrade_needs "first restart raftfs-holder"
finish
