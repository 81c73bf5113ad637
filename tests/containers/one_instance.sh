#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# one_instance.sh - with docs/docker.md, "Run one instance of a database", Redis runs on one
# machine at a time, under Compose and under Swarm. It follows its volume when that machine is cut
# off, and a write that was waiting there does not land. 100 MB in it are tagged, spoiled and
# rolled back. The static raftfsctl also runs a command in an image that has no C library, and
# says that it looks up no names. Clients follow the database through a proxy, an init system runs
# as process 1, and RabbitMQ keeps its queue when its machine is cut off.
#
# The image has the Redis of this machine. Like the official one, it has a script as its
# entrypoint, which changes to another user. ONLY="compose swarm" runs some of the parts.
# Its /init stands for s6-overlay: it must be process 1, and lets s6 supervise the command.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/hosts.sh
. tests/lib/sh/images.sh
. tests/lib/sh/compose.sh
. tests/lib/sh/packages.sh
for program in redis-server haproxy s6-svscan rabbitmq-server amqp-get; do
	command -v $program >/dev/null || skip "needs $program"
done
compose_find
[ -e /run/sandbox.groups ] || build_static
hosts_begin "$@"

RECIPE=$(commands_of 'Run one instance of a database')
STATIC=/usr/bin/raftfsctl-static
SUM='local s = "" for i = 1, 1000 do s = redis.sha1hex(s .. redis.call("get", i)) end return s'

make_images() {
	local work=$SANDBOX/images
	must install -D /dev/stdin "$work/docker-entrypoint.sh" <<-'END'
		#!/bin/sh
		cd /data && chown -R 999 . &&
			exec /bin/setpriv --reuid 999 --regid 999 --clear-groups "$@"
	END
	must install /dev/stdin "$work/init" <<-'END'
		#!/bin/sh -e
		[ $$ = 1 ] || { echo 'can only run as pid 1'; exit 100; }
		mkdir -p /run/service/db
		printf '#!/bin/sh\nexec docker-entrypoint.sh %s\n' "$*" >/run/service/db/run
		chmod +x /run/service/db/run
		exec s6-svscan /run/service
	END
	IMAGE_TREES=/usr/bin/s6-supervise image_make "$SANDBOX/redis.tar" redis:7 \
		'"Entrypoint": ["docker-entrypoint.sh"], "Cmd": ["redis-server"]' \
		redis-server redis-cli setpriv "$work"/{docker-entrypoint.sh,init} s6-svscan
	must install -D "$RAFTFS_BUILD/raftfsctl-static" "$work/bare/job"
	must tar --create --directory "$work/bare" --file "$SANDBOX/bare.tar" job
}

set_up() {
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
	for name in n1 n2; do
		# The package has the program in /usr/bin, which is read-only here.
		type_on $name 'install -D -t /opt/bin /usr/local/bin/raftfsctl-static &&
			mount -t overlay -o lowerdir=/opt/bin:/usr/bin overlay /usr/bin'
		host_start_docker $name
		type_on $name "docker load --input $SANDBOX/redis.tar"
	done
	type_lines "$(commands_of 'The volume plugin' | grep systemctl)"
	type_lines "$(sed '/^END$/q' <<<"$RECIPE")"
}

# The only file of the image is the command, which is another copy of the static program.
part_bare() {
	local docker="docker run --rm --network none -v $STATIC:/raftfsctl:ro" version
	docker+=' --entrypoint /raftfsctl'
	version=$("$RAFTFSCTL" --version)
	type_on n1 "docker import $SANDBOX/bare.tar bare"
	gives n1 "$docker -v db:/data bare run /data/.lock -- /job --version" "$version"
	gives n1 "$docker -v local:/data bare run /data/.lock -- /job --version; echo \$?" \
		$'raftfsctl: run /data/.lock: *raftfs*\n1'
}

part_names() {
	host_boot n4
	type_on n4 'mkdir /etc/raftfs && touch /etc/raftfs/raftfs.conf'
	gives n4 'raftfsctl-static init localhost; echo $?' \
		$'*address of localhost: raftfsctl-static looks up no names*\n1'
	gives n4 'raftfsctl-static init 10.0.0.1' '*this machine does not have that address*'
	gives n4 'raftfsctl-static init [fd00::1]' '*this machine does not have that address*'
	type_on n1 'script --quiet --return --command "raftfsctl invite n4 --learner" /dev/null'
	[[ $SAID =~ raftfsctl\ join\ ([^[:space:]]+) ]] || fail "no invitation: $SAID"
	type_on n4 "raftfsctl-static join ${BASH_REMATCH[1]}"
	type_on n4 'mkdir /mnt/raftfs/named'
	gives n4 'raftfsctl-static log /named' '* n4 0 mkdir create /named*'
}

