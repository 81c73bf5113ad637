#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# plugin.sh - containers with a volume of the plugin return after a stop of their node and
# after a power cut. What docs/docker.md says about sizes, filling, moving and removing
# volumes and about Compose works on two engines as it is written, and so does turning the
# plugin off as in its manual, and rolling a volume back as in docs/recipes.md.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/hosts.sh
. tests/lib/sh/images.sh
. tests/lib/sh/compose.sh
. tests/lib/sh/recipes.sh
compose_find
hosts_begin "$@"

IMAGE=debian:12-slim
VOLUMES=/mnt/raftfs/volumes

found_the_cluster() {
	local name
	host_boot n1 n2 n3
	for name in n1 n2 n3; do
		must install tests/lib/sh/systemctl.sh "$SANDBOX/$name/usr/local/bin/systemctl"
		type_on $name "mkdir /etc/raftfs /mnt/raftfs && printf '%s\n' \
			'mountpoint = /mnt/raftfs' 'keep-mount = yes' 'hard = yes' \
			>/etc/raftfs/raftfs.conf"
	done
	type_founding_by_hand
	for name in n1 n2 n3; do eventually $name 'raftfsctl health'; done
}

start_the_engines() {
	local name
	image_of_tools "$SANDBOX/tools.tar" $IMAGE
	for name in n1 n2; do
		host_start_docker $name
		type_on $name "docker load --input $SANDBOX/tools.tar"
	done
	type_section 'The volume plugin'
	gives n2 'docker volume inspect --format "{{.CreatedAt}}" uploads' '2*'
}

a_container_meets_the_size() {
	local in_small="docker run --rm --network none -v small:/data $IMAGE"
	gives n2 'docker volume inspect --format "{{json .Status}}" uploads' \
		'*"InodesUsed":1,"Size":104857600,*'
	gives n2 'docker volume create -d raftfs -o size=big small' '*size=big is not a size*'
	type_on n2 'docker volume create -d raftfs -o size=1M small'
	gives n1 "$in_small dd if=/dev/zero of=/data/log bs=64k count=32" '*No space left*'
	type_on n3 'raftfsctl limits /volumes/small --bytes 3M'
	type_on n1 "$in_small dd if=/dev/zero of=/data/log bs=64k count=32"
}

volumes_are_filled_and_moved() {
	type_section 'Fill a volume from an image'
	gives n3 "cat $VOLUMES/settings/passwd" 'root:*'
	type_on n1 "docker run --rm --network none -v wiki:/data $IMAGE sh -c \
		'cd /data && echo page >.a && ln -s .a b && chown -R 7:8 . && chmod 710 .'"
	type_section 'Move a local volume'
	gives n3 "cd $VOLUMES/shared-wiki && stat -c '%u %g %a' . .a | xargs; cat b" \
		$'7 8 710 7 8 644\npage'
}

compose_works_on_both_engines() {
	local name
	compose_type 'Use a volume with Compose'
	eventually n3 "[ \$(wc -l <$VOLUMES/uploads/hosts) = 2 ]"
	for name in n1 n2; do
		type_on $name "$COMPOSE --file /srv/app.yaml down --volumes --timeout 1"
	done
	gives n3 "cat $VOLUMES/uploads/note" hello
}

app_has_started() { eventually n1 "[ \$(wc -l <$VOLUMES/app/starts) = $1 ]"; } # TIMES
plugin_has_logged() { grep -q "$1" "$SANDBOX/n1.raftfs-volumes.log"; }         # TEXT

a_restart_waits_for_the_node() {
	type_on n1 "docker run --detach --name app --restart unless-stopped \
		--mount src=app,dst=/data,volume-driver=raftfs $IMAGE \
		sh -c 'echo >>/data/starts; exec sleep 86400'"
	app_has_started 1
	type_on n1 'systemctl stop raftfs'
	type_on n1 'kill -KILL $(docker inspect --format "{{.State.Pid}}" app)'
	must wait_for plugin_has_logged 'waits for the node'
	type_on n1 "docker volume ls && docker run --rm --network none -v /anonymous $IMAGE true"
	type_on n1 'systemctl start raftfs'
	app_has_started 2
}

# The hosts share the kernel's boot ID, so the test drops the records of the last boot.
boot() { # NAME
	host_boot "$1"
	type_on "$1" 'rm -f /var/lib/raftfs.volumes/uses/*; systemctl start raftfs'
	if [ "$1" != n3 ]; then
		type_on "$1" 'systemctl start raftfs-volumes'
		host_start_docker "$1"
	fi
}
the_first_machine_starts_its_containers_after_a_power_cut() {
	local name
	for name in n1 n2 n3; do host_crash $name; done
	boot n1
	eventually n1 'docker exec app cat /data/starts'
	must plugin_has_logged 'without a quorum'
	boot n2
	boot n3
	eventually n1 "ls $VOLUMES/.plugin/uses/app@n1@* && touch $VOLUMES/app/probe"
	eventually n2 "[ \$(ls $VOLUMES/.plugin/uses | wc -l) = 1 ]"
	gives n2 'docker volume rm app' '*in use on n1*'
	! plugin_has_logged 'does not keep' || fail "the plugin warns although the mount is kept"
}

a_removed_volume_comes_back() {
	local rights="stat -c '%u %g %a' $VOLUMES/uploads $VOLUMES/uploads/note | xargs"
	type_section 'Remove a volume'
	gives n2 "docker run --rm -v uploads:/data $IMAGE cat /data/note" hello
	gives n3 "$rights" '1000 1000 750 1000 0 644'
	gives n2 'docker volume inspect --format "{{json .Status}}" uploads' '*"Size":104857600*'
	gives n3 "find $VOLUMES -name passwd" ''
}

a_volume_is_rolled_back() {
	local DOCUMENTS=(docs/recipes.md)
	type_on n1 'mount -t tmpfs backups /var/backups'
	recipe_rollback
	gives n2 "docker run --rm --user 1000 -v uploads:/data $IMAGE cat /data/photo" good
}

# Docker sends no Unmount then.
a_volume_that_is_removed_under_a_container_leaves_no_use() {
	type_on n1 'systemctl stop raftfs-volumes'
	eventually n2 'docker volume rm app'
	type_on n1 'systemctl start raftfs-volumes && docker rm --force app'
	type_on n2 'docker volume create -d raftfs app'
	eventually n1 'docker volume inspect app && docker volume rm app'
}

the_plugin_is_turned_off_and_the_data_stays() {
	type_lines "$(sed -n '/^.Ss Turning/,/^.Sh/ { /^.Bd/,/^.Ed/ s/^[^.]/n2# &/p }' \
		man/raftfs-volumes.8)"
	gives n2 'docker volume ls --quiet' ''
	type_on n2 'systemctl restart docker && docker volume ls'
	! grep 'Unable to locate plugin' "$SANDBOX/n2.docker.log" || fail "n2 waits for the plugin"
	type_on n2 'systemctl stop raftfs && ! grep fuse.raftfs /proc/mounts'
	gives n1 "docker run --rm -v uploads:/data $IMAGE cat /data/note" hello
}

found_the_cluster
start_the_engines
a_container_meets_the_size
volumes_are_filled_and_moved
compose_works_on_both_engines
a_restart_waits_for_the_node
the_first_machine_starts_its_containers_after_a_power_cut
a_removed_volume_comes_back
a_volume_is_rolled_back
a_volume_that_is_removed_under_a_container_leaves_no_use
the_plugin_is_turned_off_and_the_data_stays
