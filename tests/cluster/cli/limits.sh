#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# limits.sh - limits that are set on one node hold on all, and df shows them. A
# limit below the present use loses nothing and refuses only growth.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
export LC_ALL=C

run() { within $((20 * SLOW)) "$@"; }
answers() { # EXIT_CODE TEXT COMMAND...
	local output
	output=$("${@:3}" 2>&1)
	[[ $? = "$1" && $output = *"$2"* ]] || fail "${*:3}: $output"
}
df_shows() { # N "BYTES INODES FREE_INODES"
	[ "$(run df -B1 --output=size,itotal,iavail "${MNT[$1]}" | tail -n 1 | xargs)" = "$2" ]
}
write_mib() { # FILE POSITION_MIB
	run dd if=/dev/zero of="$1" bs=1M count=1 seek="$2" conv=notrunc status=none
}

cluster_begin 3
cluster_start
A=${MNT[1]} B=${MNT[2]}
answers 0 $'max-file: 1 GiB\nbytes: 8 GiB (0 B used)\ninodes: 1048576 (1 used)' ctl 1 limits
answers 2 "bad --bytes '5'" ctl 1 limits --inodes 100 --bytes 5

note "limits below the present use"
head -c 2M /dev/urandom >"$CLUSTER_DIR/big"
must run cp "$CLUSTER_DIR/big" "$A/big"
must run touch "$A"/empty{1..16}
answers 0 'above a limit' ctl 3 limits --max-file 64k --bytes 1.5MiB --inodes 16
must wait_for 10 df_shows 2 '1572864 16 0'
answers 2 'CRITICAL: the tree uses 18 of 16 inodes' ctl 2 health
answers 2 'of 1572864 bytes' ctl 2 health
answers 1 'File too large' write_mib "$B/big" 2
answers 1 'No space left' ctl 2 set /empty1 x
answers 1 'No space left' run mkdir "$B/dir"
answers 1 'No space left on device (see raftfsctl limits, raftfsctl limits PATH' ctl 2 mkdir /dir
hint='No space left on device; see .raftfs/health in the mount and, as root, raftfsctl limits'
answers 1 "$hint" run "$RAFTFSCTL" run "$B/lock" -- true
answers 1 "$hint" run "$RAFTFSCTL" register "$B/service" up -- true
answers 1 "$hint" run "$RAFTFSCTL" update "$B/new" -- echo x
must write_mib "$B/big" 1
must write_mib "$CLUSTER_DIR/big" 1
must run cmp "$CLUSTER_DIR/big" "$A/big"
must ctl 2 limits --bytes 2200k --inodes 100
answers 1 'WARNING: the tree uses' ctl 2 health
must ctl 2 limits --inodes 16
must run rm "$B/big" "$B"/empty{1..16}
must ctl 1 set /small x

note "higher limits, which a node that was down gets, too"
must node_stop 3
answers 0 '"bytes": 21474836480,' ctl 2 limits --bytes=20G --json --max-file=2G
node_start 3
must wait_for 15 df_shows 3 '21474836480 16 14'
must wait_for 15 cluster_is_one
must write_mib "${MNT[3]}/big" 0
