#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# request_counts.sh - everyday programs need few requests and few commits. The
# cases are in request_counts.py; ONLY=NAME runs one of them.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

guard_begin 1
NODE_OPTIONS+=" --timeout $DEADLINE"
# shellcheck disable=SC2119 # no options
cluster_start
run_cases tests/cluster/coherence/request_counts.py
