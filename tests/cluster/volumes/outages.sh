#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Uses of volumes outlive the failures of a plugin and of its node, but not a reboot.
# Without the tree nothing is mounted, and Docker is still told which volumes exist. A Mount
# waits for its node, and needs no quorum.
# long half
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/volumes.sh

LONGEST_WAIT=90 # that --wait accepts

plugin_says() { # TEXT N CALL [MEMBER=VALUE...]
	SAID=$(ask "${@:2}")
	[[ $SAID == *"$1"* ]] || fail "${*:2}: '$SAID' lacks '$1'"
}
uses_are() { # COUNT
	[ "$(in_time ls "${MNT[2]}/volumes/.plugin/uses" | wc -l)" = "$1" ]
}
uses_become() { wait_for uses_are "$1" || fail "there are never $1 uses"; }
trash_is_empty() { [ -z "$(ls -A "${MNT[2]}/volumes/.plugin/trash")" ]; }
threads() { sed -n 's/^Threads:\t//p' "/proc/${PLUGIN[1]}/status"; }
has_threads() { [ "$(threads)" -le "$1" ]; } # at most COUNT
n2_leads() { # so that the failures of n1 cause no election
	[ "$(leader_by 2)" = 2 ] || must ctl 2 transfer n2
	must wait_for cluster_is_one
}
logged() { wait_for grep -q "$1" "${LOG[1]}" || fail "n1 does not log '$1'"; }
n1_serves_without_the_tree() { # TEXT of its errors [VOLUME that it cannot mount]
	local call pid pids=()
	works 1 Get Name=unused &
	pids+=($!)
	plugin_says '"unused"' 1 List &
	pids+=($!)
	for call in "Get Name=other" "Create Name=other" "Mount Name=${2:-unused} ID=c" \
		"Remove Name=spare"; do
		# shellcheck disable=SC2086 # words
		plugin_says "$1" 1 $call &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		wait "$pid" || exit 1
	done
}
# Podman gives up early. But only the tree can tell whether an unknown name is a new volume.
known_volumes_are_answered_first() {
	local unknown list
	ask 1 Get Name=other >"$CLUSTER_DIR/unknown" &
	unknown=$!
	plugin_says '"unused"' 1 List &
	list=$!
	works 1 Get Name=unused
	wait "$list" || exit 1
	[ ! -s "$CLUSTER_DIR/unknown" ] || fail "an unknown name waits no longer than a known one"
	disown "$unknown"
}

cluster_begin 3
NODE_OPTIONS+=" --timeout $SLOW --session-timeout $((3 * SLOW))"
cluster_start
n2_leads
plugin_start 1
plugin_start 2
works 2 Create Name=shared
works 2 Create Name=spare
works 2 Create Name=unused
wait_for test -e "$CLUSTER_DIR/p1/names/unused" || fail "n1 does not learn of a volume"
for id in a b b; do
	works 1 Mount Name=shared ID=$id
done

logged "does not keep its mount"

note "the plugin is stopped, and then killed"
for signal in TERM KILL; do
	plugin_stop 1 $signal
	uses_become 0
	must mkdir -p "${MNT[2]}"/volumes/.plugin/trash/{.new,old@0/volume/sub,shared@0}
	plugin_start 1
	uses_become 2
	wait_for trash_is_empty || fail "what a crash has left stays in the trash"
done
works 1 Unmount Name=shared ID=b
must uses_are 2
works 1 Unmount Name=shared ID=b
must uses_are 1

note "the node is stopped, and the plugin starts without it"
must node_stop 1
n1_serves_without_the_tree "not mounted"
must plugin_stop 1
plugin_start 1
n1_serves_without_the_tree "not mounted"
[ -z "$(ls -A "${MNT[1]}")" ] || fail "the local disk has $(ls -A "${MNT[1]}")"
node_start 1
uses_become 1

note "the node is stopped and started under the plugin, while a Mount waits"
must plugin_stop 1
plugin_start 1 "$LONGEST_WAIT"
must node_stop 1
uses_become 0
works 1 Mount Name=spare ID=w &
waiting=$!
logged "waits for the node volume=spare"
works 1 Get Name=shared
node_start 1
wait "$waiting" || exit 1
works 1 Unmount Name=spare ID=w
uses_become 1

note "a Mount waits no longer than its plugin runs, and no longer than --wait"
must node_stop 1
began=$SECONDS
plugin_says "not mounted" 1 Mount Name=unused ID=w &
waiting=$!
logged "waits for the node volume=unused"
must plugin_stop 1
wait "$waiting" || exit 1
((SECONDS - began < LONGEST_WAIT)) || fail "the stop has not ended the wait"
plugin_start 1 1
plugin_says "not mounted" 1 Mount Name=unused ID=w
must plugin_stop 1
plugin_start 1
node_start 1
uses_become 1
plugin_says "in use on" 2 Remove Name=shared

note "the node loses its session"
idle_threads=$(threads)
node_freeze 1
known_volumes_are_answered_first
uses_become 0
if [ -n "${LONG:-}" ]; then
	n1_serves_without_the_tree "does not answer in time"
fi
node_thaw 1
uses_become 1

if [ -n "${LONG:-}" ]; then
	note "the calls that were given up may take effect, except for Mount"
	wait_for has_threads "$idle_threads" || fail "calls of n1 never end"
	[ ! -e "$CLUSTER_DIR/p1/uses/unused@c" ] || fail "a late Mount counts"
	works 2 Remove Name=other
	works 1 Create Name=spare
	wait_for test ! -e "$CLUSTER_DIR/p1/names/other" || fail "n1 remembers a volume"

	note "there is no quorum"
	node_freeze 2
	node_freeze 3
	n1_serves_without_the_tree "no quorum" other
	node_thaw 2
	node_thaw 3
	must wait_for cluster_is_one
	uses_become 1
fi

note "the machine reboots"
plugin_stop 1 KILL
uses_become 0
must sed -i 's/^......../00000000/' "$CLUSTER_DIR"/p1/uses/*
plugin_start 1
works 1 Remove Name=shared

note "a volume is removed while the node that uses it is dead"
works 1 Create Name=shared
works 1 Mount Name=shared ID=a
n2_leads
node_kill9 1
plugin_says "in use on" 2 Remove Name=shared
plugin_says "does not run" 1 Mount Name=shared ID=b
uses_become 0
works 2 Remove Name=shared
node_start 1
logged "the volume shared is gone"
works 1 Create Name=shared # Docker sends no Unmount for a volume that it cannot find
works 1 Remove Name=shared

note "n1 returns alone, and has missed what became of two volumes"
works 1 Create Name=lost
works 1 Create Name=renewed
works 1 Create Name=kept
must node_stop 1
works 2 Remove Name=lost
works 2 Remove Name=renewed
works 2 Create Name=renewed
must node_stop 2
must node_stop 3
node_start 1
for name in lost renewed kept; do
	works 1 Mount Name=$name ID=a
done
plugin_says "no quorum" 1 Mount Name=other ID=a
plugin_says "in use on this machine" 1 Remove Name=kept
must plugin_stop 1
plugin_start 1
node_start 2
logged "the volume lost is gone"
logged "the volume renewed was removed and made anew"
uses_become 1
works 2 Remove Name=renewed
plugin_says "in use on" 2 Remove Name=kept
! grep "the volume kept \(is\|was\)" "${LOG[1]}" || fail "n1 has raised a false alarm"
for n in 1 2; do
	plugin_stop "$n" || fail "the plugin of n$n exits with code $?"
done
