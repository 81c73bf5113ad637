#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# postgres_stops.sh - PostgreSQL under `raftfsctl run` shuts down cleanly at each of $STOPS stop
# signals, and finds its rows after the next start. The signals are in turn SIGINT, as from its
# Docker image, and SIGTERM, at which it lets a client finish. The nodes take turns too.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh

STOPS=${STOPS:-30}
BIN=$(compgen -G '/usr/lib/postgresql/*/bin/postgres' | tail -n 1)
[ -n "$BIN" ] || skip "needs postgresql"
BIN=${BIN%/*}

sql() { in_time "$BIN/psql" -XAtq -h "$LOCAL" -U postgres "$@"; }
is_ready() { sql -c 'SELECT 1' &>/dev/null; }

# Without job control, a command in the background would ignore SIGINT.
start() { # N
	env --default-signal=INT "$RAFTFSCTL" run "${MNT[$1]}/lock" -- \
		setpriv --reuid 65534 --regid 65534 --clear-groups \
		"$BIN/postgres" -D "${MNT[$1]}/db" -k "$LOCAL" -h '' 2>"$LOCAL/log" &
	RUNNER=$!
	cluster_state "pid $RUNNER $CLUSTER_DIR"
	wait_for is_ready || fail "PostgreSQL does not start: $(cat "$LOCAL/log")"
}

# The client adds its row only after the signal.
stop_beside_a_client() { # ROW
	local client
	rm -f "$LOCAL/connected"
	sql -c "\\! touch $LOCAL/connected; until grep -q 'smart shutdown' $LOCAL/log; do
		sleep 0.1; done" -c "INSERT INTO t VALUES ($1)" &
	client=$!
	must wait_for test -e "$LOCAL/connected"
	kill -TERM "$RUNNER"
	wait "$client" || fail "stop $1: the client was cut off: $(cat "$LOCAL/log")"
}

has_stopped_cleanly() { # N
	wait_for is_dead "$RUNNER" && wait "$RUNNER" &&
		! grep -E 'abnormal|terminated by signal|raftfsctl' "$LOCAL/log" &&
		LC_ALL=C in_time "$BIN/pg_controldata" "${MNT[$1]}/db" |
		grep -q 'state: *shut down$'
}

cluster_begin 3
LOCAL=$CLUSTER_DIR/local
must chmod 755 "$CLUSTER_DIR"
must install -d -o 65534 "$LOCAL"
cluster_start
must as_nobody "$BIN/initdb" --no-sync --auth trust -U postgres "$LOCAL/db" >/dev/null
must rm -r "$LOCAL"/db/base/{1,4} # the templates, which only cost time
must at_length cp -a "$LOCAL/db" "${MNT[1]}/db"
for ((stop = 1; stop <= STOPS; stop++)); do
	node=$((1 + stop % 3))
	start "$node"
	((stop > 1)) || must sql -c 'CREATE TABLE t (i int)'
	replies 0 $((stop - 1)) sql -c 'SELECT count(*) FROM t'
	if ((stop % 2 == 0)); then
		stop_beside_a_client "$stop"
	else
		must sql -c "INSERT INTO t VALUES ($stop)"
		kill -INT "$RUNNER"
	fi
	has_stopped_cleanly "$node" || fail "stop $stop is not clean: $(cat "$LOCAL/log")"
done
note "$STOPS of $STOPS stops were clean"
