#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# next_step.sh - a command that fails, or starts a node that cannot work, names the next step
# on the terminal.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

advises() { # PATTERN COMMAND...
	local said
	said=$(in_time "${@:2}" 2>&1 </dev/null)
	# shellcheck disable=SC2053 # it is a pattern
	[[ $said == $1 ]] || fail "${*:2} said: $said"
}
# Runs a script of bash on a machine that has the package and systemd, but no network.
# Its arguments are raftfs and a mount point. The machine ends with the script.
MACHINE=(unshare --mount --net --pid --fork --kill-child --mount-proc --propagation private
	bash -c 'for place in /run /var/lib /etc; do mount -t tmpfs tmpfs $place || exit; done
		mkdir -p /run/systemd/system /etc/raftfs && touch /etc/raftfs/raftfs.conf
		echo "hosts: files" >/etc/nsswitch.conf
		printf "%s\n" "127.0.1.1 n1" "192.0.2.2 n2" >/etc/hosts
		ip link set lo up && eval "$3"; umount "$2" 2>/dev/null' _)
machine_says() { advises "$1" "${MACHINE[@]}" "$RAFTFS" "${MNT[2]}" "$2"; } # PATTERN SCRIPT

a_running_node_is_stopped_as_it_was_started() {
	node_start 1
	advises "*in use by a running node*: umount ${MNT[1]}" \
		"$RAFTFSCTL" --data "${DATA[1]}" recover
	advises '*address already in use*ss -ltnp*' "$RAFTFS" -f --no-mount --id n2 \
		--data "${DATA[2]}" --listen "${ADDR[1]}"
	echo '0::/system.slice/system-raftfs.slice/raftfs@b.service' >"$CLUSTER_DIR/cgroup"
	advises '*: systemctl stop raftfs@b' unshare --mount --propagation private bash -c \
		'mount --bind "$1" "$2" && "$3" --data "$4" recover' _ \
		"$CLUSTER_DIR/cgroup" "/proc/${PID[1]}/cgroup" "$RAFTFSCTL" "${DATA[1]}"
}

a_pasted_invitation_names_join() {
	local start='"$1" --timeout 0.1 --join n2-000102030405060708090a0b0c0d0e0f@192.0.2.2:7000'
	machine_says '*mkdir -p *raftfsctl join*' "$start"' "$2/missing"'
	machine_says '*outside systemd*raftfsctl join*systemctl enable --now raftfs' "$start"' "$2"'
}

the_wrong_program_or_user_is_named() {
	machine_says '*: raftfsctl status' 'cd /run && "$1" status'
	machine_says '*mkdir -p /run/status' '"$1" /run/status'
	machine_says '*: raftfsctl join' 'cd /run && "$1" join n2-00@192.0.2.2:7000'
	local user='cp "$1" /run/daemon && chmod 600 /etc/raftfs/raftfs.conf &&
		HOME=/run setpriv --reuid 65534 --regid 65534 --clear-groups /run/daemon'
	machine_says '*Permission denied*sudo*' "$user --check-config"
	machine_says '*recover*sudo*' "$user --recover look"
}

an_address_that_nobody_can_call_is_named() {
	local start='"$1" --timeout 0.1 --insecure --id n1 "$2" --peers n2=n2:7000'
	machine_says '*n1:7000 is a loopback address*/etc/hosts*' "$start,n1=n1:7000"
	machine_says '*192.0.2.1:7000*has moved, set listen*' "$start,n1=192.0.2.1:7000"
}

cluster_begin 2
PEERS=n1=${ADDR[1]}
a_running_node_is_stopped_as_it_was_started
a_pasted_invitation_names_join
the_wrong_program_or_user_is_named
an_address_that_nobody_can_call_is_named
