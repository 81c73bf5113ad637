# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after guide.sh - what the tests of docs/recipes.md share, and the recipes
# that need no systemd. The machines n1, n2 and n3 are the cluster.
#
# The caller also provides machine_cut and machine_heal, as machines.sh does.

on_all() { type_lines "all# $1"; } # COMMAND
at_once() { # NAMES FUNCTION ARGUMENT...: calls FUNCTION NAME ARGUMENT... for all names
	local name pid pids=()
	for name in $1; do
		"$2" "$name" "${@:3}" &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		must wait "$pid"
	done
}
install_on_all() { # PACKAGE...
	DEADLINE=$WORK_DEADLINE at_once 'n1 n2 n3' type_on \
		"apt install --no-install-recommends $*"
}
give_program() { # PATH LINE: a script on all machines, in the place of the user's program
	on_all "printf '%s\n' '#!/bin/sh' ${2@Q} >$1 && chmod +x $1"
}
await_no_quorum() { eventually "$1" 'raftfsctl status | grep "^quorum: no"'; } # NAME
give_host_names() { on_all "printf '10.0.0.%s n%s\n' 1 1 2 2 3 3 >>/etc/hosts"; }

# --- HAProxy. Each web server answers /name with the name of its machine ----------

answers_through() { # NAME: prints who answers six requests to its HAProxy
	# shellcheck disable=SC2016 # expanded there
	on "$1" 'for _ in 1 2 3 4 5 6; do
			exec 3<>/dev/tcp/127.0.0.1/8080 || exit
			printf "GET /name HTTP/1.0\r\n\r\n" >&3 && tail -n 1 <&3
		done' | sort -u | xargs -d '\n'
}
servers_of() { # NAME: prints the hosts in its configuration
	on "$1" "sed -n 's/^ *server \([^:]*\):.*/\1/p' /etc/haproxy/haproxy.cfg | xargs"
}
is_balancing() { [ "$(servers_of "$1")" = "$2" ] && [ "$(answers_through "$1")" = "$2" ]; }
balances() { # NAME SERVERS
	wait_for is_balancing "$@" ||
		fail "$1 has '$(servers_of "$1")' and reaches '$(answers_through "$1")', not '$2'"
}

# LOG is a command that prints what the watch on n1 has said.
bad_entries_do_no_harm() { # SERVERS LOG
	local web=/mnt/raftfs/services/web
	note 'An entry that HAProxy refuses, and one that is no address'
	type_on n1 "echo n1:99999 >$web/bad"
	eventually n1 "$2 | grep 'invalid port'"
	balances n1 "$1"
	type_on n1 "echo 'n1:81 backup' >$web/bad"
	eventually n1 'test ! -e /etc/haproxy/new.cfg'
	balances n1 "$1"
	type_on n1 "rm $web/bad"
}
empty_registry_keeps_the_list() { # STOP LOG: STOP ends the last server, which is on n1
	local failures="$2 | grep -c 'ended with exit code'" before
	balances n1 n1
	before=$(on n1 "$failures")
	type_on n1 "$1"
	eventually n1 "[ \$($failures) -gt $before ]"
	gives n1 'ls /mnt/raftfs/services/web' ''
	must test "$(servers_of n1)" = n1
}

# --- Recipes that need no systemd -------------------------------------------------

recipe_counter() {
	local line
	type_section 'Keep a counter'
	must test "$SAID" = 3
	line=$(commands_of 'Keep a counter' | sed -n 's/^all# //p')
	at_once 'n1 n2 n3' type_on "for _ in 1 2 3 4 5; do $line || exit; done >>/mnt/raftfs/drawn"
	gives n1 'sort -n /mnt/raftfs/drawn' "$(seq 4 18)"

	machine_cut n3
	await_no_quorum n3
	await_quorum n1
	type_on n1 "$line"
	! succeeds n3 "$line" || fail "n3 counts without a quorum"
	machine_heal n3
	await_quorum n3
	type_on n3 "$line"
	must test "$SAID" = 20
}

recipe_setting() {
	local show='cat /mnt/raftfs/app/local.conf'
	type_section 'Give each node its own setting'
	must test "$SAID" = 'workers = 16'
	gives n3 "$show" 'workers = 4'

	machine_cut n2
	await_quorum n1
	type_on n1 "echo 'workers = 8' >/mnt/raftfs/nodes/n2/app.conf"
	gives n2 "$show" 'workers = 16'
	gives n1 "$show" 'workers = 4'
	machine_heal n2
	await_quorum n2
	gives n2 "$show" 'workers = 8'
}

