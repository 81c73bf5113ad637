#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# alone
# swarm.sh - a service on two engines writes to one volume, while the three nodes are
# stopped, started, killed and upgraded. No container is restarted, nothing acknowledged is
# lost or doubled, nothing lands on a local disk, and calls work again within 2 s of a
# node's return. A volume is removed only when no node uses it. When its machine dies, a
# service moves to an engine that was restarted. The sections of docs/docker.md on the
# plugin and on Swarm work as they are written.
#
# ROUNDS= sets the number of faults.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/hosts.sh
. tests/lib/sh/images.sh
. tests/lib/sh/typing.sh
# shellcheck disable=SC2034 # for typing.sh
DOCUMENTS=(docs/docker.md)
hosts_begin "$@"

ENGINES=(n1 n2)
FAULTS=(restart kill_daemon upgrade stop_for_long kill_node)
IMAGE=debian:12-slim
VOLUME=/mnt/raftfs/volumes/load
RECOVERY_MS=$((2000 * SLOW))
WORST_MS=0

# --- Setting up ---------------------------------------------------------------------

found_the_cluster() {
	local name
	host_boot n1 n2 n3
	for name in n1 n2 n3; do
		must install tests/lib/sh/systemctl.sh "$SANDBOX/$name/usr/local/bin/systemctl"
		type_on $name "mkdir /etc/raftfs /mnt/raftfs /srv/acks &&
			echo 'mountpoint = /mnt/raftfs' >/etc/raftfs/raftfs.conf"
		type_on $name "echo 'keep-mount = yes' >>/etc/raftfs/raftfs.conf"
	done
	type_founding_by_hand
	for name in n1 n2 n3; do eventually $name 'raftfsctl health'; done
}

start_the_engines() {
	local name
	image_of_tools "$SANDBOX/tools.tar" $IMAGE bash sqlite3 \
		tests/containers/swarm/writer.sh "$RAFTFS_BUILD/raftfs-volumes"
	for name in "${ENGINES[@]}"; do
		host_start_docker "$name"
		type_on "$name" "docker load --input $SANDBOX/tools.tar"
	done
	type_lines "$(commands_of 'The volume plugin' | grep systemctl)"
}

form_the_swarm() {
	type_on n1 'docker swarm init --advertise-addr 10.0.0.1 >/dev/null'
	type_on n1 'docker swarm join-token --quiet worker'
	type_on n2 "docker swarm join --token $SAID 10.0.0.1:2377"
}

# --- The guide ----------------------------------------------------------------------

the_plugin_works_as_described() {
	type_lines "$(commands_of 'The volume plugin' | grep -v systemctl)"
	must test "$SAID" = hello
	gives n3 'stat -c "%u %g %a" /mnt/raftfs/volumes/uploads' '1000 1000 750'
	gives n2 'docker volume inspect --format "{{.Scope}}" uploads' global
	gives n2 'docker volume create -d raftfs -o type=nfs big' "*no option 'type'*"
	type_on n2 'docker volume prune --force && docker volume inspect uploads >/dev/null'
}

a_copy_does_not_end_a_use() {
	type_on n1 "docker run --detach --name user -v uploads:/data $IMAGE"
	type_on n1 'docker cp user:/data/note /srv/note'
	gives n2 'docker volume rm uploads' '*in use on n1*'
	type_on n1 'docker rm --force user'
	type_on n2 'docker volume rm uploads'
}

the_plugin_runs_in_a_container() {
	type_on n1 "docker run --detach --name plugin --uts host -v /mnt:/mnt:rslave \
		-v /run/docker/plugins:/plugins -v /srv/state:/state $IMAGE raftfs-volumes \
		--socket /plugins/boxed.sock --state /state --directory boxes /mnt/raftfs"
	eventually n1 'docker volume create -d boxed -o uid=7 boxed'
	type_on n1 "docker run --detach --name user --user 7 -v boxed:/data $IMAGE"
	type_on n1 'docker exec user touch /data/file && docker restart plugin'
	eventually n3 'ls /mnt/raftfs/boxes/.plugin/uses/boxed@n1@* /mnt/raftfs/boxes/boxed/file'
	type_on n1 'docker rm --force user && docker volume rm boxed'
}

