#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# checker_verdict.sh - the verdict of tests/posix/checker.sh finds planted faults, and
# section 7 of the manual grants each of its excuses.
set -u
cd "$(dirname "$0")/../.." || exit 1
exec python3 -B tests/posix/checker/verdict_test.py
