#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# shell.sh - every script parses and has `set -u`. shellcheck finds no warning.
#
# To find variables that are unused or never set, it must analyze the sourced files again with
# each script. That takes many times as long, so only the long half does it.
set -u
cd "$(dirname "$0")/../.." || exit 1

command -v shellcheck >/dev/null || { echo "shellcheck is not installed"; exit 77; }
depth=--exclude=SC2034,SC2154
[ -z "${LONG:-}" ] || depth=--external-sources
rc=0
mapfile -t scripts < <(
	find tests docker packaging .ci -type f \( -name '*.sh' -o -path .ci/run \) \
		2>/dev/null | sort
)
for script in "${scripts[@]}"; do
	bash -n "$script" || rc=1
	grep -qE '^set -[a-z]*u' "$script" ||
		grep -q '^# sourced' "$script" || {
		echo "$script: no set -u"
		rc=1
	}
done
printf '%s\n' "${scripts[@]}" |
	xargs --max-procs="${JOBS:-$(nproc)}" --max-args=10 shellcheck "$depth" \
		--severity=warning --shell=bash --exclude=SC1090,SC1091 || rc=1
exit "$rc"
