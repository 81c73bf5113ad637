#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# alone
# cluster.sh - the package and the commands in README.md, "Run a cluster" are all
# that machines need for an encrypted cluster, and each guide for operators works for it
# as it is written. The cluster gains a node, loses one, has one replaced, comes
# back from each order of shutdown and boot with every write, is restored from a
# backup and is recovered from one node.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/machines.sh
. tests/lib/sh/guide.sh
machines_begin

reboot_in_each_order() {
	local order first second third end name
	for order in 'n1 n2 n3' 'n1 n3 n2' 'n2 n1 n3' 'n2 n3 n1' 'n3 n1 n2' 'n3 n2 n1'; do
		read -r first second third <<<"$order"
		machine_halt "$first"
		write_on "$third" # so the first machine to boot is behind
		machine_halt "$second"
		machine_halt "$third"
		machine_boot "$first"
		gives "$first" 'head -n 1 /mnt/raftfs/numbers' 1
		machine_boot "$second"
		write_on "$first"
		machine_boot "$third"
		are_the_cluster n1 n2 n3
	done
	for end in machine_halt machine_crash; do
		"$end" n1 n2 n3
		machine_boot n1 n2 n3
		are_the_cluster n1 n2 n3
	done
	for name in n1 n2 n3; do
		type_on "$name" 'systemctl reload raftfs && journalctl -u raftfs >log'
		type_on "$name" 'grep Stopped log'
		gives "$name" 'grep -E "Failed with result|Scheduled restart" log' ''
	done
	are_the_cluster n1 n2 n3
}

# The commands after the installation take less than a minute, and leave a service
# that starts at boot.
found_within_a_minute() {
	local name begin
	for name in n1 n2 n3; do new_machine "$name"; done
	begin=$SECONDS
	type_lines "$(commands_of 'Run a cluster' | grep -v '^all# apt ')"
	are_the_cluster n1 n2 n3
	note "a cluster after $((SECONDS - begin)) s"
	must test $((SECONDS - begin)) -lt $((60 * SLOW))
	machine_halt n1 n2 n3
	machine_boot n1 n2 n3
	are_the_cluster n1 n2 n3
}

found_within_a_minute
guide_change_members
guide_diverge
reboot_in_each_order
guide_operate
guide_restore_and_recover
