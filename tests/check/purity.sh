#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The Raft core is pure: its objects need nothing from outside but
# check_failed() and the mem* functions, and have no writable globals. At the
# end, a planted call of time() and a planted global must be found.
# usage: purity.sh CC SOURCE...
set -eu
cc=$1
shift
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Print the symbols that the objects in directory $1 need and do not define.
outside() {
	nm --defined-only --format=posix "$1"/*.o | awk 'NF >= 3 { print $1 }' |
		sort -u >"$1/defined"
	nm --undefined-only --format=posix "$1"/*.o | awk 'NF >= 2 { print $1 }' |
		sort -u >"$1/asked"
	comm -13 "$1/defined" "$1/asked" | grep -vxE \
		'check_failed|mem(cpy|set|move|cmp)|__stack_chk_fail|_GLOBAL_OFFSET_TABLE_' ||
		true
}

# Print the writable globals of these objects.
globals() {
	nm --defined-only --format=posix "$1"/*.o |
		awk '$2 ~ /^[BbDdCc]$/ { print $1 }'
}

# Compile the sources $2... into directory $1.
build() {
	directory=$1
	shift
	mkdir "$directory"
	for source; do
		"$cc" -std=c23 -O2 -fno-builtin -I. -c "$source" \
			-o "$directory/$(basename "$source" .c).o"
	done
}

build "$work/core" "$@"
found=$(outside "$work/core"; globals "$work/core")
if [ -n "$found" ]; then
	echo "purity: the core uses or keeps:" $found >&2
	exit 1
fi

{
	cat raft/core/random.c
	echo '#include <time.h>'
	echo 'static uint64_t planted;'
	echo 'uint64_t random_clock(void);'
	echo 'uint64_t random_clock(void)'
	echo '{ return planted++ + (uint64_t)time(nullptr); }'
} >"$work/planted.c"
build "$work/breach" "$work/planted.c"
found=$(outside "$work/breach"; globals "$work/breach")
if [ "$(echo $found)" != "time planted" ]; then
	echo "purity: a planted breach went unseen" >&2
	exit 1
fi
echo "purity: the core needs nothing from outside"
