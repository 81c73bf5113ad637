#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# random.sh - random calls on the mounts of the leader and of a follower have
# the outcomes that a model in memory predicts (random.c).
#
# Variables: COUNT runs (1; random_long.sh: 200), from SEED on (1; random_long.sh:
# another one each time). OMIT names what they leave out, as in "no-maps no-cwd".
# A run that fails prints the command that repeats it.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh

random=$BUILD/tests/posix/random

compare() { # SEED COUNT OMIT
	local omit=$3
	kernel_allows 6 6 "random steps with shared maps" || omit+=' no-maps'
	echo "$2 seeds from $1, leaving out: ${omit:-nothing}"
	# shellcheck disable=SC2086 # omissions are words
	run_with_deadline $((WORK_DEADLINE + $2 * DEADLINE)) \
		"$random" "${MNT[l]}" "${MNT[f]}" "$1" "$2" $omit ||
		fail "repeat the seed with: SEED=N COUNT=1 OMIT='$omit' tests/posix/random.sh"
}

cluster_begin 3
cluster_start
l=$(the_leader) && f=$(follower "$l") || exit 1
if [ -z "${LONG:-}" ]; then
	compare "${SEED:-1}" "${COUNT:-1}" "${OMIT-no-pause}"
else
	compare "${SEED:-$((SRANDOM % 1000000))}" "${COUNT:-200}" "${OMIT:-}"
	# The calls that raise events look names up, and so could hide stale ones.
	compare "${SEED:-$((SRANDOM % 1000000))}" 30 "${OMIT:-} no-watches no-pause"
fi
trees_are_equal || fail "the trees differ"

# A planted difference is found and shrunk: on one mount, the POSIX locks of a
# process do not exclude each other. Two opens and two locks show that.
mkdir "$CLUSTER_DIR/local"
story=$(at_length "$random" "$CLUSTER_DIR/local" "$CLUSTER_DIR/local" 1 20 \
	no-watches no-pause)
grep -q '^Shrunk to [1-9] steps' <<<"$story" || fail "the planted difference: $story"
