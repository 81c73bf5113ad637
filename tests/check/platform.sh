#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# platform.sh - on a 32-bit system, or with libraries that are too old, `make`
# says so in one line before it compiles anything.
set -u
cd "$(dirname "$0")/../.." || exit 1

scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT

SYSTEMS='as in Debian 12 and Ubuntu 24.04'

stops_with() { # LINE VARIABLE=VALUE...
	local said
	said=$(MAKEFLAGS='' "${MAKE:-make}" --no-print-directory --jobs=2 \
		BUILD="$scratch/build" "${@:2}" all 2>&1) &&
		{ echo "it builds with ${*:2}"; exit 1; }
	[ "$(grep -vE '^make(\[[0-9]+\])?: \*\*\*' <<<"$said")" = "$1" ] || {
		printf 'expected: %s\ngot: %s\n' "$1" "$said"
		exit 1
	}
}
# An old library is played by empty headers.
too_old() { # "NAME VERSION, ..." HEADER...
	local header
	rm -rf "$scratch/include"
	for header in "${@:2}"; do
		install -D /dev/null "$scratch/include/$header" || exit 1
	done
	stops_with "libraries are too old: raftfs needs at least $1, $SYSTEMS" \
		CPPFLAGS="-I$scratch/include"
}

narrow=-m32
[ "$(uname -m)" = x86_64 ] || narrow='-U__SIZEOF_POINTER__ -D__SIZEOF_POINTER__=4'
stops_with 'raftfs needs a 64-bit system, but gcc builds for 32 bits' CC=gcc CFLAGS="$narrow"

too_old 'glibc 2.34' unistd.h
too_old 'nanopb 0.4' pb_decode.h
too_old 'OpenSSL 3.0' openssl/evp.h
too_old 'xxHash 0.8' xxhash.h
too_old 'libfuse 3.14, libuv 1.44, RocksDB 7.7' fuse_lowlevel.h uv.h rocksdb/c.h
