#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# build_owner.sh - if root has built in a user's sources, make tells the user so in one line
# before it does anything. Each way out that it names works.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh

as_nobody true 2>/dev/null && [ "$(id -u)" = 0 ] || skip 'needs root, to act as two users'
scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT
must cp -r Makefile base fs kv packaging proto raft "$scratch"
cd "$scratch" || exit 1
unset BUILD MAKEFLAGS MAKELEVEL
must mkdir build
must chown -R nobody .
umask 022

user_builds() { must as_nobody make BUILD="$1" "$1/deps"; } # DIRECTORY
is_stopped_by() { # PATH [GOAL]
	replies 2 "Makefile:*$1 belongs to root. *BUILD=build-nobody*-R nobody ${1%/*}'*Stop." \
		as_nobody make "${@:2}"
}

touch build/part.o
is_stopped_by build/part.o
for goal in demo install deb; do
	is_stopped_by build/part.o "$goal"
done
must as_nobody make help >/dev/null
user_builds build-nobody
chown -R nobody build
mkdir -p build-cache/engine
user_builds build

mkdir -p build-asan/base
is_stopped_by build-asan
mentions 2 'sudo make clean' as_nobody make clean
must make clean
mkdir my && make clean BUILD='my build' &>/dev/null
must test -d my
! compgen -G 'build*' || fail 'make clean leaves these'
user_builds build
