#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# service.sh - the package and its units do what raftfs.service(8) and
# mount.raftfs(8) say, on a machine with systemd. ONLY="PROMISE..." runs some of
# the promises.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/machines.sh
machines_begin

ROOT=$MACHINES/n1/root
CONF=/etc/raftfs/raftfs.conf
UNMOUNTED='! grep fuse.raftfs /proc/mounts'

daemon() { on n1 "systemctl show --value --property MainPID ${1:-raftfs}"; }
add_to_unit() { # LINE...
	mkdir -p "$ROOT/etc/systemd/system/raftfs.service.d"
	printf '%s\n' '[Service]' "$@" >"$ROOT/etc/systemd/system/raftfs.service.d/test.conf"
	run 'systemctl daemon-reload'
}

# --- A service that uses the tree ---------------------------------------------------

# It works in the tree, holds a lock and appends numbers through the locked
# descriptor. It ends at its first error.
add_writer() {
	cat >"$ROOT/root/writer" <<-'END'
		set -e
		cd /mnt/raftfs
		test -e .raftfs/status
		rm -f numbers
		exec 3>>numbers
		flock 3
		for ((i = 1; ; i++)); do
			echo "$i" >&3
			[ "$(tail -n 1 numbers)" = "$i" ]
			sleep 0.02
		done
	END
	{
		grep -A 2 -xF '[Unit]' man/raftfs.service.8
		printf '%s\n' '[Service]' 'ExecStart=bash /root/writer' \
			'ExecStop=sh -c "sleep 1; echo stop >>/mnt/raftfs/stops"' \
			'[Install]' WantedBy=multi-user.target
	} >"$ROOT/etc/systemd/system/writer.service"
}
start_writer() {
	run 'rm -f /mnt/raftfs/numbers && systemctl start writer'
	eventually n1 'test -s /mnt/raftfs/numbers'
	WRITER=$(daemon writer)
}
writer_goes_on() {
	run 'wc -l </mnt/raftfs/numbers'
	eventually n1 "grep -x $((SAID + 5)) /mnt/raftfs/numbers"
	must test "$(daemon writer)" = "$WRITER"
	gives n1 "awk '\$0 != NR' /mnt/raftfs/numbers" ''
	gives n1 'flock --nonblock --conflict-exit-code 7 /mnt/raftfs/numbers true; echo $?' 7
	gives n1 'grep -c " /mnt/raftfs " /proc/mounts' 1
}
is_succeeded() { # PID
	eventually n1 "! test -e /proc/$1 && systemctl is-active raftfs"
}

# --- Promises: each begins with a running service -------------------------------------

lintian_and_systemd_find_nothing() {
	local explained='Protect|Private|ProcSubset|RootDirectory|User=|UMask|IPAddressDeny'
	explained+='|RestrictAddressF|DeviceAllow|@(mount|privileged|resources)'
	explained+='|CAP_(SYS_ADMIN|SYS_PTRACE|.DAC_|.CHOWN|NET_.BIND)'
	must lintian --allow-root --fail-on error,warning "$BUILD"/deb/*.changes
	gives n1 'systemd-analyze verify --man=no raftfs.service raftfs@x.service' ''
	run 'LC_ALL=C systemd-analyze security --threshold=55 raftfs'
	tail -n 1 <<<"$SAID"
	must grep -q '^- User=' <<<"$SAID"
	! grep '^- ' <<<"$SAID" | grep -vE "$explained" || fail "the manual does not explain these"
}

the_package_has_the_documents() {
	local name
	while read -r name; do
		run "test -s /usr/share/man/man8/$name.8.gz"
	done < <(sed -n '/^\.Sh NAME/,/^\.Nd/s/^\.Nm \([^ ]*\).*/\1/p' man/*.8)
	run 'cd /usr/share/doc/raftfs/docs && ls install.md* alerts.yml dashboard.json*'
}

the_sandbox_leaves_what_users_need() {
	gives n1 'systemctl show --value --property StatusText raftfs' '?*'
	run 'install -d -m 700 -o nobody /mnt/raftfs/own /srv/own'
	run 'setpriv --reuid nobody sh -ec "cd /mnt/raftfs/own; echo a >f; echo b >>f; chmod u+s f"'
	run 'raftfsctl snapshot save /srv/own/backup && raftfsctl health'
}

