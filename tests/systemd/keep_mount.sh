#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# keep_mount.sh - with keep-mount, the package and its units keep the mount for
# containers as raftfs.service(8) and mount.raftfs(8) say, from the boot to the
# shutdown. Without it, they leave the engines alone. ONLY="PROMISE..." runs some of
# the promises.
#
# The engines are stand-ins with the names and the dependencies of the real units.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/machines.sh
RELEASE=1.0.0 machines_begin

ROOT=$MACHINES/n1/root
CONF=/etc/raftfs/raftfs.conf
TIMEOUT=$((2 * SLOW))
UNMOUNTED='! grep fuse.raftfs /proc/mounts'

main_pid() { on n1 "systemctl show --value --property MainPID $1"; }
state_is() { eventually n1 "systemctl is-active $1 | grep -x $2"; } # UNIT STATE
reboot() { machine_halt n1 && machine_boot n1; }
nothing_is_left() { eventually n1 "$UNMOUNTED && ! pgrep raftfs"; }
nothing_is_on_the_disk() {
	gives n1 'unshare --mount sh -c "umount -l /mnt/raftfs; ls -A /mnt/raftfs"' ''
}
the_shutdown_was_clean() {
	run 'journalctl -b -1 -t systemd >last && grep "Reached target shutdown" last'
	gives n1 'grep -E "ordering cycle|timed out|Failed (with|unmounting.*raftfs)" last' ''
}
# The unit of the node fails, which machine_boot does not allow.
reboot_with_failure() { machine_halt n1 && MAY_FAIL=raftfs.service machine_boot n1; }

# --- Stand-ins ----------------------------------------------------------------------

add_unit() { printf '%s\n' "${@:2}" >"$ROOT/etc/systemd/system/$1"; } # NAME LINE...

# Like "docker run -v /mnt/raftfs/NAME:/srv", the container makes its directory and
# binds it in a mount namespace. It appends rising numbers through one descriptor, and
# records on the disk which were acknowledged. It takes $2 seconds to stop, and
# each takes longer than the one before, whose order would otherwise cover it.
add_container() {
	cat >"$ROOT/root/container" <<-'END'
		mkdir -p "/mnt/raftfs/$1" && mount --bind "/mnt/raftfs/$1" /srv || exit
		exec 3>/srv/numbers 4>"/root/$1.acknowledged" || exit
		trap 'sleep "$2"; echo stopped >/srv/end; exit' TERM
		for ((i = 1; ; i++)); do
			/bin/echo "$i" >&3 2>/dev/null && echo "$i" >&4
			sleep 0.05
		done
	END
}
add_engines() {
	local install=('[Install]' WantedBy=multi-user.target)
	local container='unshare --mount --propagation slave bash /root/container'
	local in_pod='systemd-run --slice kubepods-pod.slice --property KillMode=mixed'
	# Like the kubelet, it makes the slices at run time and without default dependencies.
	cat >"$ROOT/root/slices" <<-'END'
		for name in kubepods kubepods-pod; do
			busctl call org.freedesktop.systemd1 /org/freedesktop/systemd1 \
				org.freedesktop.systemd1.Manager StartTransientUnit \
				'ssa(sv)a(sa(sv))' \
				$name.slice replace 1 DefaultDependencies b false 0 || exit
		done
	END
	in_pod+=' --property DefaultDependencies=no'
	add_unit containerd.service '[Unit]' 'After=network.target local-fs.target' \
		'[Service]' Type=oneshot RemainAfterExit=yes \
		"ExecStart=sh -c 'grep -c fuse.raftfs /proc/mounts >/run/mounts; true'" \
		"${install[@]}"
	add_unit docker.service '[Unit]' \
		{Wants,After}='network-online.target containerd.service' \
		'[Service]' "ExecStart=-$container docker 1" KillMode=mixed "${install[@]}"
	ln -s /bin/true "$ROOT/usr/local/bin/docker" # for raftfs-volumes-load.service
	add_unit kubelet.service '[Unit]' {Wants,After}=network-online.target \
		'[Service]' Type=oneshot RemainAfterExit=yes \
		'ExecStart=sh /root/slices' "ExecStart=$in_pod $container pod 4" \
		"${install[@]}"
	# Quadlet merges its drop-ins into the unit that it makes.
	add_unit quadlet.service '[Unit]' {Wants,After}=network-online.target \
		'[Service]' "ExecStart=-$container quadlet 7" KillMode=mixed "${install[@]}" \
		"$(cat "$ROOT"/usr/share/containers/systemd/container.d/*.conf)"
	# The network comes after containerd, and later than calls wait for a daemon.
	add_unit slow-network.service '[Unit]' After=containerd.service \
		Before=network-online.target '[Service]' Type=oneshot RemainAfterExit=yes \
		"ExecStart=sleep $((TIMEOUT + 1))" '[Install]' WantedBy=network-online.target
}

