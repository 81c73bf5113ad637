#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# alone
# grant_time.sh - the lock of a dead or suspended node is granted to the next waiter within
# --session-timeout and an election (raftfs-locks(7)). It plays each kind of fault of
# lock_contention.sh once, and 100 faults in the long half.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/deadline.sh

[ -z "${LONG:-}" ] || ROUNDS=${ROUNDS:-100}
export ROUNDS=${ROUNDS:-3} FAULT_EVERY=1 SESSION_SECONDS=2
GRANT_MS_MAX=$((1000 * SESSION_SECONDS + 3000 * SLOW)) exec tests/cluster/locks/lock_contention.sh
