#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# requirements.sh - says in one line what this system lacks to build raftfs, and then fails.
#
# usage: packaging/requirements.sh COMPILER [FLAG...]
set -u

# libfuse 3.13 installs faulty headers, and the hashes of xxHash 0.7 differ from those in the
# files of raftfs.
LIBRARIES=('fuse3 >= 3.14' jansson liblz4 'libmicrohttpd >= 0.9.74' libsystemd libutf8proc
	'libuv >= 1.44' 'libxxhash >= 0.8' ncursesw 'openssl >= 3.0' 'rocksdb >= 7.7')
# These are unknown to pkg-config. The generated code checks the version of nanopb.
HEADERS=(pb.h uthash.h)
PROGRAMS=(pkg-config protoc protoc-gen-nanopb)

compiler=("$@")

fail() {
	echo "raftfs needs $*" >&2
	exit 1
}
advise() { ! command -v apt-get >/dev/null || echo ". $1"; } # SENTENCE: where deps.sh can install
holds() { # CONDITION [HEADER]: for the preprocessor
	printf '#if !(%s)\n#error\n#endif\n' "$1" |
		"${compiler[@]}" ${2:+-include "$2"} -E - >/dev/null 2>&1
}

if ! CC=$1 "$(dirname "$0")/compiler.sh" >/dev/null; then
	found=$("$1" -dumpversion 2>/dev/null) && found="has version $found" || found='is missing'
	fail "GCC 16 or clang 22, but $1 $found$(advise 'Type "make deps", and leave CC unset')"
fi
holds '__SIZEOF_POINTER__ == 8' || fail "a 64-bit system, but $1 builds for 32 bits"
holds '__GLIBC_PREREQ(2, 34)' features.h || fail "glibc 2.34 or later, with its headers"

missing=()
for program in "${PROGRAMS[@]}"; do
	command -v "$program" >/dev/null || missing+=("$program")
done
for library in "${LIBRARIES[@]}"; do
	pkg-config --exists "$library" 2>/dev/null || missing+=("$library")
done
for header in "${HEADERS[@]}"; do
	holds "__has_include(<$header>)" || missing+=("$header")
done
[ "${#missing[@]}" = 0 ] ||
	fail "$(printf '%s, ' "${missing[@]}")which this system lacks$(advise 'Type "make deps"')"
