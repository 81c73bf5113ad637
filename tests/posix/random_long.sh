#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# alone
# random_long.sh - random.sh agrees with its model for 230 fresh seeds. It runs alone, because
# a call waits only 50 ms for a moved directory (raftfs-calls(7)). If the daemon is later than
# that, a call that meets two moved directories can fail with ESTALE.
set -u
LONG=1 exec "$(dirname "$0")/random.sh"
