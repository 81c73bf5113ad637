#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# alone
# process_1.sh - systemd and the node never wait for each other for long. A frozen daemon is
# replaced while process 1 waits in the mount, path units follow each new mount, and a node
# that lacks its quorum or its disk neither holds up the boot nor makes a unit give up.
# systemd finds the units even if /usr/local is a mount of its own.
# ONLY="PROMISE..." runs some of the promises.
# shellcheck disable=SC2016 # the machine expands its commands
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/machines.sh
machines_begin

ROOT=$MACHINES/n1/root
CONF=/etc/raftfs/raftfs.conf
UNITS=/etc/systemd/system

put() { printf '%s\n' "${@:2}" >"$ROOT$1"; } # FILE LINE...
daemon() { on n1 'systemctl show --value --property MainPID raftfs'; }
reboot() { machine_halt n1 && machine_boot n1; }
stop() { run 'systemctl stop raftfs raftfs-holder'; }
start() { # LINE...: of the configuration
	stop
	put $CONF 'mountpoint = /mnt/raftfs' "$@"
	run 'systemctl daemon-reload && systemctl enable --now raftfs'
}
nothing_went_wrong() {
	gives n1 'journalctl -b | grep -iE "ordering cycle|Failed with result|timed out"' ''
}
took_at_most_30_s() { # UNIT: for its last start
	local at="systemctl show $1 --value --property"
	run "echo \$((\$($at ActiveEnterTimestampMonotonic) -
		\$($at InactiveExitTimestampMonotonic)))"
	must test "$SAID" -le 30000000
}

# --- Promises -------------------------------------------------------------------------

init_waits() { grep -q request_wait_answer "/proc/${INIT[n1]}/wchan"; }

a_frozen_daemon_is_replaced_while_process_1_waits() {
	local hard keep pid
	mkdir -p "$ROOT$UNITS/raftfs.service.d"
	put $UNITS/raftfs.service.d/test.conf '[Service]' WatchdogSec=$((4 * SLOW))
	put $UNITS/test.service '[Service]' Type=oneshot ExecStart=true \
		EnvironmentFile=/mnt/raftfs/env
	for keep in no yes; do
		for hard in no yes; do
			start "keep-mount = $keep" "hard = $hard"
			run 'echo A=1 >/mnt/raftfs/env'
			run 'systemd-run -u user --working-directory /mnt/raftfs sleep infinity'
			pid=$(daemon)
			run "kill -STOP $pid; systemctl start test &>/dev/null &"
			must wait_for init_waits
			eventually n1 "! test -e /proc/$pid && grep A=1 /mnt/raftfs/env"
			eventually n1 'systemctl is-active raftfs && systemctl start test'
			[ $keep = no ] ||
				run 'cat /proc/$(systemctl show --value -p MainPID user)/cwd/env'
			run 'systemctl stop user'
		done
	done
	gives n1 'journalctl -b | grep -c "raftfs-sentry.*killed it"' 4
}

path_unit_fires() {
	eventually n1 'systemctl is-active test.path && ! systemctl list-jobs | grep test.path'
	run "rm -f /run/seen && raftfsctl set /app/conf $RANDOM"
	eventually n1 'test -e /run/seen'
}
add_path_unit() { # [LINE...]
	put $UNITS/test.path '[Unit]' "$@" '[Path]' PathChanged=/etc/app/conf \
		'[Install]' WantedBy=multi-user.target
	put $UNITS/test.service '[Service]' Type=oneshot 'ExecStart=touch /run/seen'
	run 'mkdir -p /mnt/raftfs/app && ln -sfn /mnt/raftfs/app /etc/app'
	run 'systemctl enable --now test.path'
}