a_crash_keeps_mount_open_file_and_lock() {
	local pid signal
	start_writer
	for signal in KILL SEGV KILL KILL KILL KILL; do
		pid=$(daemon)
		run "kill -$signal $pid"
		is_succeeded "$pid"
		writer_goes_on
	done
	eventually n1 'pgrep --count raftfs-sentry | grep -x 1'
	pid=$(daemon)
	run 'systemctl kill --signal KILL raftfs' # the holder too
	is_succeeded "$pid"
	writer_goes_on
}

a_reload_reads_the_file_again() {
	local pid
	pid=$(daemon)
	start_writer
	run "echo 'reads = strcit' >>$CONF && ! systemctl reload raftfs"
	eventually n1 "journalctl | grep '$CONF:[0-9]*: bad reads'"
	writer_goes_on
	run "sed -i s/strcit/strict/ $CONF && systemctl reload raftfs"
	gives n1 'raftfsctl status | grep ^reads:' 'reads: strict'
	writer_goes_on
	run "sed -i s,/mnt/raftfs,/mnt/moved, $CONF && ! systemctl reload raftfs"
	must test "$(daemon)" = "$pid"
	run "kill -KILL $pid" # systemd must still hold the mount, and the edit must not count
	is_succeeded "$pid"
	run "sed -i s,/mnt/moved,/mnt/raftfs, $CONF"
	writer_goes_on
}

the_watchdog_ends_only_a_daemon_that_hangs() {
	local pid seconds=$((4 * SLOW))
	add_to_unit "WatchdogSec=$seconds" TimeoutAbortSec=1
	run 'systemctl restart raftfs && systemctl reload raftfs'
	pid=$(daemon)
	sleep $((2 * seconds)) # in which nothing must happen
	must test "$(daemon)" = "$pid"
	run "kill -STOP $pid"
	is_succeeded "$pid"
	eventually n1 'journalctl -u raftfs | grep "Watchdog timeout"'
	run 'echo alive >/mnt/raftfs/key && raftfsctl get /key | grep alive'
}

start_second() {
	run 'echo "mountpoint = /srv/b/tree" >/etc/raftfs/b.conf && systemctl enable --now raftfs@b'
}

an_instance_has_a_tree_of_its_own() {
	start_second
	run 'echo b >/srv/b/tree/only && test ! -e /mnt/raftfs/only -a -d /var/lib/raftfs-b'
	gives n1 'cd /etc/raftfs; raftfsctl --config b.conf get /only' b
}

an_upgrade_of_the_package_interrupts_nobody() {
	local pids pid
	start_second
	start_writer
	pids="$(daemon) $(daemon raftfs@b)"
	run 'dpkg-deb -R raftfs_*.deb next && sed -i "/^Version/s/$/+1/" next/DEBIAN/control'
	run 'dpkg-deb -b next next.deb && apt install ./next.deb'
	! grep '^Next:' <<<"$SAID" || fail "an upgrade advises a new cluster"
	for pid in $pids; do # the old program would be "(deleted)"
		gives n1 "readlink /proc/$pid/exe" /usr/bin/raftfs
	done
	writer_goes_on
}

a_stop_unmounts_a_busy_tree_and_loses_nothing() {
	start_writer
	run "echo last >/mnt/raftfs/key && systemctl stop raftfs && $UNMOUNTED"
	gives n1 'systemctl show --value --property Result raftfs' success
	eventually n1 '! pgrep raftfs'
	gives n1 'systemctl start raftfs; cat /mnt/raftfs/key' last
	run 'systemctl stop writer; umount /mnt/raftfs'
	eventually n1 'systemctl is-active raftfs | grep -x inactive'
}

no_call_hangs_if_the_service_cannot_come_back() {
	printf '#!/bin/sh\nexit 2\n' >"$ROOT/root/spoilt"
	run "install -b -S .good /root/spoilt /usr/bin/raftfs && kill -KILL $(daemon)"
	eventually n1 'systemctl is-failed raftfs'
	gives n1 'systemctl show --value --property NRestarts raftfs' 1
	gives n1 'touch /mnt/raftfs/key' 'touch: *timed out'
	run "mv /usr/bin/raftfs.good /usr/bin/raftfs"
	run "systemctl start raftfs && touch /mnt/raftfs/key"
	eventually n1 'pgrep --count raftfs-holder | grep -x 1'
}