CLIENT='redis-cli --no-auth-warning -a CHANGE-ME'
redis() { echo "docker exec \$(docker ps --quiet --filter ancestor=redis:7) $CLIENT $*"; }
answers_at() { eventually n3 "$CLIENT -h $1 -p $2 ping | grep -x PONG"; } # HOST PORT
logs() { eventually "$1" "docker logs \$(docker ps --quiet) 2>&1 | grep '$2'"; } # NAME TEXT
serves() { eventually "$1" "$(redis ping) | grep -x PONG"; } # NAME
stands_by() { # NAME
	eventually n3 "raftfsctl locks | grep /volumes/db/.lock | grep -w $1 | grep wait"
	gives "$1" 'pgrep --count redis-server' 0
}
waits_in_the_mount() { # NAME
	eventually "$1" 'grep -q request_wait_answer /proc/$(pgrep redis-server)/task/*/wchan'
}

# Without the recipe, the waiting write is appended to the log of the new instance, which
# therefore has the old value after its next start.
moves_away_from_n2() { # FUNCTION: it restarts the database on n1
	serves n2
	gives n2 "$(redis set before "$part")" OK
	type_on n3 'raftfsctl transfer n3'
	host_cut n2
	host_spawn n2 client bash -c "$(redis set key stale)"
	waits_in_the_mount n2
	DEADLINE=$((23 + DEADLINE)) serves n1
	gives n1 "$(redis get before)" "$part"
	gives n1 "$(redis set key "$part")" OK
	host_heal n2
	eventually n2 'touch /mnt/raftfs/probe && ! pgrep redis-server'
	! grep -x OK "$SANDBOX/n2.client.log" || fail "the old instance has confirmed a write"
	"$@"
	serves n1
	gives n1 "$(redis get key)" "$part"
}

compose_on() { type_on "$1" "$COMPOSE --file /srv/db.yaml ${*:2}"; } # NAME ARGUMENT...
restart_under_compose() {
	stands_by n2
	compose_on n2 stop
	gives n2 'docker ps --all --filter ancestor=redis:7 --format {{.Status}}' 'Exited (143)*'
	compose_on n1 restart
}
part_compose() {
	compose_type_lines "$(grep -E '# (scp|docker compose) ' <<<"$RECIPE" | head -n 2)"
	serves n1
	compose_type_lines "$(grep '^n2# docker compose ' <<<"$RECIPE")"
	stands_by n2
	gives n3 "$CLIENT -h 10.0.0.2 ping" '*Connection refused*'
	logs n2 'somebody else has the lock; waiting'
	type_section 'Let clients find the instance'
	answers_at 127.0.0.1 16379
	compose_on n1 stop
	gives n1 'docker ps --all --filter ancestor=redis:7 --format {{.Status}}' 'Exited (0)*'
	serves n2
	logs n2 'got the lock'
	answers_at 127.0.0.1 16379
	compose_on n1 start
	stands_by n1
	moves_away_from_n2 restart_under_compose
	answers_at 127.0.0.1 16379
	compose_on n1 down --volumes
	compose_on n2 down --volumes
	type_on n3 'test -d /mnt/raftfs/volumes/db/appendonlydir'
}

# A tag counts against the size of its volume, and so do the files that a restore replaces.
part_rollback() {
	local digest fill='for i = 1, 1000 do local t = {} for j = 1, 2500 do
		t[j] = redis.sha1hex(i .. "." .. j) end redis.call("set", i, table.concat(t)) end'
	type_on n3 'raftfsctl limits /volumes/db --bytes 1G'
	compose_type_lines "$(grep -E '# (scp|docker compose) ' <<<"$RECIPE" | head -n 2)"
	serves n1
	type_on n1 "$(redis eval "'$fill'" 0)"
	type_on n3 '[ $(du -sb /mnt/raftfs/volumes/db | cut -f 1) -ge 50000000 ]'
	type_on n1 "$(redis eval "'$SUM'" 0)"
	digest=$SAID
	type_on n3 'raftfsctl tag /volumes/db before-upgrade'
	gives n1 "$(redis flushall)" OK
	gives n3 'raftfsctl restore /volumes/db@before-upgrade </dev/null; echo $?' $'*in use*\n1'
	compose_on n1 stop
	type_on n3 'raftfsctl restore /volumes/db@before-upgrade </dev/null'
	compose_on n1 start
	serves n1
	gives n1 "$(redis eval "'$SUM'" 0)" "$digest"
	compose_on n1 down --volumes
	type_on n3 'raftfsctl tag remove before-upgrade'
	type_on n3 'rm -r /mnt/raftfs/volumes/db/*' # or the next Redis would fork, to rewrite it
}

