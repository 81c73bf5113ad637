#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# reloads.sh - a watch fires or refuses to start, a failed command is repeated and reported, and
# `raftfsctl reloads` knows what each node has done (raftfsctl-watch(8)).
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
export LC_ALL=C

declare -A WATCH # the process of each label

spawn() { # LABEL COMMAND...: its output is in $D/LABEL.out
	: >"$D/$1.out" # before anybody looks at it
	"${@:2}" >>"$D/$1.out" 2>&1 </dev/null &
	WATCH[$1]=$!
	cluster_state "pid $! $D"
}
start_watch() { spawn "$1" "$RAFTFSCTL" --data "${DATA[$2]}" watch "${@:3}"; } # LABEL N ARGUMENT...
stop() { # LABEL...
	local label
	for label in "$@"; do
		must kill "${WATCH[$label]}"
		ends_with "$label" 143
	done
}
shows() { # LABEL PATTERN
	wait_for grep -qsE -- "$2" "$D/$1.out" || fail "$1 lacks '$2': $(cat "$D/$1.out")"
}
all_show() { # PATTERN LABEL...
	local label
	for label in "${@:2}"; do shows "$label" "$1"; done
}
ends_with() { # LABEL EXIT_CODE
	wait "${WATCH[$1]}"
	[ $? = "$2" ] || fail "$1 did not exit with $2: $(cat "$D/$1.out")"
}
switch_link() { must ln -s "$1" "$2.new" && must mv -T "$2.new" "$2"; } # TARGET LINK
put() { must ctl 1 set "$@"; }
states() { ctl 1 reloads "$1" | awk 'NR > 1 { print $2 "=" $3 }' | xargs; } # NAME
states_are() { [ "$(states "$1")" = "$2" ]; }                                # NAME "n1=ok ..."
await_states() { wait_for states_are "$@" || fail "$1 has '$(states "$1")', not '$2'"; }
all_reload() { must ctl 1 reloads "$1" --wait "${DEADLINE}s" "${@:2}" >/dev/null; } # NAME OPTION...
lacks_warning() { ! health_says "$@"; }

# --- A watch fires, or refuses to start -----------------------------------------------

level_7_has_no_reports_but_runs_the_command() {
	gunzip <tests/released/backup-7.gz >"$D/backup" || fail 'no backup'
	PEERS=n1=${ADDR[1]} node_start 1 --restore "$D/backup"
	await_serving 1
	must ctl 1 level hold
	put /key one
	start_watch old 1 /key --name old --exec "cat $M/key"
	shows old '^one$'
	put /key two
	shows old '^two$'
	shows old 'not published yet'
	mentions 1 'needs level 8' ctl 1 reloads old --wait 1s
	mentions 1 'needs level 8' ctl 1 watch /key --name turns --one-at-a-time --exec true
	stop old
	must node_stop 1
	must rm -r "${DATA[1]}"
}

links_in_the_tree_are_followed() {
	local link labels=()
	must mkdir -p "$M"/app/{1,2}
	put /app/1/conf one
	put /app/2/conf two
	must ln -s 1 "$M/app/relative"
	must ln -s "$M/app/1" "$M/app/absolute"
	for link in relative absolute late; do
		start_watch "tree-$link" 1 "/app/$link/conf" --at-start \
			--exec "cat $M/app/$link/conf || echo one"
		start_watch "mount-$link" 1 "$M/app/$link/conf" --at-start \
			--exec "cat $M/app/$link/conf || echo one"
		labels+=("tree-$link" "mount-$link")
	done
	all_show '^one$' "${labels[@]}"
	switch_link 2 "${MNT[2]}/app/relative"
	switch_link "$M/app/2" "${MNT[2]}/app/absolute"
	must ln -s relative "${MNT[2]}/app/late"
	all_show '^two$' "${labels[@]}"
	put /app/1/conf unused
	put /app/2/conf three
	all_show '^three$' "${labels[@]}"
	stop "${labels[@]}"
	! grep ' /app/1/conf' "$D"/{tree,mount}-*.out || fail 'the old target is still watched'
}

