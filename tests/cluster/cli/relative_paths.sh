#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# relative_paths.sh - raftfsctl takes a relative path that leads into a mount. It acts on the file
# that the shell would open, or it fails.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
export LC_ALL=C

ctl_in() { in_time env -C "$1" "$RAFTFSCTL" "${@:2}"; } # DIRECTORY ARGUMENT...
# Runs a script in a mount namespace of its own. $0 is raftfsctl, $1 and $2 are the mounts,
# and $3 is an empty directory.
in_namespace() {
	in_time unshare --mount sh -c "$1" "$RAFTFSCTL" "$M" "${MNT[2]}" "$CLUSTER_DIR/empty"
}

cluster_begin 2
M=${MNT[1]}
must mkdir "$CLUSTER_DIR/empty"
for n in 1 2; do # two clusters
	PEERS=n$n=${ADDR[n]} node_start "$n"
	await_serving "$n"
	must ctl "$n" mkdir -p /app/sub
	must ctl "$n" set /app/conf "of n$n"
	must ctl "$n" set /conf "top of n$n"
done
must ctl 1 set /app/gone old
must ctl 1 set /app/sub/removed old
must ctl 1 apply "$CLUSTER_DIR/empty" /app/sub >/dev/null # ends a version
version=$(ctl 1 history /app/gone | awk 'END { print $1 - 1 }')
must ctl 1 rm /app/gone

note "each command that only reads"
replies 0 'of n1' ctl_in "$M/app" get conf
replies 0 $'conf\nsub' ctl_in "$M/app" ls .
replies 0 "$(ctl 1 ls /)" ctl_in "$M" ls .
replies 0 "$(ctl 1 stat /app/conf)" ctl_in "$M/app" stat ./conf
replies 0 '*  deleted (current)' ctl_in "$M/app" history gone
replies 0 '*  directory (current)' ctl_in "$M/app" history .
replies 0 old ctl_in "$M/app/sub" show "../gone@$version"
replies 0 '* delete /app/gone' ctl_in "$M/app" log --count 1 .
[[ $(ctl_in "$M/app/sub" watch ..//conf --since 0 2>&1 | head -n 1) = *' /app/conf' ]] ||
	fail "watch"
replies 0 4 ctl_in "$M/app" get --default 4 none
replies 0 'top of n1' ctl_in "$M/app" get sub/../../conf
replies 0 'top of n1' ctl_in "$M/app" "$M" get /conf

note "the daemon is that of the mount"
replies 0 'of n2' ctl_in "${MNT[2]}/app" get conf
replies 0 'of n2' ctl_in "${MNT[2]}/app" --data "${DATA[2]}" get conf
mentions 1 'does not serve this mount' ctl_in "${MNT[2]}" --data "${DATA[1]}" get conf
mentions 1 'does not serve this mount' ctl_in "${MNT[2]}" "$M" get --default 4 none
# As for the mount of a container, the socket that it names is another daemon's here.
replies 0 'top of n2' in_namespace \
	"mount --bind ${DATA[1]@Q} ${DATA[2]@Q} && "'cd "$2" && "$0" get conf'

note "links and bind mounts"
must ln -s "$M/app" "$CLUSTER_DIR/link"
replies 0 'of n1' ctl_in "$CLUSTER_DIR/link" get conf
replies 0 'top of n1' ctl_in "$CLUSTER_DIR/link" get ../conf
bind='mount --bind "$2/app" "$3" && cd "$3/sub"'
replies 0 'of n2' in_namespace "$bind"' && "$0" get ../conf'
replies 2 '*must begin with /*' in_namespace "$bind"' && "$0" get ../../conf'
replies 0 'of n2' in_namespace "$bind"' && umount -l "$2" && "$0" get ../conf'

note "the path leads elsewhere than it seems"
must in_time ln -s app/sub "$M/deep"
replies 0 'of n1' ctl_in "$M" get deep/../conf
replies 0 '' ctl_in "$M" ls deep/
mentions 1 'Not a directory' ctl_in "$M" get conf/
replies 0 $'conf\nsub' ctl_in "$M" ls app/
mentions 1 'No such file' ctl_in "$M" get --default 4 none/../none
replies 2 '*must begin with /*' in_namespace \
	'mount -t tmpfs none "$1/app" && cd "$1" && "$0" get app/conf'
replies 2 '*must begin with /*' in_namespace 'cd "$3" && mount --bind "$2" "$3" && "$0" get conf'

note "the working directory is outside the tree"
replies 0 'top of n1' ctl_in "$CLUSTER_DIR" get n1/conf
mentions 2 'must begin with /, unless it leads into a mount of raftfs: conf;' \
	ctl_in "$CLUSTER_DIR" get conf
replies 2 '*must begin with /*' ctl_in "$M" ls ..
replies 2 '*must begin with /*' ctl_in "$M" ls ''

note "each command that changes something"
mentions 0 Restored ctl_in "$M/app" restore ".@$version"
replies 0 old ctl 1 get /app/gone
must ctl_in "$M/app" set conf new
replies 0 new ctl 1 get /app/conf
must ctl_in "$M/app" rm conf
mentions 0 'Forgot 2 old versions' ctl_in "$M/app" forget conf
must ctl_in "$M/app" mkdir conf
replies 0 $'directory: /app/conf\nbytes: 1 MiB*' ctl_in "$M/app" limits conf --bytes 1M

note "run, update and register name the path in the mount"
only_n1='findmnt -rn -t fuse.raftfs -o TARGET | grep -vxF "$1" |
	xargs -r umount --lazy --no-canonicalize; cd "$3" && "$0"'
for words in 'run /daily -- true' 'update ./daily -- cat' 'register /daily 1 -- true'; do
	mentions 1 "such as $M/daily," in_namespace "$only_n1 $words"
done
must test ! -e /daily

note "a copy of a node does not serve the mount of the original"
must node_stop 1
must node_stop 2
must rm -r "${DATA[2]}"
must cp -a "${DATA[1]}" "${DATA[2]}"
PEERS=n1=${ADDR[1]} node_start 1
must install /dev/stdin "$CLUSTER_DIR/isolated" <<END
#!/bin/sh
exec unshare --net sh -c 'ip link set lo up && exec "\$0" "\$@"' ${RAFTFS@Q} "\$@"
END
RAFTFS=$CLUSTER_DIR/isolated PEERS=n1=${ADDR[1]} node_start 2 --id n1
await_serving 1 2
mentions 1 'does not serve this mount' ctl_in "$M" --data "${DATA[2]}" get conf
mentions 1 'does not serve this mount' ctl 2 rm "$M/conf"
replies 0 'top of n1' ctl 1 get /conf
replies 0 'top of n1' ctl 2 get /conf