# The image has its /init in /bin.
part_init() {
	local name up='--file /srv/pid-1.yaml up --detach'
	compose_type_lines "$(commands_of 'Images that must be process 1' | sed 's|/init|/bin&|')"
	serves n1
	type_lines $'n1# scp -p /srv/db.yaml n2:/srv/\nn1# scp -p /srv/pid-1.yaml n2:/srv/'
	compose_on n2 "$up"
	stands_by n2
	compose_on n1 stop
	gives n1 'docker ps --all --filter ancestor=redis:7 --format {{.Status}}' 'Exited (0)*'
	serves n2
	compose_on n1 start
	stands_by n1
	moves_away_from_n2 stands_by n2
	for name in n2 n1; do compose_on $name down; done
}

make_rabbitmq_image() {
	local script=$SANDBOX/images/rabbitmq/docker-entrypoint.sh
	must install -D /dev/stdin "$script" <<-'END'
		#!/bin/sh -e
		mkdir -p /etc/rabbitmq
		echo 'loopback_users = none' >/etc/rabbitmq/rabbitmq.conf
		chown -R 999 /var/lib/rabbitmq
		export HOME=/var/lib/rabbitmq RABBITMQ_LOGS=- RABBITMQ_LOG_BASE=/tmp LANG=C.UTF-8
		exec /bin/setpriv --reuid 999 --regid 999 --clear-groups "$@"
	END
	# Erlang needs the library of openssl.
	IMAGE_TREES='/usr/lib/erlang /usr/lib/rabbitmq' image_make "$SANDBOX/rabbitmq.tar" \
		rabbitmq:3 '"Cmd": []' erl /usr/lib/erlang/erts-*/bin/{beam.smp,epmd} openssl \
		setpriv "$script"
}
part_rabbitmq() {
	local name declare=amqp-declare-queue queue='--queue jobs --server'
	make_rabbitmq_image
	type_on n1 'docker volume create -d raftfs -o size=100M broker'
	type_on n1 "sed -e 's/redis:7/rabbitmq:3/; s/6379/5672/g; s|/data|/var/lib/rabbitmq|' \
		-e 's|command: .*|command: [/usr/lib/rabbitmq/bin/rabbitmq-server]|' \
		-e 's/- db:/- broker:/; s/db: {/broker: {/' /srv/db.yaml >/srv/broker.yaml"
	type_lines 'n1# scp -p /srv/broker.yaml n2:/srv/'
	for name in n2 n1; do
		type_on $name "docker load --input $SANDBOX/rabbitmq.tar"
		type_on $name "$COMPOSE --file /srv/broker.yaml up --detach"
		DEADLINE=$((3 * DEADLINE)) eventually n3 "$declare --durable $queue 10.0.0.2"
	done
	logs n1 'waiting for it'
	type_on n3 'amqp-publish --persistent --routing-key jobs --body first-job --server 10.0.0.2'
	eventually n3 'grep -r first-job /mnt/raftfs/volumes/broker' # that client awaits no confirm
	type_on n3 'raftfsctl transfer n3'
	host_cut n2
	DEADLINE=$((23 + 3 * DEADLINE)) eventually n3 "$declare -q probe --server 10.0.0.1"
	gives n3 "amqp-get $queue 10.0.0.1" first-job
	host_heal n2
	eventually n2 'touch /mnt/raftfs/probe && ! pgrep beam.smp'
	for name in n2 n1; do type_on $name "$COMPOSE --file /srv/broker.yaml down"; done
}

restart_under_swarm() {
	type_on n1 'docker node update --availability drain n2'
	type_on n1 'docker stop $(docker ps --quiet --filter ancestor=redis:7)'
}
part_swarm() {
	type_on n1 'docker swarm init --advertise-addr 10.0.0.1 >/dev/null'
	type_on n1 'docker swarm join-token --quiet worker'
	type_on n2 "docker swarm join --token $SAID 10.0.0.1:2377"
	type_on n1 'docker node update --availability drain n1'
	type_lines "$(grep '| docker stack ' <<<"$RECIPE")"
	serves n2
	answers_at 10.0.0.2 6379
	type_on n1 'docker node update --availability active n1'
	moves_away_from_n2 restart_under_swarm
	answers_at 10.0.0.1 6379
}

make_images
set_up
for part in ${ONLY:-bare names compose init rollback rabbitmq swarm}; do
	note "$part"
	"part_$part"
done
