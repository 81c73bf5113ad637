#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# stop.sh node|holder RUNDIRECTORY - delays the stop of a container until the other one of
# the machine has the mount, so that the mount survives if both pods are deleted at once.
# A lock decides which stops first. After 25 s, as at an uninstallation, it stops anyway.
set -u
role=$1 run=$2

# A holder that the node has started in its own container does not count.
holder_has_mount() {
	local pid
	read -r pid <"$run/holder.pid" && [ -e "/proc/$pid/ns/mnt" ] &&
		[ ! "/proc/$pid/ns/mnt" -ef /proc/self/ns/mnt ] &&
		! raftfsctl health --json | grep -q '"about": *"holder"'
}
node_has_mount() { timeout 2 grep -q . "$run/tree/.raftfs/name"; }

other=holder
[ "$role" = node ] || other=node
umask 077 # other users must not take the lock
exec 9>"$run/stop.lock"
flock -w 25 9 || exit 0
until "${other}_has_mount" || [ "$SECONDS" -ge 25 ]; do
	sleep 0.5
done
# This process keeps the lock until the container has exited.
sleep 60 >/dev/null 2>&1 &
