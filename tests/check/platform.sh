#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# platform.sh - on a 32-bit system, or with a compiler or libraries that are too old, `make`
# says so in one line before it compiles anything. Otherwise it finds a compiler by itself.
set -u
cd "$(dirname "$0")/../.." || exit 1

scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT

stops_with() { # LINE VARIABLE=VALUE...
	local said
	said=$(MAKEFLAGS='' "${MAKE:-make}" --no-print-directory --jobs=2 \
		BUILD="$scratch/build" "${@:2}" all 2>&1) &&
		{ echo "it builds with ${*:2}"; exit 1; }
	[[ $(grep -vE '^make(\[[0-9]+\])?: \*\*\*' <<<"$said") =~ ^$1(\.\ Type[^$'\n']*)?$ ]] || {
		printf 'expected: %s\ngot: %s\n' "$1" "$said"
		exit 1
	}
}

COMPILER=$(command -v "$(packaging/compiler.sh)")
unset CC
compiler_as() { # NAME FLAG...: makes $scratch/bin/NAME
	printf '#!/bin/sh\n[ "$1" != -dumpversion ] || exec echo 15\nexec %s -w %s "$@"\n' \
		"$COMPILER" "${*:2}" | install -D /dev/stdin "$scratch/bin/$1"
}
library_as() { # NAME VERSION
	printf 'Name: %s\nDescription: old\nVersion: %s\n' "$1" "$2" |
		install -D /dev/stdin "$scratch/libraries/$1.pc"
}

compiler_as gcc -U__clang_major__ -U__GNUC__ -D__GNUC__=15
compiler_as clang -U__clang_major__ -U__GNUC__ -D__clang_major__=21
compiler_as gcc-16
for old in "$scratch"/bin/{gcc,clang}; do
	stops_with "raftfs needs GCC 16 or clang 22, but $old has version 15" CC="$old"
done
CC=$scratch/bin/gcc stops_with 'raftfs needs GCC 16 or clang 22, but .*/gcc has version 15'
stops_with 'raftfs needs GCC 16 or clang 22, but no-cc is missing' CC=no-cc
[ "$(PATH=$scratch/bin:$PATH packaging/compiler.sh)" = gcc-16 ] ||
	{ echo "the compiler that is new enough is not chosen"; exit 1; }
printf '#!/bin/sh\n[ "$1" != -print-sysroot ] || exec echo %s\nexec gcc-16 "$@"\n' "$scratch" \
	>"$scratch/bin/gcc"
[ "$(PATH=$scratch/bin:$PATH packaging/compiler.sh)" = gcc-16 ] ||
	{ echo "a compiler with a root directory of its own is chosen"; exit 1; }

stops_with 'raftfs needs a 64-bit system, but [^ ]* builds for 32 bits' \
	CFLAGS='-U__SIZEOF_POINTER__ -D__SIZEOF_POINTER__=4'
echo '#define __GLIBC_PREREQ(major, minor) (minor <= 33)' |
	install -D /dev/stdin "$scratch/include/features.h"
stops_with 'raftfs needs glibc 2.34 or later, with its headers' CPPFLAGS="-I$scratch/include"

library_as fuse3 3.13.1
library_as rocksdb 6.11.4
library_as libuv 1.100.0
PKG_CONFIG_PATH=$scratch/libraries \
	stops_with 'raftfs needs fuse3 >= 3.14, rocksdb >= 7.7, which this system lacks'
