#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# dead_cached.sh - a daemon that is started right after a crash replaces the
# dead mount, although the kernel still answers stat(2) there from its cache.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

cluster_begin 1
node_start 1
echo value >"${MNT[1]}/key" || fail "n1 takes no writes"
end=$(($(milliseconds) + 500))
while [ "$(milliseconds)" -lt "$end" ]; do # reads bring a lease
	[ -e "${MNT[1]}/key" ] || fail "the file is missing"
done
must touch "${MNT[1]}/other" # the next stat gets a whole new timeout
[ -d "${MNT[1]}" ] || fail "the root is missing"
node_kill9 1
node_start 1
[ "$(in_time cat "${MNT[1]}/key")" = value ] || fail "the file is lost"
