#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# systemctl.sh - stands in for systemctl on the hosts of hosts.sh, which have no systemd.
# The units themselves are tested in tests/systemd/.
#
# usage: systemctl start|stop|restart|reload|"enable --now"|"disable --now" raftfs|raftfs-volumes
#        systemctl restart docker
#
# The process ID of a unit is in /run/UNIT.pid. That of raftfs is its guard's.
set -eu

unit=${*: -1} verb=${*:1:$#-1}
config=/etc/raftfs/raftfs.conf

launch() {
	local options=()
	[ "$unit" != raftfs ] || options=(-f --supervise)
	"$unit" "${options[@]}" --config $config &>>"$SANDBOX/$HOSTNAME.$unit.log" &
	echo $! >"/run/$unit.pid"
}
is_up() {
	case $unit in
	raftfs) raftfsctl status &>/dev/null ;;
	*) [ -S /run/docker/plugins/raftfs.sock ] ;;
	esac
}
start() {
	launch
	until is_up; do sleep 0.05; done # between two looks
}
start_docker() { # it writes /run/docker.pid itself
	dockerd &>>"$SANDBOX/$HOSTNAME.docker.log" &
	until docker info &>/dev/null; do sleep 0.05; done # between two looks
}
load_plugin() { # as its unit does
	local file=/run/.host/top/packaging/raftfs-volumes-load.service.in
	[ -e "$(sed -n 's/^ConditionPathExists=//p' $file)" ] && [ -e /run/docker.pid ] || return 0
	sh -c "$(sed -n 's/^ExecStart=//p' $file)" >/dev/null
}
stop() {
	local pid
	pid=$(<"/run/$unit.pid")
	kill "$pid"
	while grep -qs '^State:.[^Z]' "/proc/$pid/status"; do sleep 0.05; done
}

case $verb:$unit in
'enable --now:raftfs') launch ;; # a founder is not up before it has met the others
'enable --now:raftfs-volumes') start && load_plugin ;;
start:*) start ;;
stop:* | 'disable --now'*) stop ;;
restart:docker) stop && start_docker && load_plugin ;;
restart:*) stop && start ;;
reload:raftfs) raftfsctl --config $config upgrade ;;
*) exit 1 ;;
esac
