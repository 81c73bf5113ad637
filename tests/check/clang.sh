#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# clang.sh - `make CC=clang-22` builds the programs and the tests without a warning.
# Clang's warnings do not depend on optimization, so that is off.
set -u
cd "$(dirname "$0")/../.." || exit 1

command -v clang-22 >/dev/null || { echo "clang-22 is not installed"; exit 77; }
build=${BUILD:-build}-clang
"${MAKE:-make}" --no-print-directory --silent --keep-going CC=clang-22 CFLAGS=-O0 \
	STRICT=yes BUILD="$build" all programs units build-sim >/dev/null || exit 1
"$build/raftfs" --version && "$build/raftfsctl" --version
