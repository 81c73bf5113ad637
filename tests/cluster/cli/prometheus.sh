#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# prometheus.sh - promtool accepts the metrics, the alert rules and the queries of
# the dashboard. An unprivileged node_exporter reads the metrics through a symbolic
# link, also without a quorum, and reports a dead mount.
#
# long
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/monitoring.sh
hash promtool prometheus-node-exporter || skip "needs promtool and node_exporter"

check_metrics() { # N
	must ctl "$1" metrics >"$CLUSTER_DIR/metrics.$1"
	must promtool check metrics <"$CLUSTER_DIR/metrics.$1"
}
dashboard_as_rules() {
	python3 - <<-'END'
		import json
		rules = [{"record": f"panel{p['id']}{t['refId']}",
		          "expr": t["expr"].replace("$__rate_interval", "1m")}
		         for p in json.load(open("packaging/dashboard.json"))["panels"]
		         for t in p["targets"]]
		print(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))
	END
}
scrape() ( # PATTERN
	exec 3<>"/dev/tcp/${exporter/://}" || exit
	printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3
	in_time cat <&3 >"$CLUSTER_DIR/shown" && has_shown "$1"
)
await_scrape() { wait_for scrape "$1" 2>/dev/null || shows "$1"; }

cluster_begin 2
chmod 755 "$CLUSTER_DIR"
note "a founder that waits, a leader and a follower"
node_start 1
check_metrics 1
node_start 2
must wait_for cluster_is_one
check_metrics 1
check_metrics 2

note "rules and dashboard"
must dashboard_as_rules >"$CLUSTER_DIR/dashboard.yml"
must promtool check rules packaging/alerts.yml "$CLUSTER_DIR/dashboard.yml"
must promtool test rules tests/cluster/cli/alerts_test.yml
while read -r name; do
	grep -q -E "^$name(_count)?[ {]" "$CLUSTER_DIR"/metrics.* || fail "there is no metric $name"
done < <(grep -ohE 'raftfs_[a-z_]+' packaging/{alerts.yml,dashboard.json} docs/monitoring.md)

note "node_exporter"
exporter=${ADDR[1]%:*}:7421
mkdir -m 755 "$CLUSTER_DIR/text"
ln -s "${MNT[1]}/.raftfs/metrics" "$CLUSTER_DIR/text/raftfs.prom"
setpriv --reuid 65534 --regid 65534 --clear-groups prometheus-node-exporter \
	--web.listen-address "$exporter" --collector.disable-defaults --collector.textfile \
	--collector.textfile.directory "$CLUSTER_DIR/text" --log.level warn &
cluster_state "pid $! $CLUSTER_DIR/text"
await_scrape '^raftfs_has_leader 1$'
shows '^node_textfile_scrape_error 0$'
shows '^raftfs_request_seconds_bucket\{op="write",le="\+Inf"\}'
node_kill9 2
await_scrape '^raftfs_has_leader 0$'
shows '^node_textfile_scrape_error 0$'
check_metrics 1
node_kill9 1
await_scrape '^node_textfile_scrape_error 1$'
lacks '^raftfs_'
