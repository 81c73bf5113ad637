#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# released_facts.sh - the current programs open the encrypted data directories and
# the backups that releases from 0.2.0 on wrote (tests/released/make.sh). They find
# the same tree, attributes, limits, journal, history, locks, runs and registered files,
# also after the level has risen. Dormant locks block nobody, and are forgotten with their
# session after a day.
#
# In the long half, the last release takes its directory back and restores a new backup
# before the level rises. Afterwards it refuses both, and changes nothing.
set -u
cd "$(dirname "$0")/../../.." || exit 1
CLUSTER_NET=netns # the node in the data directory has a fixed address
. tests/lib/sh/cluster.sh
. tests/lib/sh/encrypted.sh
. tests/lib/sh/puppet.sh
. tests/released/facts.sh

start() { node_start_on "2025-01-$((day++))" 1 "$@"; } # [OPTION...]
start_old() { RAFTFS=$old/raftfs start "$@"; }
facts_hold() { # WHEN
	note "$name: $1"
	facts >"$CLUSTER_DIR/now" || fail "the facts cannot be read"
	diff -a "$CLUSTER_DIR/facts" "$CLUSTER_DIR/now" | head -n 20 | cat -v | grep . &&
		fail "the facts differ"
}
change() { # it also notes the new facts
	(
		cd "${MNT[1]}" && echo "$day" >>over && setfattr -n user.day -v "$day" hard &&
			flock dir/heir mv moved "moved$day" && cp "moved$day" moved
	) && facts >"$CLUSTER_DIR/facts" || fail "the tree cannot be changed"
}
unpack() { gunzip <"tests/released/$1-$name.gz" >"$CLUSTER_DIR/$1" || fail "no $1-$name"; }
end() {
	must node_stop 1
	rm -r "${DATA[1]}"
}

hard_is_unlocked() { ctl 1 locks >"$CLUSTER_DIR/locks" && ! grep -q /hard "$CLUSTER_DIR/locks"; }
locks_are_freed() {
	must wait_for hard_is_unlocked
	puppet taker 1 hard
	does taker try flock ex, try posix ex
	puppets_end
}
locks_are_held() {
	puppet asker 1 hard
	gets asker EAGAIN try flock sh
	gets asker 'ex 10 5' test posix sh
	gets asker 'sh 100 1' test ofd ex 50 100
	puppets_end
}
scripts_go_on() {
	must test "$(cat "${MNT[1]}/scripts/service")" = 10.0.0.2:80
	must grep -q '^holds .* /scripts/running -- sleep 60$' <(ctl 1 locks)
	must grep -q '^n2 .* avoid-leading' <(ctl 1 member list)
}
# The session that held the run and the registered file has ended.
scripts_have_left_their_records() {
	local scripts=${MNT[1]}/scripts
	must test "$(echo "$scripts"/*)" = "$scripts/ended $scripts/running"
	must "$RAFTFSCTL" run --cooldown 60d "$scripts/ended" -- false
	must grep -q '^lost .* /scripts/running .* -- sleep 60$' <(ctl 1 locks)
	"$RAFTFSCTL" run --wait 0 "$scripts/running" -- true
	must test $? = 75
	must ctl 1 verify
}
level_rises() { # unless it is the newest one
	ctl 1 level now
	must test "$(ctl 1 level)" = "$(ctl 1 status --json | tr -d '\n' | json_values level_known)"
}

backup_opens() {
	unpack facts
	unpack backup
	start --restore "$CLUSTER_DIR/backup" --secret "$SECRET"
	facts_hold "the backup"
	locks_are_freed
	[ "$name" = 0.2.0 ] || scripts_have_left_their_records
	level_rises
	facts_hold "the backup, at the newest level"
	must ctl 1 restore /gone@"$(sed -n 's|^/gone@\([0-9]*\) .file.*|\1|p' "$CLUSTER_DIR/facts" |
		head -n 1)"
	seq 3000 | cmp - "${MNT[1]}/gone" || fail "the restored file differs"
	end
}

data_opens() {
	unpack facts
	mkdir "${DATA[1]}" && must tar -C "${DATA[1]}" -xzf "tests/released/data-$name.tar.gz"
	node_start_on "2025-01-01 12:00" 1 --session-timeout 1h # sessions are still kept
	facts_hold "the data directory"
	must test "$(status_of 1 encrypted)" = yes
	must members_are 1 "n1=voter n2=learner"
	locks_are_held
	must in_time flock -n "${MNT[1]}/dir/small" true # from level 6 on, a lock is dormant
	[ "$name" = 0.2.0 ] || scripts_go_on
	must node_stop 1
	start --session-timeout $((1 + SLOW))
	locks_are_freed
	must ctl 1 member remove n2 # or it would hold the level
	[ "$name" = 0.2.0 ] || scripts_have_left_their_records
}

release_takes_it_back() {
	change
	must ctl 1 snapshot save "$CLUSTER_DIR/backup"
	node_kill9 1
	must mv "${DATA[1]}" "$CLUSTER_DIR/data"
	start_old --restore "$CLUSTER_DIR/backup" --secret "$SECRET"
	facts_hold "the release, with a new backup"
	end
	must mv "$CLUSTER_DIR/data" "${DATA[1]}"
	start_old
	facts_hold "the release, after a SIGKILL of the current program"
	change
	must node_stop 1
	start
	facts_hold "the current program again"
}

files() { find "${DATA[1]}" -type f -print0 | sort -z | xargs -0 cksum; }
release_refuses_the_next_level() {
	change
	must ctl 1 snapshot save "$CLUSTER_DIR/backup"
	must node_stop 1
	local needed
	needed=$(head -n 1 "$CLUSTER_DIR/backup" |
		grep -aoP '^requires \Kraftfs [0-9.]+ or later') ||
		fail "the backup does not say what it requires"
	files >"$CLUSTER_DIR/files"
	RAFTFS=$old/raftfs is_refused 1 "is too old: $needed"
	files | cmp "$CLUSTER_DIR/files" - || fail "it has changed the directory"
	must mv "${DATA[1]}" "$CLUSTER_DIR/data"
	RAFTFS=$old/raftfs is_refused 1 "the backup needs" --restore "$CLUSTER_DIR/backup" \
		--secret "$SECRET"
	[ ! -e "${DATA[1]}" ] || fail "it leaves $(find "${DATA[1]}")"
	must mv "$CLUSTER_DIR/data" "${DATA[1]}"
	start
	facts_hold "the current program, after the refusals"
}

encrypted_begin 1 1
for name in tests/released/facts-*.gz; do
	name=${name#*facts-} name=${name%.gz} day=10
	backup_opens
	[[ $name == *.* ]] || continue # a level has only a backup
	data_opens
	goes_back=''
	if [[ -n ${LONG:-} && $name == 1.0.0 ]]; then
		old=$(tests/lib/sh/released.sh "$name") || { rc=$?; echo "$old"; exit "$rc"; }
		release_takes_it_back
		goes_back=yes
	fi
	level_rises
	facts_hold "the data directory, at the newest level"
	[ -z "$goes_back" ] || release_refuses_the_next_level
	end
done
