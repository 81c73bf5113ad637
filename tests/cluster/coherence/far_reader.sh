#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# far_reader.sh - a node that is far from the leader is not refused its read lease
# because of its own writes. If it delays those of others, it is, and says so. Its
# reads stay fresh. In the long half, the lease comes back after the pause.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/monitoring.sh

NODE_PORT=7421

set_round_trip_of_n3() { # MS
	echo "0 0 $(($1 * 1000))" >&"${PROXY[1]}"
	for _ in 1 2 3; do
		read -r -t "$DEADLINE" -u "${PROXY[0]}" _ || fail "the proxy does not answer"
	done
}
n1_leads() { [ "$(status_of 1 role)" = leader ] || { ctl 1 transfer n1 && false; }; }
n3_reads() { in_time cat "${MNT[3]}/key"; }
n3_has_lease() { n3_reads >/dev/null && [ "$(status_of 3 read-lease-ms)" -gt 0 ]; }
n3_is_refused() { [[ $(status_of 3 read-lease-refused) == delay* ]]; }

# The leader frees the replaced files with entries of its own.
replace_on() { # N VALUE
	# shellcheck disable=SC2016 # for the inner shell
	must in_time sh -c 'echo "$2" >"$1.new" && mv "$1.new" "$1"' _ "${MNT[$1]}/key" "$2"
}

writes_of_n1_cost_n3_its_lease() {
	replace_on 1 $((++value))
	[ "$(n3_reads)" = "$value" ] || fail "n3 does not show the value $value"
	n3_is_refused && metric_is 3 'read_lease_refused{reason="delay"}' = 1
}

cluster_begin 3
coproc PROXY { exec "$BUILD/tests/bench/delay_proxy" "${ADDR[1]#*:}" "$NODE_PORT" \
	"${ADDR[@]%:*}"; }
cluster_state "pid $PROXY_PID ${ADDR[1]%:*}"
set_round_trip_of_n3 0
for n in 1 2 3; do
	node_launch "$n" --listen "${ADDR[n]%:*}:$NODE_PORT"
done
wait_for cluster_is_one || fail "they did not become one cluster"
wait_for n1_leads || fail "n1 does not become the leader"
replace_on 1 0
set_round_trip_of_n3 150
wait_for n3_has_lease || fail "n3 gets no lease"

note "n3 writes"
for value in $(seq "$([ -n "${LONG:-}" ] && echo 60 || echo 4)"); do
	replace_on 3 "$value"
	! n3_is_refused || fail "n3 is refused its lease after $value writes of its own"
done

note "n1 writes"
wait_for writes_of_n1_cost_n3_its_lease || fail "n3 keeps its lease"

if [ -n "${LONG:-}" ]; then
	note "nobody writes"
	wait_for n3_has_lease || fail "n3 does not get its lease again"
	must metric_is 3 'read_lease_refused{reason="delay"}' = 0
fi
input=${PROXY[1]}
exec {input}>&- # which ends the proxy