a_link_outside_the_tree_is_followed() {
	put /app/1/conf one
	must ln -s "$M/app/1" "$D/current"
	start_watch outer 1 "$D/current" --at-start --exec "cat $D/current/conf"
	start_watch lines 1 "$D/current" --since 0
	shows outer '^one$'
	shows lines ' /app/1/conf$'
	switch_link "$M/app/2" "$D/current"
	shows outer '^three$'
	put /app/2/conf four
	shows outer '^four$'
	shows lines 'a link outside the tree was switched'
	ends_with lines 3
	stop outer
}

bind_mounts_are_followed() {
	local bound='mount --bind "$1" "$2" && exec "$0" watch "$2" --at-start --exec "cat $3"'
	must mkdir "$D/volume"
	must touch "$D/file"
	spawn volume unshare --mount sh -c "$bound" "$RAFTFSCTL" "$M/app/1" "$D/volume"{,/conf}
	spawn file unshare --mount sh -c "$bound" "$RAFTFSCTL" "$M/app/1/conf" "$D/file" "$D/file"
	all_show '^one$' volume file
	echo five >"${MNT[2]}/app/1/conf"
	all_show '^five$' volume file
	shows volume " write $D/volume/conf$"
	stop volume file
}

a_watch_that_could_never_fire_is_refused() {
	must mkdir "$D/local"
	must ln -s "$D/local" "$M/app/away"
	must ln -s circle "$M/app/circle"
	mentions 1 'outside raftfs' ctl 1 watch "$D/local"
	mentions 1 'leads out of the tree' ctl 1 watch /app/away/conf
	mentions 1 'leads out of raftfs' ctl 1 watch "$M/app/away/conf"
	mentions 1 'in a circle' ctl 1 watch /app/circle
	mentions 1 'Too many levels' ctl 1 watch "$M/app/circle"
	mentions 1 'no part of the tree' ctl 1 watch "$M/.raftfs/status"
	printf '%s\n' WATCH=/app COMAND=true >"$D/typo.watch"
	mentions 2 'typo.watch:2: expected WATCH=' ctl 1 watch --settings "$D/typo.watch"
}

# --- A reload is known to have happened -----------------------------------------------

a_failed_command_is_repeated_and_reported() {
	start_watch nameless 2 /app --at-start --exec "test -e $D/mended"
	start_watch named 2 /app --name flaky --exec "test -e $D/mended || exit 7"
	all_show 'runs again in 2 s' nameless named
	must wait_for has_metric 2 'failed_reloads 2'
	must has_metric 1 'failed_reloads 0'
	must health_says 2 '1 watch without a name has failed'
	must wait_for health_says 1 'watch flaky has failed on n2 with exit code 7'
	replies 1 '*flaky*n2*failed*(exit code 7)*' ctl 1 reloads flaky --wait "${DEADLINE}s"
	must touch "$D/mended"
	all_show 'has succeeded now' nameless named
	must wait_for has_metric 2 'failed_reloads 0'
	must wait_for lacks_warning 1 flaky
	mentions 1 'another watch of this node' ctl 2 watch /app --name flaky --exec true
	stop nameless named
}

# The command copies the file, unless $D/hold exists. Then it waits for the removal of that.
start_web() { # N PATH
	printf '%s\n' "WATCH=$2 # its files" \
		"COMMAND='while test -e $D/hold; do echo held; sleep 0.05; done" \
		"cp ${MNT[$1]}/web $D/web$1'" >"$D/web$1.watch"
	start_watch "web$1" "$1" --name web --settings "$D/web$1.watch"
}
all_have() { replies 0 "$1"$'\n'"$1"$'\n'"$1" cat "$D"/web{1,2,3}; } # CONTENT

the_wait_ends_when_all_have_reloaded() {
	put /web one
	mentions 1 'no watch has that name' ctl 1 reloads web --wait 1s
	spawn waiter "$RAFTFSCTL" --data "${DATA[1]}" reloads web --wait "${DEADLINE}s" --nodes 3
	start_web 1 /web
	start_web 2 "${MNT[2]}/web"
	start_web 3 /web
	ends_with waiter 0
	all_have one
	put /web two
	all_reload web
	all_have two
}

reports_trigger_no_watch() {
	start_watch whole 1 / --name whole --exec 'echo has run'
	all_reload whole --nodes 1
	all_reload web
	all_reload whole
	put /last change
	all_reload whole
	stop whole
	replies 0 $'has run\n* /last\nhas run' cat "$D/whole.out"
	must test "$(wc -l <"$D/whole.out")" = 3
}

