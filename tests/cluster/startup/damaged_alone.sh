#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# damaged_alone.sh - a node without peers that has a damaged table says what to do,
# and its intact files can still be copied out. A start that fails says why, and
# leaves no mount.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

launch() { # starts n1 in the background; sets $out
	out=$(in_time "$RAFTFS" --id n1 --data "${DATA[1]}" "${MNT[1]}" 2>&1 </dev/null)
}
has_ended() { flock -n "${DATA[1]}/lock" true; }
end() {
	umount "${MNT[1]}"
	must wait_for has_ended
}
has_met_damage() { [ -e "${DATA[1]}/state-1/damaged" ]; }

cluster_begin 1
LOG[1]=${DATA[1]}/raftfs.log
cluster_state "mount ${MNT[1]}"
cluster_state "processes $CLUSTER_DIR/"
must launch
head -c 1M /dev/urandom >"${MNT[1]}/large" || fail "cannot write"
echo intact >"${MNT[1]}/policy"
end
table=$(find "${DATA[1]}/state-1" -name '*.sst' -size +900k)
echo rotten | must dd of="$table" bs=1 seek=500000 conv=notrunc status=none

note "each run adds a table, until a compaction meets the damage"
for _ in {1..12}; do
	if launch; then
		in_time touch "${MNT[1]}/other" 2>/dev/null
		end
	else
		[[ $out == *damaged*'restore a backup'* ]] || fail "it said: $out"
		! grep -qF " ${MNT[1]} " /proc/mounts || fail "the mount is left"
		must wait_for has_ended
	fi
	has_met_damage && break
done
must has_met_damage
! grep /proc/self/fd "${LOG[1]}" || fail "the log has a path that does not exist"

note "from then on it serves what is intact"
for _ in 1 2; do
	launch || fail "it said: $out"
	[[ $out == *'copy out what can be read'* ]] || fail "it said: $out"
	must test "$(in_time cat "${MNT[1]}/policy")" = intact
	in_time cat "${MNT[1]}/large" >/dev/null 2>&1 && fail "the damaged file reads"
	said=$(ctl 1 snapshot save "$CLUSTER_DIR/backup" 2>&1) && fail "the rot is saved"
	[[ $said == *'nothing was saved: copy out'* ]] || fail "it said: $said"
	must in_time touch "${MNT[1]}/other"
	end
done

note "damage that ends a start after the mount is reported to the caller"
DATA[1]=$CLUSTER_DIR/second LOG[1]=$CLUSTER_DIR/second/raftfs.log
must launch
end
# A session gets a record that cannot be decoded.
must "$BUILD/tests/tools/state_fault" "${DATA[1]}/state-1" put 736800000000000000ff ff
launch && fail "it serves"
[[ $out == 'raftfs: the state database is damaged'*'restore a backup'* ]] || fail "it said: $out"
! grep -qF " ${MNT[1]} " /proc/mounts || fail "the mount is left"
