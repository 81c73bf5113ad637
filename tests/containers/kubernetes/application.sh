#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# application.sh - what the application pods of cluster.sh run. It sets one inotify watch and
# opens one file, and keeps both for its whole life. It appends numbered lines to the file,
# and notes in /tmp/written those that were acknowledged. It also keeps an SQLite database open in
# WAL mode, and notes its rows in /tmp/rows. It exits at the first error of that database.
#
# usage: sh application.sh
set -u
mkdir -p /data/events || exit 1
inotifywait --monitor --event close_write --format %f /data/events >/tmp/events 2>/tmp/watch &
exec 3>>"/data/lines.$MACHINE"
rows() {
	echo 'PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS t (x);'
	while echo 'INSERT INTO t VALUES (1); SELECT count(*) FROM t;'; do
		sleep 0.5 # between two rows
	done
}
rows | sqlite3 -bail "/data/rows.$MACHINE" >/tmp/rows &
database=$!
start=$(date +%s) count=0
trap 'exit 0' TERM
while grep -qs "^State:.[^Z]" "/proc/$database/status"; do
	count=$((count + 1))
	if echo "$start.$count" >&3; then
		echo "$start.$count" >>/tmp/written
	fi
	sleep 0.5 # between two lines
done
exit 1
