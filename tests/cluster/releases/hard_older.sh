#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# hard_older.sh - the promises of hard_released.sh also hold for release 0.4.0.
set -u
RELEASE=0.4.0 exec "$(dirname "$0")/hard_released.sh"
