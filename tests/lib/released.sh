#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# released.sh - builds the programs of the first release from the history of
# this repository, for tests in which old and new nodes work together. Prints
# the folder with its raftfs, its raftfsctl, and a build of tests/lib/replay.c
# with its sources. Only the first call builds, which `make released` does.
#
#   released=$(tests/lib/released.sh) || { rc=$?; echo "$released"; exit "$rc"; }
#
# With a commit as its argument, it builds that one instead.
#
# Exit code 77 means that the history is missing, as in an archive or
# a shallow clone. Any other code means that the release does not
# build. The output says why.
set -u
cd "$(dirname "$0")/../.." || exit 1

FIRST=f5475c79f420a38bde82ad0e1de0198c249bcf31
RELEASE=${1:-$FIRST}
BUILD=${BUILD:-build}
case $BUILD in /*) ;; *) BUILD=$PWD/$BUILD ;; esac
folder=$BUILD/released${1:+-$1}

history() { git -c safe.directory='*' "$@"; }

build_replay() {
	local room archives=()
	for room in testlib tree kv node raft proto base; do
		archives+=("build/lib/$room.a")
	done
	cp tests/lib/replay.c "$work/tests/lib/" && (
		cd "$work" &&
			"${MAKE:-make}" --no-print-directory BUILD=build WARNINGS= \
				CFLAGS=-O1 CPPFLAGS='-isystem /usr/include/nanopb' \
				build/lib/testlib.a 9>&- &&
			"${CC:-gcc}" -std=c11 -O1 -pthread -D_GNU_SOURCE -DPB_ENABLE_MALLOC \
				-I. -Ibuild -isystem /usr/include/nanopb -o build/replay \
				tests/lib/replay.c "${archives[@]}" -lrocksdb -luv \
				-lprotobuf-nanopb -lxxhash -ljansson
	)
}

mkdir -p "$folder" || exit 1
exec 9>"$folder/lock"
flock 9 || exit 1
if [ ! -x "$folder/raftfsctl" ]; then
	# Without this test, git would search the folders above
	# this one for a repository.
	[ -e .git ] && history cat-file -e "$RELEASE^{commit}" 2>/dev/null || {
		echo "needs the commit $RELEASE, an earlier release: run it in a full" \
			"clone (git fetch --unshallow)"
		exit 77
	}
	work=$(mktemp -d "$folder/source.XXXXXX") || exit 1
	trap 'rm -rf "$work"' EXIT
	trap 'exit 1' INT TERM HUP
	# Warnings are off, because newer compilers warn about old sources.
	history archive "$RELEASE" | tar -x -C "$work" &&
		"${MAKE:-make}" --no-print-directory -C "$work" -j"$(nproc)" \
			BUILD=build WARNINGS= CFLAGS=-O1 CPPFLAGS='-isystem /usr/include/nanopb' \
			all >"$folder/log" 2>&1 9>&- || {
		echo "the release $RELEASE does not build:"
		tail -n 20 "$folder/log"
		exit 1
	}
	build_replay >>"$folder/log" 2>&1 || {
		echo "tests/lib/replay.c does not build with the release $RELEASE:"
		tail -n 20 "$folder/log"
		exit 1
	}
	mv "$work/build/raftfs" "$work/build/replay" "$folder/" &&
		mv "$work/build/raftfsctl" "$folder/" || exit 1
fi
echo "$folder"