container_writes() { # NAME: and no acknowledged number is lost or doubled
	eventually n1 "test -s $1.acknowledged"
	run "wc -l <$1.acknowledged"
	eventually n1 "test \$(wc -l <$1.acknowledged) -gt $((SAID + 3))"
	run "cp $1.acknowledged wanted && cp /mnt/raftfs/$1/numbers found && sort -cnu found"
	gives n1 'grep -vxFf found wanted' ''
}
start_container() {
	run 'rm -f docker.acknowledged && systemctl start docker'
	container_writes docker
	CONTAINER=$(main_pid docker)
}
container_goes_on() {
	container_writes docker
	must test "$(main_pid docker)" = "$CONTAINER"
	run "touch /proc/$CONTAINER/root/srv/new && rm /mnt/raftfs/docker/new"
	gives n1 'grep -c " /mnt/raftfs " /proc/mounts' 1
}
calls_fail() {
	run 'grep -F " /mnt/raftfs " /proc/mounts'
	gives n1 "timeout $((3 * TIMEOUT)) touch /mnt/raftfs/refused 2>/dev/null; echo \$?" 1
}

turn_on() { run "echo 'keep-mount = yes' >>$CONF"; }
start_kept() {
	turn_on
	run 'systemctl enable --now raftfs && systemctl is-active raftfs-holder'
}
# The unit's holder is the only one, and the node has given it the mount.
unit_holds() {
	state_is raftfs-holder active
	eventually n1 'raftfsctl health'
	gives n1 'pgrep --exact raftfs-holder' "$(main_pid raftfs-holder)"
	run 'systemctl stop raftfs'
	calls_fail
	run 'systemctl start raftfs'
	container_goes_on
}

# --- Promises: each begins with nothing running, and without keep-mount -----------------

systemd_finds_nothing() {
	gives n1 'systemd-analyze verify --man=no raftfs-holder{,@x}.service \
		raftfs-containers{,@x}.target' ''
	run 'LC_ALL=C systemd-analyze security --threshold=45 raftfs-holder'
	tail -n 1 <<<"$SAID"
}

without_the_key_nothing_is_held_or_ordered() {
	local i
	# A node whose address belongs to a network of Docker.
	mkdir "$ROOT/etc/systemd/system/raftfs.service.d"
	add_unit raftfs.service.d/test.conf '[Unit]' After=docker.service
	run 'systemctl enable raftfs docker'
	reboot
	run 'systemctl is-active raftfs && ! journalctl -b | grep -i "ordering cycle"'
	for ((i = 0; i < 6; i++)); do
		run 'systemctl restart raftfs && systemctl reload raftfs'
	done
	gives n1 'systemctl is-active raftfs-holder raftfs-containers.target' $'inactive\ninactive'
	run 'systemctl stop docker raftfs && rm -r /mnt/raftfs/docker'
	nothing_is_left
}

containers_start_after_the_node_and_stop_before() {
	local before
	start_kept
	run 'systemctl enable containerd docker kubelet quadlet slow-network raftfs-volumes'
	reboot
	gives n1 'cat /run/mounts' 1
	for before in true 'systemctl daemon-reload'; do
		container_writes docker
		container_writes pod
		container_writes quadlet
		run "rm -f /mnt/raftfs/*/end && $before"
		reboot
		gives n1 'cat /mnt/raftfs/{docker,pod,quadlet}/end' $'stopped\nstopped\nstopped'
		the_shutdown_was_clean
		gives n1 'grep -oE "Stopped quadlet|Stopping raftfs-volumes" last' \
			'*quadlet*volumes'
	done
	nothing_is_on_the_disk
}

the_mount_is_there_without_a_quorum() {
	turn_on
	run "printf '%s\n' 'data = /var/lib/lonely' 'insecure = yes' \
		'peers = n1=10.0.0.1:7000, n2=10.0.0.2:7000, n3=10.0.0.3:7000' >>$CONF"
	run 'systemctl enable raftfs containerd docker slow-network'
	reboot
	gives n1 'cat /run/mounts' 1
	calls_fail
	nothing_is_on_the_disk
}

