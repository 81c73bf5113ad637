#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# hard_older.sh - the promises of hard_released.sh also hold for releases 0.4.0 and 0.5.0.
set -u
for release in 0.4.0 0.5.0; do
	RELEASE=$release "$(dirname "$0")/hard_released.sh" || exit
done
