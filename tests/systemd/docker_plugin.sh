#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# docker_plugin.sh - a real engine under systemd knows the volume plugin after each of its
# starts. Where the plugin is off, nothing calls the engine, and the plugin never starts one.
#
# The machine gets the engine of this one, and runs no container.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/machines.sh
dpkg --listfiles docker.io containerd runc &>/dev/null || skip "needs Debian's docker.io"
machines_begin

ROOT=$MACHINES/n1/root
LOAD=raftfs-volumes-load

is_idle() { eventually n1 '! systemctl list-jobs --no-legend | grep service'; }
offers() { is_idle && gives n1 'docker info --format "{{.Plugins.Volume}}" 2>/dev/null' "$1"; }
reboot() {
	machine_halt n1
	machine_boot n1
	gives n1 'journalctl | grep -i "ordering cycle"' ''
}

install_both() {
	dpkg --listfiles docker.io containerd runc | grep -E '/s?bin/.|/systemd/system/.' |
		xargs cp --parents -t "$ROOT" || fail "cannot copy the engine"
	mkdir -p "$ROOT/etc/docker"
	echo '{"bridge": "none", "iptables": false, "ip-forward": false, "storage-driver": "vfs"}' \
		>"$ROOT/etc/docker/daemon.json"
	run 'groupadd --system docker && apt install ./raftfs_*.deb'
	run "echo 'keep-mount = yes' >>/etc/raftfs/raftfs.conf && systemctl enable --now raftfs"
	gives n1 "systemd-analyze verify --man=no $LOAD.service" ''
}

without_the_plugin_the_unit_is_skipped() {
	run 'systemctl enable --now docker'
	offers '\[local\]'
	gives n1 "systemctl show --value --property ConditionResult $LOAD" no
}

the_engine_knows_the_plugin_after_each_start() {
	run 'systemctl enable --now raftfs-volumes'
	offers '*raftfs*'
	run 'systemctl restart docker'
	offers '*raftfs*'
	run 'systemctl kill --signal KILL --kill-whom main docker'
	eventually n1 'systemctl show --value --property NRestarts docker | grep -x 1'
	offers '*raftfs*'
	reboot
	offers '*raftfs*'
	run 'systemctl stop raftfs && systemctl restart docker'
	offers '*raftfs*'
}

the_unit_of_the_plugin_may_set_a_size() {
	eventually n1 'docker volume create -d raftfs -o size=1M small'
	gives n1 'docker volume inspect --format "{{json .Status.Size}}" small' 1048576
}

the_plugin_starts_no_engine() {
	run 'systemctl disable docker && systemctl enable docker.socket'
	reboot
	run 'systemctl restart raftfs-volumes'
	is_idle
	gives n1 "systemctl is-active docker $LOAD" $'inactive\ninactive'
	run 'docker version >/dev/null'
	offers '*raftfs*'
}

machine_boot n1
install_both
without_the_plugin_the_unit_is_skipped
the_engine_knows_the_plugin_after_each_start
the_plugin_starts_no_engine
the_unit_of_the_plugin_may_set_a_size
machine_halt n1
