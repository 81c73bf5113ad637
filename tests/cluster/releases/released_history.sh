#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# released_history.sh - what the last release has kept in its history can be listed, shown, browsed
# and restored at level 8, also after those files have changed again. What it has not kept is
# refused, and never replaced by another content. `forget` erases versions of both levels.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/two_releases.sh
export LC_ALL=C

old_ctl() { RAFTFSCTL=$old/raftfsctl ctl 1 "$@"; }
is_after() { [ "$EPOCHSECONDS" -gt "$1" ]; }
next_second() { must wait_for is_after "$EPOCHSECONDS"; }
random_into() { # FILE KIB_OFFSET KIB
	must dd if=/dev/urandom of="$1" bs="$3K" seek="$2K" count=1 iflag=fullblock \
		oflag=seek_bytes conv=notrunc status=none
}
listing() { # DIRECTORY
	(cd "$1" && find . -printf '%P %y %m %U %l\n' | sort &&
		find . -type f -exec cksum {} + | sort)
}

# Notes the directory /app under its version and under a time. Setting the interval ends it.
note_state() { # NAME
	listing "$M/app" >"$CLUSTER_DIR/$1" || fail "/app cannot be read"
	must old_ctl limits --history-interval "$interval" >/dev/null
	VERSION[$1]=$(old_ctl history / | awk '/current/ { print $1 }')
	must old_ctl limits --history-interval "$interval" >/dev/null
	next_second
	TIME[$1]=$(date -u +%FT%TZ)
	next_second
}

write_old_history() {
	must mkdir -p "$M/app/conf" "$M/other" "$CLUSTER_DIR/conf"
	echo first | tee "$M"/app/{small,gone,moved,conf/a,conf/b} >/dev/null
	echo "$SECRET_TEXT" >"$M/app/key"
	random_into "$M/app/medium" 0 300
	random_into "$M/app/growing" 0 900
	random_into "$M/app/large" 0 3000 # it does not change before level 8
	random_into "$M/other/large" 0 3000
	must ln -s small "$M/app/link"
	note_state first

	echo second | tee "$M/app/small" "$M/app/key" "$CLUSTER_DIR"/conf/{a,c} >/dev/null
	random_into "$M/app/medium" 100 4
	random_into "$M/other/large" 100 4
	must rm "$M/app/gone"
	must mv "$M/app/moved" "$M/app/renamed"
	must chown 1234 "$M/app/growing"
	must old_ctl apply "$CLUSTER_DIR/conf" /app/conf >/dev/null
	note_state second

	echo brief >"$M/app/small"
	next_second
	BRIEF_TIME=$(date -u +%FT%TZ)
	echo third >"$M/app/small"
	note_state third
}

change_again() {
	echo fourth | tee -a "$M"/app/{small,renamed,conf/a} >/dev/null
	random_into "$M/app/medium" 102 4
	random_into "$M/app/growing" 800 800
	random_into "$M/app/large" 2000 4
	must truncate --size 2M "$M/app/large"
	next_second
	must rm -r "$M/app/medium" "$M/app/large" "$M/app/conf"
}

has_state() { listing "$2" | diff "$CLUSTER_DIR/$1" - || fail "$2 is not the $1 state"; }
is_named_by() { # STATE WHEN
	local name
	has_state "$1" "${MNT[2]}/.raftfs/history/$2/app"
	for name in small medium large; do
		must grep -qxF "$(ctl 3 show "/app/$name@$2" | cksum) ./$name" "$CLUSTER_DIR/$1"
	done
}
shows_or_refuses() { # TEXT PATH@WHEN
	local said
	said=$(ctl 1 show "$2" 2>&1)
	[[ $said = "$1" || $said = *'No data available'* ]] || fail "$2: $said"
}
history_is_readable() { # WHEN
	local state when
	note "interval $interval: $1"
	for state in first second third; do
		is_named_by "$state" "${VERSION[$state]}"
		if [ "$interval" = 1s ]; then
			is_named_by "$state" "${TIME[$state]}"
		else # The release has not noted in which second of its minute a file changed.
			shows_or_refuses "$state" "/app/small@${TIME[$state]}"
		fi
	done
	shows_or_refuses brief "/app/small@$BRIEF_TIME"
	mentions 0 " ${VERSION[first]}  20*Z  0644 * 6  file*deleted" ctl 1 history /app/gone

	when=${VERSION[first]}
	mentions 1 'No data available' ctl 1 show "/other/large@$when"
	mentions 1 'No data available' in_time cat "$M/.raftfs/history/$when/other/large"
}

restores_are_whole() {
	local state
	for state in second first third; do
		must ctl 2 restore "/app@${VERSION[$state]}" >/dev/null
		has_state "$state" "$M/app"
	done
	listing "$M/other" >"$CLUSTER_DIR/before"
	mentions 1 large ctl 2 restore "/other@${VERSION[first]}"
	has_state before "$M/other"
}

forget_erases() {
	must grep -rqaF "$SECRET_TEXT" "${DATA[1]}"
	must rm "$M/app/key"
	must at_length "$RAFTFSCTL" --data "${DATA[1]}" forget --wait /app/key >/dev/null
	mentions 1 'No data available' ctl 2 show "/app/key@${VERSION[first]}"
	! grep -rlaF "$SECRET_TEXT" "${DATA[@]}" || fail "the secret is still on a disk"
}

guard_begin 3
M=${MNT[1]}
SECRET_TEXT=$(head -c 24 /dev/urandom | base64) # random, so that compression does not hide it
declare -A VERSION TIME
for interval in 60s 1s; do
	for n in 1 2 3; do launch "$n" "$old/raftfs"; done
	await_serving 1 2 3
	must old_ctl limits --history-interval "$interval" >/dev/null
	write_old_history
	for n in 1 2 3; do upgrade "$n"; done
	history_is_readable "upgraded, at level 7"
	raise_level 1
	history_is_readable "at level 8"
	change_again
	history_is_readable "after further changes"
	restores_are_whole
	history_is_readable "after the restores"
	forget_erases
	must ctl 1 verify
	for n in 1 2 3; do must node_stop "$n"; done
	rm -r "${DATA[@]}" "$CLUSTER_DIR/conf"
done
