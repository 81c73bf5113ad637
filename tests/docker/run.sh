#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# run.sh - the image and the compose file work for a user: three containers
# have one tree. The leader's container is killed while clients write, and
# returns. Meanwhile, cat prints only values that an echo has written.
# All containers are stopped and started. No acknowledged change is
# lost. In the long half, one container is cut off from the network, and one
# that lost its volume is replaced, and docker/raftfs-example builds and runs
# the real image. That half runs alone, because it asserts how soon a node without
# a quorum answers reads and refuses changes (docs/guarantees.md).
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/docker/engine.sh
. tests/lib/sh/compose.sh

PROJECT=raftfstest
NODES='n1 n2 n3'
FAILED=0
TIMEOUT_MS=5000 # --timeout
WRITERS=()
NETWORK=${PROJECT}_raftfs

compose() {
	# shellcheck disable=SC2086 # it may be two words
	at_length $COMPOSE --project-name "$PROJECT" --file docker/compose.yaml "$@"
}

finish() {
	[ "$FAILED" = 0 ] || compose logs --tail 15
	engine_end
	exit "$FAILED"
}

# --- Looking in --------------------------------------------------------------------

check() { # NAME COMMAND...
	local name=$1
	shift
	if "$@"; then
		echo "ok - $name"
	else
		echo "FAIL - $name"
		FAILED=1
	fi
}

container() { echo "${CONTAINER[$1]}"; }
in_node() { # NODE SHELL-TEXT: runs it with bash, because dash does not print the errno
	in_time docker exec "$(container "$1")" bash -c "$2"
}
# Runs a command and prints its output, then a line "EXIT-CODE MILLISECONDS".
# The time is taken in the container, without that of docker.
timed() { # NODE SHELL-TEXT
	in_node "$1" "exec 2>&1 # of two streams the order is lost
		began=\${EPOCHREALTIME/[.,]/}
		($2)
		echo \$? \$(((\${EPOCHREALTIME/[.,]/} - began) / 1000))"
}
others() { # NODE
	local node
	for node in $NODES; do
		[ "$node" = "$1" ] || printf '%s ' "$node"
	done
}
gives() { # NODE SHELL-TEXT EXPECTED
	local output
	output=$(in_node "$1" "$2" 2>&1)
	[ "$output" = "$3" ] || {
		echo "  $1: $2: '$output', not '$3'"
		false
	}
}
reads() { gives "$1" "cat /mnt/raftfs/$2" "$3"; } # NODE FILE TEXT
all_read() { # FILE TEXT: all nodes have it at once
	local node
	for node in $NODES; do
		reads "$node" "$1" "$2" || return 1
	done
}
is_healthy() {
	[ "$(docker inspect --format '{{.State.Health.Status}}' \
		"$(container "$1")" 2>/dev/null)" = healthy ]
}
container_has_quorum() { in_node "$1" 'raftfsctl status' 2>/dev/null | grep -q '^quorum: yes$'; }
container_has_no_quorum() {
	in_node "$1" 'raftfsctl status' 2>/dev/null | grep -q '^quorum: no (..*)'
}
leader() {
	in_node "$1" 'cat /mnt/raftfs/.raftfs/leader' 2>/dev/null
}
knows_leader() { # NODE OLD
	local now
	now=$(leader "$1")
	[ -n "$now" ] && [ "$now" != "$2" ]
}
leader_is_found() { # sets LOST to the leader, which is lost next
	LOST=$(leader n1)
	[ -n "$LOST" ]
}

returns_within() { # MS NODE SHELL-TEXT: it succeeds in that time
	local rc took
	read -r rc took <<<"$(timed "$2" "{ $3; } >/dev/null 2>&1")"
	echo "  $2: $3: exit code ${rc:-unknown} after ${took:-too many} ms"
	[ "$rc" = 0 ] && [ "$took" -le "$1" ]
}

# A change without a quorum fails with the documented errno within the timeout
# (5 s).
is_refused() { # NODE
	local rc took output
	output=$(timed "$1" 'echo lost >/mnt/raftfs/cut')
	echo "  $1: '$output'"
	read -r rc took <<<"${output##*$'\n'}"
	[ "$rc" = 1 ] && [ "$took" -le 8000 ] || return 1
	case $output in
	*'Read-only file system'* | *'Connection timed out'*) ;;
	*) return 1 ;;
	esac
}

tree_of() {
	in_node "$1" 'set -o pipefail; cd /mnt/raftfs && find . -printf "%P %i %m %n %s %T@ %l\n" |
		sort && find . -type f | sort | xargs sha256sum'
}
trees_are_equal() {
	local first other node
	first=$(tree_of n1) && [ -n "$first" ] || return 1
	for node in n2 n3; do
		other=$(tree_of "$node") || return 1
		diff <(echo "$first") <(echo "$other") || return 1
	done
}

