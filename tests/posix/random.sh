#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# limit: 600
# long half
# random.sh - random calls on the mounts of the leader and of a follower have
# the outcomes that a model in memory predicts (random.c).
#
# Variables: COUNT runs (1; the long half: 30), from SEED on (1; the long half:
# another one each time). Repeat a run that failed with SEED=N COUNT=1.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/cluster.sh

[ -z "${LONG:-}" ] || COUNT=${COUNT:-30} SEED=${SEED:-$$}
random=$BUILD/tests/posix/random

cluster_begin 3
cluster_start
l=$(the_leader) && f=$(follower "$l") || exit 1
echo "seeds from ${SEED:=1}"
must within $((400 * SLOW)) "$random" "${MNT[l]}" "${MNT[f]}" "$SEED" "${COUNT:-1}"
trees_are_equal || fail "the trees differ"

# A planted difference is found and shrunk: on one mount, the POSIX locks of a
# process do not exclude each other. Two opens and two locks show that.
mkdir "$CLUSTER_DIR/local"
story=$(within $((100 * SLOW)) "$random" "$CLUSTER_DIR/local" "$CLUSTER_DIR/local" 1 20)
grep -q '^Shrunk to [1-9] steps' <<<"$story" || fail "the planted difference: $story"
