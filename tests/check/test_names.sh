#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# test_names.sh - no two scripts of a group have the same name. tests/run.sh names
# their logs after it, and finds the scripts for the sanitizers by it.
set -u
cd "$(dirname "$0")/../.." || exit 1

rc=0
for group in tests/*/; do
	for name in $(find "$group" -name '*.sh' -printf '%f\n' | sort | uniq -d); do
		echo "$group has several scripts named $name; rename all but one"
		rc=1
	done
done
exit "$rc"
