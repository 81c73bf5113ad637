#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# open_files.sh - a follower has more open files, and more deleted open files,
# than one keep-alive can name. Other content is still freed. The deleted files
# stay, also under a new leader, and are freed when they are closed.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/puppet.sh

cluster_begin 3
# shellcheck disable=SC2119 # no options
cluster_start
l=$(the_leader) && f=$(follower "$l") || exit 1
third=$((6 - l - f))

must mkdir -p "$CLUSTER_DIR"/many/{1..7} "$CLUSTER_DIR/site/keys"
must touch "$CLUSTER_DIR"/many/{1..7}/{1..600} "$CLUSTER_DIR/site/keys/key"
puppet_python p "$f" tests/cluster/coherence/open_files.py "${MNT[f]}"
note "open 4200 files in /named, and as many in /deleted"
must at_length xargs -P 2 -n 1 "$RAFTFSCTL" --data "${DATA[l]}" \
	apply "$CLUSTER_DIR/many" <<<'/named /deleted'
does p open named
does p open deleted
must at_length xargs -P 7 -n 1 rm -r < <(printf '%s\n' "${MNT[l]}"/deleted/*)

note "remove a directory by an apply, and change the leader"
must ctl "$l" apply "$CLUSTER_DIR/site" /site
must rm -r "$CLUSTER_DIR/site/keys"
must ctl "$l" apply "$CLUSTER_DIR/site" /site
must wait_for ctl "$l" transfer "n$third"
# forget is refused while replaced content exists. That content is younger than
# the deleted files, so their time of grace has passed when it is gone.
is_freed() { ctl "$third" forget /site/keys/key >/dev/null 2>&1; }
! is_freed || fail "forget does not wait for the replaced content"
wait_for is_freed || fail "the replaced content is not freed"
does p check deleted

note "close the deleted files"
none_is_left() { has_metric "$third" 'resource_used{resource="deleted_inodes"} 0'; }
! none_is_left || fail "they are not counted"
does p close deleted
wait_for none_is_left || fail "they are not freed"
puppets_end
