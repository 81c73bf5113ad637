# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced - hosts for container engines and kubelets, inside tests/lib/sh/sandbox.sh.
#
#   hosts_begin "$@"            runs this script again in the sandbox; returns only there
#   host_boot n1 n2             starts hosts, the first time with a new disk
#   on n1 LINE                  runs a line of shell there and prints all its output
#   host_run n1 COMMAND...      runs a command there, with the caller's stdin and no limit
#   host_spawn n1 LOG COMMAND...  starts a daemon, whose output is $SANDBOX/n1.LOG.log
#   host_start_docker n1 [OPTION...]  starts an engine; `on n1 'docker ...'` uses it
#   host_crash n1               kills all its processes; its disk stays
#   host_cut n1                 cuts its network link; host_heal restores it
#
# Host nN is a sandbox within the sandbox, with the address 10.0.0.N. The test itself has
# 10.0.0.254. A host has no init system. Its mounts are shared, as under systemd. It sees
# the files of this machine read-only, and can write to $SANDBOX and to its own /run, /etc,
# $DIRECTORIES. These are $SANDBOX/nN/DIRECTORY for the test. The programs of the build are
# in its /usr/local/bin. If the test fails, the ends of all $SANDBOX/*.log and of
# the containers' logs are printed.
. tests/lib/sh/cluster.sh
. tests/lib/sh/machine_checks.sh
. tests/lib/sh/mirror.sh

DIRECTORIES='/mnt /opt /root /srv /usr/local /var/lib /var/log'
declare -A HOST_INIT HOST_SANDBOX

hosts_begin() { # ARGUMENT...: those of the script
	if [ ! -e /run/sandbox.groups ]; then
		[ -c /dev/fuse ] || skip "needs /dev/fuse"
		exec tests/lib/sh/sandbox.sh "$0" "$@"
	fi
	MACHINES=$SANDBOX/machines # where typing.sh finds the files of a host
	HANGS=$SANDBOX/hangs
	trap hosts_end EXIT
	trap 'exit 1' INT TERM HUP
	# Hardware addresses are fixed, or the hosts would remember wrong ones after a crash.
	must ip link add switch up address 02:00:00:00:00:fe type bridge
	must ip address add 10.0.0.254/24 dev switch
}

