#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# alone
# service_outages_long.sh - service_outages.sh with all services and 100 outages.
set -u
LONG=1 exec "$(dirname "$0")/service_outages.sh"
