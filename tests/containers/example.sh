#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# example.sh - docker/raftfs-example works as docs/docker.md and its README say. Applications
# keep their volume while a node's container is stopped, killed or replaced. They never start
# on the local disk, and no mount is left at the end. The test uses each version of
# Compose, replaces a holder, stops a node for longer than its timeout and restarts the engine.
#
# The images have the programs of the build. tests/docker/run.sh builds the real ones.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/hosts.sh
. tests/lib/sh/images.sh
. tests/lib/sh/compose.sh
compose_find
hosts_begin "$@"

CLONE=$TOP
WRITTEN=0
declare -A APP

compose() { type_on n1 "$COMPOSE $*"; }
in_app() { echo "docker exec ${APP[$1]} sh -c '$2'"; } # N LINE: prints the command
id_of() { on n1 "docker ps --all --quiet --filter label=com.docker.compose.service=$1"; }
started() { on n1 "docker inspect --format '{{.State.StartedAt}}' ${APP[*]}"; }

# A process of app1 keeps a file open, and appends to it what it reads from a FIFO.
keep_a_file_open() {
	APP[1]=$(id_of app1) APP[2]=$(id_of app2) STARTED=$(started) WRITTEN=0
	type_on n1 "$(in_app 1 'mkfifo /tmp/lines && : >/data/open')"
	type_on n1 "docker exec --detach ${APP[1]} sh -c \
		'while read -r line; do echo \$line; done <>/tmp/lines >>/data/open'"
}

the_volume_works() {
	eventually n1 "$(in_app 1 'touch /data/probe')"
	WRITTEN=$((WRITTEN + 1))
	type_on n1 "$(in_app 1 "echo $WRITTEN >/tmp/lines")"
	eventually n1 "$(in_app 2 "grep -qx $WRITTEN /data/open")"
	gives n1 "$(in_app 2 'cat /data/open')" "$(seq "$WRITTEN")"
	[ "$(started)" = "$STARTED" ] || fail "an application was restarted"
}

outlives_its_node() {
	local node
	node=$(id_of n1)
	type_on n1 "docker stop $node && docker start $node"
	the_volume_works
	type_on n1 "docker kill $node && docker wait $node && docker start $node"
	the_volume_works
	compose_type_lines "$(commands_of "Replace a node's container" | grep -v 'docker build')"
	must test "$SAID" = v -a "$(id_of n1)" != "$node"
	the_volume_works
}

# A soft mount would fail the write after 5 s.
outlives_a_long_stop() {
	compose stop n1
	type_on n1 "docker exec --detach ${APP[1]} sh -c 'echo waited >/data/late'"
	type_on n1 "$(in_app 2 'echo meanwhile >/data/news')"
	sleep 12 # the length of the fault
	compose up --detach --no-deps n1
	the_volume_works
	gives n1 "$(in_app 1 'cat /data/news')" meanwhile
	eventually n1 "$(in_app 2 'grep -x waited /data/late')"
}

outlives_its_holder() {
	compose up --detach --no-deps --force-recreate holder1
	eventually n1 "$COMPOSE exec -T n1 raftfsctl health"
	compose up --detach --no-deps --force-recreate n1
	the_volume_works
}

another_user_gets_events() {
	type_on n1 "$(in_app 2 'mkdir /data/own && chown 1000 /data/own')"
	type_on n1 "docker exec --detach --user 1000 ${APP[1]} sh -c \
		'touch /data/own/mine && inotifywait --monitor /data/own >/tmp/events 2>&1'"
	eventually n1 "$(in_app 1 'grep established /tmp/events')"
	eventually n1 "$(in_app 2 'date >/data/own/new') && $(in_app 1 'grep new /tmp/events')"
}

# The second time, n1 comes late, so that the engine is sure to refuse app1.
returns_after_a_restart_of_the_engine() {
	type_on n1 'systemctl restart docker'
	eventually n1 "$(in_app 1 'echo back >/data/back') && $(in_app 2 'grep back /data/back')"
	compose stop app2 n1 holder1
	type_on n1 'systemctl restart docker'
	gives n1 "docker inspect --format '{{.State.Error}}' ${APP[1]}" '*file exists*'
	type_on n1 "docker start $(id_of holder1) $(id_of n1)"
	eventually n1 "$(in_app 1 'grep -x v /data/key')"
	gives n1 "docker inspect --format '{{.State.Status}}' ${APP[2]}" exited
}

nothing_is_mounted_or_local() {
	gives n1 'grep raftfs-example /proc/mounts; find /mnt/raftfs-example -path "*/tree/*"' ''
}

does_not_start_without_the_tree() {
	compose down
	nothing_is_mounted_or_local
	gives n1 "$COMPOSE run --rm --no-deps -T app1 echo started" '*/volumes: file exists*'
	nothing_is_mounted_or_local
	compose up --detach
	gives n1 "$COMPOSE exec -T app2 cat /data/key" v
}

walk() {
	export HOST_DIRECTORY=$CLONE
	compose_type 'Only Docker'
	must test "$SAID" = v
	gives n1 'docker ps --format "{{.Names}}" | grep -c app' 2
	gives n1 "$COMPOSE exec -T n1 raftfsctl status" '*encrypted: yes*'
	eventually n1 "$COMPOSE exec -T n1 raftfsctl status | grep 'hard: yes'"
	keep_a_file_open
	outlives_its_node
	outlives_a_long_stop
	outlives_its_holder
	another_user_gets_events
	returns_after_a_restart_of_the_engine
	does_not_start_without_the_tree
	compose_type 'Take the example down'
	nothing_is_mounted_or_local
	gives n1 'docker ps --all --quiet; docker volume ls --quiet --filter name=raftfs' ''
	type_on n1 'rm -r /mnt/raftfs-example'
}

host_boot n1
host_start_docker n1
must install tests/lib/sh/systemctl.sh "$SANDBOX/n1/usr/local/bin/systemctl"
image_of_raftfs "$SANDBOX/raftfs.tar" raftfs-node:latest curl jq
image_of_tools "$SANDBOX/tools.tar" debian:12-slim inotifywait
type_on n1 'docker load --input $SANDBOX/raftfs.tar && docker load --input $SANDBOX/tools.tar &&
	docker tag raftfs-node raftfs-holder'
shopt -s extglob
for COMPOSE in "${COMPOSES[@]}"; do
	walk
done
