#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# acls.sh - an ACL that is set on one node holds at once on another. cp, rsync
# and tar keep ACLs and extended attributes, from two nodes at the same time.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh

# Runs a command as user 1234, who is also in group 77.
as_member() { in_time setpriv --reuid 1234 --regid 1234 --groups 77 "$@"; }
may_read() { as_member cat "$1" >/dev/null 2>&1; }
has_mode() { [ "$(stat -c %a "$1")" = "$2" ]; }

rights() {
	local entry
	must install -m 640 /dev/null "$a/key"
	for entry in u:1234 g:77; do
		must setfacl -m "$entry:r" "$a/key"
		must may_read "$b/key"
		must setfacl -x "$entry" "$a/key" # the mode stays the same
		! may_read "$b/key" || fail "$entry outlives its removal"
	done
}

setgid() { # only a member of the file's group keeps the bit
	must install -o 1234 -g 77 -m 2750 /dev/null "$a/member"
	must install -o 1234 -g 78 -m 2750 /dev/null "$a/stranger"
	must as_member setfacl -m u:5:r "$b/member" "$b/stranger"
	must has_mode "$a/member" 2750
	must has_mode "$a/stranger" 750
}

# If the group may not execute the file, a change clears setgid only for a stranger.
setgid_changes() {
	must in_time /usr/bin/python3 tests/posix/setgid_changes.py "$b" "$a"
}

setuid() { # the bit is set on another node while the file is open
	must install -o 1234 -m 755 /dev/null "$a/program"
	must as_member /usr/bin/python3 -c 'import os, sys
fd = os.open(sys.argv[1], os.O_WRONLY)
os.chmod(sys.argv[2], 0o4755)
os.ftruncate(fd, 1)' "$b/program" "$a/program"
	must has_mode "$a/program" 755
}

# If a file appears between the kernel's lookup and its request to create it,
# the daemon has to check the permissions.
creation() {
	local mover
	must mkdir -m 777 "$a/race"
	must install -m 666 /dev/null "$a/by-acl"
	must setfacl -m u:1234:- "$a/by-acl"
	must install -m 606 -g 77 /dev/null "$a/by-group"
	{
		for _ in {1..40}; do
			ln -f "$a/by-acl" "$a/race/f"
			ln -f "$a/by-group" "$a/race/f"
		done 2>/dev/null
		touch "$CLUSTER_DIR/moved"
	} &
	mover=$!
	# shellcheck disable=SC2016 # the inner shell expands it
	as_member bash -c 'until [ -e "$2" ]; do rm -f "$1"; echo x >>"$1"; done' \
		_ "$b/race/f" "$CLUSTER_DIR/moved" 2>/dev/null
	must wait "$mover"
	[ ! -s "$a/by-acl" ] || fail "a user wrote in spite of the ACL"
	[ ! -s "$a/by-group" ] || fail "a user wrote in spite of the group's rights"
}

describe() ( # DIRECTORY
	cd "$1" && stat -c '%n %a %h' d/f d/link plain &&
		getfattr -d -m - -e hex d d/f d/link plain
)

copy_into() { # DIRECTORY
	mkdir -p "$1/tar" && in_time cp -a "$source" "$1/cp" &&
		in_time rsync -aHAX "$source/" "$1/rsync" &&
		in_time tar --xattrs --xattrs-include='*' --acls -C "$1/tar" -xf "$source.tar"
}

copies() {
	local source=$CLUSTER_DIR/source copy other
	must mkdir -p "$source/d"
	must touch "$source/d/f" "$source/plain"
	must ln "$source/d/f" "$source/d/link"
	setfacl -m u:1234:rx,d:g:77:rwx "$source/d" && setfattr -n user.a -v 1 "$source/d/f" ||
		skip "$CLUSTER_DIR has no ACLs or no extended attributes"
	must setfacl -m g:78:rw "$source/d/f"
	must setfattr -n trusted.b -v 0x00ff "$source/d/f"
	must tar --xattrs --acls -C "$source" -cf "$source.tar" .
	copy_into "$a/by-a" &
	other=$!
	must copy_into "$b/by-b"
	must wait "$other"
	for copy in {"$b/by-a","$a/by-b"}/{cp,rsync,tar}; do
		diff <(describe "$source") <(describe "$copy") || fail "$copy differs"
	done
	trees_are_equal || fail "trees differ"
}

without_quorum() { # the way to the status files leads through the root's ACL
	must setfacl -m u:1234:x,o::- "$a"
	must may_read "$b/.raftfs/status"
	must node_stop "$l"
	must may_read "$b/.raftfs/status"
}

command -v setfacl >/dev/null || skip "setfacl is not installed"
cluster_begin 2
chmod 711 "$CLUSTER_DIR" # a user without rights must reach the mount
cluster_start --reads strict
l=$(the_leader) && f=$(follower "$l") || exit 1
a=${MNT[l]} b=${MNT[f]}
for part in ${PARTS:-rights setgid setgid_changes setuid creation copies without_quorum}; do
	note "$part"
	"$part"
done