# --- The walk --------------------------------------------------------------------

build_image() {
	# The legacy builder is always available, and finds images that exist
	# only here.
	DOCKER_BUILDKIT=0 at_length docker build --network host \
		--tag raftfs --file docker/Dockerfile . >"$WORK/build.log" 2>&1 || {
		tail -n 30 "$WORK/build.log"
		return 1
	}
	echo "  image: $(docker image inspect --format '{{.Size}}' raftfs) bytes"
}

find_containers() {
	local node
	for node in $NODES; do
		CONTAINER[$node]=$(compose ps --quiet "$node") || return 1
		[ -n "${CONTAINER[$node]}" ] || return 1
	done
}

start_all() {
	compose up --detach --no-build >"$WORK/up.log" 2>&1 || {
		tail -n 10 "$WORK/up.log"
		return 1
	}
	find_containers || return 1
	for node in $NODES; do
		wait_for is_healthy "$node" || return 1
	done
}

asks_for_little() {
	local asked
	asked=$(docker inspect --format '{{with .HostConfig}}'\
'{{.Privileged}} {{.CapAdd}} {{range .Devices}}{{.PathOnHost}}{{end}}{{end}}' \
		"$(container n1)")
	case $asked in
	'false [SYS_ADMIN SYS_PTRACE] /dev/fuse') ;;
	'false [CAP_SYS_ADMIN CAP_SYS_PTRACE] /dev/fuse') ;;
	*) echo "  $asked" && false ;;
	esac
}

writes_are_replicated() {
	gives n1 'echo v1 >/mnt/raftfs/key' '' && all_read key v1 &&
		gives n2 'mkdir /mnt/raftfs/d && mv /mnt/raftfs/key /mnt/raftfs/d/' '' &&
		gives n3 'echo more >>/mnt/raftfs/d/key' '' &&
		all_read d/key $'v1\nmore'
}

# Appends numbered lines to one file, in a container. Each acknowledged number
# goes to $WORK/load.NODE with its time in ms, and error messages go to
# $WORK/load.NODE.errors.
writer_begin() { # NODE
	: >"$WORK/load.$1"
	at_length docker exec "$(container "$1")" bash -c '
		until [ -e /tmp/over ]; do
			if echo "$((i))" >>"/mnt/raftfs/load/$1"; then
				echo "$((i++)) $((${EPOCHREALTIME/./} / 1000))"
			fi
		done' _ "$1" >>"$WORK/load.$1" 2>"$WORK/load.$1.errors" &
	WRITERS+=($!)
}
acknowledged() { wc -l <"$WORK/load.$1"; } # NODE
has_written() { [ "$(acknowledged "$1")" -ge "$2" ]; } # NODE COUNT
longest_gap() { # NODE: the longest time in ms between two acknowledged lines
	awk 'NR > 1 && $2 - last > most { most = $2 - last } { last = $2 }
		END { print most + 0 }' "$WORK/load.$1"
}
both_write() { # COUNT: waits until both writers have made so many more
	local a b
	a=$(acknowledged "$A") b=$(acknowledged "$B")
	wait_for has_written "$A" $((a + $1)) &&
		wait_for has_written "$B" $((b + $1))
}
wrote_well() { # NODE: no write was refused or timed out
	local gap
	gap=$(longest_gap "$1")
	echo "  $1: $(acknowledged "$1") writes, the longest gap $gap ms"
	if [ -s "$WORK/load.$1.errors" ]; then
		head -n 3 "$WORK/load.$1.errors"
		return 1
	fi
	[ -z "${LONG:-}" ] || [ "$gap" -le "$TIMEOUT_MS" ]
}

# Keeps setting a key to a short and a long value. Error messages go to $WORK/sets.NODE.
setter_begin() { # NODE
	at_length docker exec "$(container "$1")" bash -c '
		until [ -e /tmp/over ]; do
			echo "$1" >/mnt/raftfs/value
			echo "$1 has a longer value" >/mnt/raftfs/value
		done' _ "$1" &>"$WORK/sets.$1" &
}
# Keeps getting that key. The output of each cat becomes one line of $WORK/gets.
getter_begin() { # NODE
	: >"$WORK/gets"
	at_length docker exec "$(container "$1")" bash -c '
		until [ -e /tmp/over ]; do
			printf "%s\n" "$(cat /mnt/raftfs/value 2>&1 | tr "\n" "|")"
		done' >>"$WORK/gets" 2>&1 &
}
changes_seen() { uniq "$WORK/gets" | wc -l; }
has_seen() { [ "$(changes_seen)" -ge "$1" ]; } # COUNT
getter_sees() { wait_for has_seen $(($(changes_seen) + $1)); } # COUNT: so many more changes
gets_were_written() {
	echo "  $B: $(wc -l <"$WORK/gets") gets, $(changes_seen) changes"
	! grep '' "$WORK/sets.$A" &&
		diff <(printf '%s|\n' {"$LOST","$A"}{,' has a longer value'} | sort) \
			<(sort -u "$WORK/gets")
}