the_mount_is_there_with_a_wrong_configuration() {
	turn_on
	run "sed -i '1i reads = strcit' $CONF && echo 'secret = /etc/missing' >>$CONF"
	run 'systemctl enable raftfs containerd docker'
	reboot_with_failure
	gives n1 'cat /run/mounts' 1
	run "journalctl -b -u raftfs | grep '$CONF:1: bad reads'"
	calls_fail
	nothing_is_on_the_disk
	run "sed -i '/strcit/d; /missing/d' $CONF && systemctl start raftfs"
	start_container
}

a_container_outlives_stops_crashes_and_failed_starts() {
	local holder pid
	start_kept
	start_container
	holder=$(main_pid raftfs-holder)
	unit_holds
	run 'systemctl restart raftfs && systemctl reload raftfs'
	container_goes_on
	pid=$(main_pid raftfs)
	run "kill -KILL $pid"
	eventually n1 "! test -e /proc/$pid && systemctl is-active raftfs"
	container_goes_on
	run "echo 'reads = strcit' >>$CONF && ! systemctl reload raftfs"
	container_goes_on
	run '! systemctl restart raftfs'
	calls_fail
	run "sed -i /strcit/d $CONF && systemctl start raftfs"
	container_goes_on
	must test "$(main_pid raftfs-holder)" = "$holder"
}

# The daemon that follows a crash has the configuration that was in force.
an_edit_does_not_count_after_a_crash() {
	local pid change
	run 'systemctl start raftfs'
	start_container
	for change in "echo 'keep-mount = yes' >>$CONF" \
		"systemctl reload raftfs && echo 'reads = strcit' >>$CONF"; do
		pid=$(main_pid raftfs)
		run "$change && kill -KILL $pid"
		eventually n1 "! test -e /proc/$pid && systemctl is-active raftfs"
		container_goes_on
	done
	run "sed -i s/strcit/strict/ $CONF && systemctl restart raftfs"
	gives n1 'raftfsctl status | grep ^reads:' 'reads: strict'
}

the_holder_can_be_replaced_while_the_node_runs() {
	local pid
	start_kept
	start_container
	run 'systemctl restart raftfs-holder'
	unit_holds
	pid=$(main_pid raftfs-holder)
	run "kill -KILL $pid"
	eventually n1 "! test -e /proc/$pid"
	unit_holds
}

a_holder_that_the_node_started_outlives_the_unit() {
	start_kept
	start_container
	run 'systemctl stop raftfs-holder'
	eventually n1 'pgrep --exact raftfs-holder && raftfsctl health'
	run 'systemctl stop raftfs'
	calls_fail
	run 'systemctl start raftfs'
	container_goes_on
	gives n1 'systemctl --failed --no-legend' ''
	run 'systemctl stop docker'
	reboot
}

the_mount_can_be_removed() {
	local how
	turn_on
	for how in 'systemctl stop raftfs raftfs-holder' 'umount /mnt/raftfs' \
		'systemctl stop raftfs && umount /mnt/raftfs'; do
		run "systemctl start raftfs && touch /mnt/raftfs/key && $how"
		nothing_is_left
		state_is raftfs inactive
		state_is raftfs-holder inactive
	done
	run 'systemctl start raftfs'
	start_container
	run 'systemctl stop raftfs raftfs-holder'
	nothing_is_left
}

a_shutdown_without_the_node_does_not_hang() {
	start_kept
	start_container
	run 'systemctl stop raftfs'
	reboot
	the_shutdown_was_clean
}

the_key_can_be_turned_on_and_off() {
	run 'systemctl start raftfs'
	start_container
	turn_on
	run 'systemctl reload raftfs && systemctl is-active raftfs-containers.target'
	unit_holds
	run "sed -i /^keep-mount/d $CONF && systemctl reload raftfs"
	state_is raftfs-holder inactive
	container_goes_on
	run 'systemctl stop docker'
	turn_on
	run 'systemctl restart raftfs'
	start_container
	unit_holds
	run "sed -i /^keep-mount/d $CONF && systemctl restart raftfs"
	run 'touch /mnt/raftfs/key && systemctl stop docker raftfs'
	nothing_is_left
}

