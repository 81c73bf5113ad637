#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# monitoring.sh - the metrics count what happens, and anybody can read them without
# a quorum. A terminal gets tables, a live view and progress bars; a pipe does not.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/monitoring.sh
command -v tmux >/dev/null || skip "needs tmux"

write_files() { for i in {1..10}; do must ctl 1 set "/$i" value; done; }

cluster_begin 3
cluster_state "processes $CLUSTER_DIR/"
chmod 755 "$CLUSTER_DIR"
cluster_start --reads strict
make_leader 1

note "counters"
changes=$(metric 1 commit_seconds_count) syncs=$(metric 1 log_sync_seconds_count)
write_files
must mv "${MNT[1]}/1" "${MNT[1]}/one"
await_metric 1 commit_seconds_count -ge $((changes + 11))
await_metric 1 log_sync_seconds_count -gt "$syncs"
await_metric 1 'request_seconds_count{op="rename"}' = 1
await_metric 2 'request_seconds_count{op="rename"}' = 0
await_metric 2 tree_inodes = 11
await_metric 2 leader_changes_total -ge 1

note "each metric explains itself"
must ctl 1 metrics >"$CLUSTER_DIR/shown"
while read -r name; do
	shows "^# HELP $name [A-Z1][^ ]*( [^ ]+){2,}\\.\$"
done < <(sed -E '/^#/d; s/(_bucket|_sum|_count)?[{ ].*//' "$CLUSTER_DIR/shown" | sort -u)

note "health, and top without a terminal"
must wait_for on_terminal "$RAFTFSCTL" "${MNT[1]}" health
shows $'quorum +\e\\[32mok '
must wait_for on_terminal env NO_COLOR=1 "$RAFTFSCTL" "${MNT[1]}" health
shows '^quorum +ok '
lacks $'\e'
on_terminal "$RAFTFSCTL" "${MNT[1]}" health --json
shows '"exit_code"'
must ctl 1 top >"$CLUSTER_DIR/shown"
shows '^rename +1 +0 +- +-$'
lacks $'\e'

note "bars"
must on_terminal "$RAFTFSCTL" "${MNT[1]}" snapshot save "$CLUSTER_DIR/backup"
shows 'saving 100% \[#+\]'
shows '^saved up to index'
must ctl 1 snapshot save "$CLUSTER_DIR/backup" &>"$CLUSTER_DIR/shown"
lacks %
restored=$CLUSTER_DIR/restored
mkdir "$restored"
cluster_state "mount $restored"
must on_terminal "$RAFTFS" --id r --data "$restored.data" \
	--restore "$CLUSTER_DIR/backup" "$restored"
shows 'restoring 100% \[#+\]'
must umount "$restored"

note "the live view follows the loss of a member"
must window new-session -d -x 100 -y 40 \
	"'$RAFTFSCTL' --data '${DATA[1]}' top; echo exit code \$?; read -r"
cluster_state "pid $(window display-message -p '#{pid}') $CLUSTER_DIR/tmux"
await_window '^n3 +(follower|leader) +up '
note "a broadcast is painted over"
printf '\n\nBroadcast %s\n' {1..20} >"$(window display-message -p '#{pane_tty}')"
is_clean() { window_has '^n1: [a-z]+ in term' && ! has_shown Broadcast; }
wait_for is_clean || fail "it stays garbled: $(cat "$CLUSTER_DIR/shown")"
must node_stop 3
write_files
await_window '^n3 +voter +no link '
await_window '^member +warning +n3 '
await_metric 1 'member_connected{member="n3"}' = 0
await_metric 1 voters_available = 2

note "no quorum"
node_kill9 2
await_metric 1 has_leader = 0
must in_time setpriv --reuid 65534 --regid 65534 --clear-groups \
	cat "${MNT[1]}/.raftfs/metrics" >"$CLUSTER_DIR/shown"
shows '^raftfs_health\{check="quorum"\} 1$'
! chmod 755 "${MNT[1]}" 2>/dev/null || fail "a change without a quorum"
ctl 1 metrics >"$CLUSTER_DIR/shown"
shows '^raftfs_changes_failed_total\{reason="(timed_out|outcome_unknown)"\} [1-9]'
on_terminal "$RAFTFSCTL" --data "${DATA[1]}" health
must test $? = 2
shows $'quorum +\e\\[31mcritical'
lacks '^session'

note "a small window scrolls, and the view outlives the daemon"
must window resize-window -x 50 -y 6
must window send-keys -N 20 NPage
await_window '^rename '
must window resize-window -x 100 -y 40
must node_stop 1
await_window '^daemon +critical'
must window send-keys q
await_window '^exit code 0'
must window send-keys Enter
ctl 1 top 2>"$CLUSTER_DIR/shown"
must test $? = 1
shows '^raftfsctl: top: no daemon answers'
