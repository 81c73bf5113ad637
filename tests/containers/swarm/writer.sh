#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# writer.sh - the service of swarm.sh. It runs in a container, with the volume at /data.
#
# usage: writer.sh HOST
#
# It appends numbered lines to one file, and inserts numbered rows into one database. No
# number is tried twice. Each success is recorded as "NUMBER MILLISECONDS" in /acks/lines or
# /acks/rows, on the host's own disk. It rests for good when /acks/end exists.
set -u
host=$1

# Every other line goes through a descriptor that is never opened again. An external
# program writes, because a shell may keep the text of a failed echo in its buffer.
append() { # NUMBER
	if (($1 % 2)); then
		/bin/echo "$host $1" >&3
	else
		/bin/echo "$host $1" >>/data/lines
	fi
}
insert() { # NUMBER
	sqlite3 -bail -cmd '.timeout 5000' /data/app.db \
		"CREATE TABLE IF NOT EXISTS t (host, number); INSERT INTO t VALUES ('$host', $1)"
}
repeat() { # FUNCTION KIND PAUSE
	local number
	for ((number = 1; ; number++)); do
		[ ! -e /acks/end ] || return
		! "$1" $number || echo "$number $((${EPOCHREALTIME/./} / 1000))" >>"/acks/$2"
		sleep "$3"
	done
}

echo started >>/acks/starts
exec 3>>/data/lines || exit 1
repeat append lines 0.01 &
repeat insert rows 0.1 & # the pause leaves the database to the other writer
wait
touch /acks/ended
exec sleep 2147483647
