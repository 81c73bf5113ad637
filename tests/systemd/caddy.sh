#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# caddy.sh - with the commands in docs/recipes.md, three instances of Debian's Caddy
# serve the same certificate, and share its renewals, also when a machine is lost.
# The commands in docs/security.md give another service's user one id, too.
#
# Caddy 2.6 may order a certificate twice, so the orders are not counted. The
# instances can agree on a serial number only through the tree.
# shellcheck disable=SC2016 # the machines expand their commands
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/machines.sh
. tests/lib/sh/guide.sh
. tests/lib/sh/recipes.sh
. tests/lib/sh/pebble.sh
machines_begin

DOCUMENTS+=(docs/security.md)
RECIPE=$(commands_of "Share Caddy's certificates")
START=$(tail -n 1 <<<"$RECIPE")
LIFETIME=45 # seconds; Caddy renews in the last third
SERIAL=''   # of the certificate on which they have last agreed

serial_on() { # NAME
	on "$1" 'openssl s_client -connect 127.0.0.1:443 -servername www.example.org 2>&1 |
		openssl x509 -noout -serial' | sed -n 's/^serial=0*//p'
}
agree() { # OLD NAME...: on one of pebble's certificates, but not on OLD
	local name
	SERIAL=$(serial_on "$2")
	[ "$SERIAL" != "$1" ] && issued | grep -qix "$SERIAL" || return
	for name in "${@:3}"; do
		[ "$(serial_on "$name")" = "$SERIAL" ] || return
	done
}
await_renewal() { DEADLINE=$((3 * LIFETIME + DEADLINE)) wait_for "$@"; } # COMMAND...
serve_other_than() { # OLD NAME...
	await_renewal agree "$@" || fail "${*:2} do not agree on a new one; issued: $(issued)"
	note "${*:2} serve $SERIAL"
}
serve_the_same() { serve_other_than '' "$@"; } # NAME...
share_a_renewal() { serve_the_same "$@" && serve_other_than "$SERIAL" "$@"; } # NAME...

# Without the recipe's first lines, these machines would give a new user different ids.
use_up_some_ids() {
	type_on n2 'useradd --system first && adduser --system --group second'
	type_on n3 'useradd --system first && useradd --system second'
}

# Pebble is the only issuer, and Caddy looks at its certificates every second.
add_test_options() {
	on_all "sed -i '/storage/a cert_issuer acme $ACME_DIRECTORY\nrenew_interval 1s' \
		/etc/caddy/Caddyfile"
}

only_caddy_reads_the_key() {
	local name key='/mnt/raftfs/caddy/certificates/*/www.example.org/www.example.org.key'
	for name in n1 n2 n3; do
		gives "$name" "stat -c '%U:%G %a' $key" 'caddy:caddy 600'
	done
	gives n2 "runuser -u first -- cat $key" '*Permission denied'
}

renewals_of() { on "$1" 'journalctl -u caddy | grep -c "certificate renewed successfully"'; }
has_renewed_more_than() { [ "$(renewals_of "$1")" -gt "$2" ]; } # NAME COUNT

# Pebble asks only n3, which now leaves the renewals to n2.
another_node_answers_the_challenge() {
	local before
	type_on n3 'sed -i /renew_interval/d /etc/caddy/Caddyfile && systemctl restart caddy'
	before=$(renewals_of n2)
	must await_renewal has_renewed_more_than n2 "$before"
}

guide_found
on_all 'echo 127.0.0.1 localhost >>/etc/hosts' # Caddy listens there
install_on_all ca-certificates openssl adduser
pebble_start "$LIFETIME"
use_up_some_ids
type_lines "$(sed '$d' <<<"$RECIPE")"
add_test_options

# A challenge would fail while n3 has no Caddy, and Caddy waits a minute after that.
type_lines "${START/all/n3}"
serve_the_same n3
type_lines "${START/all/n1}"$'\n'"${START/all/n2}"
share_a_renewal n1 n2 n3
only_caddy_reads_the_key

note 'A machine is lost, and comes back'
machine_crash n1
share_a_renewal n2 n3
machine_boot n1
serve_the_same n1 n2 n3

note 'Caddy waits for a late tree'
type_on n1 'systemctl mask --runtime --now raftfs && systemctl stop raftfs-holder'
type_on n1 '! systemctl restart caddy'
type_on n1 'systemctl unmask --runtime raftfs && systemctl start raftfs'
serve_the_same n1 n2 n3

note 'Caddy starts without a quorum'
machine_cut n1
await_no_quorum n1
type_on n1 'systemctl restart caddy'
serve_the_same n1
machine_halt n1

another_node_answers_the_challenge

machine_boot n1
type_section 'Owners are numbers'
install_on_all haproxy
type_on n1 'install -m 600 -o haproxy -g haproxy /dev/null /mnt/raftfs/key'
gives n2 'stat -c %U:%G /mnt/raftfs/key' haproxy:haproxy
