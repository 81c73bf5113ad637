#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# demo.sh - a newcomer's first commands work: the demo, the commands that it
# prints when KEEP=1 leaves the cluster up, and an installation.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

cluster_begin 0
export TMPDIR=$CLUSTER_DIR
line_with() { grep -m 1 -- "$1" "$CLUSTER_DIR/out" | sed 's/^ *//'; }

note "the demo, and what it leaves: nothing"
KEEP=0 BUILD=$BUILD at_length packaging/demo.sh >"$CLUSTER_DIR/out" 2>&1 </dev/null ||
	fail "$(tail -n 30 "$CLUSTER_DIR/out")"
[ "$(tail -n 1 "$CLUSTER_DIR/out")" = 'Everything read back as it was written.' ] ||
	fail "$(tail -n 30 "$CLUSTER_DIR/out")"
[ -z "$(find "$CLUSTER_DIR" -mindepth 1 -name 'raftfs-demo*')" ] ||
	fail "it leaves $(find "$CLUSTER_DIR")"
grep -qF "$CLUSTER_DIR" /proc/self/mountinfo && fail "it leaves a mount"

note "the cluster that it leaves up"
KEEP=1 BUILD=$BUILD at_length packaging/demo.sh >"$CLUSTER_DIR/out" 2>&1 </dev/null ||
	fail "$(tail -n 30 "$CLUSTER_DIR/out")"
demo=$(find "$CLUSTER_DIR" -maxdepth 1 -name 'raftfs-demo*')
for node in n1 n2 n3; do
	cluster_state "mount $demo/$node/mnt"
done
for pattern in '/raftfsctl --data ' '\.raftfs/status$' '^    kill -KILL ' \
	'^    .*/raftfs --id n1 ' '/raftfsctl --data '; do
	command=$(line_with "$pattern")
	[ -n "$command" ] || fail "it does not say: $pattern"
	echo "$command"
	in_time bash -c "$command" >"$CLUSTER_DIR/said" 2>&1 </dev/null ||
		fail "$(cat "$CLUSTER_DIR/said")"
done
grep -q '^quorum: yes' "$CLUSTER_DIR/said" || fail "$(cat "$CLUSTER_DIR/said")"
[ "$(in_time cat "$demo/n1/mnt/news")" = 'all here' ] || fail "it forgot"
must in_time "$(line_with '/stop$')"
[ ! -e "$demo" ] || fail "it leaves $(find "$demo")"
grep -qF "$demo" /proc/self/mountinfo && fail "it leaves a mount"

note "an installation"
must make --no-print-directory BUILD="$BUILD" DESTDIR="$CLUSTER_DIR/root" \
	PREFIX=/usr install >"$CLUSTER_DIR/out"
[[ "$("$CLUSTER_DIR/root/usr/bin/raftfs" --version)" =~ ^raftfs\ [0-9.]+$ ]] ||
	fail "raftfs does not say its version"
[[ "$("$CLUSTER_DIR/root/usr/bin/raftfsctl" --version)" =~ ^raftfsctl\ [0-9.]+$ ]] ||
	fail "raftfsctl does not say its version"
# raftfsctl-static is installed only if it has been built, which another test may have done.
must diff <(find "$CLUSTER_DIR/root" -type f ! -name raftfsctl-static -printf '%P\n' | sort) <(
	printf '%s\n' etc/raftfs/raftfs.conf usr/sbin/mount.raftfs usr/include/raftfs/ioctl.h \
		usr/{bin,share/bash-completion/completions}/raftfs{,ctl} \
		usr/lib/systemd/system/raftfs{,@,-watch@}.service \
		usr/bin/raftfs-backup usr/lib/systemd/system/raftfs-backup{,@}.{service,timer} \
		usr/lib/systemd/system/raftfs-{holder{,@}.service,containers{,@}.target} \
		usr/bin/raftfs-volumes usr/lib/systemd/system/raftfs-volumes.{service,socket} \
		usr/lib/systemd/system/{raftfs-volumes-load.service,docker.service.d/raftfs.conf} \
		etc/needrestart/conf.d/raftfs.conf \
		usr/share/containers/systemd/{container,kube,pod,volume}.d/raftfs.conf \
		usr/lib/systemd/system/{plocate-updatedb.service,kubepods.slice}.d/raftfs.conf \
		man/* | sed -E 's|^man/(.*(.))$|usr/share/man/man\2/\1|' | sort
)