an_instance_has_a_holder_of_its_own() {
	start_kept
	run "printf '%s\n' 'mountpoint = /opt/b/tree' 'Keep_Mount = \"on\"' >/etc/raftfs/b.conf"
	run 'systemctl start raftfs@b && echo b >/opt/b/tree/key'
	run 'systemctl is-active raftfs-holder@b && systemctl is-active raftfs-containers@b.target'
	run 'systemctl stop raftfs raftfs-holder raftfs@b'
	gives n1 'findmnt -rn -t fuse.raftfs -o TARGET' /opt/b/tree
	gives n1 'systemctl start raftfs@b; cat /opt/b/tree/key' b
}

the_secret_may_be_a_credential_of_the_node() {
	run '(umask 077; raftfsctl secret >secret)'
	mkdir "$ROOT/etc/systemd/system/raftfs.service.d"
	add_unit raftfs.service.d/test.conf '[Service]' LoadCredential=secret:/root/secret
	run "printf '%s\n' 'data = /var/lib/secured' 'peers = n1=10.0.0.1:7000' >>$CONF"
	start_kept
	run 'touch /mnt/raftfs/key'
}

an_upgrade_of_the_package_leaves_the_holder_alone() {
	local holder daemon
	start_kept
	start_container
	holder=$(main_pid raftfs-holder) daemon=$(main_pid raftfs)
	run 'apt install --reinstall ./raftfs_*.deb'
	gives n1 "readlink /proc/$daemon/exe" /usr/bin/raftfs
	container_goes_on
	# Now both run a program that is deleted, as after an update of a library.
	run 'apt install needrestart && cp /usr/bin/raftfs new && mv new /usr/bin/raftfs'
	run 'needrestart -l -r a && apt purge needrestart'
	must test "$(main_pid raftfs)" != "$daemon"
	must test "$(main_pid raftfs-holder)" = "$holder"
	container_goes_on
}

a_container_from_before_the_upgrade_gets_the_holder() {
	run 'apt purge raftfs && rm -rf /var/lib/raftfs && apt install ./released.deb'
	run "sed -i 's/^#timeout.*/timeout = $TIMEOUT/' $CONF && systemctl enable --now raftfs"
	start_container
	run 'apt install -o Dpkg::Options::=--force-confold ./raftfs_*.deb'
	container_goes_on
	turn_on
	run 'systemctl reload raftfs'
	unit_holds
	run 'systemctl enable containerd'
	reboot
	gives n1 'cat /run/mounts' 1
}

fstab_may_keep_the_mount() {
	grep '^none /mnt.*keep_mount' man/mount.raftfs.8 >"$ROOT/etc/fstab"
	run 'mkdir -p /mnt/raftfs && systemctl enable docker'
	reboot
	container_writes docker
	CONTAINER=$(main_pid docker)
	run 'pgrep --exact raftfs'
	run "kill $SAID"
	eventually n1 '! pgrep --exact raftfs'
	calls_fail
	run 'mount /mnt/raftfs'
	container_goes_on
	run 'rm -f /mnt/raftfs/docker/end'
	reboot
	gives n1 'cat /mnt/raftfs/docker/end' stopped
	run 'systemctl stop docker && umount /mnt/raftfs && : >/etc/fstab'
	nothing_is_left
}

plugin() { # CALL [MEMBER=VALUE...]
	python3 tests/lib/python/volume_client.py \
		"/proc/${INIT[n1]}/root/run/docker/plugins/raftfs.sock" "$@"
}
volume_is_used() { eventually n1 'ls /mnt/raftfs/volumes/.plugin/uses/a@n1@*'; }
one_use_is_stored() {
	eventually n1 'systemctl show --value -p NFileDescriptorStore raftfs-volumes | grep -x 1 &&
		ls /mnt/raftfs/volumes/.plugin/uses | wc -l | grep -x 1'
}

# Each next plugin waits for a file before it starts.
a_use_stays_until_the_next_plugin_runs() {
	local ending old
	must plugin Create Name=b
	must plugin Mount Name=b ID=x
	run 'mkdir /run/systemd/system/raftfs-volumes.service.d &&
		printf "[Service]\nExecStartPre=sh -c \"touch /run/waits; %s\"\n" \
			"until rm /run/go 2>/dev/null; do sleep 0.1; done; rm /run/waits" \
			>/run/systemd/system/raftfs-volumes.service.d/wait.conf &&
		systemctl daemon-reload'
	for ending in 'kill --signal KILL' 'try-restart --no-block'; do
		one_use_is_stored
		old=$(on n1 'ls /mnt/raftfs/volumes/.plugin/uses/*')
		run "systemctl $ending raftfs-volumes"
		eventually n1 'test -e /run/waits'
		run "touch /mnt/raftfs/later && test -e $old && touch /run/go"
		eventually n1 "test ! -e $old"
		state_is raftfs-volumes active
	done
	one_use_is_stored
	must plugin Unmount Name=b ID=x
	run 'rm -r /run/systemd/system/raftfs-volumes.service.d && systemctl daemon-reload'
}