users_of_the_tree_start_after_it_and_stop_before() {
	start_writer
	run 'rm -f /mnt/raftfs/stops && systemctl enable writer'
	machine_halt n1
	machine_boot n1
	gives n1 'cat /mnt/raftfs/stops' stop
	eventually n1 'raftfsctl locks | grep numbers'
	run '! journalctl | grep -i "ordering cycle"'
}

# systemd stops the writer before it restarts raftfs, and would wait for ever.
a_service_that_requires_it_cannot_block_the_restart() {
	local pid more=$ROOT/etc/systemd/system/writer.service.d
	mkdir "$more"
	printf '%s\n' '[Unit]' Requires=raftfs.service '[Service]' TimeoutStopSec=infinity \
		>"$more/test.conf"
	run 'systemctl daemon-reload'
	start_writer
	pid=$(daemon)
	run "kill -KILL $pid"
	is_succeeded "$pid"
	run 'touch /mnt/raftfs/key && mountpoint /mnt/raftfs && systemctl revert writer'
}

an_empty_node_keeps_trying_its_address() {
	run "printf '%s\n' 'data = /srv/late' 'insecure = on' 'listen = 10.0.0.9:7000' >>$CONF"
	run '! systemctl restart raftfs'
	DEADLINE=$((2 * DEADLINE)) eventually n1 \
		'test "$(systemctl show --value --property NRestarts raftfs)" -gt 16'
	machine_add_address n1 10.0.0.9
	eventually n1 'systemctl is-active raftfs && mountpoint /mnt/raftfs'
}

the_secret_may_be_a_credential() {
	run '(umask 077; raftfsctl secret >secret)'
	add_to_unit LoadCredential=secret:/root/secret
	run "printf '%s\n' 'data = /srv/secured' 'peers = n1=10.0.0.1:7000' >>$CONF"
	run 'systemctl restart raftfs && systemctl reload raftfs && mountpoint /mnt/raftfs'
}

# To the kernel, a change by raftfsctl is like one by another node.
a_path_unit_sees_a_remote_change() {
	run 'echo old >/mnt/raftfs/watched && chown nobody /mnt/raftfs/watched'
	run 'systemd-run -u seen --path-property=PathChanged=/mnt/raftfs/watched touch /root/seen'
	run 'test ! -e seen && raftfsctl set /watched new'
	eventually n1 'test -e /root/seen'
	run 'systemctl stop seen.path'
}

updatedb_stays_out() {
	run 'touch /mnt/raftfs/needle /mnt/needle'
	# The disk of this machine is of a kind that updatedb leaves out, too.
	run ': >/etc/updatedb.conf && updatedb'
	gives n1 'locate needle' $'/mnt/needle\n/mnt/raftfs/needle'
	gives n1 'systemctl start plocate-updatedb; locate needle' /mnt/needle
}

# The settings are those of the manual, but for the time.
the_timer_keeps_verified_backups() {
	local units=$ROOT/etc/systemd/system newest='/srv/backups/raftfs-000003-*.backup'
	gives n1 'systemctl is-enabled raftfs-backup.timer' disabled
	gives n1 'systemd-analyze verify --man=no raftfs-backup{,@b}.{service,timer}' ''
	start_second
	run 'systemctl start raftfs-backup raftfs-backup@b'
	gives n1 'cd /var/backups/raftfs; stat -c "%a %n" . *' \
		$'700 .\n600 b-000001-*.backup\n600 raftfs-000001-*.backup'

	mkdir "$units"/raftfs-backup.{service,timer}.d
	grep -A 1 -xF '[Service]' man/raftfs-backup.8 | sed s/KEEP=30/KEEP=2/ \
		>"$units/raftfs-backup.service.d/test.conf"
	grep -A 2 -xF '[Timer]' man/raftfs-backup.8 >"$units/raftfs-backup.timer.d/test.conf"
	printf '%s\n' OnActiveSec=1 AccuracySec=1 RandomizedDelaySec=0 \
		>>"$units/raftfs-backup.timer.d/test.conf"
	run 'systemctl daemon-reload'
	run 'systemctl start raftfs-backup && systemctl start raftfs-backup'
	run 'echo timed >/mnt/raftfs/key && systemctl enable --now raftfs-backup.timer'
	eventually n1 "ls $newest && ! ls /srv/backups/raftfs-000001-*"
	gives n1 "raftfsctl snapshot extract $newest /key timed && cat timed" timed
	eventually n1 'systemctl is-active raftfs-backup | grep -x inactive'

	run 'systemctl stop raftfs && ! systemctl start raftfs-backup'
	run 'systemctl is-failed raftfs-backup && ! systemctl is-active raftfs'
	eventually n1 'journalctl -u raftfs-backup | grep "no backup was saved"'
	gives n1 'ls /srv/backups | wc -l' 2
	run 'systemctl disable --now raftfs-backup.timer'
	run 'systemctl revert raftfs-backup.service raftfs-backup.timer'
}

