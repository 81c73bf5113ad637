#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# names.sh - host names and addresses that do not resolve yet, that change, or
# that belong to another node. A node keeps trying until its peers' names
# resolve. It remains the same node when its machine is renamed. It refuses to
# start with another node's ID or address.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

# Starts nN with HOSTNAME as the name of its host. $CLUSTER_DIR/hosts is
# its /etc/hosts, and no name is looked up elsewhere. With NET=--net it
# has no network either.
NET=
launch() { # N HOSTNAME OPTION...
	local n=$1 host=$2
	shift 2
	# shellcheck disable=SC2016 # the inner shell expands it
	unshare --mount --uts ${NET:+"$NET"} --propagation private bash -c '
		mount --bind "$1/hosts" /etc/hosts &&
			mount --bind "$1/nsswitch" /etc/nsswitch.conf &&
			echo "$2" >/proc/sys/kernel/hostname &&
			ip link set lo up && shift 2 && exec "$@"' \
		_ "$CLUSTER_DIR" "$host" "$RAFTFS" -f --no-mount --insecure \
		--data "${DATA[n]}" "$@" >>"${LOG[n]}" 2>&1 </dev/null &
	PID[n]=$!
	cluster_state "pid $! ${MNT[n]}"
}
line_of() { ctl "$1" status 2>/dev/null | sed -n "s/^$2: *//p"; } # N KEY: the value in the status
shows_a_role() { [ -n "$(line_of "$1" role)" ]; }
shows_a_quorum() { [ "$(line_of "$1" quorum)" = yes ]; }
hosts() { printf '%s\n' '127.0.0.1 localhost' "$@" >"$CLUSTER_DIR/hosts"; }

late() { # at boot, the names do not resolve yet
	local net=${ADDR[1]%.*} i
	hosts
	launch 1 n1 --id n1 --peers "$names"
	wait_for has_logged 1 "trying again" || fail "it does not say that it waits"
	wait_for shows_a_role 1 || fail "n1 does not answer"
	[[ $(line_of 1 listen) == "none "*na.test:7420* ]] || fail "listen: $(line_of 1 listen)"
	hosts "$net.1 na.test" "$net.2 nb.test" "$net.3 nc.test"
	launch 2 n2 --id n2 --peers "$names"
	launch 3 n3 --id n3 --peers "$names"
	for i in 1 2 3; do
		wait_for shows_a_quorum "$i" || fail "n$i: $(line_of "$i" quorum)"
	done
	[ "$(line_of 1 listen)" = na.test:7420 ] || fail "listen: $(line_of 1 listen)"
}

moved() { # a restarted container has another address
	local net=${ADDR[1]%.*}
	must node_stop 2
	hosts "$net.1 na.test" "$net.9 nb.test" "$net.3 nc.test"
	launch 2 n2 --id n2 --peers "$names"
	must node_stop 3
	wait_for shows_a_quorum 1 || fail "n1 does not find n2: $(line_of 1 quorum)"
	must ctl 1 set /found yes
	must node_stop 1
	must node_stop 2
}

mistaken() { # one host in --peers does not exist, but the cluster has the right address
	launch 1 n1 --id n1 --peers "${names/nb.test/nowhere.test}"
	launch 2 n2 --id n2 --peers "${names/na.test/nowhere.test}"
	wait_for shows_a_quorum 1 || fail "n1 tries one address: $(line_of 1 quorum)"
	must node_stop 1
	must node_stop 2
}

hidden() { # a system that resolves the host's own name to a loopback address
	hosts "127.0.1.1 na.test" "192.0.2.2 nb.test"
	DATA[1]=$CLUSTER_DIR/hidden
	NET=--net launch 1 n1 --id n1 --peers n1=na.test:7420,n2=nb.test:7420
	wait_for has_logged 1 "na.test:7420 is a loopback address on this machine" ||
		fail "n1 does not say that nobody can call it"
	wait_for health_says 1 '^CRITICAL: .*: in /etc/hosts of this machine' ||
		fail "n1 advises: $(ctl 1 health)"
	hosts "127.0.1.1 na.test"
	must node_stop 1
	NET=--net launch 1 n1 --id n1 --peers n1=na.test:7420,n2=nb.test:7420
	wait_for health_says 1 'n2 .* has a host name that does not resolve' ||
		fail "n1 advises: $(ctl 1 health)"
	must node_stop 1
}

