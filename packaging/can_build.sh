#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# can_build.sh - finds files of another user that would make a build fail, as after `sudo make`.
# If there are any, it prints one line with the ways out, and exits with code 1.
#
# usage: packaging/can_build.sh BUILD
set -u

build=${1%/} user=$(id -u)
[ "$user" != 0 ] || exit 0

for directory in "$build" "$build"-*; do
	# Only root works in the cache of the tests, and in the container of `make dist`.
	case $directory in "$build"-cache | "$build"-debian12) continue ;; esac
	obstacle=$(find -H "$directory" ! -type l ! -uid "$user" ! -writable \
		-printf '%p belongs to %u' -quit 2>/dev/null)
	[ -n "$obstacle" ] || continue
	name=$(id -un 2>/dev/null)
	echo "$obstacle. Add BUILD=$build-$name to this command, or first type" \
		"'sudo chown -R $name $directory' or 'sudo make clean'"
	exit 1
done
