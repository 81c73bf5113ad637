#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# The plugin works beside that of the last release, on a node of that release. Each
# respects the uses of the other, and the old one leaves removed volumes alone.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/volumes.sh

answer_has() { [[ $1 == *"$2"* ]] || fail "'$1' lacks '$2'"; } # ANSWER TEXT

uses_are_respected() {
	local user
	works 1 Create Name=data
	must eval "echo kept >'${MNT[1]}/volumes/data/file'"
	for user in 1 2; do
		works "$user" Mount Name=data ID=a
		answer_has "$(ask $((3 - user)) Remove Name=data)" "in use on"
		works "$user" Unmount Name=data ID=a
	done
}

the_old_plugin_sweeps() {
	local own=${MNT[1]}/volumes/.plugin
	works 1 Remove Name=data
	must plugin_stop 1
	must mkdir "$own/trash/left"
	works 2 Remove Name=other
	must wait_for test ! -e "$own/trash/left"
	must plugin_stop 2
	must grep -x kept "$own"/removed/data@*/volume/file
}

cluster_begin 1
old=$(tests/lib/sh/released.sh) || { rc=$?; echo "$old"; exit "$rc"; }
RAFTFS=$old/raftfs cluster_start
MNT[2]=${MNT[1]} LOG[2]=${LOG[1]}
plugin_start 1
RAFTFS_VOLUMES=$old/raftfs-volumes plugin_start 2
uses_are_respected
the_old_plugin_sweeps
unset 'MNT[2]' 'LOG[2]'
must node_stop 1
