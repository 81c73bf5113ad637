#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# recipes.sh - the recipes of docs/recipes.md work as they are written, with
# Debian's cron, systemd, HAProxy, nginx and certbot, and go on working when a
# machine fails or is cut off. The certificate authority is a local pebble.
#
# ONLY="cron standby" runs some of them.
# shellcheck disable=SC2016 # the machines expand their commands
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/machines.sh
. tests/lib/sh/guide.sh
. tests/lib/sh/recipes.sh
. tests/lib/sh/pebble.sh
machines_begin

# The user's programs note the time and their machine in a local file.
records() { cat "$MACHINES"/n?/root/root/"$1" 2>/dev/null | sort -n; } # FILE
latest_in() { records "$1" | tail -n 1 | cut -d ' ' -f 2; } # FILE
other_than() { [ "$1" = n1 ] && echo n2 || echo n1; } # NAME

# --- A cron job -------------------------------------------------------------------

runs_exceed() { [ "$(records runs | wc -l)" -gt "$1" ]; } # COUNT
next_run() {
	DEADLINE=$((60 + DEADLINE)) wait_for runs_exceed "$(records runs | wc -l)" ||
		fail "the job does not run"
}
have_started_it() { # MINUTE: the crons of all machines have
	local name
	for name in n1 n2 n3; do
		succeeds "$name" "journalctl -u cron --since @$(($1 * 60)) |
			grep 'CMD (raftfsctl' && ! pgrep -x raftfsctl" || return
	done
}

recipe_cron() {
	local name
	install_on_all cron
	give_program /opt/report 'echo $(($(date +%s) / 60)) $(hostname) >>/root/runs'
	type_section 'Run a cron job on one node'
	next_run
	next_run # the first minute may have begun before all had the line
	must wait_for have_started_it "$(records runs | tail -n 1 | cut -d ' ' -f 1)"
	for name in n1 n2 n3; do
		gives "$name" 'journalctl -u cron | grep "discarding output"' ''
	done

	name=$(latest_in runs)
	machine_cut "$name"
	next_run
	eventually "$name" 'journalctl -u cron | grep "discarding output"'
	must test "$(latest_in runs)" != "$name"
	machine_heal "$name"
	on_all 'rm /etc/cron.d/report'
	records runs | awk 'NR > 1 && $1 != last + 1 { exit 1 } { last = $1 }' ||
		fail "not one run in each minute: $(records runs)"
}

# --- An active and a standby service ----------------------------------------------

turns() { records beats | cut -d ' ' -f 2,3 | uniq; }
worker_has_left() { [ "$(latest_in beats)" != "$1" ]; } # NAME
fails_over() { # COMMAND...: $ACTIVE is hit, and is then the next active node
	local began=$SECONDS
	"$@"
	wait_for worker_has_left "$ACTIVE" || fail "$*: nobody takes over"
	ACTIVE=$(latest_in beats)
	note "$*: $ACTIVE took over after $((SECONDS - began)) s"
}
all_want_the_lock() { eventually n1 '[ "$(raftfsctl locks | grep -c /locks/worker)" = 3 ]'; }

recipe_standby() {
	local name end
	give_program /opt/worker 'while sleep 0.1; do
		echo $(date +%s%N) $(hostname) $RAFTFS_FENCE >>/root/beats; done'
	type_section 'Run an active and a standby service'
	all_want_the_lock
	must wait_for worker_has_left ''
	ACTIVE=$(latest_in beats)
	type_on "$ACTIVE" "systemctl reload raftfs && raftfsctl transfer $(other_than "$ACTIVE")"

	fails_over type_on "$ACTIVE" 'systemctl restart worker'
	all_want_the_lock
	name=$ACTIVE
	fails_over machine_cut "$name"
	machine_heal "$name"
	all_want_the_lock
	for end in machine_crash machine_halt; do
		name=$ACTIVE
		fails_over "$end" "$name"
		machine_boot "$name"
		all_want_the_lock
	done
	name=$ACTIVE
	fails_over type_on "$name" 'systemctl stop raftfs'
	type_on "$name" 'systemctl start raftfs'
	all_want_the_lock

	# Workers that overlap would alternate, and one that was stopped needlessly would
	# add a turn.
	[ "$(turns | wc -l)" = 6 ] && turns | sort --check --unique -n -k 2 ||
		fail "not six turns with rising fences: $(turns)"
	for name in n1 n2 n3; do
		type_on "$name" 'systemctl disable --now worker'
		gives "$name" 'systemctl is-failed worker' inactive
	done
}

# --- A path unit ------------------------------------------------------------------

copies() { eventually "$1" "grep -x $2 /etc/motd"; } # NAME TEXT
motd_spreads() { # TEXT
	local name
	type_on n1 "echo $1 >/mnt/raftfs/motd"
	for name in n1 n2 n3; do
		copies "$name" "$1"
	done
}

# The units follow "Path units" in raftfs.service(8). The service also runs when raftfs starts,
# because the path unit misses what has changed before.
give_path_unit() {
	local units=/etc/systemd/system
	on_all "printf '%s\n' '[Path]' PathChanged=/mnt/raftfs/motd \
		'[Install]' WantedBy=multi-user.target >$units/motd-copy.path"
	on_all "printf '%s\n' '[Unit]' After=raftfs.service StartLimitIntervalSec=0 \
		'[Service]' Type=oneshot 'ExecCondition=test -e /mnt/raftfs/motd' \
		'ExecStart=cp /mnt/raftfs/motd /etc/motd' \
		'[Install]' WantedBy=raftfs.service >$units/motd-copy.service"
	type_on n1 'echo Welcome >/mnt/raftfs/motd'
	on_all 'systemctl enable --now motd-copy.path motd-copy.service'
}

