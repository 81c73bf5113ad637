#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# fstab_crash.sh - a tree that was mounted from an fstab works again after its
# daemon was killed, without an administrator and without a service manager.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh

# mount(8) ignores $PATH, so the program has to be in /usr/local/sbin.
if [ -z "${HAS_NAMESPACE:-}" ]; then
	unshare --mount true || skip "needs mount namespaces"
	HAS_NAMESPACE=1 exec unshare --mount --propagation private \
		tests/cluster/startup/fstab_crash.sh
fi
drop_inherited_mounts

mount_all() { must in_time mount --all --fstab "$CLUSTER_DIR/fstab"; }
mounts() { findmnt --noheadings --output ID --mountpoint "${MNT[1]}"; }

guard_begin 1
LOG[1]=${DATA[1]}/raftfs.log
must mount --bind "$PROGRAMS" /usr/local/sbin
echo "none ${MNT[1]} fuse.raftfs id=n1,data=${DATA[1]},timeout=1h 0 0" >"$CLUSTER_DIR/fstab"
cluster_state "mount ${MNT[1]}"
cluster_state "processes data=${DATA[1]}"
mount_all
daemon=$(pgrep --full -- "data=${DATA[1]}") || fail "it does not run"
PID[1]=$(awk '$1 == "PPid:" { print $2 }' "/proc/$daemon/status")
must in_time bash -c 'echo value >"$1/key"' _ "${MNT[1]}"
before=$(mounts)

daemon_kill9 1
[ "$(in_time cat "${MNT[1]}/key")" = value ] || fail "the mount is dead"
mount_all
[ "$(mounts)" = "$before" ] || fail "it was mount $before, and now there is: $(mounts)"

must in_time umount "${MNT[1]}"
wait_for is_dead "${PID[1]}" || fail "the guard goes on"
