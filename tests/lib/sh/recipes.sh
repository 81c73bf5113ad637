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
	SLOW=$((5 * SLOW)) at_once 'n1 n2 n3' type_on "apt install --no-install-recommends $*"
}
give_program() { # PATH LINE: a script on all machines, in the place of the user's program
	on_all "printf '%s\n' '#!/bin/sh' ${2@Q} >$1 && chmod +x $1"
}
await_quorum() { eventually "$1" 'touch /mnt/raftfs/probe'; } # NAME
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
	wait_for 60 is_balancing "$@" ||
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
	eventually n2 "$show | grep -x 'workers = 8'"
}
