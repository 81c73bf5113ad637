#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# acls_level.sh - below level 3 the mount refuses extended attributes, and works
# for users as before. When the level rises, ACLs hold without a new mount.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh

is_unsupported() { [[ $(LC_ALL=C "$@" 2>&1) == *"not supported"* ]]; }
has_acls() { [ "$(ctl 1 level)" -ge 3 ]; }

command -v setfacl >/dev/null || skip "setfacl is not installed"
old=$(tests/lib/sh/released.sh) || { rc=$?; echo "$old"; exit "$rc"; }
cluster_begin 1
chmod 711 "$CLUSTER_DIR" # a user without rights must reach the mount
RAFTFS=$old/raftfs cluster_start
must node_stop 1
cluster_start
d=${MNT[1]}/d

umask 027
must mkdir -m 777 "$d"
must install -m 644 /dev/null "$d/f"
must is_unsupported setfattr -n user.a "$d/f"
must is_unsupported setfacl -m u:1234:- "$d/f"
must as_user cp -p "$d/f" "$d/copy"
must as_user truncate -s 1 "$d/new"
must as_user ln -s new "$d/link"
modes=$(stat --printf '%a ' "$d"/{copy,new,link})
[ "$modes" = "644 640 777 " ] || fail "the modes are $modes"

must ctl 1 level now
must wait_for has_acls
must setfacl -m u:1234:- "$d/f"
! as_user cat "$d/f" 2>/dev/null || fail "the ACL is not enforced"
