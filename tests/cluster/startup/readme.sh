#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# limit: 180
# readme.sh - the commands in README.md and docs/operations.md work as they are
# written there.
#
# The machines of this test have no systemd, so that it is quick: small scripts
# stand in for apt and systemctl. tests/systemd/cluster.sh types the same commands
# with the real ones. The demo and the containers have their own tests,
# tests/cluster/startup/demo.sh and tests/docker/run.sh.
#
# A machine is a set of namespaces with its own host name, address, mounts,
# processes, /etc/raftfs, /etc/fstab, /mnt and parts of /var.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guide.sh

# --- Machines -------------------------------------------------------------------

declare -A INIT
LINKS=0

# $INSTALLED has what make install has written, for all machines.
add_stand_ins() {
	install -m 755 /dev/stdin "$INSTALLED/usr/local/bin/apt" <<-END
		#!/bin/sh
		cp /usr/local/raftfs.conf /etc/raftfs/
	END
	cp "$INSTALLED/etc/raftfs/raftfs.conf" "$INSTALLED/usr/local/"
	install -m 755 /dev/stdin "$INSTALLED/usr/local/bin/systemctl" <<-'END'
		#!/bin/bash -e
		conf=/etc/raftfs/raftfs.conf
		start() {
			if [ -e /var/lib/raftfs ] || ! grep -q ^peers $conf; then
				raftfs --config $conf
			else # a founder would wait for those that are typed after it
				raftfs --config $conf >/dev/null 2>&1 &
			fi
		}
		stop() {
			! mountpoint -q /mnt/raftfs || umount /mnt/raftfs
			flock /var/lib/raftfs/lock true
		}
		case $* in
		'start raftfs' | 'enable --now raftfs') start ;;
		'stop raftfs' | 'disable --now raftfs') stop ;;
		'restart raftfs') stop && start ;;
		'reload raftfs') raftfsctl --config $conf upgrade ;;
		*) exit 1 ;;
		esac
	END
}

machine_boot() { # NAME...
	local name root outside
	for name; do
		root=$MACHINES/$name/root
		mkdir -p "$root"/{etc/raftfs,mnt,var/{lib,backups,tmp}}
		touch "$root/etc/fstab"
		rm -f "$root/up"
		# shellcheck disable=SC2016 # expanded there
		unshare --net --mount --uts --pid --fork --kill-child --propagation private \
			bash -ec 'hostname "$1"
				cd "$2"
				mount -t proc proc /proc
				for at in /etc /usr/sbin; do
					mount -t overlay -o "lowerdir=$3$at:$at" overlay "$at"
				done
				for at in etc/* mnt var/*; do
					mount --no-canonicalize --bind "$at" "/$at"
				done
				touch up
				while :; do sleep 1000; done' \
			_ "$name" "$root" "$INSTALLED" </dev/null >/dev/null 2>&1 &
		outside=$!
		wait_for 10 test -e "$root/up" || fail "no machine $name"
		INIT[$name]=$(pgrep -P "$outside")
		must ip link add "link$((++LINKS))" up master switch \
			type veth peer host0 netns "${INIT[$name]}"
		must on "$name" 'ip link set lo up && ip link set host0 up'
		machine_add_address "$name" "10.0.0.${name#n}"
	done
}
machine_add_address() { must on "$1" "ip address add $2/24 dev host0"; } # NAME ADDRESS
machine_crash() {
	local name
	for name; do
		must on "$name" 'ip link delete host0'
		kill -KILL "${INIT[$name]}"
		wait_for 10 test ! -e "/proc/${INIT[$name]}" || fail "$name is still there"
	done
}
machine_scrap() { rm -r "${MACHINES:?}/$1"; }

on() { # NAME COMMAND: runs it there as root
	within $((30 * SLOW)) nsenter --target "${INIT[$1]}" --net --mount --uts --pid \
		env PATH=/usr/local/bin:/usr/sbin:/usr/bin bash -c "cd /; $2" </dev/null 2>&1
}

# --- The parts, each of which has machines of its own -----------------------------

QUICK_START=$(commands_of 'Quick start' | sed -n '/^make /,$p') # after the demo

try_a_single_node() {
	local command output=''
	note 'Quick start'
	while read -r -u 3 command; do
		# Without the directory of the trial, raftfsctl names its mount.
		[[ $command != umount* ]] ||
			gives n1 'raftfsctl status' '*raftfsctl /mnt/raftfs status*'
		type_on n1 "$command"
		output+=$SAID
	done 3< <(tail -n +2 <<<"$QUICK_START")
	must test "$output" = hello
	type_on n1 "$(commands_of 'Without systemd' | grep ^flock)"
	gives n1 'ls /var/lib' ''
}

found_without_systemd() {
	local name start pids=()
	note 'Without systemd'
	start=$(commands_of 'Without systemd' | grep '^raftfs ')
	must "$RAFTFSCTL" secret "$MACHINES/secret"
	for name in n1 n2 n3; do
		must cp -p "$MACHINES/secret" "$MACHINES/$name/root/etc/raftfs/"
		type_on "$name" "mkdir -p /mnt/raftfs && ${start/--id n1/--id $name}" &
		pids+=($!)
	done
	for name in "${pids[@]}"; do
		must wait "$name"
	done
	are_the_cluster n1 n2 n3

	note 'A founder that has lost its data names the way out'
	machine_crash n3
	rm -r "$MACHINES/n3/root/var/lib/raftfs"
	machine_boot n3
	gives n3 "${start/--id n1/--id n3}; echo \$?" $'*member replace n3 n3*\n1'
	type_on n1 'raftfsctl member replace n3 n3 10.0.0.3:7000'
	type_on n3 "${start/--id n1/--id n3}"

	note 'fstab'
	grep '^none /mnt' man/mount.raftfs.8 >"$MACHINES/n1/root/etc/fstab"
	type_on n1 'apt install raftfs && umount /mnt/raftfs && mount /mnt/raftfs'
	are_the_cluster n1 n2 n3
}

part_by_hand() {
	machine_boot n1 n2 n3
	try_a_single_node
	found_without_systemd
}
part_members() { guide_found && guide_change_members && guide_operate; }
part_diverged() { guide_found && guide_diverge; }
part_recovery() { guide_found && guide_restore_and_recover; }

if [ $# = 1 ]; then # one part, in its namespaces
	# The new mount namespace has inherited the mounts of other tests.
	findmnt --noheadings --types fuse.raftfs --output TARGET |
		xargs --no-run-if-empty umount --lazy
	must mount --bind "$INSTALLED/usr/local" /usr/local
	must ip link add switch up type bridge
	"part_$1"
	exit
fi

cluster_begin 0
export INSTALLED=$CLUSTER_DIR/installed
must env DESTDIR="$INSTALLED" bash -c "$(head -n 1 <<<"$QUICK_START")" >"$CLUSTER_DIR/said"
add_stand_ins

declare -A runner
for part in by_hand members diverged recovery; do
	MACHINES=$CLUSTER_DIR/$part unshare --net --mount --pid --fork --kill-child \
		--mount-proc --propagation private "$0" "$part" >"$CLUSTER_DIR/$part.out" 2>&1 &
	cluster_state "pid $! readme.sh"
	runner[$part]=$!
done
for part in "${!runner[@]}"; do
	wait "${runner[$part]}" || fail "$part: $(cat "$CLUSTER_DIR/$part.out")"
	cat "$CLUSTER_DIR/$part.out"
done