recipe_path() {
	local text
	give_path_unit
	for text in quick-{1..6}; do
		motd_spreads "$text"
	done
	machine_halt n2
	type_on n1 'echo missed >/mnt/raftfs/motd'
	machine_boot n2
	copies n2 missed
	motd_spreads after-a-boot
	type_on n3 'systemctl stop raftfs'
	type_on n1 'echo missed-again >/mnt/raftfs/motd'
	gives n3 'systemctl is-active raftfs; systemctl --failed --no-legend' inactive
	type_on n3 'systemctl start raftfs'
	copies n3 missed-again
	motd_spreads after-a-restart
	gives n2 'journalctl -b | grep -i "ordering cycle"' ''
	on_all 'systemctl disable --now motd-copy.path motd-copy.service'
}

# --- HAProxy ----------------------------------------------------------------------

recipe_registry() {
	local name log='journalctl -u raftfs-watch@haproxy'
	install_on_all nginx haproxy
	give_host_names
	on_all 'hostname >/var/www/html/name'
	type_section 'Let HAProxy follow a registry'
	for name in n1 n2 n3; do
		balances "$name" 'n1 n2 n3'
	done
	bad_entries_do_no_harm 'n1 n2 n3' "$log"

	note 'A server stops while a load balancer has no raftfs'
	type_on n1 'systemctl stop raftfs'
	type_on n2 'systemctl stop nginx'
	balances n3 n3
	type_on n1 'systemctl start raftfs'
	balances n1 'n1 n3'
	type_on n2 'systemctl start nginx'
	balances n1 'n1 n2 n3'

	machine_cut n3
	balances n1 'n1 n2'
	must test "$(servers_of n3)" = 'n1 n2 n3'
	machine_heal n3
	balances n1 'n1 n2 n3'

	machine_crash n2
	balances n1 'n1 n3'
	machine_boot n2
	balances n2 'n1 n2 n3'

	note 'No quorum for longer than a session'
	machine_cut n2 && machine_cut n3
	sleep 15
	must test "$(servers_of n1)" = 'n1 n2 n3'
	machine_heal n2
	balances n1 'n1 n2'
	machine_heal n3
	balances n1 'n1 n2 n3'

	note 'All servers stop'
	type_lines $'n2# systemctl stop nginx\nn3# systemctl stop nginx'
	empty_registry_keeps_the_list 'systemctl stop nginx' "$log"
	on_all 'systemctl start nginx'
	balances n1 'n1 n2 n3'
}

# --- One certificate --------------------------------------------------------------

serve_the_latest_of() { # COUNT NAME...
	local name
	[ "$(issued | wc -l)" = "$1" ] || fail "not $1 certificates: $(issued)"
	for name in "${@:2}"; do
		eventually "$name" "openssl s_client -connect 127.0.0.1:443 |
			openssl x509 -noout -serial | grep -i '$(issued | tail -n 1)'"
	done
}
make_it_due() {
	type_on n3 'cd /mnt/raftfs/letsencrypt/live/site && openssl req -x509 -key privkey.pem \
		-days 1 -subj /CN=www.example.org -out cert.pem'
}
timers_fire_on() { at_once "$*" type_on 'systemctl start certbot'; } # NAME...

recipe_renewal() {
	local reload
	reload=$(commands_of 'Reload a service when its files change')
	install_on_all nginx certbot
	on_all 'systemctl stop certbot.timer' # the test chooses the moments
	pebble_start
	on_all "echo 'server = $ACME_DIRECTORY' >>/etc/letsencrypt/cli.ini"
	type_section 'Renew one certificate for all nodes'
	on_all "echo 'server { listen 443 ssl; $(grep ^ssl_ <<<"$reload" | xargs) }' \
		>/etc/nginx/conf.d/site.conf"
	type_lines "$(grep '^all#' <<<"$reload")"
	serve_the_latest_of 1 n1 n2 n3
	gives n2 'runuser -u nobody -- cat /mnt/raftfs/nginx/site.pem' '*Permission denied'
	gives n2 'stat -c %a /mnt/raftfs/nginx/site.pem' 600

	note 'All timers fire at once'
	make_it_due
	timers_fire_on n1 n2 n3
	serve_the_latest_of 2 n1 n2 n3
	gives n1 'raftfsctl log /nginx/site.pem | wc -l' 2

	note 'A machine fails after its renewal, before it has published the certificate'
	make_it_due
	type_on n1 'mkdir -p /mnt/raftfs/letsencrypt/renewal-hooks/post &&
		printf "%s\n" "#!/bin/sh" "[ \$(hostname) != n1 ] || exec sleep 1000" |
		install /dev/stdin /mnt/raftfs/letsencrypt/renewal-hooks/post/stall'
	type_on n1 'systemctl start --no-block certbot'
	eventually n1 'pgrep -xf "sleep 1000"'
	machine_crash n1
	await_quorum n2
	timers_fire_on n2
	serve_the_latest_of 3 n2 n3

	note 'Another machine renews'
	make_it_due
	timers_fire_on n2
	serve_the_latest_of 4 n2 n3
}

guide_found
for recipe in ${ONLY:-counter setting cron standby path registry renewal}; do
	"recipe_$recipe"
done
