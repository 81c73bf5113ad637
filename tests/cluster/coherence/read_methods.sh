#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# read_methods.sh - every way to read an open file returns what write(2) has written:
# read(2), sendfile(2), splice(2), copies, memory maps, asynchronous and direct
# reads. It works on the node that writes and on another one.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

cluster_begin 3
cluster_start
l=$(the_leader) && f=$(follower "$l") || exit 1
ways() { # FILE [OTHER]
	in_time "$BUILD/tests/posix/read_methods" "$@" || fail "ways $*"
}
ways "${MNT[l]}/own"
ways "${MNT[f]}/own"
ways "${MNT[f]}/other" "${MNT[l]}/other"
ways "${MNT[l]}/other" "${MNT[f]}/other"
