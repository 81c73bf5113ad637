#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# run.sh - measures raftfs and the systems that it is compared with, in turn and
# for several rounds, and prints the figures and the targets. A missed target is
# not an error. The variables are in tests/bench/README.md, "Variables".
#
# usage: tests/bench/run.sh [ROOT]
#
# With ROOT, the top directory of the sources, it replaces the results in the documents there.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/bench/rounds.sh
. tests/bench/peers.sh

OURS='floor leader follower fuse local'
export SYSTEMS=${SYSTEMS:-$OURS $(installed_peers)}
SYSTEMS=${SYSTEMS/ours/$OURS}
check_words SYSTEMS "ours $OURS $PEER_NAMES"
for peer in $PEER_NAMES; do
	! has "$SYSTEMS" "$peer" || has "$(installed_peers)" "$peer" ||
		refuse "$peer is not installed; tests/bench/README.md names its packages"
done
! has "$SYSTEMS" leader && ! has "$SYSTEMS" follower ||
	SYSTEMS+=" $(systems_of_raftfs | xargs)"

rounds_begin
describe_run >"$BENCH_OUT/results"
for ((number = 1; number <= ROUNDS; number++)); do
	# raftfs has its turn between the systems that its targets refer to.
	for system in floor raftfs etcd fuse local moosefs glusterfs network \
		link-{moosefs,raftfs,glusterfs} slow-{floor,etcd,raftfs,local,moosefs,glusterfs}; do
		has "$SYSTEMS" "$system" || has "$SYSTEMS" "${system#*-}" || continue
		system_start "results.$system"
	done
	measure_round "$number"
	# The time of a whole run goes to the figures that are published.
	[ -n "$CHOSEN_ROWS" ] || ! has "$DISKS" slow || ROWS_OF_DISK[real]="link $NETWORK_ROWS"
done
report show "$BENCH_OUT/results" "$@" || exit 1
echo "All tables and the chart are in $BENCH_OUT/report.md." >&2
[ -z "${has_failures:-}" ]
