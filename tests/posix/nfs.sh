#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# nfs.sh - a client of NFS-Ganesha lists, reads and changes existing files that the
# kernel has forgotten, and keeps them open while they are moved or deleted and
# while the daemon is replaced. The cases are in nfs.py; ONLY=NAME runs one of them.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh
. tests/lib/sh/ganesha.sh

command -v ganesha.nfsd >/dev/null || skip "needs nfs-ganesha and nfs-ganesha-vfs"
command -v nfs-ls >/dev/null || skip "needs libnfs-utils"
guard_begin 3
cluster_start --timeout "$DEADLINE"
ganesha_start
GANESHA=$GANESHA run_cases tests/posix/nfs.py
ganesha_stop
