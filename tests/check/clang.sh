#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# limit: 600
# long half
# clang.sh - `make CC=clang` builds raftfs and raftfsctl without a warning. With
# LONG, it builds the tests, too. Clang's warnings do not depend on optimization,
# so that is off.
set -u
cd "$(dirname "$0")/../.." || exit 1

command -v clang >/dev/null || { echo "clang is not installed"; exit 77; }
build=${BUILD:-build}-clang
goals=(all)
[ -z "${LONG:-}" ] || goals+=(programs units build-sim)
"${MAKE:-make}" --no-print-directory --silent --keep-going CC=clang CFLAGS=-O0 \
	STRICT=yes BUILD="$build" "${goals[@]}" >/dev/null || exit 1
"$build/raftfs" --version && "$build/raftfsctl" --version
