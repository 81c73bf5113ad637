#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# compiler.sh - prints the command of the C compiler, and fails unless that is at least GCC 16 or
# clang 22. It is $CC if that is set, and otherwise the first one in PATH that is new enough,
# and that builds for this system. Without any, it is the one that deps.sh installs.
set -u

is_new_enough() { # COMMAND
	$1 -E -P - 2>/dev/null <<-END | grep -qx yes
		#if __GNUC__ >= 16 || __clang_major__ >= 22
		yes
		#endif
	END
}
# The GCC of a conda environment has a root directory of its own, without the system's libraries.
sees_system() { ! $1 -print-sysroot 2>/dev/null | grep -q '[^/]'; } # COMMAND

if [ -n "${CC:-}" ]; then
	echo "$CC"
	is_new_enough "$CC"
	exit
fi
for name in gcc gcc-16 clang clang-22; do
	! is_new_enough $name || ! sees_system $name || exec echo $name
done
echo clang-22
exit 1
