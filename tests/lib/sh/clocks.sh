# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after cluster.sh - moves the clocks of single nodes, never that of the machine.
#
#   clocks_begin                 once, after cluster_begin
#   clocked 2 node_launch 2      runs a command with the clocks of n2
#   set_wall_clock 2 -3600       from now on, that wall clock is an hour behind
#   pass_time 86400              a day passes on the monotonic clocks of all nodes

clocks_begin() {
	build_preload wrongclock "$CLUSTER_DIR/clock.so"
}
clocked() { # N COMMAND...
	LD_PRELOAD=$CLUSTER_DIR/clock.so WRONGCLOCK_LINK=$CLUSTER_DIR/wall$1 \
		SUSPEND_LINK=${SUSPENDS:+$CLUSTER_DIR/suspended} "${@:2}"
}
set_wall_clock() { must ln -sfn -- "$2" "$CLUSTER_DIR/wall$1"; } # N SECONDS

# It needs SUSPENDS=1 before the nodes start. Their timeouts pass too, as after a suspend.
pass_time() { # SECONDS
	SUSPENDED_S=$((${SUSPENDED_S:-0} + $1))
	must ln -sfn "$SUSPENDED_S" "$CLUSTER_DIR/suspended"
}
