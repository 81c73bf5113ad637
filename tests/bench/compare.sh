#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# compare.sh - measures the daemons of the working tree and of the commit
# AGAINST in turn, at small sizes, and names what became slower. The workloads
# are those of the working tree. See tests/bench/README.md, "Comparing two commits".
set -u
cd "$(dirname "$0")/../.." || exit 1
: "${AGAINST:=HEAD}" "${CFLAGS:=-O2 -g}"
: "${DISKS:=real}"
# The large file is as large as in `make bench`. The speed of a smaller one depends on
# which rows have run before.
: "${LIST_FILES:=1000}" "${WALK_FILES:=300}" "${APPLY_FILES:=100}"
: "${TURNS:=2}" "${TREE_FILES:=30}" "${WAL_STATEMENTS:=30}" "${PACED_SECONDS:=1}" "${ECHOES:=3}"
: "${NAMES:=2000}" "${LINK_MIB:=8}"
export SYSTEMS=${SYSTEMS:-leader follower}
. tests/bench/rounds.sh
# A sync by the caller costs raftfs nothing.
[ -n "$CHOSEN_ROWS" ] || ROWS=$(sed -E 's/(idle|synced) //g' <<<"$ROWS")

# Warnings are off, because newer compilers warn about old sources.
build_commit() { # COMMIT DIRECTORY
	local source=$BENCH_SCRATCH/source
	echo "building $1" >&2
	mkdir -p "$source" "$2" && git archive "$1" | tar -x -C "$source" &&
		MAKEFLAGS='' make -C "$source" -j"${JOBS:-$(nproc)}" BUILD=build WARNINGS= \
			CFLAGS="$CFLAGS" CPPFLAGS='-isystem /usr/include/nanopb' all \
			>"$2/log" 2>&1 && mv "$source"/build/raftfs{,ctl} "$2/" ||
		refuse "$1 does not build; see $2/log"
}

check_words SYSTEMS 'leader follower'
rounds_begin
declare -A daemon=([new]=$BUILD/raftfs [old]=$AGAINST)
if [ ! -f "$AGAINST" ]; then
	commit=$(git rev-parse --quiet --verify --short "$AGAINST^{commit}") ||
		refuse "AGAINST cannot be '$AGAINST'; give a commit or the path of a daemon"
	directory=$BUILD/bench/$commit-$(cksum <<<"$CFLAGS" | cut -d ' ' -f 1)
	[ -x "$directory/raftfsctl" ] || build_commit "$commit" "$directory"
	daemon[old]=$directory/raftfs AGAINST=$commit
fi
[ -x "$(dirname "${daemon[old]}")/raftfsctl" ] ||
	refuse "${daemon[old]} has no raftfsctl beside it; copy the one of its release there"

describe_run "$AGAINST" >"$BENCH_OUT/old"
describe_run >"$BENCH_OUT/new"
for ((number = 1; number <= ROUNDS; number++)); do
	for system in $(systems_of_raftfs); do
		for side in old new; do
			RAFTFS=$(realpath "${daemon[$side]}") \
				RAFTFSCTL=$(realpath "$(dirname "${daemon[$side]}")/raftfsctl") \
				system_start "$side.$system"
		done
	done
	measure_round "$number"
done
report compare "$BENCH_OUT/old" "$BENCH_OUT/new"
