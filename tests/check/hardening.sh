#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# hardening.sh [PROGRAM...] - these programs, or those of the build, have a build ID, a stack
# protector, fortified calls, a read-only table of relocations and no fixed address.
set -u
cd "$(dirname "$0")/../.." || exit 1
[ $# -gt 0 ] || set -- "${BUILD:-build}"/raftfs{,ctl,-volumes}

rc=0
for program; do
	facts=$(LC_ALL=C readelf --wide --notes --dynamic --dyn-syms "$program")
	for fact in 'Build ID' __stack_chk_fail 'printf_chk' BIND_NOW 'Flags:.* PIE'; do
		grep -q "$fact" <<<"$facts" || { echo "$program lacks $fact"; rc=1; }
	done
done
exit "$rc"
