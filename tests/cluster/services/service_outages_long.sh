#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# alone
# service_outages_long.sh - service_outages.sh with all services and 100 outages. Each service
# is back within 3 s after the quorum. That is a goal, which no manual promises.
set -u
LONG=1 LIMIT_MS=$((3000 * ${SLOW:-1})) exec "$(dirname "$0")/service_outages.sh"
