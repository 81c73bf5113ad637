#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# floors.sh - by the symbols of its objects, no directory of fs/mount calls a higher one.
# includes.sh has the order, and checks the headers. They do not show all calls, because a
# header may declare a function that is defined above it. A planted breach must be found.
set -u
cd "$(dirname "$0")/../.." || exit 1
BUILD=${BUILD:-build}
eval "$(grep -E '^floors\+?=' tests/check/includes.sh)"

symbols() { # "OBJECT: TYPE SYMBOL" for each symbol
	find fs/mount -name '*.c' | sed "s|^|$BUILD/|; s|c\$|o|" | xargs nm -A -g |
		sed -E "s|^.*fs/mount/||; s|:[0-9a-f]* +|: |"
}
upward_calls() {
	# shellcheck disable=SC2154 # floors is set above
	awk -v floors="${floors/mount.c/mount.o:}" '
		BEGIN { for (i = split(floors, names); i > 0; i--) rank[names[i]] = i }
		function floor_of(object) { sub("/.*", "", object); return rank[object] }
		$2 == "U" { uses[$1 " " $3] }
		$2 != "U" { home[$3] = $1 }
		END {
			for (use in uses) {
				split(use, part)
				if (floor_of(home[part[2]]) > floor_of(part[1]))
					print use, "is on a higher floor, in", home[part[2]]
			}
		}'
}

all=$(symbols)
[ -n "$all" ] || { echo "the mount is not built"; exit 1; }
breaches=$(upward_calls <<<"$all")
[ -z "$breaches" ] || { echo "$breaches"; exit 1; }
upward_calls <<<"$all"$'\nvirtual/status_files.o: U mount_get_waits' | grep -q mount_get_waits ||
	{ echo "a planted breach was not found"; exit 1; }
