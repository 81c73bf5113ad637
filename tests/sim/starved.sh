#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# starved.sh - a seed does not fail because its worker gets no processor for
# longer than the limit of a seed. It does fail if it uses more than that.
set -u
cd "$(dirname "$0")/../.." || exit 1

seeds=("${BUILD:-build}/tests/sim/sim" --from 1 --count 20)

# The limit of one worker is checked whenever the other one reports.
if said=$("${seeds[@]}" --workers 2 --each 0 2>&1) || [[ $said != *'takes too long'* ]]; then
	echo "FAILED: no seed has reached a limit of 0 s: $said"
	exit 1
fi

"${seeds[@]}" --workers 1 --each 5 &
runner=$!
until worker=$(pgrep --parent "$runner"); do
	kill -0 "$runner" || exit 1
done
kill -STOP "$worker"
sleep 7
kill -CONT "$worker"
wait "$runner"
