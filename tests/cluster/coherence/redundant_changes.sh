#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# redundant_changes.sh - a chmod, chown or ACL that changes nothing costs no commit, and is
# still linearizable. The cases are in redundant_changes.py; ONLY=NAME runs one of them.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

guard_begin 3
must cluster_start --reads local --hard --timeout 3 --session-timeout 3
run_cases tests/cluster/coherence/redundant_changes.py
