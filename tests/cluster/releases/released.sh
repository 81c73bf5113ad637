#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# released.sh - the current programs open the data directory and the backup that
# the first release made (tests/released/make.sh), and the backups of later
# formats, and find the same tree. The level rises to 7 at once.
set -u
cd "$(dirname "$0")/../../.." || exit 1
CLUSTER_NET=netns # the node in the data folder has a fixed address
. tests/lib/sh/cluster.sh

released=$PWD/tests/released
holds() { # WHAT FILE: the tree equals the list in FILE
	tree_of "${MNT[1]}" >"$CLUSTER_DIR/now" || fail "$1: the tree can not be read"
	cmp -s "$2" "$CLUSTER_DIR/now" && return
	diff -a "$2" "$CLUSTER_DIR/now" | head -n 20 | cat -v
	fail "$1: another tree"
}
inodes_in_use() { stat -f -c '%c %d' "${MNT[1]}" | { read -r all free; echo $((all - free)); }; }
inodes_listed() { find "${MNT[1]}" -path '*/.raftfs' -prune -o -printf '%i\n' | sort -u | wc -l; }
# When the node was killed, a program had a file open that no longer had a name.
# The file is removed when the session that held it ends.
unlinked_is_gone() { [ "$(inodes_in_use)" = "$(inodes_listed)" ]; }
await_purge() { # without the hard link, which counts only some time after the level has risen
	must rm "${MNT[1]}/hard"
	wait_for unlinked_is_gone || fail "$(inodes_in_use) inodes, $(inodes_listed) listed"
	must ln "${MNT[1]}/dir/page" "${MNT[1]}/hard"
}
change() { # makes a change of each kind, and lists the new tree
	changes=$((changes + 1))
	(
		cd "${MNT[1]}" && echo "$changes" >>dir/small &&
			seq 20000 >new && mv new moved &&
			printf x | dd of=dir/hole bs=1 seek=$((changes * 100000)) \
				conv=notrunc status=none &&
			mkdir "dir$changes" && ln hard "dir$changes/harder" &&
			chmod "60$changes" hard && rm "many/$((changes + 1))"
	) && tree_of "${MNT[1]}" >"$CLUSTER_DIR/tree"
}
is_served() { [[ $(status_of 1 level) = "7 "* ]]; }
opens() { # WHAT [OPTION...]: the node starts, and the tree is the same
	local what=$1
	shift
	note "$what"
	node_start 1 "$@"
	holds "$what" "$CLUSTER_DIR/tree"
	must wait_for is_served
	holds "$what, at level 7" "$CLUSTER_DIR/tree"
}

cluster_begin 1
NODE_OPTIONS=--session-timeout=$((1 + SLOW))
changes=0
gunzip <"$released/tree.gz" >"$CLUSTER_DIR/tree" || fail "no fixtures"

for backup in backup backup-2; do
	gunzip <"$released/$backup.gz" >"$CLUSTER_DIR/backup" || fail "no $backup"
	opens "the $backup" --restore "$CLUSTER_DIR/backup"
	await_purge
	must node_stop 1
	rm -r "${DATA[1]}"
done

note "the backup of level 3"
gunzip <"$released/backup-3.gz" >"$CLUSTER_DIR/backup" || fail "no backup-3"
node_start 1 --restore "$CLUSTER_DIR/backup"
must test "$(getfattr --only-values -n user.colour "${MNT[1]}/hard")" = blue
getfacl -n "${MNT[1]}/dir" | grep -qx default:user:1234:rw- || fail "no ACL"
must test "$(stat -f -c %c "${MNT[1]}")" = 5000
must in_time flock -n "${MNT[1]}/hard" true
must node_stop 1
rm -r "${DATA[1]}"

note "the backup of level 4"
gunzip <"$released/backup-4.gz" >"$CLUSTER_DIR/backup" || fail "no backup-4"
node_start 1 --restore "$CLUSTER_DIR/backup"
must chmod 600 "${MNT[1]}/few/20"
must diff <(ctl 1 log | cut -d ' ' -f 3-) - <<END
n1 root raftfsctl write /over
n1 root mv rename /few /many
n1 root chmod attrib /few/20
END
must node_stop 1
rm -r "${DATA[1]}"

mkdir "${DATA[1]}" && tar -C "${DATA[1]}" -xzf "$released/data-tls.tar.gz" ||
	fail "no encrypted data folder"
opens "the data folder of an encrypted cluster"
must test "$(status_of 1 encrypted)" = yes
must members_are 1 "n1=voter n2=invited"
must node_stop 1
rm -r "${DATA[1]}"

mkdir "${DATA[1]}" && tar -C "${DATA[1]}" -xzf "$released/data.tar.gz" ||
	fail "no data folder"
opens "the data folder"
await_purge
must change
must node_stop 1
opens "the data folder again"
must change
node_kill9 1
opens "the data folder after a SIGKILL"
must chmod 755 "$CLUSTER_DIR"
must install "$RAFTFSCTL" "$CLUSTER_DIR/raftfsctl"
must install -o 1234 /dev/null "${MNT[1]}/key"
set_by_user() {
	setpriv --reuid 1234 --regid 1234 --clear-groups \
		"$CLUSTER_DIR/raftfsctl" set "${MNT[1]}/key" user
}
must in_time "$RAFTFSCTL" set "${MNT[1]}/key" root
[[ $(set_by_user 2>&1) = *'needs level 8'* && $(<"${MNT[1]}/key") = root ]] ||
	fail "at level 7, a user's set may write to a file that has just lost its name"
must rm "${MNT[1]}/key"
must change
must ctl 1 level now
must test "$(status_of 1 level)" = 8
holds "the data folder at level 8" "$CLUSTER_DIR/tree"
must change
must ctl 1 verify
