#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# limits.sh - limits that are set on one node hold on all, and df shows them. A
# limit below the present use loses nothing and refuses only growth.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
export LC_ALL=C

df_shows() { # N "BYTES INODES FREE_INODES"
	[ "$(in_time df -B1 --output=size,itotal,iavail "${MNT[$1]}" | tail -n 1 | xargs)" = "$2" ]
}
write_mib() { # FILE POSITION_MIB
	in_time dd if=/dev/zero of="$1" bs=1M count=1 seek="$2" conv=notrunc status=none
}

cluster_begin 3
cluster_start
A=${MNT[1]} B=${MNT[2]}
mentions 0 $'max-file: 1 GiB\nbytes: 8 GiB (0 B used)\ninodes: 1048576 (1 used)' ctl 1 limits
mentions 2 "bad --bytes '5'" ctl 1 limits --inodes 100 --bytes 5

note "limits below the present use"
head -c 2M /dev/urandom >"$CLUSTER_DIR/big"
must in_time cp "$CLUSTER_DIR/big" "$A/big"
must in_time touch "$A"/empty{1..16}
mentions 0 'above a limit' ctl 3 limits --max-file 64k --bytes 1.5MiB --inodes 16
must wait_for df_shows 2 '1572864 16 0'
mentions 2 'CRITICAL: the tree uses 18 of 16 inodes' ctl 2 health
mentions 2 'of 1572864 bytes' ctl 2 health
mentions 1 'File too large' write_mib "$B/big" 2
mentions 1 'No space left' ctl 2 set /empty1 x
mentions 1 'No space left' in_time mkdir "$B/dir"
mentions 1 'No space left on device (see raftfsctl limits, raftfsctl limits PATH' ctl 2 mkdir /dir
hint='No space left on device; see .raftfs/health in the mount and, as root, raftfsctl limits'
mentions 1 "$hint" in_time "$RAFTFSCTL" run "$B/lock" -- true
mentions 1 "$hint" in_time "$RAFTFSCTL" register "$B/service" up -- true
mentions 1 "$hint" in_time "$RAFTFSCTL" update "$B/new" -- echo x
must write_mib "$B/big" 1
must write_mib "$CLUSTER_DIR/big" 1
must in_time cmp "$CLUSTER_DIR/big" "$A/big"
must ctl 2 limits --bytes 2200k --inodes 100
mentions 1 'WARNING: the tree uses' ctl 2 health
must ctl 2 limits --inodes 16
must in_time rm "$B/big" "$B"/empty{1..16}
must ctl 1 set /small x

note "higher limits, which a node that was down gets, too"
must node_stop 3
mentions 0 '"bytes": 21474836480,' ctl 2 limits --bytes=20G --json --max-file=2G
node_start 3
must wait_for df_shows 3 '21474836480 16 14'
must wait_for cluster_is_one
must write_mib "${MNT[3]}/big" 0
