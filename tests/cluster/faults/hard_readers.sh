#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# hard_readers.sh - on a hard mount without a quorum, a call that waits holds up no reader
# unless the kernel forces that. The cases are in hard_readers.py; ONLY=NAME runs one.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

guard_begin 2
must cluster_start --hard
run_cases tests/cluster/faults/hard_readers.py
trees_are_equal || fail "the trees differ"
