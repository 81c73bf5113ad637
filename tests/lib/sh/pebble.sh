# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after machines.sh - a certificate authority for the machines n1, n2 and n3.
#
#   pebble_start [SECONDS]   its certificates are valid for so long, or for 90 days
#   issued                   prints their serial numbers
#
# It runs beside the machines, serves $ACME_DIRECTORY, and finds www.example.org on n3.
# The machines must have the package ca-certificates.
command -v pebble >/dev/null || skip "needs pebble"

# shellcheck disable=SC2034 # for the caller
ACME_DIRECTORY=https://10.0.0.100:14000/dir

pebble_start() { # [SECONDS]
	local home=$MACHINES/pebble name
	mkdir "$home"
	must ip address add 10.0.0.100/24 dev switch
	must openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=pebble -keyout "$home/key" \
		-addext subjectAltName=IP:10.0.0.100 -out "$home/cert" 2>/dev/null
	cat >"$home/config" <<-END
		{"pebble": {"listenAddress": "10.0.0.100:14000", "httpPort": 80, "tlsPort": 443,
		"certificate": "cert", "privateKey": "key",
		"certificateValidityPeriod": ${1:-7776000}}}
	END
	echo '10.0.0.3 www.example.org' >"$home/hosts"
	# shellcheck disable=SC2016 # expanded there
	PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 PEBBLE_AUTHZREUSE=0 unshare --mount \
		sh -c 'cd "$0" && mount --bind hosts /etc/hosts && exec pebble -config config' \
		"$home" >"$home/log" 2>&1 &
	must wait_for grep -q 'ACME directory available' "$home/log"
	for name in n1 n2 n3; do
		cat "$home/cert" >>"$MACHINES/$name/root/etc/ssl/certs/ca-certificates.crt"
	done
}
issued() { grep -oP 'Issued certificate serial 0*\K\w+' "$MACHINES/pebble/log"; }