path_units_follow_each_new_mount() {
	local keep since='systemctl show --value --property ActiveEnterTimestampMonotonic'
	for keep in no yes; do
		start "keep-mount = $keep"
		add_path_unit
		reboot
		path_unit_fires
		run 'systemd-run -u user --working-directory /mnt/raftfs sleep infinity'
		run 'systemctl restart raftfs'
		path_unit_fires
		run 'systemctl stop user'
		nothing_went_wrong

		note 'A takeover leaves them alone, and so do all starts those of other paths'
		run "$since test.path systemd-ask-password-wall.path >before"
		run "kill -KILL $(daemon)"
		eventually n1 'systemctl show -p NRestarts raftfs | grep =1'
		eventually n1 'systemctl is-active raftfs'
		run "$since test.path systemd-ask-password-wall.path | cmp - before"
		run "test \$($since systemd-ask-password-wall.path) -lt \$($since basic.target)"
		path_unit_fires
	done
}

# The unmount triggers the other unit, which watches again when its service has ended.
one_path_unit_does_not_hide_a_deaf_one() {
	start
	add_path_unit
	put $UNITS/test.other.path '[Path]' PathChanged=/mnt/raftfs/app
	put $UNITS/test.other.service '[Service]' Type=oneshot \
		'ExecStart=sh -c "until test -e /mnt/raftfs/app; do :; done"'
	run 'systemctl start test.other.path && systemctl stop raftfs'
	eventually n1 'systemctl is-active test.other.service | grep activating'
	run 'systemctl start raftfs'
	path_unit_fires
	run 'systemctl stop test.other.path'
}

a_long_timeout_does_not_hold_up_the_boot() {
	local keep
	for keep in no yes; do
		start 'data = /var/lib/lonely' 'insecure = yes' 'timeout = 120' \
			"keep-mount = $keep" 'peers = n1=10.0.0.1:7000, n2=10.0.0.2:7000'
		took_at_most_30_s raftfs
	done
	reboot
	took_at_most_30_s raftfs
	sleep 35 # in which the watchdog must be fed
	nothing_went_wrong
}

# The next daemon waits for nearly the timeout to learn what has become of the write.
a_takeover_without_a_quorum_is_not_cut_short() {
	local keep both=('insecure = yes' 'peers = n1=10.0.0.1:7000, b=10.0.0.1:7001')
	put /etc/raftfs/b.conf 'no-mount = yes' 'id = b' "${both[@]}"
	mkdir "$ROOT$UNITS/raftfs@b.service.d"
	put $UNITS/raftfs@b.service.d/test.conf '[Service]' WatchdogSec=0
	for keep in no yes; do
		run 'systemctl daemon-reload && systemctl start --no-block raftfs@b'
		start 'data = /var/lib/pair' 'timeout = 120' "keep-mount = $keep" "${both[@]}"
		eventually n1 'touch /mnt/raftfs/key'
		# The file is open already, because a lookup might wait for the quorum, too.
		run 'exec 3<>/mnt/raftfs/key && b=$(systemctl show -P MainPID raftfs@b) &&
			kill -STOP $b && until grep -q ^State:.T /proc/$b/status; do :; done &&
			{ head -c 1 /dev/zero >&3 2>/dev/null & }'
		eventually n1 'grep request_wait_answer /proc/$(pgrep -x head)/wchan'
		eventually n1 "raftfsctl --config $CONF status | grep '^proposals: [1-9]'"
		run "kill -KILL $(daemon)"
		eventually n1 'systemctl show -p NRestarts raftfs | grep =1'
		eventually n1 'systemctl is-active raftfs'
		took_at_most_30_s raftfs
		run 'systemctl kill --kill-whom main --signal CONT raftfs@b'
		eventually n1 'touch /mnt/raftfs/key && ! pgrep -x head'
		gives n1 'systemctl show --value --property NRestarts raftfs' 1
	done
	run 'systemctl stop raftfs raftfs@b'
}

use_a_disk() {
	run 'mkdir -p -m 700 /srv/disk /srv/data && mount --bind /srv/disk /srv/data'
	start 'data = /srv/data'
	run 'echo old >/mnt/raftfs/key'
}
disk_comes() { run 'mount --bind /srv/disk /srv/data'; }

