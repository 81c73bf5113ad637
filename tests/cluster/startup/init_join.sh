#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# init_join.sh - init, invite and join make an encrypted cluster, can be repeated, and
# replace a node. A mistake gets one line, and leaves nothing that blocks the repetition.
#
# A machine is a set of namespaces with its own host name, address, /etc, /mnt, /run and
# /var/lib. It has no systemd; tests/systemd/cluster.sh has the real one.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/machine_checks.sh

CONF=/etc/raftfs/raftfs.conf
STOP='umount /mnt/raftfs && flock /var/lib/raftfs/lock true'
# shellcheck disable=SC2016 # expanded on the machine
INTERRUPT='until [ -S /var/lib/raftfs/control ]; do sleep 0.03; done; kill $!; wait $!'
declare -A INIT

# --- Machines -------------------------------------------------------------------

machine_boot() { # NAME...
	local name
	for name; do
		mkdir -p "$MACHINES/$name"/{mnt,run,var/lib}
		# shellcheck disable=SC2016 # expanded there
		unshare --net --mount --uts --propagation private bash -ec 'hostname "$1"
			cd "$2"
			mount -t tmpfs tmpfs run
			mkdir run/{etc,work}
			mount -t overlay -o lowerdir=/etc,upperdir=run/etc,workdir=run/work x /etc
			rm -rf /etc/raftfs /etc/fstab
			for at in mnt run var/lib; do mount --bind "$at" "/$at"; done
			touch up
			exec sleep infinity' _ "$name" "$MACHINES/$name" </dev/null &
		INIT[$name]=$!
		wait_for test -e "$MACHINES/$name/up" || fail "no machine $name"
		must ip link add "to-$name" up master switch type veth peer host0 netns $!
		must on "$name" "ip link set lo up && ip link set host0 up &&
			ip address add 10.0.0.${name#n}/24 dev host0"
	done
}
on() { # NAME COMMAND
	in_time nsenter --target "${INIT[$1]}" --net --mount --uts \
		env PATH="/usr/local/bin:/usr/sbin:/usr/bin" bash -c "cd /; $2" </dev/null 2>&1
}
install_config() { # NAME
	must install -D -m 644 packaging/raftfs.conf "/proc/${INIT[$1]}/root$CONF"
}

state_of() { # NAME
	on "$1" 'find /etc/raftfs -type f -printf "%p %m " -exec cksum {} \; 2>/dev/null | sort
		ls /var/lib/raftfs/identity 2>/dev/null; grep -c fuse.raftfs /proc/mounts'
}
is_refused() { # NAME COMMAND PATTERN: it fails with one line, and changes nothing
	local before
	before=$(state_of "$1")
	SAID=$(on "$1" "$2") && fail "$1: $2 succeeds: $SAID"
	echo "$1# $2"$'\n'"$SAID"
	# shellcheck disable=SC2053 # it is a pattern
	[[ $SAID == raftfsctl:$3 && $SAID != *$'\n'* ]] || fail "$1: $2: '$SAID', not '$3'"
	[[ ! $SAID =~ [0-9a-f]{24}@ ]] || fail "$1: $2 shows the secret"
	[ "$(state_of "$1")" = "$before" ] || fail "$1: $2 leaves: $(state_of "$1")"
}
changes_nothing() { # NAME COMMAND
	local before
	before=$(state_of "$1")
	gives "$1" "$2 && echo done" '*set up already*done'
	must test "$(state_of "$1")" = "$before"
}
has_mount() { # NAME yes|no: whether it is hard and kept
	gives "$1" 'raftfsctl status | grep -E "^(hard|keep-mount):" | sort | xargs' \
		"hard: $2 keep-mount: $2"
}
obey() { type_on "$1" "${SAID##*: }"; } # NAME: types the end of the last message
invite() { # NAME COMMAND: sets INVITATION
	gives "$1" "raftfsctl $2" '*raftfs --join *@* /mnt/raftfs'
	INVITATION=$(grep -oP -- '--join \K\S+' <<<"$SAID")
}

# --- The parts, each of which has machines of its own -----------------------------

part_cluster() {
	machine_boot n1 n2 n3
	install_config n1
	gives n1 'raftfsctl init 10.0.0.010' '*warning: *read as 10.0.0.8;*cannot listen*'
	gives n1 'raftfsctl init' '*encrypted*10.0.0.1:7000*OK*raftfsctl invite*'
	type_on n1 'raftfsctl invite n2 >/usr/local/line'
	gives n2 'raftfsctl join - reads=local hard=no keep_mount=no </usr/local/line' \
		'*as n2, and votes*'
	gives n2 'script -qec "raftfsctl invite n3" /dev/null' 'Type *    raftfsctl join n3-*'
	INVITATION=$(grep -oP 'join \K\S+' <<<"$SAID")
	gives n3 "$(tail -n 1 <<<"${SAID//$'\r'/}")" '*as n3, and votes*'
	type_on n3 'echo v >/mnt/raftfs/key'
	gives n1 'cat /mnt/raftfs/key; raftfsctl status' 'v*encrypted: yes*'
	gives n2 'raftfsctl status' '*reads: local*'
	has_mount n1 yes
	has_mount n2 no
	has_mount n3 yes
	gives n3 "stat -c %a $CONF /etc/raftfs/secret" $'600\n600'

	type_on n1 'raftfsctl upgrade' # reads the finished file
	type_on n2 'raftfsctl upgrade'

	note 'Repetitions'
	changes_nothing n1 'raftfsctl init'
	changes_nothing n1 'raftfsctl init 10.0.0.1'
	changes_nothing n1 "flock /etc/raftfs flock $CONF raftfsctl init" # as any user can
	gives n1 'flock /etc/raftfs/.setup.lock raftfsctl init' '*another init or join*'
	gives n1 'raftfsctl init >/dev/null && ls -A /etc/raftfs' $'raftfs.conf\nsecret'
	changes_nothing n3 "raftfsctl join $INVITATION"
	gives n3 "grep -c ${INVITATION:3:32} $CONF" 0
	type_on n3 "sed -i 's/raftfsctl join, as.*/raftfsctl join $INVITATION/' $CONF" # as 0.4.0
	changes_nothing n3 "raftfsctl join $INVITATION"
	is_refused n1 'raftfsctl init hard=no' "*other settings*$CONF"
	is_refused n2 'raftfsctl init' '*member n2 of a cluster already*'
	eventually n1 'raftfsctl invite n2 2>&1 | grep "n2 is a voter already$"'
	eventually n1 'raftfsctl member replace n2 2>&1 | grep "member replace n2: n2 is running"'

	note 'The founder loses its data, founds nothing, and is replaced'
	type_on n1 "echo 'avoid-leading = yes' >>$CONF; $STOP; mv /var/lib/raftfs{,.lost}"
	gives n1 "raftfs --config $CONF; echo \$?" $'*disk mounted?*member replace n1*\n2'
	is_refused n1 'raftfsctl init' '*disk mounted?*member replace n1*'
	eventually n2 'raftfsctl invite n1 2>&1 | grep "member replace n1"'
	is_refused n2 'raftfsctl member replace n9' '*no such member*'
	invite n2 'member replace n1'
	type_on n1 'ip address flush host0 && ip address add 10.0.0.11/24 dev host0'
	is_refused n1 "raftfsctl join $INVITATION" '*not have the address 10.0.0.1:7000*member *'
	[[ $SAID != *--listen* ]] || fail "join has no such option"
	invite n2 'member replace n1 10.0.0.11:7000'
	gives n1 "raftfsctl join $INVITATION; cat /mnt/raftfs/key" '*as n1, and votes*v'
	gives n1 "grep -c ^avoid-leading $CONF" 1

	note 'A node that has joined recovers and restores without an edit'
	type_on n3 "raftfsctl snapshot save /mnt/backup && $STOP"
	type_on n3 "raftfsctl recover --yes && raftfs --config $CONF && cat /mnt/raftfs/key"
	type_on n3 "$STOP; mv /var/lib/raftfs{,.old}"
	type_on n3 "raftfs --config $CONF --listen 10.0.0.3:7000 --restore /mnt/backup"
	type_on n3 "$STOP; raftfs --config $CONF"
	invite n3 'invite n2'
	is_refused n1 "raftfsctl join $INVITATION" '*is n1, but the invitation is for n2*'
	is_refused n2 "raftfsctl join $INVITATION" '*/var/lib/raftfs has the data*mv -T*'
	obey n2
	gives n2 "raftfsctl join $INVITATION; cat /mnt/raftfs/key" '*as n2, and votes*v'
}

part_absence() {
	local write='echo new >/mnt/raftfs/key'
	machine_boot n1
	type_on n1 'raftfsctl init && echo old >/mnt/raftfs/key'

	note 'A write on a stopped node arrives in the tree'
	type_on n1 "kill $(pgrep --exact raftfs-guard) && flock /var/lib/raftfs/lock true"
	type_on n1 "$write & until grep -q request_wait /proc/\$!/wchan; do sleep 0.03; done
		raftfs --config $CONF && wait \$!"
	gives n1 'raftfsctl get /key' new

	note 'Without the mount it fails'
	type_on n1 "$STOP"
	gives n1 "$write; ls -A /mnt/raftfs" '*Operation not permitted'

	note 'The file of an earlier release keeps its meaning'
	type_on n1 "sed -i -E '/^(hard|keep-mount) /d' $CONF && raftfs --config $CONF"
	changes_nothing n1 'raftfsctl init'
	has_mount n1 no
}

part_init_mistakes() {
	machine_boot n1
	install_config n1
	is_refused n1 'raftfsctl invite n2' \
		' raftfs is not running here. To create a cluster, run raftfsctl init. To join*'
	type_on n1 "echo 'data = /var/lib/elsewhere' >>$CONF"
	is_refused n1 'raftfsctl status' '*systemctl start raftfs*--data DIR status)'
	type_on n1 "sed -i /^data/d $CONF"
	is_refused n1 'setpriv --reuid 65534 raftfsctl init' '*sudo'
	is_refused n1 'raftfsctl init raeds=local' "*unknown key 'raeds'*"
	is_refused n1 'raftfsctl init reads=fast' "*init: bad reads 'fast'*"
	is_refused n1 'raftfsctl init 10.0.0.1 hard' "*bad argument 'hard'*"
	is_refused n1 "raftfsctl init $'reads=local\ninsecure=yes'" '*bad setting*'
	is_refused n1 'raftfsctl init 10.0.0.9' '*does not have that address*'
	is_refused n1 'raftfsctl init 0.0.0.0' '*bad address*'
	is_refused n1 'raftfsctl init mountpoint=/etc/raftfs' '*/etc/raftfs is not empty*'
	is_refused n1 'raftfsctl init mountpoint=/mnt' '*is mounted at /mnt;*'
	type_on n1 'echo 127.0.1.1 n1 >/etc/hosts'
	is_refused n1 'raftfsctl init n1' '*loopback*'
	type_on n1 'ip address add 10.0.1.1/24 dev host0'
	is_refused n1 'raftfsctl init' '*several addresses (10.0.0.1, 10.0.1.1)*'
	type_on n1 'ip route add default via 10.0.1.254'
	type_on n1 'mkdir /mnt/other; raftfs --data /var/lib/other --insecure \
		--listen 10.0.1.1:7000 /mnt/other'
	is_refused n1 'raftfsctl init' '*10.0.1.1:7000: another program has that port*'
	type_on n1 'umount /mnt/other && flock /var/lib/other/lock true'

	note 'A start before the setup, and an edited file'
	type_on n1 "echo 'reads = strict' >>$CONF; raftfs --config $CONF"
	is_refused n1 'raftfsctl invite n2' '*run raftfsctl init, which says how to start over*'
	is_refused n1 'raftfsctl init' '*edited*has a node already*/var/lib/raftfs.old'
	type_on n1 "sed -i /^reads/d $CONF"
	is_refused n1 'raftfsctl init' '*/var/lib/raftfs has the data*'
	obey n1
	type_on n1 "echo 'reads = strict' >>$CONF"
	is_refused n1 'raftfsctl init' "*$CONF has been edited*"
	obey n1
	gives n1 'raftfsctl init id=a "mountpoint=/mnt/a #1" && ls -d /mnt/a*/.raftfs' \
		'a has created*10.0.1.1:7000*/mnt/a #1/.raftfs'

	note 'Starting over, as the manual says'
	type_on n1 'touch /mnt/a\ #1/old && umount /mnt/a* && flock /var/lib/raftfs/lock true'
	type_on n1 "rm -r /var/lib/raftfs.old; $(grep '^mv -T' man/raftfsctl-init.8)"
	gives n1 'raftfsctl init && ls /mnt/raftfs | wc -l' $'n1 has created*\n0'
}

part_odd_paths() {
	local data="data=/var/lib/it's a\\b" mountpoint=$'mountpoint=/mnt/a \e[31m'
	machine_boot n1
	gives n1 "raftfsctl init ${data@Q} ${mountpoint@Q}" '*invite NAME'
	[[ $SAID != *$'\e'* ]] || fail "init prints an escape sequence"
	obey n1

	note 'raftfsctl finds the data directory in the configuration'
	gives n1 'raftfsctl status' 'version: *'
	gives n1 'raftfsctl recover' "*/var/lib/it?s a*"
	gives n1 'raftfsctl --config /dev/null status' '*at /var/lib/raftfs/control*'
	type_on n1 "sed -i '/set up by/d' $CONF"
	is_refused n1 'raftfsctl init' '*has a node already*umount*mv -T*'
	obey n1
	gives n1 'ls /var/lib' "it's a?b.old"
}

part_join_mistakes() {
	local secret
	machine_boot n1 n2 n3
	install_config n2
	type_on n1 'raftfsctl init'
	invite n1 'invite n2'
	type_on n1 'raftfsctl member remove n2'
	is_refused n2 "raftfsctl join $INVITATION" '*withdrawn*raftfsctl invite n2'
	invite n1 'invite n2'
	secret=${INVITATION:3:32}
	is_refused n2 "raftfsctl join ${INVITATION:0:20}" '*missing or incomplete*'
	is_refused n2 "raftfsctl join ${INVITATION%0}" '*10.0.0.1:700:*invitation is complete*'
	is_refused n2 "raftfsctl join ${INVITATION/$secret/$(rev <<<"$secret")}" '*mistyped*'
	is_refused n2 "raftfsctl join $INVITATION id=n5" '*is for n2*'
	is_refused n2 "raftfsctl join --learner $INVITATION" '*no such option: --learner*'
	is_refused n2 "raftfsctl init $INVITATION" '*raftfsctl join*'
	type_on n2 'ip rule add ipproto 6 dport 7000 prohibit'
	is_refused n2 "raftfsctl join $INVITATION" '*firewall closes TCP port 7000*'
	type_on n2 'ip rule del ipproto 6 dport 7000 prohibit'

	note 'The member cannot call back'
	type_on n1 'ip rule add to 10.0.0.2 ipproto 6 dport 7000 prohibit'
	gives n2 "raftfsctl join $INVITATION; echo \$?" \
		$'*cannot call this machine*firewall closes TCP port 7000*mv -T*\n1'
	is_refused n2 "raftfsctl join x$INVITATION" '*/var/lib/raftfs has the data*mv -T*'
	gives n2 'grep -c fuse.raftfs /proc/mounts' 0
	type_on n1 'echo v >/mnt/raftfs/key && ip rule del to 10.0.0.2 prohibit'
	gives n2 "raftfsctl join raftfs --join $'\"$INVITATION\"\r' /mnt/raftfs" '*and votes*'
	is_refused n3 "raftfsctl join $INVITATION" '*used already*'

	note 'A node that is left waiting for its quorum has not failed'
	type_on n2 "$STOP"
	type_on n1 "$STOP"
	# shellcheck disable=SC2016 # expanded on the machine
	gives n1 'raftfsctl init & until raftfsctl status &>/dev/null; do sleep 0.03; done
		kill $!; wait $!; echo $?' $'*keeps running*\n74'
}

part_interruption() {
	local daemon
	machine_boot n1 n2
	note 'An init that has ended before its last edit is repeated without its address'
	type_on n1 'raftfsctl init 10.0.0.1:7001 no-mount=yes'
	type_on n1 "kill $(pgrep --newest --exact raftfs) && flock /var/lib/raftfs/lock true"
	type_on n1 "sed -i 's/^never-found.*/peers = n1=10.0.0.1:7001/' $CONF"
	gives n1 "raftfsctl init && grep -c ^never-found $CONF" '*address 10.0.0.1:7001.*1'
	invite n1 'invite far --learner'
	note 'A member that accepts connections but does not answer'
	daemon=$(pgrep --newest --exact raftfs) # this part has its own pids
	freeze "$daemon"
	is_refused n2 "raftfsctl join $INVITATION timeout=1 & $INTERRUPT" '*join: interrupted'
	must kill -CONT "$daemon"

	note 'The node has joined, but cannot be called'
	type_on n1 'ip rule add to 10.0.0.2 ipproto 6 dport 7001 prohibit'
	gives n2 "raftfsctl join $INVITATION timeout=1 &
		until raftfsctl member list 2>&1 | grep -q ^far; do sleep 0.03; done
		kill \$!; wait \$!
		flock -n /var/lib/raftfs/lock echo stopped" '*interrupted*stopped'
	type_on n1 'ip rule del to 10.0.0.2 prohibit'
	gives n2 "raftfsctl join $INVITATION" '*as far, and is a learner*'
}

# The snapshot takes longer than join waits for a node that makes no progress.
part_large_state() {
	machine_boot n1 n2
	type_on n1 'raftfsctl init snapshot-rate=1'
	type_on n1 'head -c 24M /dev/urandom >/mnt/raftfs/heavy'
	type_on n1 'for _ in {1..16}; do
		yes | dd of=/mnt/raftfs/hot bs=1M count=8 iflag=fullblock status=none; done'
	invite n1 'invite n2'
	gives n2 "raftfsctl join $INVITATION" '*catch up*as n2, and votes*'
	gives n2 'raftfsctl status' '*snapshots-installed: 1*'
}

part_expiry() {
	machine_boot n1 n2
	build_preload wrongclock /usr/local/clock.so
	type_on n1 'raftfsctl init'
	invite n1 'invite n2'
	type_on n1 "$STOP; WRONGCLOCK=3601 LD_PRELOAD=/usr/local/clock.so raftfs --config $CONF"
	is_refused n2 "raftfsctl join $INVITATION" '*has expired*raftfsctl invite n2*'
	invite n1 'invite n2'
	gives n2 "raftfsctl join $INVITATION" '*as n2, and votes*'
}

# The machines have only IPv6. On n2, the programs are under another prefix, and a script
# stands in for systemctl.
part_service() {
	local name ctl=/usr/local/p/bin/raftfsctl conf=/usr/local/p/etc/raftfs/raftfs.conf
	machine_boot n1 n2
	for name in n1 n2; do
		type_on $name "ip address flush host0 scope global &&
			ip address add fd00::${name#n}/64 dev host0 nodad"
	done
	gives n1 'raftfsctl init' '*address ?fd00::1?:7000*'
	invite n1 'invite n2'
	must install -D -t /usr/local/p/bin "$RAFTFS" "$RAFTFSCTL"
	must install -D -m 644 packaging/raftfs.conf "$conf"
	install /dev/stdin /usr/local/bin/systemctl <<-END
		#!/bin/sh
		[ \$1 != show ] || exec cat /run/unit
		echo \$1 >>/run/calls
		[ \$1 != start ] || raftfs --config $conf
	END
	must ln -s /bin/true /usr/local/bin/journalctl
	type_on n2 'mkdir -p /run/systemd/system; echo LoadState=not-found >/run/unit'
	is_refused n2 "$ctl join $INVITATION" '*install raftfs first*'
	type_on n2 "printf '%s\n' LoadState=loaded 'ExecStart=raftfs --config $conf ;' >/run/unit"
	type_on n2 'echo ActiveState=active >>/run/unit'
	is_refused n2 "raftfsctl join $INVITATION" '*the service runs already*'
	type_on n2 'sed -i /Active/d /run/unit'
	gives n2 "raftfsctl join x$INVITATION; xargs </run/calls" \
		$'*xn2*\nstop reset-failed start stop'
	must cmp packaging/raftfs.conf "$conf"
	gives n2 "rm /run/calls; raftfsctl join $INVITATION; xargs </run/calls" \
		"*$conf*"$'\nstop reset-failed start enable'
	gives n2 "rmdir /run/systemd/system; $ctl join $INVITATION" "*already*$conf*"
}

if [ $# = 1 ]; then # one part, in its namespaces
	drop_inherited_mounts
	must install -D -t "$MACHINES/local/bin" "$RAFTFS" "$RAFTFSCTL"
	must mount --bind "$MACHINES/local" /usr/local
	must ip link add switch up type bridge
	"part_$1"
	exit
fi

cluster_begin 0
export HANGS
declare -A runner
parts="cluster absence init_mistakes odd_paths join_mistakes interruption service"
parts+=" ${LONG:+large_state expiry}"
for part in ${PARTS:-$parts}; do
	MACHINES=$CLUSTER_DIR/$part unshare --net --mount --pid --fork --kill-child \
		--mount-proc --propagation private "$0" "$part" >"$CLUSTER_DIR/$part.out" 2>&1 &
	cluster_state "pid $! init_join.sh"
	runner[$part]=$!
done
failed=''
for part in "${!runner[@]}"; do
	wait "${runner[$part]}" || failed+=" $part"
	cat "$CLUSTER_DIR/$part.out"
done
[ -z "$failed" ] || fail "parts:$failed"
