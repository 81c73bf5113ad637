#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# spin.sh - searches all states of leases.pml.
#
# usage: spin.sh [NAME=VALUE...]
#
#   ELECTION=4 SLOW=1 FAST=2  the election timeout, and what a clock may advance in a tick
#   LEASE=                    by default ELECTION * SLOW / FAST
#   WRITES=1                  entries, besides the first one of term 2
#   RESTARTS=1                of the node that reads
#   WITHOUT=                  take this rule out
#   NEAREST=0                 1: search breadth-first, for the shortest counterexample
#
# Exit codes:
#   0  The search is complete, has met each witness, and has found no violation.
#   1  A counterexample is printed.
#   2  The usage is wrong, or the search proves nothing.
set -u
model=$(realpath "$(dirname "$0")/leases.pml")

fail() {
	echo "spin.sh: $*" >&2
	exit 2
}

declare -A value=([ELECTION]=4 [SLOW]=1 [FAST]=2 [WRITES]=1 [RESTARTS]=1 [NEAREST]=0)
for word in "$@"; do
	[[ $word =~ ^(ELECTION|SLOW|FAST|LEASE|WRITES|RESTARTS|NEAREST)=[1-9]?[0-9]$ ]] ||
		{ [[ $word == WITHOUT=* ]] && grep -qF "RULE(${word#*=})" "$model"; } ||
		fail "$word is neither a bound below 100 nor a rule; see $0"
	value[${word%=*}]=${word#*=}
done
defines=()
for name in "${!value[@]}"; do
	defines+=("-D$name=${value[$name]}")
done
# States are stored whole: there is neither bitstate hashing nor hash compaction.
flags=(-O1 -DNOBOUNDCHECK)
[ "${value[NEAREST]}" = 0 ] || flags=(-Og -DBFS -DNOBOUNDCHECK)

command -v spin >/dev/null || fail "Spin is missing; run packaging/deps.sh check"
work=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-spin.XXXXXX") || exit 2
trap 'rm -rf "$work"' EXIT
cp "$model" "$work" && cd "$work" || exit 2

spin "${defines[@]}" -o2 -a leases.pml || fail "Spin rejects the model"
gcc -w "${flags[@]}" -DSAFETY -DNOREDUCE -DMEMLIM=4096 -o pan pan.c || fail "cannot compile"
./pan -m2000000 -w24 >out || fail "the search has failed: $(cat out)"
awk '/states, stored/ { printf "%d states\n", $1 }' out

if grep -q 'assertion violated' out; then
	spin "${defines[@]}" -T -t leases.pml |
		awk '/^broken: / { print; exit } { print NR ". " $0 }'
	exit 1
fi
if ! grep -q 'errors: 0$' out || grep -qE 'not completed|depth too small' out; then
	fail "the search is not complete: $(cat out)"
fi
! grep '"witness = ' out || fail "the search is vacuous: it has not met these witnesses"
echo "complete: nothing is broken within the bounds"