renamed() { # the machine gets a new name, and the node has no --id
	local peers=old-name=${ADDR[4]},other=${ADDR[5]}
	launch 4 old-name
	wait_for shows_a_quorum 4 || fail "n4 does not start"
	must node_stop 4
	launch 4 new-name
	wait_for shows_a_quorum 4 || fail "n4 does not start: $(tail -n 1 "${LOG[4]}")"
	[ "$(line_of 4 name)" = old-name ] || fail "it is $(line_of 4 name) now"
	must node_stop 4

	launch 5 old-name --peers "$peers" # its cluster is not founded yet
	wait_for shows_a_role 5 || fail "n5 does not answer"
	must node_stop 5
	launch 5 new-name --peers "$peers"
	wait_for shows_a_role 5 || fail "n5 does not start: $(tail -n 1 "${LOG[5]}")"
	must node_stop 5

	launch 4 new-name --id new-name
	node_ends 4 "${DATA[4]} belongs to node old-name, not new-name"
}

refused_in() { # NETWORK TEXT OPTION...: fails with one line, and creates nothing
	local net=$1 text=$2 rc=0 said
	shift 2
	said=$(in_time nsenter "--net=/run/netns/$net" "$RAFTFS" -f --no-mount \
		--insecure --data "$CLUSTER_DIR/copied" "$@" 2>&1) || rc=$?
	[ "$rc" = 1 ] && [ "$(wc -l <<<"$said")" = 1 ] && [[ $said == *"$text"* ]] ||
		fail "exit code $rc, it said: $said"
	[ ! -e "$CLUSTER_DIR/copied" ] || fail "it leaves a data directory"
	echo "$said"
}

copied() { # the command line was copied from another node
	local net
	net=$(net_name copied)
	cluster_state "netns $net"
	ip netns add "$net" 2>/dev/null || skip "needs network namespaces"
	must ip -n "$net" link set lo up
	must ip -n "$net" address add 10.77.1.3/32 dev lo
	refused_in "$net" 'that --peers gives to node n2: it has the address of n3' \
		--id n2 --peers n1=10.77.1.1:7420,n2=10.77.1.2:7420,n3=10.77.1.3:7420
	refused_in "$net" 'its --id is probably that of another node' \
		--id n2 --peers n1=10.77.1.1:7420,n2=10.77.1.2:7420
	refused_in "$net" 'give another --listen' --id n2 --listen 10.77.1.2:7420

	note "an address that comes late"
	must ip -n "$net" address del 10.77.1.3/32 dev lo
	nsenter "--net=/run/netns/$net" "$RAFTFS" -f --no-mount --insecure \
		--data "$CLUSTER_DIR/waiting" --id n3 --peers n3=10.77.1.3:7420 \
		>>"${LOG[5]}" 2>&1 </dev/null &
	PID[5]=$!
	cluster_state "pid $! ${MNT[5]}"
	wait_for has_logged 5 "trying again" || fail "it does not say that it waits"
	must ip -n "$net" address add 10.77.1.3/32 dev lo
	wait_for has_logged 5 "listening on 10.77.1.3:7420" || fail "it does not listen"
	must node_stop 5
}

cluster_begin 5
names=n1=na.test:7420,n2=nb.test:7420,n3=nc.test:7420
echo 'hosts: files' >"$CLUSTER_DIR/nsswitch"
hosts
for part in ${PARTS:-late moved mistaken hidden renamed copied}; do
	note "$part"
	"$part"
done
