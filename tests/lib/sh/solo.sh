# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after cluster.sh - runs node 1 over a map without Raft (tests/lib/fakes/fake_kv.h).
# $READS is its mode of reads, and the array SOLO_OPTIONS has its further options.

SOLO_OPTIONS=(--timeout 2)

solo_is_up() { mountpoint -q "${MNT[1]}"; }
solo_start() { # NAME=VALUE...: for the environment
	env FAKE_KV_CUT="$CLUSTER_DIR/cut" "$@" "$RAFTFS_BUILD/tests/tools/raftfs-fake-kv" \
		-f --id solo --data "${DATA[1]}" "${SOLO_OPTIONS[@]}" \
		--reads "${READS:-fresh}" "${MNT[1]}" \
		>"${LOG[1]}" 2>&1 &
	PID[1]=$!
	cluster_state "mount ${MNT[1]}"
	cluster_state "pid ${PID[1]} raftfs-fake-kv"
	wait_for solo_is_up || fail "no mount: $(cat "${LOG[1]}")"
	cd "${MNT[1]}" || exit 1
}
solo_stop() { # its exit code is 0 only if it has released all holds
	cd "$TOP" || exit 1
	kill "${PID[1]}"
	wait "${PID[1]}" || fail "the end: rc $? $(tail -n 3 "${LOG[1]}")"
	! mountpoint -q "${MNT[1]}" || fail "the mount is left behind"
	[ ! -e "${DATA[1]}/control" ] || fail "the socket is left behind"
}
