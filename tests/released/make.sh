#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# make.sh - how the files of this folder were made, by the first release:
#   data.tar.gz    the data folder of a node, a cluster of its own, that was
#                  killed while a file was open that had no name any more
#   backup.gz      what raftfsctl snapshot save wrote after its next start
#   tree.gz        all that users saw of the tree: tree_of in tests/lib/cluster.sh
# and by programs whose newest level is 2, 3 or 4:
#   backup-2.gz    the same tree, saved by a cluster of level 2
#   backup-3.gz    the same with an attribute, an ACL, a held lock and a limit
#   backup-4.gz    the first with backlinks, a journal and old versions
# and by programs with TLS:
#   data-tls.tar.gz  the data folder of an encrypted cluster with the same tree
#                  and an expired invitation; its key is used nowhere else
#
# usage: tests/released/make.sh [2|3|4|tls]  as root; replaces the first three, or one
#
# tests/cluster/released.sh opens them with the programs of today.
set -u
cd "$(dirname "$0")/../.." || exit 1
# The database notes the name of the machine.
[ "${NAMED:-}" = yes ] || NAMED=yes exec unshare --uts \
	sh -c 'hostname raftfs && exec "$0" "$@"' "$0" "$@"
[ -n "${1:-}" ] || RAFTFS_BUILD=$(tests/lib/released.sh) ||
	{ echo "$RAFTFS_BUILD"; exit 1; }
CLUSTER_NET=netns # where the node has the address 10.77.0.1
. tests/lib/cluster.sh

write_first() {
	mkdir dir dir/deeper empty || return
	chmod 1777 dir && chmod 750 dir/deeper
	echo small >dir/small
	: >dir/nothing
	seq 1 1000 >dir/page # more than the 4 KiB that stay with the inode
	seq -f '%g is the number of this long line, one of many' 2000 >dir/blocks
	printf end | dd of=dir/hole bs=1 seek=20000000 status=none
	chmod 4711 dir/small && chmod 400 dir/page && chown 1234:5678 dir/blocks
	ln -s small dir/link && ln -s /no/such/file dangling
	ln dir/page hard
	mkfifo pipe && mknod null c 1 3
	echo latin >$'caf\xe9' && mkdir $'\xff\xfe' && echo new >$'line\nbreak'
	touch -d '1999-12-31 23:59:59.123456789 UTC' dir/hole
	touch -d '1899-01-01 UTC' pipe
	echo long >"$(printf '%0255d' 0)"
}
write_second() { # it is in the log alone when the node is killed
	echo more >>dir/small && seq 5 >>dir/page
	mv dir/blocks moved && mv -T dir/deeper empty
	truncate -s 50000 moved
	mkdir many && (cd many && seq 60 | xargs touch)
	rm -r many/1* && rm dir/nothing
	for ((i = 0; i < 50; i++)); do echo "$i" >over; done
}

pack_data() { # NAME
	# Most of the log is zeros.
	cp -a --sparse=always "${DATA[1]}" "$CLUSTER_DIR/sparse"
	rm -f "$CLUSTER_DIR/sparse/control" "$CLUSTER_DIR"/sparse/state-*/LOG.old.*
	tar -C "$CLUSTER_DIR/sparse" --sparse --sort=name --owner=0 --group=0 \
		--numeric-owner --mtime='2025-01-01 UTC' -c . | gzip -9 -n >"$to/$1"
}

to=$PWD/tests/released
cluster_begin 1
# The daemon's clock is behind that of any machine where this will be opened.
shim=$(ls /usr/lib/*/faketime/libfaketimeMT.so.1) || fail "needs the package faketime"
printf '#!/bin/sh\nLD_PRELOAD=%s exec "%s" "$@"\n' "$shim" "$RAFTFS" \
	>"$CLUSTER_DIR/raftfs"
chmod +x "$CLUSTER_DIR/raftfs"
export FAKETIME_DONT_FAKE_MONOTONIC=1
FAKETIME=$(($(date -d '2025-01-01 UTC' +%s) - $(date +%s)))s
export FAKETIME
RAFTFS=$CLUSTER_DIR/raftfs

if [ -n "${1:-}" ]; then
	gunzip <"$to/backup.gz" >"$CLUSTER_DIR/backup" || fail "no backup.gz"
	if [ "$1" = tls ]; then
		must "$RAFTFSCTL" secret "$CLUSTER_DIR/secret"
		node_start 1 --restore "$CLUSTER_DIR/backup" --secret "$CLUSTER_DIR/secret"
		must ctl 1 level now
		must ctl 1 invite n2 >/dev/null
		must node_stop 1
		pack_data data-tls.tar.gz
		exit
	fi
	node_start 1 --restore "$CLUSTER_DIR/backup"
	must ctl 1 level now
	[ "$(ctl 1 level)" = "$1" ] || fail "these programs are not of level $1"
	if [ "$1" = 3 ]; then
		must setfattr -n user.colour -v blue "${MNT[1]}/hard"
		must setfacl -d -m u:1234:rw "${MNT[1]}/dir"
		must ctl 1 limits --inodes 5000
		exec 7<"${MNT[1]}/hard"
		must flock 7
	elif [ "$1" = 4 ]; then
		must ctl 1 set /over new
		must mv "${MNT[1]}/many" "${MNT[1]}/few"
	fi
	must ctl 1 snapshot save "$CLUSTER_DIR/backup"
	gzip -9 -n <"$CLUSTER_DIR/backup" >"$to/backup-$1.gz"
	ls -l "$to"
	exit
fi

cluster_start
(cd "${MNT[1]}" && write_first) || fail "writing"
must node_stop 1
node_start 1
(cd "${MNT[1]}" && write_second) || fail "writing more"
exec 7>"${MNT[1]}/unlinked"
yes | head -c 100000 >&7
rm "${MNT[1]}/unlinked"
tree_of "${MNT[1]}" >"$CLUSTER_DIR/tree" || fail "reading"
node_kill9 1
exec 7>&-
pack_data data.tar.gz
gzip -9 -n <"$CLUSTER_DIR/tree" >"$to/tree.gz"

node_start 1
must ctl 1 snapshot save "$CLUSTER_DIR/backup"
gzip -9 -n <"$CLUSTER_DIR/backup" >"$to/backup.gz"
ls -l "$to"
