#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# limit: 800
# long
# takeover_older.sh - the promises of takeover_released.sh also hold for the releases
# between the first and the last.
set -u
for release in 0.2.0 0.3.0; do
	RELEASE=$release "$(dirname "$0")/takeover_released.sh" || exit
done