mount_and_fstab_start_a_node() {
	run 'echo fstab >/mnt/raftfs/key && systemctl disable --now raftfs'
	run "mount --fake -t raftfs none /mnt/raftfs && $UNMOUNTED"
	gives n1 'mount -t raftfs -o nonsense none /mnt/raftfs; echo $?' $'*nonsense*\n1'
	gives n1 'mount -t raftfs none /mnt/missing; echo $?' \
		$'*not exist; make it: mkdir -p /mnt/missing\n32'
	grep -m 1 '^none /mnt' man/mount.raftfs.8 >"$ROOT/etc/fstab"
	run "echo 'options = ro' >>$CONF && mount -a && mount -a"
	gives n1 'findmnt -no OPTIONS /mnt/raftfs' 'ro,nosuid,nodev,*'
	run 'umount /mnt/raftfs'
	machine_halt n1
	machine_boot n1
	gives n1 'cat /mnt/raftfs/key' fstab
	run 'umount /mnt/raftfs && : >/etc/fstab'
	eventually n1 '! pgrep raftfs'
}

only_data_is_left() {
	run "$UNMOUNTED && rm /etc/raftfs/b.conf && rmdir /etc/raftfs"
	gives n1 'find /etc /usr -name "*raftfs*"' ''
	run 'test -s /var/lib/raftfs/identity -a -s /var/lib/raftfs-b/identity'
}

purge_and_uninstall_leave_only_the_data() {
	start_second
	run 'echo kept >/mnt/raftfs/key && mkdir -p src/build && cp /usr/bin/raftfs* src/build'
	run 'apt purge raftfs'
	only_data_is_left
	cp -r --parents man packaging fs/control/ioctl.h "$ROOT/root/src"
	run 'cd src && packaging/install.sh install build && systemctl enable --now raftfs'
	gives n1 'cat /mnt/raftfs/key' kept
	start_second
	run 'cd src && packaging/install.sh uninstall build'
	only_data_is_left
}

PROMISES='lintian_and_systemd_find_nothing the_package_has_the_documents
	the_sandbox_leaves_what_users_need
	a_crash_keeps_mount_open_file_and_lock a_reload_reads_the_file_again
	the_watchdog_ends_only_a_daemon_that_hangs an_instance_has_a_tree_of_its_own
	an_upgrade_of_the_package_interrupts_nobody a_stop_unmounts_a_busy_tree_and_loses_nothing
	no_call_hangs_if_the_service_cannot_come_back the_secret_may_be_a_credential
	users_of_the_tree_start_after_it_and_stop_before updatedb_stays_out
	a_path_unit_sees_a_remote_change the_timer_keeps_verified_backups
	an_empty_node_keeps_trying_its_address a_service_that_requires_it_cannot_block_the_restart
	mount_and_fstab_start_a_node purge_and_uninstall_leave_only_the_data'

machine_boot n1
run 'apt install ./raftfs_*.deb'
must grep -q '^Next: raftfsctl init' <<<"$SAID"
run '! systemctl is-enabled raftfs && test ! -e /var/lib/raftfs'
add_writer
for promise in ${ONLY:-$PROMISES}; do
	note "$promise"
	must succeeds n1 'systemctl disable --now writer raftfs@b raftfs && systemctl revert raftfs'
	cp packaging/raftfs.conf "$ROOT$CONF"
	run 'systemctl reset-failed && systemctl enable --now raftfs && mountpoint /mnt/raftfs'
	"$promise"
done
machine_halt n1
