#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# lagging_reader.sh - a node behind a slow line reads unchanged files long before it has caught
# up. For changed ones it waits, longer than the timeout, and then gets the new content.
set -u
cd "$(dirname "$0")/../../.." || exit 1
CLUSTER_NET=netns
. tests/lib/sh/cluster.sh

line() { ip netns exec "$(net_name 0)" tc qdisc "$1" dev to3 root "${@:2}"; }
reads() { [ "$(in_time cat "${MNT[3]}/dir/$1")" = "$2" ]; } # NAME TEXT

cluster_begin 3
cluster_start
make_leader 1
dir=${MNT[1]}/dir
must mkdir -p "$dir/copy" # All names change there, so that the path of the others stays.
for name in kept written linked output; do echo old >"$dir/$name"; done
must ln "$dir/linked" "$dir/copy/link"
must touch "${MNT[2]}/dir/kept" "${MNT[3]}/dir/kept" # Their sessions are open.
line add tbf rate 1mbit burst 4kb latency 400ms 2>/dev/null || skip "needs tc with tbf"

must dd if=/dev/urandom of="$dir/copy/.file" bs=1M count=24 status=none
must mv "$dir/copy/.file" "$dir/copy/file"
reads kept old || fail "the unchanged file cannot be read"
(($(status_of 3 applied) < $(status_of 1 applied))) || fail "the read has waited for the copy"

echo new >"$dir/written"
must ctl 1 set /dir/copy/link new
in_time sh -c 'cat "$0/written" >"$0/output"' "${MNT[3]}/dir" &
readers=($!)
sleep 12 # much longer than the timeout
[ "$(<"$dir/output")" = old ] || fail "a file is emptied while its writer waits for the backlog"
for name in written linked; do
	reads "$name" new &
	readers+=($!)
done
sleep 4 # time for a wrong answer
must line delete
for pid in "${readers[@]}"; do
	wait "$pid" || fail "a changed file was not read rightly"
done
reads output new || fail "old content was copied"
