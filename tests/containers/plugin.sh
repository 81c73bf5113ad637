#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# limit: 400
# plugin.sh - containers with a volume of the plugin return after a stop of their node and
# after a power cut. What docs/docker.md says about Compose, removed volumes and turning
# the plugin off works on two engines as it is written.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/hosts.sh
. tests/lib/sh/images.sh
. tests/lib/sh/compose.sh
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
	type_lines "$(commands_of 'Run a cluster' | grep -v 'apt install')"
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
	must wait_for 60 plugin_has_logged 'waits for the node'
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

# The history has only what has outlasted its minute.
a_removed_volume_comes_back() {
	local before rights="stat -c '%u %g %a' $VOLUMES/uploads $VOLUMES/uploads/note | xargs"
	type_on n1 'raftfsctl snapshot save /srv/backup'
	wait_for 70 has_another_minute || fail "the minute never ends"
	type_on n2 'docker volume rm uploads'
	eventually n1 "[ -z \"\$(ls -A $VOLUMES/.plugin/trash)\" ]"
	type_on n1 'raftfsctl history /volumes/uploads'
	before=$(awk '/deleted/ { print last } { last = $1 }' <<<"$SAID")
	type_lines "$(commands_of 'Remove a volume' | sed "s/VERSION/$before/")"
	gives n2 "docker run --rm -v uploads:/data $IMAGE cat /data/note" hello
	gives n3 "$rights" '1000 1000 750 1000 0 644'
	type_on n2 'docker volume rm uploads'
	type_on n1 "raftfsctl snapshot extract /srv/backup /volumes/uploads $VOLUMES/uploads"
	gives n2 "docker run --rm -v uploads:/data $IMAGE cat /data/note" hello
	gives n3 "$rights" '1000 1000 750 1000 0 644'
}
minute() { echo $((EPOCHSECONDS / 60)); }
has_another_minute() { [ "$(minute)" != "$WRITTEN" ]; }

the_plugin_is_turned_off_and_the_data_stays() {
	type_section 'Turn the plugin off'
	gives n2 'docker volume ls --quiet' ''
	type_on n2 'systemctl restart docker && docker volume ls'
	! grep 'Unable to locate plugin' "$SANDBOX/n2.docker.log" || fail "n2 waits for the plugin"
	type_on n2 'systemctl stop raftfs && ! grep fuse.raftfs /proc/mounts'
	gives n1 "docker run --rm -v uploads:/data $IMAGE cat /data/note" hello
}

found_the_cluster
start_the_engines
compose_works_on_both_engines
WRITTEN=$(minute)
a_restart_waits_for_the_node
the_first_machine_starts_its_containers_after_a_power_cut
a_removed_volume_comes_back
the_plugin_is_turned_off_and_the_data_stays
