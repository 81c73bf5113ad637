#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# trace.sh - `raftfsctl trace` on one node counts and times the changes of all
# nodes. It names a node that is silent, and does not keep a daemon from stopping.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

trace_begin() { # N ARGUMENT...: returns when the nodes observe
	rm -f "$out"
	at_length "$RAFTFSCTL" --data "${DATA[$1]}" trace "${@:2}" >"$out" &
	tracer=$!
	must wait_for test -s "$out"
}
shows() { # N PATTERN: a trace on node N has this line
	ctl "$1" trace --seconds=1s >"$out" && grep "$2" "$out"
}
# The commands make 20 changes on the follower and 10 on the leader.
is_traced() { # SECONDS
	trace_begin "$f" --seconds "$1" --json
	must in_time mkdir "${MNT[f]}/$1-f"{1..20} "${MNT[l]}/$1-l"{1..10}
	must wait "$tracer"
	cat "$out"
	python3 - "$out" "n$l" "n$f" <<'END'
import json, sys
trace = json.load(open(sys.argv[1]))
nodes = {node["name"]: node for node in trace["nodes"]}
leader, follower = nodes.pop(sys.argv[2]), nodes.pop(sys.argv[3])
(third,) = nodes.values()
entry = "appended save_begun durable committed apply_begun applied".split()
change = ["requested", "proposed", "taken", *entry, "answered", "replied"]
assert trace["changes"] == 30 and leader["leader"] and not follower["leader"]
assert (leader["changes"], follower["changes"], third["changes"]) == (10, 20, 0)
assert leader["entries"] == 30 and 10 <= leader["syncs"] <= 30
assert all(leader["own"][p]["count"] == 10 for p in change + ["sent", "ack_received"])
assert all(follower["own"][p]["count"] == 20 for p in change + ["ack_sent"])
assert all(third["other"][p]["count"] == 30 for p in entry)
times = [follower["own"][p]["total_p50_us"] for p in change if p != "committed"]
assert times == sorted(times) and times[0] == 0 < times[-1]
END
}
# Unlike cluster_is_one, this removes no file, whose purge a trace would count.
all_write() { in_time touch "${MNT[1]}" "${MNT[2]}" "${MNT[3]}"; }
has_lease() { # N: a lookup makes the node ask for one
	in_time test ! -e "${MNT[$1]}/absent" && [ "$(status_of "$1" read-lease-ms)" -gt 0 ]
}

cluster_begin 3
out=$CLUSTER_DIR/trace
for words in 5 --seconds '--seconds 0' --seconds=601 '--seconds 1.5' --seconds=11m \
	'--seconds 1 2'; do
	# shellcheck disable=SC2086 # a list of arguments
	ctl 1 trace $words
	[ $? = 2 ] || fail "trace $words is not refused as a wrong command line"
done
node_start 1
ctl 1 trace 2>&1 | grep 'in no cluster yet' || fail "a trace before the founding"

node_launch 2
node_start 3
await_serving 1 2 3
must all_write
for n in 1 2 3; do
	must wait_for has_lease "$n"
done

# On a slow machine the changes may outlast a trace, so a longer one follows.
for seconds in 2 8 32 none; do
	[ "$seconds" = none ] && fail "the trace does not show the changes"
	l=$(the_leader) || exit 1
	f=$(follower "$l")
	is_traced "$seconds" && break
done

node_freeze "$f"
must shows "$l" "^n$f.*: does not answer"
node_thaw "$f"

trace_begin "$l" --seconds 600
must node_stop "$l"
wait "$tracer"
must test $? = 1
