#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# takeover_older.sh - the promises of takeover_released.sh also hold for the releases
# between the first and the last. The short half has the last one from which the level rises.
set -u
for release in ${LONG:+0.2.0 0.3.0 0.5.0} 0.4.0; do
	RELEASE=$release "$(dirname "$0")/takeover_released.sh" || exit
done
