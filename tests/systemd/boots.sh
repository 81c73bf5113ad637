#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# alone
# boots.sh - three machines boot again and again, and their addresses, names and data disks
# come up to two minutes late. Each time all serve the old tree within 15 s of the last
# arrival. No boot is held up, no unit fails, and nothing lands on a root disk.
#
# SEED chooses the delays, keep-mount, and between a shutdown and a power cut. BOOTS=20 is
# their number, DELAY=120 the longest delay in seconds, and MOUNTS="soft hard" take turns.
#
# The cluster uses 10.1.0.N, as if that were a VPN beside the LAN, and knows n3 by a name.
# n1 has a disk at the default data directory, and n2 one above another directory, both in
# fstab. The disk of n3 is mounted by a script.
# shellcheck disable=SC2016 # the machines expand their commands
set -u
cd "$(dirname "$0")/../.." || exit 1
export SEED=${SEED:-$RANDOM}
. tests/lib/sh/machines.sh
machines_begin

CONF=/etc/raftfs/raftfs.conf
SERVE_MS=$((15000 * SLOW))
LOGIN_MS=$((30000 + 3000 * SLOW)) # the second part is for systemd's own start
declare -A DISK=([n1]=/var/lib/raftfs [n2]=/data [n3]=/pool/raftfs)
declare -A DATA_OF=([n1]=/var/lib/raftfs [n2]=/data/raftfs/node [n3]=/pool/raftfs)
read -r -a MOUNTS <<<"${MOUNTS:-soft hard}"

put() { printf '%s\n' "${@:3}" >"$MACHINES/$1/root$2"; } # NAME FILE LINE...
on_each() { for name in n1 n2 n3; do "$1" "$name" "${@:2}"; done; } # FUNCTION ARGUMENT...

# --- What comes late ------------------------------------------------------------------

address_arrives() { # NAME
	machine_add_address "$1" "10.1.0.${1#n}"
	put "$1" /etc/hosts '127.0.0.1 localhost' '10.1.0.3 n3.vpn'
}
disk_arrives() { # NAME
	case $1 in
	n3) must succeeds n3 "mount --bind /srv/disk ${DISK[n3]}" ;;
	*) must succeeds "$1" 'touch /run/disk' ;;
	esac
}

add_disk() { # NAME
	local options=bind,nofail,x-systemd.requires=disk.service
	type_on "$1" "mkdir -p -m 700 /srv/disk ${DISK[$1]}"
	put "$1" /etc/systemd/system/disk.service '[Unit]' DefaultDependencies=no \
		'[Service]' Type=oneshot \
		'ExecStart=sh -c "until test -e /run/disk; do sleep 0.2; done"'
	[ "$1" = n3 ] || put "$1" /etc/fstab "/srv/disk ${DISK[$1]} none $options 0 0"
	type_on "$1" "systemctl daemon-reload && mount --bind /srv/disk ${DISK[$1]}"
}

# --- The cluster ----------------------------------------------------------------------

configure() { # NAME soft|hard KEEP_MOUNT
	put "$1" $CONF 'mountpoint = /mnt/raftfs' "data = ${DATA_OF[$1]}" \
		'peers = n1=10.1.0.1:7000, n2=10.1.0.2:7000, n3=n3.vpn:7000' \
		'secret = /etc/raftfs/secret' "keep-mount = $3" \
		"hard = $([ "$2" = hard ] && echo yes || echo no)"
}

add_path_unit() { # NAME
	put "$1" /etc/systemd/system/seen.path '[Path]' PathChanged=/mnt/raftfs/app/boots \
		'[Install]' WantedBy=multi-user.target
	put "$1" /etc/systemd/system/seen.service '[Service]' Type=oneshot \
		'ExecStart=cp /mnt/raftfs/app/boots /run/seen'
	type_on "$1" 'systemctl enable seen.path'
}

found() {
	machine_boot n1 n2 n3
	on_each type_on 'apt install ./raftfs_*.deb'
	on_each add_disk
	on_each address_arrives
	on_each configure soft no
	on_each add_path_unit
	type_on n1 'raftfsctl secret'
	on_each put /etc/raftfs/secret "$SAID"
	on_each type_on 'chmod 600 /etc/raftfs/secret && systemctl enable --now --no-block raftfs'
	on_each eventually "raftfsctl --config $CONF health"
	type_on n1 'mkdir /mnt/raftfs/app && echo 0 >/mnt/raftfs/app/boots'
}

