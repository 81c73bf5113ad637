#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# system.sh - starts one system with empty data, and measures it whenever it has
# its turn. rounds.sh calls it and sets its variables.
#
# usage: tests/bench/system.sh SYSTEM 3<ORDERS 4>ANSWERS
#
# An order is a line "ROW TURN" or "end". Turn 0 prepares the row. The answer is
# an empty line when the system is up, and another after each turn. By then the
# lines "SYSTEM FIGURE VALUE" of that turn have been appended to $FIGURES.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/bench/installed.sh
. tests/bench/workloads.sh
. tests/bench/network.sh
. tests/bench/link.sh
. tests/bench/peers.sh

umask 022 # for the row "user"
SYSTEM=$1
directory_count=0
declare -A prepared # the directory of a row that has the same one in all its turns

record() { awk -v name="$1" '{ print name, $1, $2 }' >>"$FIGURES"; } # COLUMN
is_function() { declare -F "$1" >/dev/null; }

applies() { # COLUMN ROW TURN
	[ "$3" != 0 ] || is_function "prepare_$2" || return 1
	# These need shared maps.
	[[ $2 != @(wal|connect|checkpoints|gitea) ]] || kernel_is_at_least 6 6 || return 1
	[ "$DISK:$2" != slow:large ] || [ "$3" = 0 ] || return 1 # the turns only read
	# This one only serves the comparison with etcd.
	[[ $DISK:$2 != slow:threads || $1 == @(leader|follower) ]] || return 1
	case $1:$2 in
	leader:list | leader:names | glusterfs:list | glusterfs:walk) return 1 ;;
	leader:* | follower:* | local:gitea) ;;
	*:idle | *:gitea | *:names | *:messages) return 1 ;;
	local:seen | floor:threads | floor:parallel) return 1 ;;
	floor:connect | floor:checkpoints | floor:pieces) return 1 ;;
	floor:* | fuse:*) [[ $2 != @(flock|synced|seen|tree|sqlite|wal|apply|dsync) ]] ;;
	esac
}

run_row() { # COLUMN ROW TURN MOUNT OTHER_MOUNT: leaves its lines in $CLUSTER_DIR/row
	local step=row name=${prepared[$1:$2]:-}
	if [ "$3" = 0 ] || [ -z "$name" ]; then
		name=$2$((++directory_count))
		bounded mkdir "$4/$name"
	fi
	[ "$3" != 0 ] || step=prepare prepared[$1:$2]=$name
	HERE=$4/$name THERE=$5/$name
	"${step}_$2" >"$CLUSTER_DIR/row"
}

# --- raftfs -------------------------------------------------------------------

# After an election the figures may be those of another role.
without_election() { # ROW COMMAND...: the command gets the term as its last argument
	local term
	for _ in 1 2 3 4 5; do
		term=$(metric_of 1 term) || exit 1
		"${@:2}" "$term"
		[ "$(metric_of 1 term)" != "$term" ] || return 0
		echo "# note An election interrupted '$1', which was repeated." >>"$FIGURES"
	done
	fail "elections keep interrupting '$1'"
}

# Sets NODE to a node that has this role, and OTHER_NODE to one that has not.
choose_nodes() { # leader|follower TERM
	if [ "$2" != "${chosen_term:-}" ]; then
		chosen_leader=$(the_leader) || exit 1
		chosen_follower=$(follower "$chosen_leader") || exit 1
		chosen_term=$2
	fi
	NODE=$chosen_leader OTHER_NODE=$chosen_follower
	[ "$1" = leader ] || NODE=$chosen_follower OTHER_NODE=$chosen_leader
}

run_as() { # leader|follower ROW TURN TERM
	choose_nodes "$1" "$4"
	run_row "$1" "$2" "$3" "${MNT[NODE]}" "${MNT[OTHER_NODE]}"
}

usage_of() { # N: the time, its processor seconds, KiB written and MiB resident
	awk -v now="$EPOCHREALTIME" -v hz="$(getconf CLK_TCK)" '
		NR == 1 { sub(/.*\) /, ""); busy = ($12 + $13) / hz }
		$1 == "write_bytes:" { written = $2 / 1024 }
		$1 == "VmRSS:" { resident = $2 / 1024 }
		END { printf "%s %f %f %f\n", now, busy, written, resident }
	' "/proc/$(daemon_of "$1")"/{stat,io,status} || fail "the usage of n$1 cannot be read"
}

# A new cluster writes to its log once more after about ten seconds. Its rest
# since the start is longer than that by default.
measure_idle() { # ROLE...
	local role after
	local -A node before
	sleep "$(awk '{ rest = 1.5 * $1 - ($2 - $3); print (rest > 0 ? rest : 0) }' \
		<<<"$IDLE_SECONDS $EPOCHREALTIME $idle_since")"
	choose_nodes leader "$(metric_of 1 term)"
	node=([leader]=$NODE [follower]=$OTHER_NODE)
	for role in "$@"; do
		before[$role]=$(usage_of "${node[$role]}") || exit 1
	done
	sleep "$IDLE_SECONDS"
	for role in "$@"; do
		after=$(usage_of "${node[$role]}") || exit 1
		awk '{
			print "idle-cpu", 100 * ($6 - $2) / ($5 - $1)
			print "idle-written", $7 - $3
			print "idle-memory", $8
		}' <<<"${before[$role]} $after" | record "$role"
	done
}

