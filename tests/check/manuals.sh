#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# manuals.sh - each cited section of a manual exists, only raftfsctl-upgrade(8) speaks of old
# levels and releases, and raftfsctl(8) names each check of `health`.
set -u
cd "$(dirname "$0")/../.." || exit 1
exec python3 -B tests/check/manuals.py
