#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# limit: 240
# long
# holder_older.sh - the promises of holder_released.sh also hold for release 0.3.0.
set -u
RELEASE=0.3.0 exec "$(dirname "$0")/holder_released.sh"
