# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced by line_job.sh - the same operations for raftfs and for etcd, on node N:
#
#   launch N, stop N     start and end it
#   leads N              is it the leader?
#   term N, applied N    print that number, or nothing
#   write N NAME FILE    stores the content of FILE with one call
#   outrun_log N         writes until an absent member needs a snapshot, but adds no data
#   has_installed N      has it got a snapshot?

raftfs_launch() { node_launch "$1"; }
raftfs_stop() { must node_stop "$1"; }
raftfs_leads() { leads "$1"; }
raftfs_term() { status_of "$1" term; }
raftfs_applied() { status_of "$1" applied; }
raftfs_has_installed() { [[ $(status_of "$1" snapshots-installed) = [1-9]* ]]; }
raftfs_write() {
	node_is_mounted "$1" &&
		at_length dd if="$3" of="${MNT[$1]}/$2" bs="$BLOCK_BYTES" conv=notrunc status=none
}
raftfs_outrun_log() {
	yes | head -c "$BLOCK_BYTES" >"$CLUSTER_DIR/filler"
	for _ in {1..100}; do
		must raftfs_write "$1" filler "$CLUSTER_DIR/filler"
	done
	must rm "${MNT[$1]}/filler"
}

ETCD_URL=http://127.0.0.1:2379 # in the namespace of each node
# etcd cuts its log after so many entries (by default 100,000), and keeps 5,000.
ETCD_LOG_ENTRIES=5500

etcd_call() { # N PATH [CURL_OPTION...]
	on_node "$1" curl --silent --fail --noproxy '*' --max-time "$DEADLINE" \
		"${@:3}" "$ETCD_URL/$2"
}
etcd_status() { # N FIELD
	etcd_call "$1" v3/maintenance/status --data '{}' | sed -n "s/.*\"$2\":\"\([0-9]*\)\".*/\1/p"
}
etcd_launch() {
	nsenter --net="$(namespace_of "$1")" etcd --name "n$1" --data-dir "${DATA[$1]}" \
		--logger zap --peer-auto-tls --snapshot-count "$ETCD_LOG_ENTRIES" \
		--listen-client-urls "$ETCD_URL" --advertise-client-urls "$ETCD_URL" \
		--listen-peer-urls "https://${ADDR[$1]}" \
		--initial-advertise-peer-urls "https://${ADDR[$1]}" \
		--initial-cluster "${PEERS//=/=https://}" >>"${LOG[$1]}" 2>&1 &
	# shellcheck disable=SC2034 # for cluster.sh
	PID[$1]=$!
	cluster_state "pid $! ${DATA[$1]}"
}
etcd_stop() { node_stop "$1"; }
etcd_leads() { etcd_call "$1" metrics | grep -qx 'etcd_server_is_leader 1'; }
etcd_term() { etcd_status "$1" raftTerm; }
etcd_applied() { etcd_status "$1" raftAppliedIndex; }
etcd_has_installed() { has_logged "$1" 'applied snapshot'; }
etcd_write() {
	{
		printf '{"key":"%s","value":"' "$(printf %s "$2" | base64)"
		base64 --wrap=0 "$3"
		printf '"}'
	} | etcd_call "$1" v3/kv/put --data-binary @- >/dev/null
}
etcd_outrun_log() { # deletes an absent key
	must etcd_call "$1" "v3/kv/deleterange?[1-$ETCD_LOG_ENTRIES]" --parallel \
		--no-progress-meter --data '{"key":"AA=="}' >/dev/null
}
