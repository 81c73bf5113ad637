#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# comparison.sh - system calls and real programs get the same results on three nodes as in a
# local directory, and leave the same tree, under faults and with default timeouts.
# comparison/judge.py has the only exceptions.
#
#   COUNT=10      so many seeds (4), from SEED on (0)
#   MINUTES=60    seeds for so long (the long half: 15), from SEED on (a fresh one)
#   MOUNTS=hard   only that kind of mount; otherwise two clusters run side by side
#   STORIES=4     so many stories share the fault of a seed (8; with MINUTES, 24)
#   SHRINK=300    the seconds for shrinking one difference of each seed (90); 0 does not shrink
#   STORY=FILE    plays the story that a difference has printed, under COUNT faults (1)
set -u
cd "$(dirname "$0")/../.." || exit 1
# SLOW widens the times that the judge allows, so only a short run takes it from its caller.
[[ -n ${SLOW:-} && -z ${LONG:-} ]] || SLOW=1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/holder.sh

# Other users cannot run what root has in its home. Debian lacks the current Node.js.
export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
[ "$(id -u)" = 0 ] || skip "needs root, to mount"
for program in busybox coreutils dash mkfs.ext4 node perl python3 rsync setfacl; do
	command -v "$program" >/dev/null || skip "needs $program"
done
unshare --user true || skip "needs user namespaces"
[ -z "${LONG:-}" ] || [ -n "${COUNT:-}" ] || export MINUTES=${MINUTES:-15}

if [ -z "${MOUNTS:-}" ]; then
	# Each cluster clears up only what it has listed itself.
	CLUSTER_STATE='' MOUNTS=hard tests/posix/comparison.sh &
	MOUNTS=soft tests/posix/comparison.sh
	soft=$?
	wait $! && exit "$soft"
	exit
fi

# comparison/cluster.py calls these functions. Unlike node_cut, a cut leaves the carrier up,
# so that TCP delivers afterwards what was sent during a short one.
cut_off() { must ip -n "$(net_name 0)" link set "to$1" nomaster; } # N
reconnect() { must ip -n "$(net_name 0)" link set "to$1" master hub; } # N
# While a change of the root waits, a look-up of .raftfs can block too (raftfs-outages(7)).
crash() { daemon_kill9 "$1" && must in_time stat --file-system "${MNT[$1]}" >/dev/null; } # N
takes_over() { leads "$1" || { ctl "$1" transfer "n$1" &>/dev/null && leads "$1"; }; } # N
elect() { wait_for takes_over "$1" || fail "n$1 does not become the leader"; } # N

case $MOUNTS in
soft) ;;
hard) NODE_OPTIONS+=" --hard" ;;
*) fail "MOUNTS must be soft or hard" ;;
esac
enter_mount_namespace tests/posix/comparison.sh
CLUSTER_NET=netns
guard_begin 3
must chmod 755 "$CLUSTER_DIR"

# All disks are in memory, so that other tests cannot stall them. The local directory is on
# ext4 on every machine, because filesystems differ in details.
for directory in "${DATA[@]}" "$CLUSTER_DIR/disk"; do
	cluster_state "mount $directory"
	must mount --mkdir -t tmpfs -o mode=0700 disk "$directory"
done
must mkfs.ext4 -q -b 4096 "$CLUSTER_DIR/disk/image" 512M >/dev/null
cluster_state "mount $CLUSTER_DIR/local"
mount --mkdir -o loop,nosuid "$CLUSTER_DIR/disk/image" "$CLUSTER_DIR/local" ||
	skip "needs a loop device"
export CLUSTER_DIR
must python3 tests/posix/comparison/judge_test.py "$CLUSTER_DIR/local"
cluster_start
must in_time mkdir "${MNT[1]}/lease"

must mkfifo "$CLUSTER_DIR"/{requests,replies}
cluster_state "processes $CLUSTER_DIR/local"
python3 -u tests/posix/comparison/main.py "$CLUSTER_DIR/local" \
	3>"$CLUSTER_DIR/requests" 4<"$CLUSTER_DIR/replies" &
main=$!
while read -ra words <&3; do
	"${words[@]}"
	echo >&4
done 3<"$CLUSTER_DIR/requests" 4>"$CLUSTER_DIR/replies"
wait "$main"
