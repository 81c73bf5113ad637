#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# main_list.sh - tests/MAIN names a script for each stage of docs/learn-raft.md, and only
# scripts that `make test` can run.
set -u
cd "$(dirname "$0")/../.." || exit 1

rc=0
breach() {
	echo "tests/MAIN: $*"
	rc=1
}

mapfile -t stages < <(sed -n 's/^## [0-9]*\. //p' docs/learn-raft.md)
[ "${#stages[@]}" -ge 7 ] || breach "docs/learn-raft.md has only ${#stages[@]} stages"
for stage in "${stages[@]}"; do
	grep -qE "^$stage: +[a-z]" tests/MAIN || breach "no script shows '$stage'"
done

for name in $(sed '/^#/d; s/.*://' tests/MAIN); do
	script=tests/$name.sh
	[ -x "$script" ] || { breach "there is no $script"; continue; }
	! grep -E '^# (long|alone|usage: .*)$' "$script" || breach "$script would not run"
	! grep -E '/(released|two_releases)\.sh' "$script" || breach "$script builds a release"
done
exit "$rc"
