#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# deps.sh - `make check` installs the packages that it needs, or names them,
# before it builds anything. They include the package of each system header that
# the sources use. `make` names what is missing before it builds anything, too.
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
wanted=" $(sed -n 's/.*apt-get install --no-install-recommends //p' <<<"$said") "

# As root, the services that would listen on the network are masked before their
# packages are installed.
stand_in id 'echo 0'
stand_in systemctl "echo \"\$*\" >>$scratch/called"
PATH=$scratch:$PATH packaging/deps.sh long >/dev/null || exit 1
for unit in prometheus.service prometheus-node-exporter.service nfs-ganesha.service \
	nfs-ganesha-lock.service rpcbind.service rpcbind.socket logd.service; do
	sed '/^apt-get/,$d' "$scratch/called" | grep -qE "^mask.* $unit( |\$)" ||
		{ echo "$unit is not masked before the installation"; exit 1; }
done

# This compiler finds all headers but one.
stand_in compiler 'grep -x fuse_lowlevel.h'
said=$("${MAKE:-make}" --no-print-directory all BUILD="$scratch/build" \
	CC="$scratch/compiler" 2>&1 </dev/null) && { echo "it builds: $said"; exit 1; }
[[ $said == "missing: fuse_lowlevel.h"$'\n'*"type: make deps"* && $said != *"CC "* ]] ||
	{ echo "it does not say what is missing: $said"; exit 1; }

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
