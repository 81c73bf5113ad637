#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# deps.sh - `make check` installs the packages that it needs, or names them,
# before it builds anything. They include the package of each system header that
# the sources use. `make` names what is missing before it builds anything, too.
# Where packages cannot be installed, the targets for users name a way with Docker.
set -u
cd "$(dirname "$0")/../.." || exit 1

command -v dpkg-query >/dev/null || { echo "needs Debian's dpkg"; exit 77; }
scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT

# Replace the package tools: nothing is installed, and the user may install
# nothing.
stand_in() { # NAME LINE: makes a program of this one line
	printf '#!/bin/sh\n%s\n' "$2" >"$scratch/$1"
	chmod +x "$scratch/$1"
}
stand_in dpkg-query 'exit 1'
stand_in apt-get "echo apt-get >>$scratch/called"
stand_in sudo 'exit 1'
stand_in id 'echo 1000'

said=$(PATH=$scratch:$PATH "${MAKE:-make}" --no-print-directory check \
	RUN="touch $scratch/called;" 2>&1 </dev/null) && {
	echo "it goes on without its packages: $said"
	exit 1
}
[ ! -e "$scratch/called" ] || { echo "it does not end there: $said"; exit 1; }
wanted=" $(sed -n 's/.*these are missing: //p' <<<"$said") "

# This system has all libraries but one.
mkdir "$scratch/no-fuse"
stand_in no-fuse/pkg-config 'case $* in *fuse3*) exit 1 ;; esac'
said=$(PATH=$scratch/no-fuse:$PATH "${MAKE:-make}" --no-print-directory all \
	BUILD="$scratch/build" 2>&1 </dev/null) && { echo "it builds: $said"; exit 1; }
[[ $said == 'raftfs needs fuse3 '*'Type "make deps"'* && $said != *"CC "* ]] ||
	{ echo "it does not say what is missing: $said"; exit 1; }

# A system with all programs of this one, but without apt.
mkdir "$scratch/no-apt"
ln -s /usr/bin/* "$scratch/no-apt"
CC=$(command -v "$(packaging/compiler.sh)")
export CC
rm "$scratch"/no-apt/{apt,dpkg}*
without_apt() { # ARGUMENT...: of make
	said=$(PATH=$scratch/no-apt "${MAKE:-make}" --no-print-directory BUILD="$scratch/build" \
		DEMO=true "$@" 2>&1 </dev/null)
}
fails_with() { # PATTERN ARGUMENT...
	! without_apt "${@:2}" && [[ $said == *$1* && $said != *"make deps"* ]] ||
		{ echo "make ${*:2} does not fail with '$1': $said"; exit 1; }
}
compose='docker compose up --wait'
fails_with "nothing was installed*libfuse3-dev*$compose" deps
PKG_CONFIG_LIBDIR=/dev/null fails_with "raftfs needs fuse3*$compose" demo
fails_with "needs GCC 16*$compose" demo CC=true
fails_with "docker run *debian:12 *make dist" dist OS_RELEASE=/dev/null

# If it has all libraries, nothing stands in the way.
without_apt "$scratch/build/deps" check RUN='echo runs' && [[ $said == *"runs check"* ]] ||
	{ echo "make check needs apt: $said"; exit 1; }
stand_in builder 'case $* in *" all") echo begins to build; exit 1 ;; esac; exec make "$@"'
fails_with "begins to build" demo MAKE="$scratch/builder"

stand_in uname 'echo Darwin'
mv "$scratch/uname" "$scratch/no-apt"
fails_with "only on Linux*$compose" demo

# The paths of all system headers that the sources include. The compiler's own
# ones are elsewhere and are left out.
files() {
	grep -hoE '^#include <[^>]+>' -r base raft proto kv fs tests/unit tests/lib tests/tools \
		tests/scenarios --include='*.[ch]' | sed 's/.*<//; s/>//' | sort -u |
		while read -r header; do
			ls -d /usr/include/{,nanopb/,fuse3/,*-linux-gnu/}"$header" 2>/dev/null |
				head -n 1
		done
}
rc=0
while IFS=: read -r package _ file; do
	# libc6-dev depends on the kernel's headers, so they are always there.
	[ "$package" = linux-libc-dev ] || [[ $wanted == *" $package "* ]] || {
		echo "$file is of $package, which make check does not ask for"
		rc=1
	}
done < <(files | xargs dpkg-query --search 2>/dev/null | sed 's/^\([^:,]*\):[^/]*/\1::/')
exit "$rc"
