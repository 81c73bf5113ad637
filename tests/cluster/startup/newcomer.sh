#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# newcomer.sh - a node that joins does not show an empty tree while it waits for
# its first state. Look-ups, listings and calls for extended attributes wait, as
# on any node that catches up.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

# Waits for the mount, and at once makes one of the calls below.
first_sight() { # N CALL
	in_time python3 - "${MNT[$1]}" "$2" <<'EOF'
import os, select, sys

mount, how = sys.argv[1:]
table = open("/proc/self/mountinfo")
print("waits", file=sys.stderr, flush=True)
while f" {mount} " not in table.read():
    select.select([], [], [table], 0.1)
    table.seek(0)
calls = {
    "read": lambda: open(mount + "/key").read(),
    "list": lambda: "".join(os.listdir(mount)),
    "getxattr": lambda: os.getxattr(mount, "user.a").decode(),
    "listxattr": lambda: "".join(os.listxattr(mount)),
    "setxattr": lambda: os.setxattr(mount, "user.a", b"one") or "done",
}
print(calls[how]())
EOF
}
joins_and_sees() { # N CALL TEXT
	local seen=$CLUSTER_DIR/seen$1 reader
	ctl 1 member add "n$1" "${ADDR[$1]}" >/dev/null || fail "n$1 is not added"
	first_sight "$1" "$2" >"$seen" 2>"$seen.errors" &
	reader=$!
	wait_for test -s "$seen.errors" || fail "the reader does not start"
	JOIN[$1]=${ADDR[1]}
	node_start "$1"
	wait "$reader" || fail "$2 on n$1: $(cat "$seen.errors")"
	[ "$(cat "$seen")" = "$3" ] || fail "$2 on n$1 gives '$(cat "$seen")'"
	voters+=" n$1=voter"
	wait_for members_are 1 "$voters" || fail "$(members_of 1)"
}

cluster_begin 6
voters=n1=voter
PEERS=n1=${ADDR[1]}
node_start 1
echo value >"${MNT[1]}/key" || fail "n1 takes no writes"
joins_and_sees 2 read value
joins_and_sees 3 list key
joins_and_sees 4 setxattr "done"
joins_and_sees 5 getxattr one
joins_and_sees 6 listxattr user.a
