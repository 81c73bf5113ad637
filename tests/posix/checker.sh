#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# checker.sh - under random faults, random programs on three nodes get results that a local
# disk could have given, or errors for a cause that the manual names (checker/verdict.py).
#
#   COUNT=10      so many seeds (3), from SEED on (20)
#   MINUTES=30    seeds for so long (the long half: 30), from SEED on (a fresh one)
#   SHRINK=150    the seconds for shrinking the new findings of a seed; 0 does not shrink
#   STORY='...'   plays what a finding has printed, COUNT times; it shrinks only with SHRINK
#
# It goes on after a finding. With MINUTES, findings are shrunk only in the second half of the time.
# Several instances can run side by side.
set -u
cd "$(dirname "$0")/../.." || exit 1
# SLOW widens the times that the judge allows, so only a short run takes it from its caller.
[[ -n ${SLOW:-} && -z ${LONG:-} ]] || SLOW=1
. tests/lib/sh/cluster.sh
. tests/lib/sh/holder.sh

PYTHON=/usr/bin/python3 # the one that has Debian's modules
[ "$(id -u)" = 0 ] || skip "needs root, to mount"
[ -c /dev/fuse ] || skip "needs /dev/fuse"
"$PYTHON" -c 'import lmdb' || skip "needs python3-lmdb"
enter_mount_namespace tests/posix/checker.sh
kernel_allows 6 6 "random programs with shared maps" || export NO_MAPS=1
[[ -z ${NO_MAPS:-} || ${STORY:-} != *" map "* ]] || skip "needs Linux 6.6, for a story with maps"
[ -z "${LONG:-}" ] || [ -n "${COUNT:-}" ] || export MINUTES=${MINUTES:-30}
exec "$PYTHON" -u tests/posix/checker/main.py
