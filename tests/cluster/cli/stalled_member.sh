#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# stalled_member.sh - every node names a member that answers but makes no progress, and
# tells a wrong MTU from a stalled disk. A member on a slow line gets only a note.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

says() { [[ $(ctl "$1" health) = *$2* ]]; } # N TEXT
is_well() { [[ $(ctl "$1" health) = OK*"tolerates 1 failure" ]]; }
all_get_well() {
	local i
	for i in 1 2 3; do
		wait_for is_well "$i" || fail "n$i: $(ctl "$i" health)"
	done
}
all_name_n3() { # CAUSE TEXT: and they go on doing so, while connections come and go
	local i end
	for i in 1 2 3; do
		wait_for says "$i" "makes no progress: $2" || fail "n$i: $(ctl "$i" health)"
	done
	for ((end = SECONDS + 8; SECONDS < end; )); do
		for i in 1 2 3; do
			replies 0 "raftfs_member_stalled{member=\"n3\",cause=\"$1\"} 1" \
				grep "^raftfs_member_stalled.* 1$" <(ctl "$i" metrics)
			! says "$i" firewall || fail "n$i blames a firewall"
		done
		sleep 0.3 # between two looks
	done
}
write() { must in_time dd if=/dev/urandom of="${MNT[1]}/file" bs="$1" count=1 status=none; }
set_mtu() { must ip -n "$(net_name 0)" link set to3 mtu "$1"; }
end_thawed() { # a daemon on a frozen disk cannot be killed
	local rc=$?
	fsfreeze --unfreeze "$disk" 2>/dev/null
	(exit "$rc")
	cluster_end
}

CLUSTER_NET=netns
cluster_begin 3
disk=$CLUSTER_DIR/disk
must mkdir "$disk"
must truncate -s 2G "$disk.image"
must mkfs.ext4 -q -N 4096 -E lazy_journal_init=1 "$disk.image"
cluster_state "mount $disk"
mount -o loop "$disk.image" "$disk" || skip "needs a loop device"
trap end_thawed EXIT
DATA[3]=$disk/data
for i in 1 2 3; do # packets of the size that a wire has
	must ip -n "$(net_name "$i")" link set eth0 gso_max_segs 1
done
cluster_start
make_leader 1
all_get_well

# The smaller entry is part of the leader's probe, so n3 never learns that it is behind.
for bytes in 2000 100000; do
	note "a wrong MTU, and $bytes bytes"
	set_mtu 1400
	write "$bytes"
	all_name_n3 mtu "large packets do not reach it"
	set_mtu 1500
	all_get_well
done

note "a stalled disk"
must fsfreeze --freeze "$disk"
write 100
all_name_n3 disk "its disk is stalled"
must fsfreeze --unfreeze "$disk"
all_get_well

note "a line on which one entry takes over 30 s"
tc -n "$(net_name 0)" qdisc add dev to3 root tbf rate 256kbit burst 4k latency 1s ||
	skip "needs tc with tbf"
write 1000000
is_noted_amid_writes() { # N
	write 10
	says "$1" "behind, but advancing: n3 (slow line)"
}
for i in 1 2; do
	wait_for is_noted_amid_writes "$i" || fail "n$i: $(ctl "$i" health)"
done
is_well_without_stall() {
	! says 3 "no progress" || fail "n3: $(ctl 3 health)"
	is_well 3
}
must wait_for is_well_without_stall
all_get_well
