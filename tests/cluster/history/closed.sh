#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# closed.sh - restore, apply and .raftfs/history show no user a file that was
# closed to that user.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/history.sh
export LC_ALL=C

rights_of() { in_time getfacl -pn "$@"; }

# In /app, OPEN gives the old rights and CLOSE the present ones. The key changes,
# and /app is restored except for the key, whose old content is forgotten.
stays_closed() { # PATH OPEN CLOSE
	local old before app=$M/app
	must in_time rm -rf "$app"
	must in_time mkdir -p "$app"/{tls,other}
	must ctl 1 set /app/tls/key old
	must ctl 1 set /app/conf good
	must in_time setfattr -n user.note -v old "$M$1"
	must in_time env -C "$app" sh -ec "$2"
	must as_nobody test -r "$app/tls/key"
	old=$(end_version) || exit 1
	must in_time env -C "$app" sh -ec "$3; chmod 700 other; echo new >tls/key; echo bad >conf"
	must in_time setfattr -n user.note -v new "$M$1"
	mentions 0 Forgot ctl 1 forget /app/tls/key
	before=$(rights_of "$M$1")

	mentions 0 "ACLs stay*excepted file: $1" ctl 1 restore --except /app/tls/key "/app@$old"
	mentions 1 denied as_nobody cat "$app/tls/key"
	mentions 1 denied as_nobody cat "$M/.raftfs/history/$old/app/tls/key"
	must test "$(rights_of "$M$1")" = "$before"
	must test "$(in_time cat "$app/conf" "$app/tls/key")" = $'good\nnew'
	must test "$(in_time stat -c %a "$app/other")" = 755
	mentions 0 '"old"' in_time getfattr -n user.note "$M$1"
}

command -v setfacl >/dev/null || skip "setfacl is not installed"
umask 022
guard_begin 1
cluster_start
M=${MNT[1]}
must chmod 755 "$CLUSTER_DIR"

note "restore leaves closed what is above a file that it keeps"
stays_closed /app true 'chmod 700 .'
stays_closed /app/tls 'setfacl -d -m o::rx tls' 'setfacl -k tls; chmod 2750 tls'
stays_closed /app 'chmod 700 .; chown 65534 .' 'chown 0 .'
stays_closed /app/tls 'chmod 750 tls; chgrp 65534 tls' 'chgrp 7 tls'
stays_closed /app 'chmod 750 .; setfacl -m u:65534:x .' 'setfacl -b .'
stays_closed /app/tls true 'setfacl -m u:65534:- -m d:u:65534:- tls'

note "apply follows no link of a user to what is not that user's"
home=$CLUSTER_DIR/home private=$CLUSTER_DIR/private
must mkdir -p "$private/sub" "$home/own"
must chmod 700 "$private"
must touch "$private/key" "$home/own/page"
must chown -R 65534 "$home"
must as_nobody ln -s "$private" "$home/site"
must as_nobody ln -s own "$home/good"
must as_nobody ln -s own/.. "$home/same"
must as_nobody ln -s own/../.. "$home/up"
must ln -s home/site "$CLUSTER_DIR/to-site"
must ln -s private "$CLUSTER_DIR/to-private"
must as_nobody ln -s ../to-private "$home/chain"
must ln -s loop "$CLUSTER_DIR/loop"
for source in site site/ site/. site/sub site/sub/.. ../to-site chain up/private; do
	mentions 1 "belongs to uid 65534, but its target to uid 0); nothing was changed" \
		ctl 1 apply "$home/$source" /site
done
mentions 1 'Too many levels' ctl 1 apply "$CLUSTER_DIR/loop" /site
mentions 1 'Not a directory' ctl 1 apply "$private/key" /site
must in_time test ! -e "$M/site"
for source in "$home"/{good,same/good/.} /dev/fd/7; do
	must ctl 1 apply "$source" /site 7<"$home/own" >/dev/null
	must test "$(in_time ls "$M/site")" = page
done
must ctl 1 apply "$CLUSTER_DIR/to-private" /site >/dev/null
must in_time test -e "$M/site/key"

note "a mount can hide the history, also from those who have it open"
old=$(end_version) || exit 1
must node_stop 1
: >"$CLUSTER_DIR/conf"
start_with() { node_start 1 "$@" && must wait_for leads 1 && must ctl 1 get /app/conf >/dev/null; }
start_with --config "$CLUSTER_DIR/conf"
exec 7<"$M/.raftfs/history/$old/app" 8<"$M/.raftfs/history/$old/app/conf"
mentions 0 good in_time cat /dev/fd/7/conf
is_hidden() {
	mentions 1 'No such file' in_time stat "$M/.raftfs/history"
	mentions 1 'No such file' in_time stat "$M/.raftfs/tags"
	must test -z "$(in_time find "$M/.raftfs" -name history -o -name tags)"
	must test "$(in_time stat -c %h "$M/.raftfs")" = 2
}
echo 'hide-history = yes' >"$CLUSTER_DIR/conf"
daemon_upgrade 1
is_hidden
mentions 1 Stale in_time cat /dev/fd/7/conf
mentions 1 Stale in_time cat <&8
exec 7<&- 8<&-
daemon_kill9 1
daemon_returns 1
is_hidden
must node_stop 1
start_with -o hide_history
is_hidden
must ctl 1 set /app/conf bad
mentions 0 current ctl 1 history /app/conf
mentions 0 good ctl 1 show "/app/conf@$old"
mentions 0 Restored ctl 1 restore "/app/conf@$old"
