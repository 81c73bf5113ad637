#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# sqlite.sh - a database that several nodes use stays whole and keeps every
# committed row, also if a node is killed or suspended within a transaction. In
# WAL mode it works on one node at a time, and the others get an error.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh

ROWS=3 # of each writer
[ -z "${LONG:-}" ] || ROWS=40
# Each transaction keeps the total equal to the number of rows.
SCHEMA='CREATE TABLE rows(writer, data); CREATE INDEX by_data ON rows(data);
	CREATE TABLE total(n); INSERT INTO total VALUES(0);'
# This transaction does not fit in its cache, so it writes before it commits.
UNFINISHED="PRAGMA cache_size=2; BEGIN IMMEDIATE; UPDATE total SET n = -1;
	UPDATE rows SET writer = 'lost', data = randomblob(2000);"
writers=() connection_pid=() connection_fd=()

sql() { # N [STATEMENTS]: without statements it reads stdin
	in_time sqlite3 -bail -cmd ".timeout $((1000 * DEADLINE))" "${MNT[$1]}/$DB" "${@:2}"
}
transactions() { # WRITER
	local i
	for ((i = 0; i < ROWS; i++)); do
		echo "BEGIN IMMEDIATE; INSERT INTO rows VALUES($1, randomblob(500));
			UPDATE total SET n = n + 1; COMMIT;"
	done
}
start_writers() { # N...: one on each of these nodes
	local n
	for n; do
		transactions "${#writers[@]}" | sql "$n" &
		writers+=($!)
	done
}
writers_succeed() {
	local pid
	for pid in "${writers[@]}"; do
		wait "$pid" || fail "$DB: a writer failed"
	done
	writers=()
}
is_whole() { # N WRITERS: node N sees the rows of so many writers
	local found count=$(($2 * ROWS))
	found=$(sql "$1" "PRAGMA integrity_check; SELECT n FROM total;
		SELECT count(*) FROM rows WHERE writer != 'lost';" | xargs)
	[ "$found" = "ok $count $count" ] ||
		fail "$DB on n$1: '$found' instead of 'ok $count $count'"
}

# Each node can have one connection that stays open.
connect() { # N
	local fd
	exec {fd}> >(at_length sqlite3 "${MNT[$1]}/$DB" >"$OUTPUT$1" 2>&1)
	connection_pid[$1]=$!
	connection_fd[$1]=$fd
}
tell() { # N STATEMENTS: returns when they have run
	rm -f "$CLUSTER_DIR/done"
	printf '%s\n.shell touch %s\n' "$2" "$CLUSTER_DIR/done" >&"${connection_fd[$1]}"
	# UNFINISHED makes over a thousand writes.
	DEADLINE=$WORK_DEADLINE wait_for test -e "$CLUSTER_DIR/done" ||
		fail "n$1 does not answer $2"
}
disconnect() { # N [LAST_STATEMENTS]: returns the exit code of sqlite3
	local fd=${connection_fd[$1]}
	cat <<<"${2:-}"$'\n.quit' >&"$fd"
	exec {fd}>&-
	wait "${connection_pid[$1]}"
}
begin_unfinished() { # FILE: which the transaction on n1 must have changed
	local before
	before=$(in_time cksum "$1")
	tell 1 "$UNFINISHED"
	[ "$(in_time cksum "$1")" != "$before" ] ||
		fail "nothing was written to $1: $(cat "${OUTPUT}1")"
}
# Each connection in WAL mode holds a lock on the WAL index.
wait_until_unlocked() { # FILE
	must in_time python3 -c 'import fcntl, sys
fcntl.lockf(open(sys.argv[1], "r+"), fcntl.LOCK_EX)' "$1"
}

four_writers_on_two_nodes() {
	must sql 1 "$SCHEMA"
	start_writers 1 1 2 2
	writers_succeed
	is_whole 3 4
}

the_transaction_of_a_killed_node_is_rolled_back() {
	connect 1
	begin_unfinished "${MNT[2]}/$DB"
	start_writers 2 2 3 3
	node_kill9 1
	writers_succeed
	disconnect 1
	node_start 1
	must wait_for cluster_is_one
	is_whole 1 8
}

wal_works_on_one_node_at_a_time() {
	[ "$(sql 1 "PRAGMA journal_mode=WAL; $SCHEMA")" = wal ] || fail "no WAL"
	connect 1
	tell 1 'SELECT n FROM total;'
	start_writers 1 1 1 1
	writers_succeed
	if in_time sqlite3 "${MNT[2]}/$DB" 'DELETE FROM rows' \
		2>"$CLUSTER_DIR/err"; then
		fail "a second node wrote in WAL mode"
	fi
	grep -E 'locking protocol|database is locked' "$CLUSTER_DIR/err" ||
		fail "the second node: $(cat "$CLUSTER_DIR/err")"
	is_whole 1 4
	disconnect 1
	is_whole 2 4
}

# The successor stays connected, so its rows are still in the WAL, where the
# suspended node would overwrite them. A failed read of the mapped WAL index
# ends sqlite3 with SIGBUS.
a_suspended_node_cannot_damage_the_wal() {
	connect 1
	tell 1 'SELECT n FROM total;'
	begin_unfinished "${MNT[2]}/$DB-wal"
	node_freeze 1
	wait_until_unlocked "${MNT[2]}/$DB-shm"
	connect 2
	tell 2 "$(transactions 0)"
	node_thaw 1
	must wait_for cluster_is_one
	disconnect 1 $'COMMIT;\nPRAGMA wal_checkpoint(TRUNCATE);'
	[ $? = $((128 + $(kill -l BUS))) ] || grep 'disk I/O error' "${OUTPUT}1" ||
		fail "the late commit was not refused: $(cat "${OUTPUT}1")"
	is_whole 2 5
	must disconnect 2 "$(transactions 1)"
	is_whole 1 6
}

command -v sqlite3 >/dev/null || skip "needs sqlite3"
cluster_begin 3
OUTPUT=$CLUSTER_DIR/connection
NODE_OPTIONS="--session-timeout $((2 * SLOW)) --timeout $DEADLINE"
cluster_start
DB=journal.db
four_writers_on_two_nodes
the_transaction_of_a_killed_node_is_rolled_back
DB=wal.db
wal_works_on_one_node_at_a_time
a_suspended_node_cannot_damage_the_wal
