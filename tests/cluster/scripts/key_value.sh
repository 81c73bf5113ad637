#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# key_value.sh - the scripts of docs/key-value.md work as they are written, for a user in three
# containers that have only BusyBox, raftfsctl-static and a directory of their own node. The leader
# of the cluster is killed with an increment in flight, and a container with a job in hand.
# Each increment must count once, each job must be done, and only one container may serve.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/holder.sh
. tests/lib/sh/typing.sh

DOCUMENTS=(docs/key-value.md)
ROUNDS=6 # of each container, with one increment and one job
declare -a INIT

add_program() { # PATH TEXT
	[ -n "$2" ] || fail "the page has no script for $1"
	printf '#!/bin/sh\n%s\n' "$2" >"$IMAGE/$1"
	must chmod 755 "$IMAGE/$1"
}

# /out is a local directory that all containers share with the test.
# shellcheck disable=SC2016 # expanded in the containers
make_image() {
	must mkdir -p "$IMAGE"/{bin,data,dev,gate,old,out,proc}
	must install -d -o 1000 "$OUT"
	must touch "$IMAGE/dev/null"
	must cp "$(command -v busybox)" "$IMAGE/bin/busybox"
	must make --silent BUILD="$BUILD" static >/dev/null
	must cp "$BUILD/raftfsctl-static" "$IMAGE/bin/raftfsctl"
	chroot "$IMAGE" /bin/busybox --install -s /bin || skip "needs a static busybox"
	add_program bin/set-and-get "$(commands_of 'Set and Get')"
	add_program bin/increment "$(commands_of Compare-and-swap)"
	add_program bin/follow "$(commands_of Watch)"
	add_program bin/elect "$(commands_of 'Leader election')"
	add_program bin/enqueue "$(commands_of 'Add a job')"
	add_program bin/work "$(commands_of 'Run a worker')"
	add_program bin/serve 'name=$(hostname)
		while echo "$name $$" >>/out/served; do sleep 0.2; done'
	# The first attempt at the job "slow" never ends, and the first at "bad" fails.
	add_program bin/handle 'case $1 in
		slow) mkdir /out/slow 2>/dev/null && hostname >/out/slow/by && exec sleep 86400 ;;
		bad) mkdir /out/bad 2>/dev/null && exit 1 ;;
		esac
		echo "$1" >>/out/done'
	# This holds `set` back until the test is ready, and records its exit codes.
	add_program gate/raftfsctl '[ "$1" = set ] || exec /bin/raftfsctl "$@"
		touch /out/at-gate
		until [ -e /out/go ]; do sleep 0.03; done
		/bin/raftfsctl "$@"
		code=$?
		echo $code >>/out/codes
		exit $code'
}

container_start() { # N
	# shellcheck disable=SC2016 # expanded there
	unshare --mount --uts --net --pid --fork --kill-child sh -ec '
		hostname "$1"; mount --bind "$2" "$2"; cd "$2"
		mount --bind "$3" data; mount --bind "$4" out; mount --bind /dev/null dev/null
		mount -t proc proc proc
		busybox pivot_root . old; /bin/umount -l /old
		/bin/touch "/out/$1.up"; exec /bin/sleep 86400
		' sh "c$1" "$IMAGE" "${MNT[$1]}/kv" "$OUT" 2>"$OUT/c$1.log" &
	cluster_state "pid $! $IMAGE"
	must wait_for test -e "$OUT/c$1.up"
	INIT[$1]=$(pgrep --parent $!)
}
container_kill() { must kill -KILL "${INIT[$1]}" && unset "INIT[$1]"; }
inside() { # N COMMAND
	at_length env -i PATH=/bin "$(command -v nsenter)" --target "${INIT[$1]}" \
		--mount --uts --net --pid --setuid 1000 --setgid 1000 /bin/sh -c "$2"
}
spawn() { must inside "$1" "$2 >>/out/$2.c$1.log 2>&1 &"; } # N PROGRAM

