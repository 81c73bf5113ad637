#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# checker_stories.sh - the checker finds nothing in the stories about the rules of locks and maps.
# Each names the finding that it gives without its rule. ONLY=service-that-forks plays one.
set -u
cd "$(dirname "$0")/../.." || exit 1

status=0
for file in tests/posix/checker/stories/rules/*"${ONLY:-}".txt; do
	echo "$file"
	steps=$(grep -v '^#' "$file") || exit 1
	STORY=${steps//$'\n'/;} COUNT=1 tests/posix/checker.sh
	code=$?
	((code == 0 || status == 1)) || status=$code # A skip must not hide a failure.
done
exit "$status"
