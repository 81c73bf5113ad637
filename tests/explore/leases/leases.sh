#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# leases.sh - within small bounds, the model of read leases and early commit returns no
# stale data, whatever the clocks, a new leader and restarts do.
# long half
set -u
cd "$(dirname "$0")" || exit 1

rc=0
run() { # NAME=VALUE...
	echo "$*"
	./spin.sh "$@" || rc=1
}

run WRITES=1 RESTARTS=1
[ -n "${LONG:-}" ] || exit "$rc"

run WRITES=2 RESTARTS=0
run WRITES=1 RESTARTS=0 ELECTION=8
# The ratio of the product: a lease is 4/5 of the election timeout.
run WRITES=0 RESTARTS=0 ELECTION=25 SLOW=4 FAST=5
exit "$rc"
