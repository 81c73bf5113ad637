#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# no_tree.sh - a node that has never had the tree, and cannot reach the others,
# fails each read of it in every read mode. It never says that a name is missing
# or that the tree is empty. Its status files work.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

MODES=(fresh strict local)
JOINERS=(2 3 4) FOUNDERS=(5 6 7)

knows_nothing() { # N
	in_time python3 - "${MNT[$1]}" <<'EOF'
import errno, os, sys
from concurrent.futures import ThreadPoolExecutor

os.chdir(sys.argv[1])
CALLS = {
    "stat": lambda: os.stat("key"),
    "open": lambda: os.open("key", os.O_RDONLY),
    "listing": lambda: os.listdir("."),
    "getxattr": lambda: os.getxattr(".", "user.owner"),
    "listxattr": lambda: os.listxattr("."),
}

def complaint(name):
    try:
        return f"{name} gives {CALLS[name]()}"
    except OSError as error:
        if error.errno not in (errno.EAGAIN, errno.ETIMEDOUT):
            return f"{name} fails with {errno.errorcode[error.errno]}"
    return None

complaints = list(filter(None, ThreadPoolExecutor(len(CALLS)).map(complaint, CALLS)))
sys.exit("; ".join(complaints) or None)
EOF
}
copy_is_kept() { # N: by a mirror that deletes what the mount lacks
	local copy=$CLUSTER_DIR/copy$1
	mkdir -p "$copy" && echo value >"$copy/key" &&
		! in_time rsync -r --delete "${MNT[$1]}/" "$copy" &>/dev/null &&
		[ -e "$copy/key" ]
}
is_honest() { # N
	local command said
	for command in get ls stat history rm; do
		said=$(ctl "$1" "$command" /key 2>&1)
		[[ $? = 1 && $said = *"$command /key: Resource temporarily unavailable ("* ]] ||
			fail "n$1 says: $said"
	done
	knows_nothing "$1" || fail "n$1 answers reads without a tree"
	copy_is_kept "$1" || fail "rsync takes the mount of n$1 for the tree"
	[ "$(status_of "$1" name)" = "n$1" ] || fail "n$1 has no status"
	in_time ls "${MNT[$1]}/.raftfs" | grep -qx status ||
		fail "n$1 does not list its status files"
	in_time df "${MNT[$1]}" >/dev/null || fail "df fails on n$1"
}
start_and_check() { # N...: node N reads in the mode N modulo 3
	local n checks=() check rc=0
	for n; do
		if [ -n "${JOIN[n]:-}" ]; then
			node_launch "$n" --reads "${MODES[n % 3]}"
		else # its fellow founder never starts
			PEERS=n$n=${ADDR[n]},n8=${ADDR[8]} \
				node_launch "$n" --reads "${MODES[n % 3]}"
		fi
	done
	for n; do
		wait_for node_is_up "$n" || fail "n$n did not start"
		is_honest "$n" &
		checks+=($!)
	done
	for check in "${checks[@]}"; do
		wait "$check" || rc=1
	done
	[ "$rc" = 0 ] || exit 1
}
shows_the_tree() { # N
	[ "$(in_time cat "${MNT[$1]}/key" 2>/dev/null)" = value ] &&
		[ "$(in_time ls "${MNT[$1]}")" = key ]
}

command -v rsync >/dev/null || skip "needs rsync"
cluster_begin 8
# shellcheck disable=SC2034 # for node_launch
PEERS=n1=${ADDR[1]}
node_start 1
echo value >"${MNT[1]}/key" || fail "n1 takes no writes"
for n in "${JOINERS[@]}"; do
	ctl 1 member add "n$n" "${ADDR[n]}" --learner >/dev/null || fail "n$n is not added"
	JOIN[n]=${ADDR[1]}
done
must node_stop 1

NODE_OPTIONS+=" --timeout 1"
note "nodes that join, and founders"
start_and_check "${JOINERS[@]}" "${FOUNDERS[@]}"
note "a restart does not count as having had the tree"
must node_stop 2
start_and_check 2

note "the tree appears once the cluster answers"
node_start 1
for n in "${JOINERS[@]}"; do
	wait_for shows_the_tree "$n" || fail "n$n does not show the tree"
done
