#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# tidy.sh [FILE...] - clang-tidy finds nothing in these sources, or in any source of the
# product and of the tests. Without arguments it also checks that a planted fault is found.
#
# The static analyzer follows the paths through a function until it has spent a budget. Its usual
# budget takes five times as long, so only named sources and the long half get that.
#
# A source that has passed is not examined again until it changes, or one of its headers,
# the configuration or clang-tidy does. $BUILD/lint has a file for each such result.
set -u
cd "$(dirname "$0")/../.." || exit 1
export BUILD=${BUILD:-build}

command -v clang-tidy-22 >/dev/null || { echo "clang-tidy-22 is not installed"; exit 77; }
FLAGS=$("${MAKE:-make}" --no-print-directory --silent BUILD="$BUILD" lint-flags) || exit 1
BUDGET='-Xclang -analyzer-config -Xclang max-nodes=20000'
[[ $# == 0 && -z ${LONG:-} ]] || BUDGET=''
TOOL=$(clang-tidy-22 --version | grep -i version; cat .clang-tidy; echo "$BUDGET")
export FLAGS BUDGET TOOL

# shellcheck disable=SC2086 # FLAGS are words
examine() { # SOURCE: prints the findings
	local inputs passed found
	inputs=$(clang-22 $FLAGS -MM -MT '' "$1" | tr -d ':\\') || return 1
	passed=$BUILD/lint/$({ echo "$TOOL $FLAGS $1"; cat $inputs; } | sha256sum | cut -c 1-32)
	[ ! -e "$passed" ] || return 0
	if ! found=$(clang-tidy-22 --quiet "$1" -- $FLAGS $BUDGET 2>&1); then
		grep -v ' generated\.$' <<<"$found"
		return 1
	fi
	: >"$passed"
}
export -f examine

mkdir -p "$BUILD/lint" || exit 1
sources=("$@")
[ $# -gt 0 ] ||
	mapfile -t sources < <(find base proto raft kv fs docs packaging tests -name '*.c' | sort)
rc=0
printf '%s\n' "${sources[@]}" |
	xargs --max-procs="${JOBS:-$(nproc)}" -I {} bash -c 'examine "$1"' bash {} || rc=1
[ $# = 0 ] || exit "$rc"

# The fault is in a header, so the result for the source must depend on that.
scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT
mkdir "$scratch/base" "$scratch/lint"
cp .clang-tidy "$scratch"
echo '#include "plant.h"' >"$scratch/base/plant.c"
passes() { # EXPRESSION
	echo "static inline int plant(int a, int b) { return $1; }" >"$scratch/base/plant.h"
	BUILD=$scratch examine "$scratch/base/plant.c" >/dev/null
}
passes 'a == b' || { echo "a source without a fault does not pass"; rc=1; }
! passes 'a == a || b' || { echo "a planted fault was not found"; rc=1; }
exit "$rc"