hosts_end() {
	local rc=$?
	! grep -s -m 1 -E "$COMPLAINTS" "$SANDBOX"/*.log || rc=1
	! grep -s . "$HANGS" || rc=1
	[ "$rc" = 0 ] || [ "$rc" = 77 ] || hosts_show_logs | cut -c 1-300
	exit "$rc"
}
hosts_show_logs() {
	local name
	tail -v -n 15 "$SANDBOX"/*.log
	for name in "${!HOST_INIT[@]}"; do
		[ ! -e "$SANDBOX/$name.docker.log" ] || on "$name" '
			for container in $(docker ps --all --format "{{.Names}}"); do
				echo "==> $container on $HOSTNAME <=="
				docker logs --tail 15 $container
			done'
	done
}

# Runs in the new host. The sources and the cache stay visible even if they lie in $DIRECTORIES.
host_set_up() { # NAME DISK TOP BUILD CACHE DIRECTORY...
	local directory
	set -e
	hostname "$1"
	mkdir -p /run/.host/{upper,work,top,cache}
	mount --bind "$3" /run/.host/top
	[ ! -d "$5" ] || mount --rbind "$5" /run/.host/cache
	[ ! -d "$2/etc" ] || cp -a "$2/etc/." /run/.host/upper
	mount -t overlay -o lowerdir=/etc,upperdir=/run/.host/upper,workdir=/run/.host/work etc /etc
	mkdir -p "$2/usr/local/bin"
	find "$4" -maxdepth 1 -name '*raftfs*' -type f -executable \
		-exec cp --no-clobber -t "$2/usr/local/bin" {} +
	for directory in "${@:6}"; do
		mkdir -p "$2$directory"
		mount --bind "$2$directory" "$directory"
	done
	[ -e "$3/Makefile" ] || { mkdir -p "$3" && mount --bind /run/.host/top "$3"; }
	! mountpoint -q /run/.host/cache || { mkdir -p "$5" && mount --move /run/.host/cache "$5"; }
	[ -d "$2/etc" ] || rm -rf /etc/{docker,containerd,cni,raftfs} # settings of this machine
	mount --make-rshared /
	touch /run/.host/up
	exec sleep infinity
}

host_is_up() { # NAME
	local unshare
	unshare=$(pgrep --parent "${HOST_SANDBOX[$1]}" --exact unshare) &&
		HOST_INIT[$1]=$(pgrep --parent "$unshare") &&
		[ -e "/proc/${HOST_INIT[$1]}/root/run/.host/up" ]
}
host_has_no_link() { ! ip link show "to-$1" >/dev/null 2>&1; }

host_boot() { # NAME...
	local name writable=$SANDBOX${SANDBOX_WRITABLE:+:$SANDBOX_WRITABLE}
	for name; do
		mkdir -p "$SANDBOX/$name"
		# shellcheck disable=SC2086 # it is a list
		SANDBOX_LIMIT=0 SANDBOX_WRITABLE=$writable tests/lib/sh/sandbox.sh \
			bash -c "$(declare -f host_set_up); host_set_up \"\$@\"" host "$name" \
			"$SANDBOX/$name" "$TOP" "$RAFTFS_BUILD" "$CACHE" $DIRECTORIES \
			>>"$SANDBOX/$name.boot.log" 2>&1 </dev/null &
		HOST_SANDBOX[$name]=$!
	done
	for name; do
		wait_for host_is_up "$name" || fail "$name did not boot"
		mkdir -p "$MACHINES/$name"
		ln -sfn "/proc/${HOST_INIT[$name]}/root" "$MACHINES/$name/root"
		must wait_for host_has_no_link "$name"
		must ip link add "to-$name" up master switch type veth peer name eth0 \
			address "02:00:00:00:00:${name#n}" netns "${HOST_INIT[$name]}"
		must on "$name" "ip address add 10.0.0.${name#n}/24 dev eth0 && ip link set eth0 up"
	done
}

host_crash() { # NAME
	note "crash $1"
	must cp -aT "/proc/${HOST_INIT[$1]}/root/run/.host/upper" "$SANDBOX/$1/etc"
	kill -KILL "${HOST_INIT[$1]}"
	wait "${HOST_SANDBOX[$1]}"
	unset "HOST_INIT[$1]"
}
host_cut() { note "cut $1" && must ip link set "to-$1" nomaster; }
host_heal() { note "heal $1" && must ip link set "to-$1" master switch; }

# It starts in $HOST_DIRECTORY. $HOST_PATH is searched after the host's own programs.
host_run() ( # NAME COMMAND...
	local root=/proc/${HOST_INIT[$1]}/root file
	while read -r file; do
		echo "$BASHPID" >"$root$file" || exit 1
	done <"$root/run/sandbox.groups"
	exec nsenter --target "${HOST_INIT[$1]}" --mount --net --pid --uts --ipc --cgroup \
		env -i --chdir="${HOST_DIRECTORY:-/root}" HOME=/root SANDBOX="$SANDBOX" \
		PATH="/usr/local/bin:${HOST_PATH:+$HOST_PATH:}/usr/sbin:/usr/bin" \
		TMPDIR="$TMPDIR" DEADLINE="$DEADLINE" SLOW="$SLOW" "${@:2}"
)
on() { # NAME LINE
	local limit=${ON_LIMIT:-$DEADLINE} began=$SECONDS rc=0
	host_run "$1" timeout --kill-after=2 "$limit" bash -c "$2" </dev/null 2>&1 || rc=$?
	((rc == 0 || SECONDS < began + limit)) || report_hang "$limit" "$@"
	return "$rc"
}
host_spawn() { # NAME LOG COMMAND...
	host_run "$1" setsid --fork "${@:3}" >>"$SANDBOX/$1.$2.log" 2>&1 </dev/null
}

host_start_docker() { # NAME [OPTION...]
	command -v dockerd >/dev/null || skip "needs dockerd"
	host_spawn "$1" docker env DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1 dockerd "${@:2}"
	wait_for succeeds "$1" '[ -S /run/docker.sock ] && docker info' ||
		fail "the engine of $1 did not start"
}
