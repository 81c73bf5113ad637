#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# released.sh - builds the programs of an earlier release from the history of
# this repository, for tests in which old and new nodes work together. Prints
# the directory with its programs, its manuals in man/, and a build
# of tests/tools/replay.c with its sources. Each release is built only once.
#
#   old=$(tests/lib/sh/released.sh 0.2.0) || { rc=$?; echo "$old"; exit "$rc"; }
#
# The argument is a release or a commit. Without one, the script builds the releases
# that `make test-more` needs: the first, the last, and the last of a lower level. It prints
# the directory of the first. If LONG is set, it builds all releases.
#
# Exit code 77 means that the history is missing, as in an archive or
# a shallow clone. Any other code means that the release does not
# build. The output says why.
set -u
cd "$(dirname "$0")/../../.." || exit 1

declare -A COMMIT_OF=(
	[0.1.0]=f5475c79f420a38bde82ad0e1de0198c249bcf31
	[0.2.0]=d8591caeab7bc7a7d4aafda83250e52fff4b0788
	[0.3.0]=226d55780cd5987531f4a91fd6999439407c8aae
	[0.4.0]=916623ee10c72d46b90f68fbfc3321c0ea9e4c69
	[0.5.0]=57ed32395b87dc0aa92f741aac676a67fe8583fa
	[0.6.0]=6cf23ced22d2f928a902f5cd6a5fb81f9f169d17
	[1.0.0]=2929f489ac1cbb435711e4c045b1dcbb39afc222
)
LAST_OF_LOWER_LEVEL=0.4.0
BUILD=${BUILD:-build}
case $BUILD in /*) ;; *) BUILD=$PWD/$BUILD ;; esac

if [ $# = 0 ]; then
	mapfile -t releases < <(printf '%s\n' "${!COMMIT_OF[@]}" | sort -rV)
	[ -n "${LONG:-}" ] || releases=("${releases[0]}" "$LAST_OF_LOWER_LEVEL" "${releases[-1]}")
	for release in "${releases[@]}"; do
		said=$(tests/lib/sh/released.sh "$release") || { rc=$?; echo "$said"; exit "$rc"; }
	done
	echo "$said"
	exit
fi
release=$1 commit=${COMMIT_OF[$1]:-$1}
directory=$BUILD/released-$1
REPLAY_SOURCES=(tests/tools/replay.c tests/tools/replay_ops.c tests/tools/replay_ops.h)
RELEASED_NAMES=tests/tools/released_names.sed

history() { git -c safe.directory='*' "$@"; }

# Warnings are off, because newer compilers warn about old sources.
# The files of dependencies go, because our Makefile reads all that are in $BUILD.
old_make() (
	trap 'find "$directory/source" -name "*.d" -delete' EXIT
	"${MAKE:-make}" --no-print-directory -C "$directory/source" -j"$(nproc)" \
		BUILD=build WARNINGS= CFLAGS=-O1 SANITIZE= \
		CPPFLAGS='-isystem /usr/include/nanopb' all
)

# raftfsctl is moved last, because it shows that the build is complete.
build_programs() {
	rm -rf "$directory/source" "$directory/man" && mkdir "$directory/source" &&
		history archive "$commit" | tar -x -C "$directory/source" &&
		old_make &&
		cp -r "$directory/source/man" "$directory/" &&
		find "$directory/source/build" -maxdepth 1 \
			\( -name raftfs -o -name raftfs-volumes \) -exec mv -t "$directory" {} + &&
		mv "$directory/source/build/raftfsctl" "$directory/"
}

# Of the old tests, it needs only the store in memory and the generator.
build_replay() {
	local file names=/dev/null place=tests/tools
	local helpers='tests/lib/fakes/mem*.c tests/lib/models/treegen.c'
	if [[ $release == 0.[12].0 ]]; then
		names=$RELEASED_NAMES place=tests/lib
		helpers='tests/lib/mem*.c tests/lib/treegen*.c'
	fi
	for file in "${REPLAY_SOURCES[@]}"; do
		sed -f "$names" "$file" >"$directory/source/$place/${file##*/}" || return
	done
	# shellcheck disable=SC2086 # $helpers has patterns
	(
		cd "$directory/source" &&
			"${CC:-gcc}" -std=c23 -O1 -pthread -D_GNU_SOURCE -DPB_ENABLE_MALLOC \
				-I. -Ibuild -isystem /usr/include/nanopb -o build/replay \
				"$place"/replay*.c $helpers \
				-Wl,--start-group build/lib/*.a -Wl,--end-group -Wl,--as-needed \
				-lrocksdb -luv -lcrypto -lprotobuf-nanopb -lxxhash -ljansson &&
			mv build/replay "$directory/"
	)
}
replay_is_current() {
	local file
	for file in "${REPLAY_SOURCES[@]}" "$RELEASED_NAMES"; do
		[ "$directory/replay" -nt "$file" ] || return 1
	done
}

must_build() { # WHAT FUNCTION
	"$2" >"$directory/log" 2>&1 9>&- && return
	echo "$1 does not build:"
	tail -n 20 "$directory/log"
	exit 1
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
	must_build "the release $1" build_programs
fi
# A commit between two releases may lack what replay.c expects of either.
[ -z "${COMMIT_OF[$1]:-}" ] || replay_is_current ||
	must_build "with the release $1, tests/tools/replay.c" build_replay
echo "$directory"
