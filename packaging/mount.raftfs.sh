#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# mount.raftfs - starts raftfs for mount(8), whose flags and exit codes differ
# from those of raftfs. See mount.raftfs(8).
set -u

usage() {
	echo "usage: mount.raftfs SOURCE MOUNTPOINT [-fnsv] [-o OPTIONS]" >&2
	exit 1
}

[ $# -ge 2 ] || usage
source=$1 mountpoint=$2 options=defaults is_fake=''
shift 2
case $source in -?*) usage ;; esac
case $mountpoint in -?*) usage ;; esac
while getopts fnsvo:t:N: flag; do
	case $flag in
	f) is_fake=yes ;;
	o) options=$options,$OPTARG ;;
	n | s | v | t) ;;
	N)
		echo "mount.raftfs: -N is not supported; run mount through nsenter(1)" >&2
		exit 1
		;;
	*) usage ;;
	esac
done
[ "$OPTIND" -gt $# ] || usage
[ -z "$is_fake" ] || exit 0

# mount(8) passes rw even if nobody asked for it. That must not override ro in a
# configuration file.
case $options in
defaults,rw,*) options=${options#defaults,rw,} ;;
esac

# A boot may be waiting, so raftfs must return within 30 s.
RAFTFS_MOUNT_HELPER=1 '@BIN@/raftfs' -o "$options" -- "$source" "$mountpoint"
case $? in
0) exit 0 ;;
2) exit 1 ;;
*) exit 32 ;;
esac