# The stack begins on n2. This comes first, because an engine that knows a volume loads its
# plugin anyway.
a_service_moves_to_a_restarted_engine() {
	local hosts=/mnt/raftfs/volumes/site/hosts
	type_on n1 'docker node update --availability drain n1'
	type_section 'Docker Swarm'
	eventually n3 "grep -x n2 $hosts"
	gives n3 'stat -c "%u %a" /mnt/raftfs/volumes/site' '1000 750'
	type_on n1 'systemctl restart docker'
	type_on n2 'systemctl restart docker'
	eventually n1 'docker node update --availability drain n1'
	eventually n2 'docker exec $(docker ps --quiet --filter name=site) sh -c \
		"echo last >>/data/hosts"'
	type_on n1 'docker node update --availability active n1'
	host_crash n2
	eventually n3 "grep -x n1 $hosts"
	gives n1 'docker exec $(docker ps --quiet --filter name=site) cat /data/hosts' \
		$'n2\n*last\nn1'
	type_on n1 'docker stack rm site'
	eventually n3 'ls /mnt/raftfs/volumes/.plugin/uses | wc -l | grep -x 0'
}

# The hosts share the kernel's boot ID, so the test drops the records of the last boot.
the_dead_machine_returns() {
	host_boot n2
	type_on n2 'rm /var/lib/raftfs.volumes/uses/*; systemctl start raftfs'
	type_on n2 'systemctl start raftfs-volumes'
	host_start_docker n2
	eventually n1 'docker node ls | grep "n2 *Ready"'
}

the_same_file_works_with_compose() {
	local compose='docker compose'
	succeeds n1 "$compose version" || compose=docker-compose
	type_on n1 'sed -i "s/name: site/name: composed/" site.yaml'
	type_on n1 "$compose --project-name composed --file site.yaml up --detach"
	eventually n3 'test -s /mnt/raftfs/volumes/composed/hosts'
	gives n3 'stat -c "%u %a" /mnt/raftfs/volumes/composed' '1000 750'
	type_on n1 "$compose --project-name composed --file site.yaml down --volumes --timeout 1"
	gives n3 'ls /mnt/raftfs/volumes' site
}

# --- Faults: each returns when the node is back, and sets BEGAN to when it was started ---

start_node() { # NAME
	BEGAN=$(milliseconds)
	type_on "$1" 'systemctl start raftfs'
}
daemon_of() { on "$1" 'pgrep --oldest --parent "$(</run/raftfs.pid)" --exact raftfs'; }

restart() { # NAME
	type_on "$1" 'systemctl stop raftfs'
	start_node "$1"
}
kill_daemon() { # NAME: its guard starts the next one
	local pid
	pid=$(daemon_of "$1") || fail "$1 has no daemon"
	BEGAN=$(milliseconds)
	type_on "$1" "kill -KILL $pid"
	eventually "$1" "[ ! -e /proc/$pid ] && raftfsctl status"
}
upgrade() { # NAME
	type_on "$1" 'cd /usr/local/bin && cp raftfs new && mv new raftfs'
	BEGAN=$(milliseconds)
	type_on "$1" 'systemctl reload raftfs'
	type_on "$1" "[ /proc/$(daemon_of "$1")/exe -ef /usr/local/bin/raftfs ]"
}
stop_for_long() { # NAME: until its calls fail
	type_on "$1" 'systemctl stop raftfs'
	eventually "$1" "! touch $VOLUME/probe"
	if [ "$1" != n3 ]; then
		type_on "$1" 'systemctl restart raftfs-volumes'
		gives "$1" 'docker volume create -d raftfs new' '*node does not run*'
		type_on "$1" "docker run --rm --network none -v /anonymous $IMAGE true"
	fi
	start_node "$1"
}
kill_node() { # NAME: the guard too, so that only the holder is left
	local pid
	pid=$(daemon_of "$1") || fail "$1 has no daemon"
	type_on "$1" "kill -KILL \$(</run/raftfs.pid) $pid; flock /var/lib/raftfs/lock true"
	eventually "$1" "! touch $VOLUME/probe"
	start_node "$1"
}

# --- The service under faults -------------------------------------------------------

acks() { echo "$SANDBOX/$1/srv/acks/$2"; } # NAME FILE
first_ack_after() { # FILE MILLISECONDS: prints its time
	[ -e "$1" ] && awk -v after="$2" '$2 > after { print $2; found = 1; exit }
		END { exit !found }' "$1"
}
# Sets LAST to the time by which all four writers have succeeded again.
all_write_after() { # MILLISECONDS
	local name kind time
	LAST=0
	for name in "${ENGINES[@]}"; do
		for kind in lines rows; do
			time=$(wait_for first_ack_after "$(acks "$name" $kind)" "$1") ||
				fail "the service on $name writes no $kind"
			LAST=$((time > LAST ? time : LAST))
		done
	done
}
both_uses_are_registered() {
	eventually n3 '[ "$(ls /mnt/raftfs/volumes/.plugin/uses | cut -d@ -f1,2 | xargs)" = \
		"load@n1 load@n2" ]'
}
containers() {
	local name
	for name in "${ENGINES[@]}"; do
		on "$name" 'docker ps --all --quiet --filter name=load | xargs docker inspect \
			--format "{{.Id}} {{.State.Status}} {{.State.StartedAt}}"'
	done
}

