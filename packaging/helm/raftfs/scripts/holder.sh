#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# holder.sh TREE ARGUMENT... - starts the holder of a machine.
#
# An empty read-only filesystem lies below the tree, and stays until the machine reboots.
# A container runtime creates a missing host path when it restarts a container. Without
# the tree, that would be a local directory.
set -eu
tree=$1
if ! grep -qF " $tree " /proc/self/mountinfo; then
	mkdir -p "$tree"
	mount -t tmpfs -o ro,size=4k,mode=555 raftfs-not-mounted "$tree"
fi
exec raftfs --hold -f "${@:2}" "$tree"
