#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# limit: 400
# long
# takeover_older.sh - the promises of takeover_released.sh also hold for release 0.2.0.
set -u
RELEASE=0.2.0 exec "$(dirname "$0")/takeover_released.sh"
