#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# old_levels.sh - three nodes stop at different points of the log of a held, earlier level. The
# current program finds every acknowledged change on all three, and raises the level to 7.
# A node that joins afterwards gets the same tree.
#
# The last release writes that log, on top of the fixture of the level. The short half has the
# first and the last of those levels.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/two_releases.sh

join() { # N PROGRAM "n1=voter ..."
	must wait_for ctl 1 member add "n$1" "${ADDR[$1]}" >/dev/null
	JOIN[$1]=${ADDR[1]}
	launch "$1" "$2"
	must wait_for members_are 1 "$3"
	await_serving "$1"
}

# Levels differ in how they count holes, links and small chunks, and in what they record.
write() ( # NAME
	cd "${MNT[1]}" && mkdir "$1" && cd "$1" && seq 20000 >large && echo small >small &&
		ln small link && printf x | dd of=sparse bs=1 seek=5000000 status=none &&
		echo more >>large && truncate -s 70000 large && mv large moved &&
		echo replaced >small && seq 3000 >gone && rm gone && chmod 640 moved
)
list() { tree_of "${MNT[$1]}" | grep -av '^ d\|scripts' >"$CLUSTER_DIR/$2"; } # N FILE
has_the_tree() { # N
	list "$1" found
	diff -a "$CLUSTER_DIR/expected" "$CLUSTER_DIR/found" | head -n 20 | cat -v | grep . &&
		fail "level $level: n$1 has another tree"
}

cluster_begin 4
PROGRAMS=$CLUSTER_DIR/programs BUILT=$RAFTFS
for level in 1 ${LONG:+2 3 4 5} 6; do
	note "level $level"
	restore_at_level 1 "$level"
	join 2 "$old/raftfs" "n1=voter n2=voter"
	join 3 "$old/raftfs" "n1=voter n2=voter n3=voter"
	must write first
	must wait_for cluster_is_one
	node_kill9 3 # it lacks what follows
	must write second
	list 1 expected
	must grep -q '^second/moved f 640' "$CLUSTER_DIR/expected"
	node_kill9 2     # it has the changes only in its log
	must node_stop 1 # it has them in its database

	for n in 3 2 1; do launch "$n" "$BUILT"; done
	await_serving 1 2 3
	must wait_for all_are_at 7
	must wait_for cluster_is_one
	for n in 1 2 3; do has_the_tree "$n"; done
	join 4 "$BUILT" "n1=voter n2=voter n3=voter n4=voter"
	has_the_tree 4
	must write third
	must at_length "$RAFTFSCTL" --data "${DATA[1]}" verify
	trees_are_equal || fail "the trees differ"
	for n in 1 2 3 4; do node_kill9 "$n"; done
	rm -r "${DATA[@]}"
done
