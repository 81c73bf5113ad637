#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# wildcard_address.sh - a first node that listens on all addresses, or on none, has no
# address that others could use. It names the command that gives it one,
# and then others can join.
set -u
cd "$(dirname "$0")/../../.." || exit 1
CLUSTER_NET=netns
. tests/lib/sh/cluster.sh

# Starts node N in the background. Sets $out to its output.
boot() { # N OPTION...
	local n=$1
	shift
	cluster_state "mount ${MNT[n]}"
	out=$(in_time nsenter "--net=/run/netns/$(net_name "$n")" "$RAFTFS" \
		--id "n$n" --data "${DATA[n]}" "$@" "${MNT[n]}" 2>&1 </dev/null) ||
		fail "exit code $?, it said: $out"
	PID[n]=$(pgrep --full --newest -- "--data ${DATA[n]} ") ||
		fail "it does not run"
	cluster_state "pid ${PID[n]} ${MNT[n]}"
}
refused() { # TEXT COMMAND...: n1 refuses the command with TEXT
	local what=$1
	shift
	! ctl 1 "$@" >"$CLUSTER_DIR/said" 2>&1 || fail "$*: was done"
	grep -qF "$what" "$CLUSTER_DIR/said" || fail "$*: $(cat "$CLUSTER_DIR/said")"
}
told='raftfsctl member address n1 HOST:PORT'

cluster_begin 3
boot 1 --insecure --listen 0.0.0.0:7420
[[ $out == *"$told" ]] || fail "it said: $out"
[[ $(status_of 1 advice) == *"$told" ]] || fail "advice: $(status_of 1 advice)"
refused "$told" member add n2 "${ADDR[2]}"
refused "is not an address where others can reach n1" member address n1 0.0.0.0:7420

note "what it says is what works"
must ctl 1 member address n1 "${ADDR[1]}"
[ "$(status_of 1 advice)" = "" ] || fail "advice: $(status_of 1 advice)"
said=$(ctl 1 member add n2 "${ADDR[2]}") || fail "n2 is not added"
[[ $said == *" --join ${ADDR[1]} "* ]] || fail "it said: $said"
JOIN[2]=${ADDR[1]}
node_start 2
wait_for members_are 1 "n1=voter n2=voter" || fail "$(members_of 1)"

note "n3 listens nowhere at first"
boot 3
[ "$out" = "" ] || fail "it said: $out"
must ctl 3 member address n3 "${ADDR[3]}"
[ "$(status_of 3 listen)" = "none (but the cluster has this node at ${ADDR[3]})" ] ||
	fail "listen: $(status_of 3 listen)"
said=$(ctl 3 health) && fail "n3 is healthy: $said"
[[ $said == *"listens nowhere"*"start it again, with --secret FILE"* ]] ||
	fail "health: $said"
said=$(ctl 3 member add n4 10.77.0.4:7420) || fail "n4 is not added"
[[ $said == *"but first start n3 again, with --insecure if"*"it is not listening yet" ]] ||
	fail "it said: $said"
must umount "${MNT[3]}"
boot 3 --insecure
[ "$(status_of 3 listen)" = "${ADDR[3]}" ] || fail "listen: $(status_of 3 listen)"
said=$(ctl 3 health) || fail "health: $said"
[[ $said == "OK: n3 leads; members: 1, all there; not come yet: n4;"* ]] ||
	fail "health: $said"