recipe_quota() {
	local teams=/mnt/raftfs/teams full='*No space left on device*'
	local member='setpriv --reuid 1234 --regid 1234 --groups 3000'
	local write="$member dd if=/dev/zero bs=1M count=6 status=none of=$teams/design"
	type_section 'Give a team a limited directory'
	gives n3 "$member df -h --output=size,itotal $teams/design | tail -n 1 | xargs" '10M 1000'
	gives n2 "${member/3000/3001} touch $teams/design/a" '*Permission denied'
	gives n2 "$member mv $teams/design $teams/away" '*Permission denied'

	note 'The writes of two nodes count together'
	type_on n2 "$write/a"
	gives n3 "$write/b" "$full"
	type_on n3 "head -c 1M /dev/zero >$teams/outside"
	gives n3 "ln $teams/outside $teams/design/" '*cross-device*'
	type_on n1 'raftfsctl limits /teams/design --bytes none --inodes 2'
	type_on n3 "$write/b"
	gives n2 "$member touch $teams/design/c" "$full"
	type_on n1 "rm $teams/design/[ab] $teams/outside"

	type_on n2 "install -d -m 2770 -g 3000 $teams/sales && $member touch $teams/sales/.plan"
	gives n1 'raftfsctl limits /teams/sales --bytes 10M' '*empty*'
	type_section 'Limit a directory that has files'
	gives n3 "cd $teams/sales && stat -c '%a %g' . && stat -c %u .plan" $'2770 3000\n1234'
	gives n3 "df -h --output=size,iused $teams/sales | tail -n 1 | xargs" '10M 1'
}

recipe_validation() {
	local deployed=/mnt/raftfs/haproxy/haproxy.cfg draft=/opt/new-haproxy/haproxy.cfg
	local lines deploy edit changes
	lines=$(commands_of 'Check a configuration before you deploy it' | sed '1s|# |&cd /opt; |')
	deploy=$(sed -n '1s/^n1# //p' <<<"$lines")
	edit=$(sed -n '$s/^n2# //p' <<<"$lines")
	type_on n1 "mkdir ${draft%/*} && printf '%s\n' 'listen a' 'bind :81' 'maxconn 1' >$draft"
	type_lines "$lines"
	gives n3 "cat $deployed" $'listen a\nbind :81\nmaxconn 200'

	note 'A configuration that HAProxy rejects never reaches the tree'
	changes=$(on n3 'raftfsctl log /haproxy | wc -l')
	gives n1 "echo 'maxcon 5' >>$draft; $deploy; echo \$?" $'*unknown keyword*\n1'
	gives n2 "${edit/maxconn 200/maxcon 5}; echo \$?" $'*unknown keyword*\n1'
	gives n3 'raftfsctl log /haproxy | wc -l' "$changes"

	lines=$(commands_of "Check raftfs's own configuration" | sed 's/^n3# //')
	gives n3 "${lines/reads =/raeds =}; echo \$?" $'*/etc/raftfs/draft:[0-9]*raeds*\n2'
	gives n3 'grep -c raeds /etc/raftfs/raftfs.conf' 0
	type_section "Check raftfs's own configuration"
	eventually n3 'raftfsctl status | grep -x "reads: strict"'
}

# The volume "uploads" must exist, with a size of 100 MiB.
recipe_rollback() {
	local enter='cd /mnt/raftfs/volumes/uploads' from_backup good_time
	local small="$enter && cat config photo && stat -c '%u %a' photo && test ! -e new && echo ."
	local damage="$enter && echo bad | tee config new ../../other && rm photo && echo bad >>db"
	from_backup=$(commands_of 'Roll a volume back from a backup')
	type_on n1 'raftfsctl limits --history-interval 1s'
	type_on n2 "$enter && echo good >config && install -o 1000 -m 640 config photo &&
		seq 200000 | dd of=db bs=1M iflag=fullblock"
	type_lines "$(head -n 1 <<<"$from_backup")"
	# The damage must begin in a later interval of the history.
	good_time=$((EPOCHSECONDS + 2))
	eventually n1 "((EPOCHSECONDS >= $good_time))"
	type_on n2 "$damage"

	type_lines "$(commands_of 'Roll a volume back' |
		sed "s/2026-12-30T14:00Z/$(date -u -d "@$good_time" +%FT%TZ)/")"
	gives n3 "$small" $'good\ngood\n1000 640\n.'
	gives n3 "$enter && seq 200000 | cmp - db && cat ../../other" bad

	type_on n2 "$damage"
	type_lines "$(tail -n +2 <<<"$from_backup")"
	gives n3 "$small" $'good\ngood\n1000 640\n.'
	gives n3 "$enter && seq 200000 | cmp - db && cat ../../other" bad
	gives n3 "$enter && df -h --output=size . | tail -n 1 | xargs" 100M
}
