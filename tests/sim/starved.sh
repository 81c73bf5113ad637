#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# starved.sh - a seed does not fail because its worker gets no processor for
# longer than the limit of a seed.
set -u
cd "$(dirname "$0")/../.." || exit 1

"${BUILD:-build}/tests/sim/sim" --from 1 --count 20 --workers 1 --each 5 &
runner=$!
until worker=$(pgrep --parent "$runner"); do
	kill -0 "$runner" || exit 1
done
kill -STOP "$worker"
sleep 7
kill -CONT "$worker"
wait "$runner"