start_raftfs() {
	local role
	mapfile -t ROLES < <(grep -owE 'leader|follower' <<<"$SYSTEMS" | sort -ru)
	[ "$DISK" = real ] || ROLES=("${ROLES[0]}")
	# shellcheck disable=SC2119 # the options are in NODE_OPTIONS
	cluster_start
	for role in "${ROLES[@]}"; do # to warm up
		without_election overwrite run_as "$role" overwrite 1
	done
	idle_since=$EPOCHREALTIME
}

turn_of_raftfs() { # ROW TURN
	local role
	if [ "$1" = idle ]; then
		[ "$2" = 0 ] || measure_idle "${ROLES[@]}"
		return
	fi
	for role in "${ROLES[@]}"; do
		applies "$role" "$1" "$2" || continue
		without_election "$1" run_as "$role" "$1" "$2"
		record "$role" <"$CLUSTER_DIR/row"
	done
}

# --- The others ---------------------------------------------------------------

start_local() { OTHER_MOUNT=$MOUNT; }
start_fuse() { # [DIRECTORY of the floor's logs]
	OTHER_MOUNT=$MOUNT
	"$BUILD/tests/bench/bare_fuse" "$MOUNT" "$@" &
	cluster_state "pid $! $MOUNT"
	wait_for mountpoint -q "$MOUNT" || fail "bare_fuse does not mount"
}
start_floor() {
	must mkdir "$CLUSTER_DIR/logs"
	program floor "$CLUSTER_DIR" 0 commit >/dev/null # makes its files
	start_fuse "$CLUSTER_DIR/logs"
}

turn_of_filesystem() { # ROW TURN
	applies "$SYSTEM" "$1" "$2" || return 0
	run_row "$SYSTEM" "$1" "$2" "$MOUNT" "$OTHER_MOUNT"
	record "$SYSTEM" <"$CLUSTER_DIR/row"
	# What it has left in the page cache must not be written in another's turn.
	[[ $SYSTEM == @(floor|fuse) || -n ${BENCH_NO_SYNC:-} ]] ||
		bounded sync --file-system "$CLUSTER_DIR"
}

# The bare commit is measured in each turn of a row for which it is the unit.
turn_of_floor() { # ROW TURN
	local floor=(program floor "$CLUSTER_DIR")
	turn_of_filesystem "$@"
	[[ $DISK == real || $1 == overwrite ]] || return 0
	case $1:$2 in
	large:0) "${floor[@]}" "$(times_each 5)" commit-large | grep -F .rate ;;
	*:0) ;;
	overwrite:*) "${floor[@]}" "$SECONDS_EACH" fdatasync commit ;;
	tree:* | sqlite:*) "${floor[@]}" "$SECONDS_EACH" commit ;;
	esac | record floor || exit 1
}

# etcd syncs every put, so its rows "with fsync" are the same puts.
turn_of_etcd() { # ROW TURN
	local port load
	[[ $2 != 0 && $1 == @(overwrite|read|threads|parallel) ]] || return 0
	port=$(wait_for etcd_leader_port) || fail "etcd has no leader"
	load=(program etcd_load "$port")
	case $1 in
	overwrite) "${load[@]}" 1 "$SECONDS_EACH" put ;;
	read) "${load[@]}" 1 "$SECONDS_EACH" get ;;
	threads) with_many_clients "$(times_each 4)" put "${load[@]}" ;;
	parallel) with_many_clients "$(times_each 6)" get "${load[@]}" ;;
	esac | sed '/^overwrite/ { p; s/\./-synced./; }' | record etcd || exit 1
}

# --- Orders -------------------------------------------------------------------

# No daemon inherits the pipes to rounds.sh.
start_system() {
	local mount
	MOUNT=$CLUSTER_DIR/a OTHER_MOUNT=$CLUSTER_DIR/b NODE=''
	for mount in "$MOUNT" "$OTHER_MOUNT"; do
		must mkdir "$mount"
		cluster_state "mount $mount"
	done
	"start_$SYSTEM"
	[[ $SYSTEM != @(raftfs|network) ]] || check_installed
	[ -z "$IS_ON_LINK" ] || limit_links
} 3<&- 4>&-

take_turn() { # ROW TURN
	if [ -n "$IS_ON_LINK" ]; then
		turn_on_link "$@"
	elif [ "$1" = link ]; then
		return
	elif [[ " $NETWORK_ROWS " == *" $1 "* ]]; then
		[ "$SYSTEM" != network ] || turn_of_network "$@"
	elif is_function "turn_of_$SYSTEM"; then
		[ "$SYSTEM" = network ] || "turn_of_$SYSTEM" "$@"
	else
		turn_of_filesystem "$@"
	fi
} 3<&- 4>&-

[[ " $PEER_NAMES " != *" $SYSTEM "* ]] || enter_namespaces tests/bench/system.sh "$@"
[[ -z $IS_ON_LINK || $SYSTEM == glusterfs ]] || CLUSTER_NET=netns
if [[ $SYSTEM == @(raftfs|network) ]]; then
	installed_begin 3
elif [ -n "${CLUSTER_NET:-}" ]; then
	# Network namespaces are named by the process ID, which is 1 for every peer.
	must mount --no-mtab --mkdir -t tmpfs bench /run/netns
	cluster_begin 3
else
	cluster_begin 0
fi
start_system
while echo >&4 && read -r -u 3 row turn && [ "$row" != end ]; do
	take_turn "$row" "$turn"
done
for mount in "$MOUNT" "$OTHER_MOUNT"; do
	! mountpoint -q "$mount" || must umount -l "$mount"
done
