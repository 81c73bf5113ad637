#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# idioms.sh - the idioms of scripts work while they overlap on three healthy nodes with default
# options: Set and Get, claims by mv, publishing by rename and by a link, and counters under locks.
# idioms/idioms.py has their commands, and idioms/report.py the only limits that excuse a result.
#
#   MINUTES=20    rounds for so long (the long half: 10), instead of a single one
#   ONLY=Key      runs only that class of idioms/idioms.py
#   LOCAL=1       uses a local directory instead, as a control for the test itself
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh

for program in busybox dash flock perl python3; do
	command -v "$program" >/dev/null || skip "needs $program"
done
[ -z "${LONG:-}" ] || export MINUTES=${MINUTES:-10}

cluster_begin 3
if [ -n "${LOCAL:-}" ]; then
	tops=("${MNT[1]}" "${MNT[1]}" "${MNT[1]}")
else
	tops=("${MNT[@]}")
	cluster_start
	await_serving 1 2 3
fi
run_with_deadline $((60 * ${MINUTES:-0} + WORK_DEADLINE)) \
	python3 -u tests/posix/idioms/main.py "${tops[@]}" || fail "the idioms do not work"