finish() {
	local rc=$? n
	((rc == 0)) || tail -n 8 "$OUT"/*.log
	for n in "${!INIT[@]}"; do container_kill "$n"; done
	(exit "$rc")
	cluster_end
}

has_lines() { [ -e "$OUT/$2" ] && (($(wc -l <"$OUT/$2") >= $1)); } # COUNT FILE
all_have_seen() { # VALUE
	local n
	for n in "${!INIT[@]}"; do must wait_for grep -qx "$1" "$OUT/follow.c$n.log"; done
}
server() { tail -n 1 "$OUT/served" | cut -d ' ' -f 1; }
is_replaced() { [ "$(server)" != "$1" ]; } # SERVER
log_exceeds() { (($(status_of "$1" last) > $2)); } # N INDEX
queue_is_empty() { [ -z "$(in_time ls "${MNT[1]}/kv/jobs")" ]; }

produce() { # N FIRST LAST
	inside "$1" "for i in \$(seq $2 $3); do increment && enqueue \"-c$1 \$i\" || exit; done" \
		&>>"$OUT/produce.c$1.log"
}
all_produce() { # FIRST LAST
	local n pid pids=()
	for n in 1 2 3; do
		produce "$n" "$@" &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do must wait "$pid"; done
}

# The frozen followers find the increment in their sockets, and commit it without the leader.
kill_leader_during_an_increment() {
	local leader n last increment followers=()
	leader=$(the_leader) || exit 1
	for n in 1 2 3; do [ "$n" = "$leader" ] || followers+=("$n"); done
	inside "$leader" 'PATH=/gate:/bin increment' &>"$OUT/gate.log" &
	increment=$!
	must wait_for test -e "$OUT/at-gate"
	last=$(status_of "$leader" last)
	for n in "${followers[@]}"; do node_freeze "$n"; done
	must touch "$OUT/go"
	must wait_for log_exceeds "$leader" "$last"
	node_kill9 "$leader"
	for n in "${followers[@]}"; do node_thaw "$n"; done
	must produce "${followers[0]}" 0 0
	EXPECTED_JOBS+=("-c${followers[0]} 0")
	kept_start "$leader" --hard
	must wait "$increment"
	replies 0 74 head -n 1 "$OUT/codes"
}

command -v busybox >/dev/null || skip "needs busybox"
enter_mount_namespace "$0"
cluster_begin 3
IMAGE=$CLUSTER_DIR/image OUT=$CLUSTER_DIR/out EXPECTED_JOBS=(slow bad)
trap finish EXIT
make_image
holder_begin
NODE_OPTIONS='' # the default timeouts
for n in 1 2 3; do kept_launch "$n" --hard; done
await_serving 1 2 3
prepare=$(commands_of 'Start the containers' | sed -n 's/^n1# //p')
must in_time sh -c "${prepare//\/mnt\/raftfs/${MNT[1]}}"
for n in 1 2 3; do container_start "$n"; done

note 'Set, Get and watch'
replies 0 $'blue\n4' inside 1 set-and-get
replies 0 blue inside 2 'raftfsctl get /data/color'
for n in 1 2 3; do spawn "$n" follow && spawn "$n" elect; done
all_have_seen blue
must wait_for has_lines 1 served

note 'The leader of the cluster is killed'
all_produce 1 $((ROUNDS / 2))
kill_leader_during_an_increment
note 'The workers start'
for n in 1 2 3; do spawn "$n" work; done
must inside 1 'enqueue slow && enqueue bad && raftfsctl set /data/color green'
all_produce $((ROUNDS / 2 + 1)) "$ROUNDS"
all_have_seen green
server=$(server)
replies 0 "$server" inside 2 'raftfsctl get /data/leader'

note 'A worker is killed with a job in hand, and so is the container that serves'
must wait_for has_lines 1 slow/by
worker=$(<"$OUT/slow/by")
container_kill "${worker#c}"
[ "$server" = "$worker" ] || container_kill "${server#c}"
must wait_for is_replaced "$server"
note 'Another container serves'
must wait_for queue_is_empty

note 'Nothing is lost'
replies 0 '' uniq -d <(uniq "$OUT/served" | sort) # two at once would alternate
successor=$(server)
replies 0 "$successor" inside "${successor#c}" 'raftfsctl get /data/leader'
replies 0 $((3 * ROUNDS + 2)) inside "${successor#c}" 'raftfsctl get /data/counter | head -n 1'
for n in 1 2 3; do
	for ((i = 1; i <= ROUNDS; i++)); do EXPECTED_JOBS+=("-c$n $i"); done
done
must diff <(printf '%s\n' "${EXPECTED_JOBS[@]}" | sort) <(sort -u "$OUT/done")