# --- One boot -------------------------------------------------------------------------

# Sets PLAN to lines "SECONDS WHAT NAME". One thing in four is not late.
draw_plan() {
	local name what at lines=()
	for name in n1 n2 n3; do
		for what in address disk; do
			at=$((RANDOM % 4 == 0 ? 0 : RANDOM % (${DELAY:-120} + 1)))
			lines+=("$at $what $name")
		done
	done
	PLAN=$(printf '%s\n' "${lines[@]}" | sort -n)
}

# The machine shows that it waits. It has its disk if only the address is missing.
says_what_it_lacks() { # NAME WHAT BOOT
	local health="raftfsctl --config $CONF health"
	case $2 in
	disk) gives "$1" "$health" "CRITICAL: *is not mounted at ${DISK[$1]},*" ;;
	address)
		gives "$1" "$health" '*waits for its address*'
		gives "$1" 'cat /mnt/raftfs/app/boots' "$(seq 0 $(($3 - 1)))"
		;;
	esac
}

follow_plan() { # BOOT: sets ARRIVED_MS
	local began=$SECONDS at what name
	local -A disk_at=()
	while read -r -u 3 at what name; do
		sleep $((began + at > SECONDS ? began + at - SECONDS : 0)) # the planned delay
		if [ "$what" = disk ] || ((at > ${disk_at[$name]:-$at} + 10 * SLOW)); then
			says_what_it_lacks "$name" "$what" "$1"
		fi
		[ "$what" != disk ] || disk_at[$name]=$at
		"${what}_arrives" "$name"
		ARRIVED_MS=$(milliseconds)
	done 3<<<"$PLAN"
}

serves_in_time() { # NAME BOOT
	local took
	eventually "$1" "cd /mnt/raftfs && test -e .raftfs/status && echo $2 >app/$1"
	gives "$1" 'cat /mnt/raftfs/app/boots' "$(seq 0 $(($2 - 1)))"
	took=$(($(milliseconds) - ARRIVED_MS))
	note "$1 serves $took ms after the last arrival"
	((took <= SERVE_MS)) || fail "$1 is too late"
}

has_booted_well() { # NAME soft|hard
	local at='systemctl show --value -p' took
	eventually "$1" 'systemctl is-system-running'
	gives "$1" 'journalctl -b | grep -iE "Failed with|Dependency failed|ordering cycle"' ''
	gives "$1" "raftfsctl --config $CONF status | grep ^hard:" \
		"hard: $([ "$2" = hard ] && echo yes || echo no)*"
	took=$(on "$1" "echo \$((\$($at ActiveEnterTimestampMonotonic systemd-user-sessions) -
		\$($at UserspaceTimestampMonotonic)))")
	((took / 1000 <= LOGIN_MS)) || fail "$1 allows logins only after $((took / 1000)) ms"
	must test -z "$(find "$MACHINES/$1/root"{/mnt/raftfs,"${DISK[$1]}"} -mindepth 1)"
}

boot_once() { # BOOT
	local kind=${MOUNTS[($1 - 1) % ${#MOUNTS[@]}]} ends=(halt halt crash) keeps=(no yes)
	local name pid pids=() kept=''
	draw_plan
	for name in n1 n2 n3; do
		kept+=" ${keeps[RANDOM % 2]}"
		configure "$name" "$kind" "${kept##* }"
	done
	"machine_${ends[RANDOM % 3]}" n1 n2 n3
	note "boot $1: $kind; keep-mount:$kept; ${PLAN//$'\n'/, }"
	on_each put /etc/hosts '127.0.0.1 localhost'
	machine_begin_boot n1 n2 n3
	follow_plan "$1"
	for name in n1 n2 n3; do
		serves_in_time "$name" "$1" &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		must wait "$pid"
	done
	on_each has_booted_well "$kind"
	type_on n1 "echo $1 >>/mnt/raftfs/app/boots"
	on_each eventually "grep -x $1 /run/seen"
}

note "SEED=$SEED"
found
RANDOM=$SEED
for ((boot = 1; boot <= ${BOOTS:-20}; boot++)); do
	boot_once "$boot"
done
machine_halt n1 n2 n3
note "$((boot - 1)) boots have passed"