the_volume_plugin_keeps_its_uses_until_a_reboot() {
	local pid
	start_kept
	gives n1 'systemd-analyze verify --man=no raftfs-volumes.{service,socket}' ''
	run 'systemctl enable --now raftfs-volumes && systemctl stop raftfs-volumes.service'
	must plugin Create Name=a # the socket starts the service
	must plugin Mount Name=a ID=x
	gives n1 'stat -c "%U %a" /run/docker/plugins/raftfs.sock' 'root 600'
	pid=$(main_pid raftfs-volumes)
	run 'apt install --reinstall ./raftfs_*.deb'
	must test "$(main_pid raftfs-volumes)" != "$pid"
	volume_is_used
	run 'systemctl restart raftfs'
	volume_is_used
	! plugin Remove Name=a || fail "a volume in use was removed"
	reboot
	the_shutdown_was_clean
	run "kill -KILL $(main_pid raftfs-volumes)"
	must plugin Remove Name=a
	a_use_stays_until_the_next_plugin_runs
}

# The holder of the instance is one that its node has started.
start_both_kinds_of_holder() {
	start_kept
	run "printf '%s\n' 'mountpoint = /opt/b/tree' 'keep-mount = yes' >/etc/raftfs/b.conf"
	run 'systemctl start raftfs@b && systemctl stop raftfs-holder@b'
	eventually n1 'pgrep --count --exact raftfs-holder | grep -x 2'
	eventually n1 'raftfsctl --config /etc/raftfs/b.conf health'
	run 'systemctl stop raftfs@b && systemctl enable --now raftfs-volumes'
}

removal_leaves_neither_mount_nor_holder() {
	start_both_kinds_of_holder
	run 'mkdir -p src/build && cp /usr/bin/raftfs* src/build && apt purge raftfs'
	nothing_is_left
	cp -r --parents man packaging fs/control/ioctl.h "$ROOT/root/src"
	run 'cd src && packaging/install.sh install build'
	start_both_kinds_of_holder
	run 'cd src && packaging/install.sh uninstall build'
	nothing_is_left
	run 'rm -r /etc/raftfs'
	gives n1 'find /etc /usr /run/docker -name "*raftfs*"' ''
	run 'apt install ./raftfs_*.deb'
}

PROMISES='systemd_finds_nothing without_the_key_nothing_is_held_or_ordered
	containers_start_after_the_node_and_stop_before the_mount_is_there_without_a_quorum
	the_mount_is_there_with_a_wrong_configuration
	a_container_outlives_stops_crashes_and_failed_starts an_edit_does_not_count_after_a_crash
	the_holder_can_be_replaced_while_the_node_runs
	a_holder_that_the_node_started_outlives_the_unit the_mount_can_be_removed
	a_shutdown_without_the_node_does_not_hang the_key_can_be_turned_on_and_off
	an_instance_has_a_holder_of_its_own the_secret_may_be_a_credential_of_the_node
	an_upgrade_of_the_package_leaves_the_holder_alone
	the_volume_plugin_keeps_its_uses_until_a_reboot fstab_may_keep_the_mount
	a_container_from_before_the_upgrade_gets_the_holder removal_leaves_neither_mount_nor_holder'

machine_boot n1
run 'apt install ./raftfs_*.deb'
add_container
add_engines
for promise in ${ONLY:-$PROMISES}; do
	note "$promise"
	must succeeds n1 'systemctl disable --now containerd docker kubelet slow-network &&
		systemctl disable --now quadlet && systemctl stop kubepods.slice &&
		systemctl disable --now raftfs-volumes raftfs raftfs@b &&
		systemctl stop raftfs-holder{,@b} raftfs-containers{,@b}.target &&
		systemctl revert raftfs && systemctl daemon-reload && systemctl reset-failed'
	nothing_is_left
	sed "s/^#timeout.*/timeout = $TIMEOUT/" packaging/raftfs.conf >"$ROOT$CONF"
	"$promise"
done
machine_halt n1
