#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# wal_upgrade.sh - SQLite in WAL mode goes on writing through a live upgrade from the last
# release, the way back and the rise of the level. It sees no error, loses nothing, and makes
# no more commits than before. The mount of n1 has a guard of the release, and
# that of n2 also its holder.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh
. tests/lib/sh/two_releases.sh

under_load() { # COMMAND...
	local n
	note "$*"
	for n in 1 2; do does "sqlite$n" begin; done
	"$@"
	for n in 1 2; do does "sqlite$n" end; done
}
both() { "$1" 1 && "$1" 2; } # FUNCTION
go_back() { BUILT=$old/raftfs upgrade "$1"; } # N
crash() { daemon_kill9 "$1" && daemon_returns "$1"; } # N
has_current_holder() { cmp -s "/proc/$(holder_of "$1")/exe" "$BUILT"; } # N
renew_holder() { holder_signal "$1" TERM && must wait_for has_current_holder "$1"; } # N
has_few_commits() { gets "sqlite$1" '0 1' commits; } # N

guard_begin 3
HOLDER_TIMEOUT=$DEADLINE # no call fails only because the machine is busy
holder_begin
NODE_OPTIONS+=" --session-timeout=3600"
RAFTFS=$old/raftfs holder_start 2
launch 1 "$old/raftfs"
launch 2 "$old/raftfs" --keep-mount --holder "${SOCKET[2]}"
launch 3 "$old/raftfs"
must wait_for cluster_is_one
upgrade 3
lead 3
for n in 1 2; do
	CLUSTER_DIR=$CLUSTER_DIR puppet_python "sqlite$n" "$n" \
		tests/cluster/sqlite/wal_upgrade.py "${MNT[n]}" "${MNT[3]}"
done

under_load both upgrade
both has_few_commits
under_load both go_back
under_load both upgrade
under_load raise_level 1
both has_few_commits
under_load both crash
must cmp "/proc/$(holder_of 2)/exe" "$old/raftfs"
under_load renew_holder 2
both has_few_commits
for n in 1 2; do does "sqlite$n" close; done
puppets_end
kept_umount 2
