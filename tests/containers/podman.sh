#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# podman.sh - what docs/docker.md says about Podman is true, and its commands work as they are
# written. Podman keeps its volumes while the node is stopped, even with its default time limit.
# A start that it gives up leaves no use.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/hosts.sh
. tests/lib/sh/images.sh
. tests/lib/sh/typing.sh
# shellcheck disable=SC2034 # for typing.sh
DOCUMENTS=(docs/docker.md)
command -v podman >/dev/null || skip "needs podman"
hosts_begin "$@"

IMAGE=debian:12-slim
VOLUMES=/mnt/raftfs/volumes

# The host has no systemd, and its containers need no network. Calls wait for a stopped node
# longer than Podman waits for the plugin by default.
set_up() {
	host_boot n2
	must install tests/lib/sh/systemctl.sh "$SANDBOX/n2/usr/local/bin/systemctl"
	type_on n2 'mount -t tmpfs tmpfs /var/cache'
	type_on n2 "mkdir -p /etc/raftfs /etc/containers /mnt/raftfs &&
		printf '%s\n' 'mountpoint = /mnt/raftfs' 'keep-mount = yes' 'hard = yes' \
			'timeout = 30' >/etc/raftfs/raftfs.conf &&
		printf '%s\n' '[containers]' 'netns = \"none\"' 'default_ulimits = []' '[engine]' \
			'cgroup_manager = \"cgroupfs\"' 'events_logger = \"file\"' \
			'runtime = \"runc\"' >/etc/containers/containers.conf"
	type_on n2 'systemctl start raftfs && systemctl start raftfs-volumes'
	image_of_tools "$SANDBOX/tools.tar" docker.io/library/$IMAGE
	type_on n2 'podman load --input $SANDBOX/tools.tar'
	eventually n2 "mkdir $VOLUMES/uploads && echo hello >$VOLUMES/uploads/note"
}

volumes_and_bind_mounts_work() {
	type_section Podman
	must test "$SAID" = hello
	gives n2 "podman run --rm --mount type=bind,src=$VOLUMES/uploads,dst=/data $IMAGE \
		cat /data/note" hello
	type_on n2 "mkdir $VOLUMES/later && podman run --rm -v later:/data $IMAGE true"
	gives n2 'podman volume inspect --format "{{.Driver}}" later' local
}

a_start_waits_for_the_node() {
	type_on n2 'systemctl stop raftfs'
	host_spawn n2 late podman run --rm -v uploads:/data:nocopy $IMAGE cat /data/note
	sleep 10 # the length of the fault: twice the default limit of Podman
	type_on n2 'systemctl start raftfs'
	must wait_for grep -qx hello "$SANDBOX/n2.late.log"
	eventually n2 'test -z "$(podman ps --all --quiet)"'
}

# If Podman gets no list in time, it forgets the volumes, and later makes local ones.
a_reload_without_the_node_keeps_the_volumes() {
	type_on n2 'sed -i /timeout/d /etc/containers/containers.conf.d/raftfs.conf'
	type_on n2 'systemctl stop raftfs'
	gives n2 'podman volume reload >/dev/null; podman volume ls -q -f driver=raftfs' '*uploads*'
	type_on n2 'systemctl start raftfs'
	gives n2 "podman run --rm -v uploads:/data:nocopy $IMAGE cat /data/note" hello
}

has_undone_a_mount() { grep -q 'caller has gone' "$SANDBOX/n2.raftfs-volumes.log"; }
a_start_that_is_given_up_leaves_no_use() {
	type_on n2 "podman create --name app -v uploads:/data:nocopy $IMAGE"
	type_on n2 'systemctl stop raftfs'
	gives n2 'podman start app' '*Timeout*'
	type_on n2 'systemctl start raftfs'
	must wait_for has_undone_a_mount
	gives n2 "podman rm app >/dev/null; ls $VOLUMES/.plugin/uses" ''
}

prune_removes_what_no_container_has() {
	type_on n2 'podman volume prune --force'
	gives n2 "cat $VOLUMES/.plugin/removed/uploads@*/volume/note" hello
}

set_up
volumes_and_bind_mounts_work
a_start_waits_for_the_node
a_reload_without_the_node_keeps_the_volumes
a_start_that_is_given_up_leaves_no_use
prune_removes_what_no_container_has
