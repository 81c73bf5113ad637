#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# released.sh - without the whole history of the project, tests that need the
# last release are skipped, and they name the command that would help.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/deadline.sh

scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT
rc=0
skips() { # DIRECTORY: called there, tests/lib/sh/released.sh builds nothing
	local said
	mkdir -p "$scratch/$1/tests/lib/sh"
	cp tests/lib/sh/released.sh "$scratch/$1/tests/lib/sh/"
	said=$(BUILD=build in_time "$scratch/$1/tests/lib/sh/released.sh" 2>&1)
	[ $? = 77 ] && [[ $said == 'needs the commit '*'git fetch --unshallow'* ]] && return
	echo "$1: $said"
	rc=1
}
skips archive
# A shallow clone is a repository that lacks the commit.
git init --quiet "$scratch/shallow"
git -C "$scratch/shallow" -c user.name=a -c user.email=a@b commit --quiet \
	--allow-empty --message=one
skips shallow
# An archive may have been unpacked in a directory of another repository.
mkdir "$scratch/shallow/within"
skips shallow/within
exit "$rc"
