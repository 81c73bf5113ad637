#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# released.sh - builds the programs of the last release from the history of
# this repository, for tests in which old and new nodes work together. Prints
# the directory with its programs, its build of tests/tools/replay.c, its manuals
# in man/, and its sources in source/. They are built only once.
#
#   old=$(tests/lib/sh/released.sh) || { rc=$?; echo "$old"; exit "$rc"; }
#
# An argument names another commit, or a release of the table below.
#
# Exit code 77 means that the history is missing, as in an archive or
# a shallow clone. Any other code means that the release does not
# build. The output says why.
set -u
cd "$(dirname "$0")/../../.." || exit 1

declare -A COMMIT_OF=([1.0.0]=2929f489ac1cbb435711e4c045b1dcbb39afc222)
LAST=1.0.0
BUILD=${BUILD:-build}
case $BUILD in /*) ;; *) BUILD=$PWD/$BUILD ;; esac

release=${1:-$LAST}
commit=${COMMIT_OF[$release]:-$release}
directory=$BUILD/released-$release

history() { git -c safe.directory='*' "$@"; }

# Warnings are off, because newer compilers warn about old sources.
# The files of dependencies go, because our Makefile reads all that are in $BUILD.
old_make() (
	trap 'find "$directory/source" -name "*.d" -delete' EXIT
	"${MAKE:-make}" --no-print-directory -C "$directory/source" -j"$(nproc)" \
		BUILD=build WARNINGS= CFLAGS=-O1 SANITIZE= \
		CPPFLAGS='-isystem /usr/include/nanopb' all build/tests/tools/replay
)

# raftfsctl is moved last, because it shows that the build is complete.
build_programs() {
	rm -rf "$directory/source" "$directory/man" && mkdir "$directory/source" &&
		history archive "$commit" | tar -x -C "$directory/source" &&
		old_make &&
		cp -r "$directory/source/man" "$directory/" &&
		mv -t "$directory" "$directory"/source/build/{raftfs,raftfs-volumes} \
			"$directory/source/build/tests/tools/replay" &&
		mv "$directory/source/build/raftfsctl" "$directory/"
}

mkdir -p "$directory" || exit 1
exec 9>"$directory/lock"
flock 9 || exit 1
if [ ! -x "$directory/raftfsctl" ] || [ ! -d "$directory/source" ]; then
	# Without this test, git would search the directories above
	# this one for a repository.
	[ -e .git ] && history cat-file -e "$commit^{commit}" 2>/dev/null || {
		echo "needs the commit $commit, an earlier release: run it in a full" \
			"clone (git fetch --unshallow)"
		exit 77
	}
	build_programs >"$directory/log" 2>&1 9>&- || {
		echo "the release $release does not build:"
		tail -n 20 "$directory/log"
		exit 1
	}
fi
echo "$directory"
