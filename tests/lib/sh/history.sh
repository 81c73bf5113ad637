# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after cluster.sh - the history of a cluster, as n1 has it.

# Prints the version that has the tree as it is now. Setting a limit of the
# history ends its interval, so no test waits for the clock. That is repeated,
# because the leader's collection of garbage can begin an interval at any time.
end_version() {
	must ctl 1 limits --history-interval 86400 >/dev/null
	ctl 1 history / | awk '/current/ { print $1 }' | grep . || fail "no version"
	must ctl 1 limits --history-interval 86400 >/dev/null
}
history_bytes() { ctl 1 limits --json | sed -n 's/.*"history_bytes_used": \([0-9]*\).*/\1/p'; }
history_is_empty() { [ "$(history_bytes)" = 0 ]; }
