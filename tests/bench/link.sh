# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced by system.sh - the row "link". Each of three machines has one replica and can send
# 100 Mbit/s. The writer is on machine 2, and the leader or master on machine 1.

on_machine() { # N COMMAND...: without namespaces, all are this machine
	bounded ${CLUSTER_NET:+nsenter "--net=/run/netns/$(net_name "$1")"} "${@:2}"
}

# The class 1 is limited, and the class 0 is not.
limit_device() { # MACHINE DEVICE DEFAULT_CLASS
	on_machine "$1" tc qdisc add dev "$2" root handle 1: htb default "$3"
	on_machine "$1" tc class add dev "$2" parent 1: classid 1:1 \
		htb rate 100mbit burst 16k cburst 16k quantum 1514
}

find_brick_ports() { # sets $ports
	mapfile -t ports < <(in_time gluster volume status bench --xml |
		grep -oE '<port>[1-9][0-9]*' | cut -d '>' -f 2)
	[ "${#ports[@]}" = 3 ]
}

# The client of GlusterFS sends to each brick itself, so only its link carries data. The system
# stays on loopback, where the packets to two of the three bricks share the limit.
limit_glusterfs() {
	local port ports
	wait_for find_brick_ports || fail "GlusterFS names ${#ports[@]} ports for its three bricks"
	must ip link set lo mtu 1500
	limit_device 2 lo 0
	for port in "${ports[@]:1}"; do
		must tc filter add dev lo parent 1: protocol ip \
			u32 match ip dport "$port" 0xffff flowid 1:1
	done
}

limit_links() {
	local n
	[ "$SYSTEM" != glusterfs ] || { limit_glusterfs; return; }
	for n in 1 2 3; do
		limit_device "$n" eth0 1
	done
}

write_over_link() { # MOUNT write|dsync
	local file=$1/link$((++directory_count))
	program large "$2" "$file" "$LINK_MIB" | sed 's/^large/link/' || exit 1
}

traffic_of_n2() { on_machine 2 awk '/eth0:/ { printf "%.0f", $2 + $10 }' /proc/net/dev; }
applied_by() { ctl "$1" status | sed -n 's/^applied: *//p'; } # N
n3_has_caught_up() { [ "$(applied_by 3)" = "$(applied_by 1)" ]; }

write_on_follower() {
	local kind before after
	lead_from_n1
	await_no_lease 3
	before=$(traffic_of_n2) || exit 1
	for kind in write dsync; do
		write_over_link "${MNT[2]}" "$kind"
		wait_for n3_has_caught_up || fail "n3 does not catch up"
	done
	after=$(traffic_of_n2) || exit 1
	echo "link-traffic $(((after - before) * 1000 / (2 * LINK_MIB << 20)))e-3"
	NODE=2 settle
} >"$CLUSTER_DIR/row"

turn_on_link() { # ROW TURN
	[ "$1" = link ] && [ "$2" != 0 ] || return 0
	if [ "$SYSTEM" = raftfs ]; then
		lead_from_n1 >/dev/null # this election interrupts nothing
		without_election link write_on_follower
		record follower <"$CLUSTER_DIR/row"
	else
		{ write_over_link "$MOUNT" write && write_over_link "$MOUNT" dsync; } \
			>"$CLUSTER_DIR/row"
		record "$SYSTEM" <"$CLUSTER_DIR/row"
		[ -n "${BENCH_NO_SYNC:-}" ] || bounded sync --file-system "$CLUSTER_DIR"
	fi
}