start_the_service() {
	type_on n1 "docker service create --detach --no-resolve-image --name load --mode global \
		--network host --stop-grace-period 1s --env 'HOST={{.Node.Hostname}}' \
		--mount type=volume,volume-driver=raftfs,src=load,dst=/data \
		--mount type=bind,src=/srv/acks,dst=/acks $IMAGE sh -c 'bash /bin/writer.sh \$HOST'"
	all_write_after 0
	CONTAINERS=$(containers)
}

suffer() { # FAULT NAME
	local back
	"$1" "$2" >>"$SANDBOX/faults.log"
	back=$(milliseconds)
	all_write_after "$back"
	note "$1 $2: all write again $((LAST - back)) ms after its return," \
		"$((LAST - BEGAN)) ms after its start"
	WORST_MS=$((LAST - back > WORST_MS ? LAST - back : WORST_MS))
	both_uses_are_registered
	eventually "$2" 'raftfsctl status | grep -x "quorum: yes"'
}

# --- Judging ------------------------------------------------------------------------

# What has failed may be there or not, but never twice or out of order.
has_each_once() { # KIND COMMAND: that prints lines "HOST NUMBER"
	local name found=$SANDBOX/$1.found
	host_run n3 bash -c "$2" >"$found" || fail "$2"
	! grep -avxE 'n[12] [0-9]+' "$found" || fail "the $1 above are torn"
	for name in "${ENGINES[@]}"; do
		sed -n "s/^$name //p" "$found" >"$found.$name"
		sort --check --unique --numeric-sort "$found.$name" ||
			fail "$1 of $name are doubled or out of order"
		! cut -d ' ' -f 1 "$(acks "$name" "$1")" | grep -vxFf "$found.$name" ||
			fail "the $1 above of $name are lost"
		note "$name: $(wc -l <"$(acks "$name" "$1")") acknowledged $1 of" \
			"$(tail -n 1 "$found.$name") tried"
	done
}

nothing_is_lost() {
	local name
	for name in "${ENGINES[@]}"; do
		touch "$(acks "$name" end)"
		must wait_for test -e "$(acks "$name" ended)"
		must test "$(<"$(acks "$name" starts)")" = started
	done
	[ "$(containers)" = "$CONTAINERS" ] || fail "the containers have changed: $(containers)"
	has_each_once lines "cat $VOLUME/lines"
	has_each_once rows "sqlite3 -separator ' ' $VOLUME/app.db 'SELECT * FROM t ORDER BY rowid'"
	gives n3 "sqlite3 $VOLUME/app.db 'PRAGMA integrity_check'" ok
}

nothing_is_on_a_local_disk() {
	local name
	for name in n1 n2 n3; do
		[ -z "$(ls -A "$SANDBOX/$name/mnt/raftfs")" ] ||
			fail "$name has files below its mount point"
	done
	for name in "${ENGINES[@]}"; do
		gives "$name" 'docker volume ls --quiet --filter driver=local' ''
	done
}

# An engine refuses by itself as long as one of its own containers has the volume.
removal_waits_for_the_other_node() {
	type_on n1 'docker node update --availability drain n1'
	eventually n1 'docker container prune --force && ! docker ps --all | grep load'
	gives n1 'docker volume rm load' '*in use on n2*'
	gives n3 "test -s $VOLUME/lines && echo kept" kept
	host_crash n2
	eventually n1 'docker volume rm load'
	gives n3 'ls /mnt/raftfs/volumes' site
	type_on n3 'test -s /mnt/raftfs/volumes/.plugin/removed/load@*/volume/lines'
}

found_the_cluster
start_the_engines
form_the_swarm
a_service_moves_to_a_restarted_engine
the_dead_machine_returns
the_plugin_works_as_described
a_copy_does_not_end_a_use
the_plugin_runs_in_a_container
the_same_file_works_with_compose
start_the_service
# 5 faults and 3 nodes: each pair occurs within 15 rounds.
for ((round = 0; round < ${ROUNDS:-20}; round++)); do
	suffer "${FAULTS[round % 5]}" "n$((round % 3 + 1))"
done
nothing_is_lost
nothing_is_on_a_local_disk
removal_waits_for_the_other_node
note "calls worked again within $WORST_MS ms of a node's return"
[ "$WORST_MS" -le "$RECOVERY_MS" ] || fail "that is more than $RECOVERY_MS ms"