survivors_go_on() {
	local writer rc=0
	read -r A B <<<"$(others "$LOST")"
	gives "$A" "mkdir /mnt/raftfs/load && echo $A >/mnt/raftfs/value" '' || return 1
	setter_begin "$LOST" # It ends with its container.
	setter_begin "$A"
	WRITERS+=($!)
	getter_begin "$B"
	WRITERS+=($!)
	writer_begin "$A"
	writer_begin "$B"
	both_write 50 && getter_sees 100 || rc=1
	docker kill --signal KILL "$(container "$LOST")" >/dev/null || rc=1
	both_write 200 && getter_sees 100 || rc=1
	in_node "$A" 'touch /tmp/over' || rc=1
	in_node "$B" 'touch /tmp/over' || rc=1
	for writer in "${WRITERS[@]}"; do
		wait "$writer" || rc=1
	done
	wrote_well "$A" || rc=1
	wrote_well "$B" || rc=1
	gives "$A" 'echo survived >/mnt/raftfs/news' '' &&
		gives "$B" 'cat /mnt/raftfs/news' survived &&
		wait_for knows_leader "$B" "$LOST" && return "$rc"
}

killed_one_returns() {
	docker start "$(container "$LOST")" >/dev/null &&
		wait_for is_healthy "$LOST" &&
		reads "$LOST" news survived &&
		gives "$LOST" 'echo back >/mnt/raftfs/news' '' && all_read news back
}
load_is_everywhere() { # each node has each line once, and in order
	local node writer
	for node in $NODES; do
		for writer in "$A" "$B"; do
			cut -d ' ' -f 1 "$WORK/load.$writer" |
				cmp - <(in_node "$node" "cat /mnt/raftfs/load/$writer") ||
				return 1
		done
	done
}

cut_off() {
	gives n1 'echo before >/mnt/raftfs/cut' '' && all_read cut before &&
		docker network disconnect "$NETWORK" "$(container "$LOST")"
}

cut_one_answers_reads() {
	# The first read may wait until the node knows that no other answers
	# (1 s).
	returns_within 3000 "$LOST" 'cat /mnt/raftfs/cut' &&
		returns_within 1500 "$LOST" 'ls /mnt/raftfs; df /mnt/raftfs' &&
		gives "$LOST" 'cat /mnt/raftfs/cut' before
}

rest_goes_on() {
	read -r A B <<<"$(others "$LOST")"
	gives "$A" 'echo kept >/mnt/raftfs/kept' '' &&
		gives "$B" 'cat /mnt/raftfs/kept' kept
}

cut_one_returns() {
	docker network connect --alias "$LOST" "$NETWORK" "$(container "$LOST")" &&
		wait_for container_has_quorum "$LOST" && reads "$LOST" kept kept &&
		gives "$LOST" 'echo after >/mnt/raftfs/cut' '' && all_read cut after
}

mount_outlives_daemon() {
	gives n1 'exec 3>/mnt/raftfs/open &&
		daemon=$(grep -lsx raftfs /proc/[0-9]*/comm | cut -d / -f 3) &&
		kill -KILL "$daemon" && echo on >&3' '' && all_read open on
}

stops_cleanly() {
	docker stop --time "$DEADLINE" "$(container n3)" >/dev/null &&
		[ "$(docker inspect --format '{{.State.ExitCode}}' "$(container n3)")" = 0 ] &&
		docker start "$(container n3)" >/dev/null && wait_for is_healthy n3
}

# Writes more than the logs keep, so that a new member needs a snapshot.
fill_the_log() {
	DEADLINE=$WORK_DEADLINE in_node n1 'for i in $(seq 120); do
		head -c 1048576 /dev/urandom >/mnt/raftfs/filler || exit 1
	done' && wait_for log_is_cut n1
}
log_is_cut() { # NODE: its log is smaller than what was written
	[ "$(status_number "$1" log-bytes)" -lt 83886080 ]
}
status_number() { # NODE KEY
	in_node "$1" 'raftfsctl status' 2>/dev/null | sed -n "s/^$2: //p"
}

