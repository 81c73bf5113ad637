#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# rebuild.sh - another compiler, flag or version rebuilds what it touches, and nothing else.
set -u
cd "$(dirname "$0")/../.." || exit 1
BUILD=${BUILD:-build}

scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT

rebuilds() { # SOURCES PROGRAMS [ARGUMENT...]: one name on each line
	local plan compiled linked
	plan=$("${MAKE:-make}" --no-print-directory --dry-run BUILD="$BUILD" "${@:3}" all)
	compiled=$(sed -n 's/^echo CC //p' <<<"$plan" | sort)
	linked=$(sed -n "s|^echo LD $BUILD/||p" <<<"$plan" | sort)
	diff <(printf '%s\n' "$1" "$2") <(printf '%s\n' "$compiled" "$linked") ||
		{ echo "make ${*:3} builds too little (<) or too much (>)"; exit 1; }
}
ALL=$(find base proto raft kv fs -name '*.c' | sort)
PROGRAMS=$(printf '%s\n' raftfs raftfsctl raftfs-volumes | sort)

rebuilds '' ''
rebuilds '' '' STRICT=
BUILD=$(realpath "$BUILD") rebuilds '' ''
rebuilds "$ALL" "$PROGRAMS" CFLAGS=-O3
rebuilds "$ALL" "$PROGRAMS" CPPFLAGS="-DTEXT='\"a, b\"'"
rebuilds '' "$PROGRAMS" LDFLAGS=-s
rebuilds "$(grep -rl --include='*.c' RAFTFS_VERSION base raft kv fs | sort)" "$PROGRAMS" VERSION=99

# A flag of one target, as the makefiles give them.
echo '$(BUILD)/fs/cli/raftfsctl.o: private ALL_CFLAGS += -O0' >"$scratch/one.mk"
rebuilds fs/cli/raftfsctl.c raftfsctl -f Makefile -f "$scratch/one.mk"

# The compiler is upgraded, and keeps its name.
compiler=$(packaging/compiler.sh)
printf '#!/bin/sh\n[ "$1" != --version ] || exec echo 99\nexec %s "$@"\n' \
	"$(command -v "$compiler")" | install /dev/stdin "$scratch/${compiler##*/}"
[[ $compiler == */* ]] || PATH=$scratch:$PATH rebuilds "$ALL" "$PROGRAMS"