the_wait_outlives_an_election_and_a_restart() {
	make_leader 3
	must touch "$D/hold"
	put /web three
	spawn waiter "$RAFTFSCTL" --data "${DATA[3]}" reloads web --wait "${DEADLINE}s"
	all_show '^held$' web1 web2 web3
	await_states web 'n1=pending n2=pending n3=pending'
	must node_stop 3
	must wait_for cluster_is_one
	node_start 3
	await_serving 3
	must kill -0 "${WATCH[waiter]}"
	must rm "$D/hold"
	ends_with waiter 0
	all_have three
}

a_stopped_watch_is_awaited_until_it_is_forgotten() {
	stop web2
	mentions 75 'not reloaded in time on' ctl 1 reloads web --wait 0.2s
	await_states web 'n1=ok n2=pending n3=ok'
	must ctl 1 reloads web --forget n2
	all_reload web
	stop web1 web3
}

# The command notes each overlap and each content. It rejects "bad", and hangs at "slow".
start_turns() { # N
	start_watch "turns$1" "$1" /cert --name turns --one-at-a-time --exec "
		mkdir $D/turn || touch $D/overlap
		content=\$(cat ${MNT[$1]}/cert)
		echo \$content $1 \$\$ >>$D/runs
		sleep 0.1
		rmdir $D/turn
		test \$content != slow || exec sleep $DEADLINE
		test \$content != bad"
}
nodes_that_ran() { awk -v content="$1" '$1 == content { print $2 }' "$D/runs" | sort -u | xargs; }

turns_stop_at_a_failure() {
	local n
	put /cert good
	for n in 1 2 3; do start_turns "$n"; done
	all_reload turns --nodes 3
	replies 0 '1 2 3' nodes_that_ran good
	put /cert bad
	mentions 1 'has failed on n' ctl 1 reloads turns --wait "${DEADLINE}s"
	replies 0 '[123]' nodes_that_ran bad
	shows "turns$(nodes_that_ran bad)" 'runs again in 2 s'
	replies 0 '[123]' nodes_that_ran bad
	put /cert mended
	all_reload turns
	replies 0 '1 2 3' nodes_that_ran mended
}

turns_stop_at_a_watch_that_was_killed() {
	local n shell
	put /cert slow
	must wait_for grep -q '^slow' "$D/runs"
	read -r _ n shell < <(grep '^slow' "$D/runs")
	must wait_for test ! -e "$D/turn"
	must kill -KILL "${WATCH[turns$n]}" "$shell"
	ends_with "turns$n" 137
	put /cert next
	mentions 75 "n$n  *running" ctl 1 reloads turns --wait 2s
	replies 0 '' nodes_that_ran next
	start_turns "$n"
	all_reload turns
	replies 0 '1 2 3' nodes_that_ran next
	replies 0 "$n *" awk '$1 == "next" { print $2, $3; exit }' "$D/runs"
	must test ! -e "$D/overlap"
}

a_removed_node_is_not_awaited_and_blocks_no_turn() {
	stop turns1 turns2 turns3
	start_watch turns3 3 /cert --name turns --one-at-a-time --exec false
	shows turns3 'runs again'
	await_states turns 'n1=ok n2=ok n3=failed'
	stop turns3
	start_turns 1
	start_turns 2
	all_show 'waiting for its turn: the command .* on n3' turns1 turns2
	make_leader 1
	must ctl 1 member remove n3
	all_reload turns
	replies 0 'n1=ok n2=ok' states turns
	stop turns1 turns2
}

cluster_begin 3
D=$CLUSTER_DIR M=${MNT[1]}
note level_7_has_no_reports_but_runs_the_command
level_7_has_no_reports_but_runs_the_command
cluster_start
await_serving 1 2 3
for promise in links_in_the_tree_are_followed a_link_outside_the_tree_is_followed \
	bind_mounts_are_followed a_watch_that_could_never_fire_is_refused \
	a_failed_command_is_repeated_and_reported the_wait_ends_when_all_have_reloaded \
	reports_trigger_no_watch the_wait_outlives_an_election_and_a_restart \
	a_stopped_watch_is_awaited_until_it_is_forgotten turns_stop_at_a_failure \
	turns_stop_at_a_watch_that_was_killed a_removed_node_is_not_awaited_and_blocks_no_turn; do
	note "$promise"
	"$promise"
done