loses_its_volume() { # n2
	docker rm --force "$(container n2)" >/dev/null &&
		docker volume rm "${PROJECT}_n2" >/dev/null &&
		compose up --detach --no-build n2 >"$WORK/up.log" 2>&1 &&
		find_containers
}
container_has_logged() { docker logs "$(container "$1")" 2>&1 | grep -qF "$2"; }
is_told_to_be_replaced() {
	wait_for container_has_logged n2 'raftfsctl member replace n2 n2:7000' &&
		gives n1 'cat /mnt/raftfs/cut' after
}

# Docker starts the container again with the same command.
is_replaced() {
	in_node n3 'raftfsctl member replace n2 n2:7000' >/dev/null &&
		wait_for is_healthy n2 && wait_for is_voter n2 &&
		reads n2 cut after
}
is_voter() {
	in_node n1 'raftfsctl member list' 2>/dev/null | grep -q "^$1 .* voter"
}
came_by_snapshot() { [ "$(status_number "$1" snapshots-installed)" -ge 1 ]; }

# The new member counts for the quorum: it and one other are enough.
newcomer_counts() {
	docker stop --time "$DEADLINE" "$(container n3)" >/dev/null &&
		gives n2 'echo two >/mnt/raftfs/two' '' &&
		docker start "$(container n3)" >/dev/null &&
		wait_for is_healthy n3 && reads n3 two two
}

# The new containers get a secret file, as users of the releases up to 0.4.0 have one.
data_outlives_containers() {
	compose down --timeout 15 >/dev/null 2>&1 || return 1
	export RAFTFS_SECRET=$WORK/secret
	(umask 077 && head -c 32 /dev/urandom | base64 >"$RAFTFS_SECRET")
	start_all && all_read news back
}

# Compose 1 does not find the cached layers, so it compiles again.
# tests/containers/example.sh has the other promises.
example_builds_and_runs() (
	local section
	export CLONE=$TOP HOST_DIRECTORY=$TOP COMPOSE="DOCKER_BUILDKIT=0 $COMPOSE"
	docker rmi --force --no-prune raftfs-node raftfs-holder >/dev/null 2>&1
	for section in 'Only Docker' "Replace a node's container"; do
		ON_LIMIT=$WORK_DEADLINE compose_type_lines "$(commands_of "$section" |
			sed 's/docker build/DOCKER_BUILDKIT=0 &/')"
		must test "$SAID" = v
	done
	compose_type 'Take the example down'
	gives n1 'grep raftfs-example /proc/mounts' ''
)

declare -A CONTAINER
compose_find
engine_begin "$@"
WORK=$TMPDIR
check 'the image builds' build_image
[ "$FAILED" = 1 ] || check 'three containers become a healthy cluster' start_all
[ "$FAILED" = 0 ] || finish
check 'containers ask for /dev/fuse and two capabilities, nothing more' asks_for_little
check 'the image has the programs that the Helm chart runs' gives n1 \
	'hash curl flock grep jq mount prometheus-node-exporter timeout' ''
check 'the cluster is encrypted' gives n1 'raftfsctl status | grep ^encrypted:' 'encrypted: yes'
check 'what one container writes the others read' writes_are_replicated
check 'a leader is known' wait_for leader_is_found
check "under load, the leader's container ($LOST) is killed: no write fails" survivors_go_on
check 'meanwhile, cat has printed only the values that two nodes were setting' gets_were_written
check 'the killed container returns with everything' killed_one_returns
check 'what was acknowledged is on every node, once' load_is_everywhere
check 'an open file outlives a crash of the daemon' mount_outlives_daemon
check 'SIGTERM ends a container cleanly' stops_cleanly
check 'data outlives the containers' data_outlives_containers
check 'RAFTFS_SECRET names the secret' gives n2 'cat /run/secrets/raftfs' "$(<"$WORK/secret")"
check 'all trees are equal' trees_are_equal
[ -n "${LONG:-}" ] || finish

check 'a leader is known again' wait_for leader_is_found
check "the leader's container ($LOST) is cut off from the network" cut_off
check 'cut off, a change is refused in time' is_refused "$LOST"
check 'cut off, reads are answered' cut_one_answers_reads
check 'cut off, the status says that the quorum is missing' container_has_no_quorum "$LOST"
check 'the rest goes on' rest_goes_on
check 'cut off for long, a change is refused at once' is_refused "$LOST"
check 'reconnected, it takes part again' cut_one_returns
check 'all trees are still equal' trees_are_equal
check 'logs are cut' fill_the_log
check "n2's volume is deleted, its container started anew" loses_its_volume
check 'it is told to be replaced, and the others go on' is_told_to_be_replaced
check 'after member replace it joins and catches up' is_replaced
check 'by a snapshot' came_by_snapshot n2
check 'it counts as a voter' newcomer_counts
check 'all trees are equal again' trees_are_equal
check 'the example builds its images and runs' example_builds_and_runs
finish
