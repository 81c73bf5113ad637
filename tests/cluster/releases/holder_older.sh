#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# holder_older.sh - the promises of holder_released.sh also hold for release 0.4.0, from
# which the level rises. The long half adds 0.3.0 and 0.5.0.
set -u
for release in ${LONG:+0.3.0 0.5.0} 0.4.0; do
	RELEASE=$release "$(dirname "$0")/holder_released.sh" || exit
done