# The service has the lines of the manual, and the timer fires at once.
units_outlast_a_late_disk() {
	use_a_disk
	add_path_unit DefaultDependencies=no After=raftfs.service
	{
		sed -n '/^\[Unit\]/,/^\.Ed/p' man/raftfs.service.8 | grep -v '^\.'
		printf '%s\n' Type=oneshot 'ExecStart=cp /mnt/raftfs/key /run/copy' \
			'[Install]' WantedBy=multi-user.target
	} >"$ROOT$UNITS/copy.service"
	mkdir -p "$ROOT$UNITS/raftfs-backup.timer.d"
	put $UNITS/raftfs-backup.timer.d/test.conf '[Timer]' OnActiveSec=1 RandomizedDelaySec=0 \
		AccuracySec=1
	put /etc/raftfs/app.watch 'COMMAND=touch /run/watched'
	run 'systemctl enable copy raftfs-backup.timer raftfs-watch@app'
	machine_halt n1
	machine_begin_boot n1
	eventually n1 'systemctl show --value --property NRestarts copy | grep -x 6'
	took_at_most_30_s raftfs
	gives n1 'raftfsctl health' 'CRITICAL: *not mounted at /srv/data*'
	gives n1 'raftfsctl /mnt/raftfs health' 'CRITICAL: *not mounted at /srv/data*'
	gives n1 'systemctl show --value --property StatusText raftfs' '*not mounted at /srv/data*'
	disk_comes
	eventually n1 'grep old /run/copy && ls /run/watched /var/backups/raftfs/*.backup'
	run 'systemctl is-active test.path'
	run 'rm -f /run/seen && echo new >/mnt/raftfs/app/conf'
	eventually n1 'test -e /run/seen && systemctl is-system-running'
	run 'systemctl disable --now copy raftfs-backup.timer raftfs-watch@app'
}

a_node_in_fstab_waits_for_its_disk() {
	use_a_disk
	run "systemctl disable --now raftfs && echo 'timeout = 120' >>$CONF"
	grep -m 1 '^none /mnt' man/mount.raftfs.8 >"$ROOT/etc/fstab"
	reboot
	took_at_most_30_s mnt-raftfs.mount
	disk_comes
	eventually n1 'grep old /mnt/raftfs/key'
	nothing_went_wrong
	run 'umount /mnt/raftfs && : >/etc/fstab'
	eventually n1 '! pgrep raftfs'
}

# systemd reads its units before it mounts /usr/local. The link that has enabled the service
# still points to where an earlier release put the unit.
a_node_below_a_mounted_usr_local_starts_at_boot() {
	start 'keep-mount = yes'
	run 'echo old >/mnt/raftfs/key && systemctl disable raftfs'
	run 'mkdir -p sources/bin /srv/local && cp /usr/bin/raftfs{,ctl,-volumes} sources/bin'
	must cp -r --parents packaging man fs/control/ioctl.h "$ROOT/root/sources"
	put /etc/fstab '/srv/local /usr/local none bind 0 0'
	run 'apt remove raftfs && mount /usr/local && cd sources &&
		UNITDIR=/usr/local/lib/systemd/system packaging/install.sh install bin'
	run 'systemctl enable raftfs && cd sources && packaging/install.sh install bin'
	reboot
	run 'systemctl is-active raftfs && systemctl is-active raftfs-holder'
	gives n1 'systemctl is-enabled raftfs; cat /mnt/raftfs/key' $'enabled\nold'
	nothing_went_wrong
	run 'cd sources && packaging/install.sh uninstall bin'
	gives n1 'find /usr /etc/systemd/system/*.wants -name "*raftfs*"' ''
	run 'umount /usr/local && : >/etc/fstab && apt install ./raftfs_*.deb'
}

PROMISES='a_frozen_daemon_is_replaced_while_process_1_waits path_units_follow_each_new_mount
	one_path_unit_does_not_hide_a_deaf_one
	a_long_timeout_does_not_hold_up_the_boot a_takeover_without_a_quorum_is_not_cut_short
	units_outlast_a_late_disk a_node_in_fstab_waits_for_its_disk
	a_node_below_a_mounted_usr_local_starts_at_boot'

machine_boot n1
run 'apt install ./raftfs_*.deb'
for promise in ${ONLY:-$PROMISES}; do
	note "$promise"
	"$promise"
	run "systemctl disable --now test.path; rm -rf $UNITS/{test.*,raftfs.service.d}"
	run 'systemctl reset-failed'
done
machine_halt n1
