#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# no mount
# stored_log.sh - the rules by which entries of earlier levels are applied never change, because
# a stored log may have such entries. tests/released/log.xz has random operations of every kind,
# while the level rises from 1 to 7. This program must reach the same states and give the
# same answers as the release that wrote it (tests/released/make.sh).
set -u -o pipefail
cd "$(dirname "$0")/../../.." || exit 1

hashes=$(xz --decompress <tests/released/log.xz | "${BUILD:-build}/tests/tools/replay" play) ||
	exit 1
differences=$(diff tests/released/log-hashes - <<<"$hashes") && exit
echo "the first difference, as index, hash of the state and hash of the answers:"
grep -m 1 '^<' <<<"$differences"
grep -m 1 '^>' <<<"$differences"
exit 1
