#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# host_tree.sh - docker/host.yaml works as docs/docker.md, "The tree on the host" says. The host
# and a service keep the tree and their open files while a node is restarted, killed or replaced.
# Nothing is written to the local disk, and no mount is left at the end.
#
# The image has the programs of the build. tests/docker/first_steps.sh uses the real one.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/hosts.sh
. tests/lib/sh/images.sh
. tests/lib/sh/compose.sh
compose_find_2
hosts_begin "$@"

TREES=/mnt/raftfs-nodes
WEB=raftfs-web-1
PAGE=0 WRITTEN=0

compose() { type_on n1 "$COMPOSE $*"; }
web_started() { on n1 "docker inspect --format '{{.State.StartedAt}}' $WEB"; }

web_serves_a_new_page() {
	eventually n1 "docker exec $WEB netstat -ltn | grep ':80 '"
	eventually n1 "touch $TREES/n2/probe" # without a quorum, n2 may answer with old data
	type_on n1 "echo $((++PAGE)) >$TREES/n1/www/index.html"
	gives n1 'curl -s localhost:8080' "$PAGE"
}

# One process on the host and one in the service append what they read from a FIFO.
keep_files_open() {
	local copy='while read -r line; do echo $line; done <>/run/lines'
	type_on n1 "mkfifo /run/lines && docker exec $WEB mkfifo /run/lines"
	host_spawn n1 writer sh -c "echo \$\$ >/run/writer.pid; $copy >>$TREES/n2/www/host"
	type_on n1 "docker exec --detach $WEB sh -c '$copy >>/www/service'"
}
append() {
	local send="echo $((++WRITTEN)) >/run/lines"
	type_on n1 "$send && docker exec $WEB sh -c '$send'"
}
appends_have_arrived() {
	local file
	for file in "$TREES"/n3/www/{host,service}; do
		eventually n1 "grep -x $WRITTEN $file"
		gives n1 "cat $file" "$(seq "$WRITTEN")"
	done
}

# The appends begin between the two commands.
survives() { # COMMAND [COMMAND]
	local started
	started=$(web_started)
	compose "$1"
	append
	[ $# = 1 ] || compose "$2"
	appends_have_arrived
	web_serves_a_new_page
	must test "$(web_started)" = "$started"
}

the_daemon_sees_its_callers() {
	type_on n1 "mkdir $TREES/n2/www/seen && docker exec $WEB rmdir /www/seen"
	gives n1 "$COMPOSE exec -T n2 raftfsctl log" '* mkdir create /www/seen* rmdir delete *'
	eventually n1 "$COMPOSE exec -T n2 raftfsctl health"
}

a_user_can_edit() {
	type_on n1 "install -d -o 1000 $TREES/n1/own"
	type_on n1 "setpriv --reuid 1000 --regid 1000 --clear-groups \
		sh -c 'cd $TREES/n1/own && echo a >file && sed -i s/a/b/ file'"
	gives n1 "cp -a $TREES/n3/. /srv/copy && cat /srv/copy/own/file" b
}

comes_up_after() { # LINE
	type_on n1 "$1"
	compose up --wait
	web_serves_a_new_page
}

nothing_goes_to_the_local_disk() {
	compose down
	gives n1 "echo lost >$TREES/n1/file" '*No such file or directory'
	gives n1 "docker run --rm -v $TREES/n2/www:/www busybox true" '*file exists*'
	gives n1 "grep $TREES /proc/mounts; find $TREES -path '*/raftfs/*'" ''
}

host_boot n1
host_start_docker n1
must install tests/lib/sh/systemctl.sh "$SANDBOX/n1/usr/local/bin/systemctl"
image_of_raftfs "$SANDBOX/raftfs.tar" raftfs:latest flock install
image_of_raftfs "$SANDBOX/newer.tar" raftfs:latest flock install env
image_of_tools "$SANDBOX/busybox.tar" busybox:latest
type_on n1 'docker load --input $SANDBOX/raftfs.tar && docker load --input $SANDBOX/busybox.tar'
HOST_DIRECTORY=$SANDBOX/clone
must mkdir "$HOST_DIRECTORY"
must cp --parents compose.yaml docker/{compose,host}.yaml "$HOST_DIRECTORY"

comes_up_after 'cp docker/host.yaml compose.override.yaml'
the_daemon_sees_its_callers
a_user_can_edit
keep_files_open
survives 'cp compose.yaml n2:/tmp/' # the engine mounts and unmounts the node's volumes for that
survives 'restart n2'
survives 'stop n2' 'start n2'
compose exec -T n2 raftfsctl transfer n2
survives 'kill n2' 'up --wait n2'
survives 'up --wait --no-deps --force-recreate n2'
survives 'kill n1 n3' 'up --wait n1 n3'
type_on n1 'xargs kill </run/writer.pid'

comes_up_after 'docker load --input $SANDBOX/newer.tar'
comes_up_after "$COMPOSE kill"
comes_up_after 'systemctl restart docker'
compose kill n1
nothing_goes_to_the_local_disk

type_on n1 'rm compose.override.yaml'
compose up --wait
gives n1 "$COMPOSE exec -T n3 cat /mnt/raftfs/www/index.html" "$PAGE"
compose down --volumes
gives n1 'docker ps --all --quiet; docker volume ls --quiet' ''
