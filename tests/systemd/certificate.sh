#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# certificate.sh - with the commands in docs/recipes.md, "Reload a service when its
# files change", nginx serves a certificate that another node has replaced.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/machines.sh
machines_begin

section() { sed -nE "/^## $1/,/^## /s/^    //p" docs/recipes.md; } # TITLE
typed_on() { section "Reload a service" | sed -n "s/^$1# //p"; } # PROMPT

renew() { # NAME: of the new certificate
	must openssl req -x509 -newkey ed25519 -nodes -subj "/CN=$1" -keyout - \
		>"$MACHINES/n1/root/root/site.pem"
	type_on n1 "$(typed_on n1)"
}
is_served() { # NAME
	eventually n2 "openssl s_client -connect 127.0.0.1:443 | grep -x 'subject=CN = $1'"
}

machine_boot n1 n2
for name in n1 n2; do
	type_on "$name" 'apt install ./raftfs_*.deb && printf "%s\n" "insecure = yes" \
		"peers = n1=10.0.0.1:7000, n2=10.0.0.2:7000" >>/etc/raftfs/raftfs.conf &&
		systemctl enable --now --no-block raftfs'
done
eventually n1 'test -e /mnt/raftfs/.raftfs && touch /mnt/raftfs/probe'
renew first

type_on n2 'apt install nginx openssl && mkdir /etc/systemd/system/nginx.service.d'
echo "server { listen 443 ssl; $(section "Reload a service" | grep ^ssl_) }" \
	>"$MACHINES/n2/root/etc/nginx/conf.d/site.conf"
grep -A 2 -xF '[Unit]' man/raftfs.service.8 \
	>"$MACHINES/n2/root/etc/systemd/system/nginx.service.d/override.conf"
type_on n2 "$(typed_on all)"
is_served first
gives n2 'stat -c %a /mnt/raftfs/nginx/site.pem' 600

renew second
is_served second
gives n2 "$(typed_on n2)" '* n1 root raftfsctl write /nginx/site.pem*'

type_on n2 'systemctl reload raftfs'
renew third
is_served third

machine_halt n2
machine_boot n2
eventually n1 'touch /mnt/raftfs/probe'
renew fourth
is_served fourth

# Another path and another command.
type_on n2 "printf '%s\n' WATCH=/probe 'COMMAND=cat /mnt/raftfs/probe >/root/copy' \
	>/etc/raftfs/copy.watch && systemctl start raftfs-watch@copy"
eventually n2 'test -e copy'
type_on n1 'echo new >/mnt/raftfs/probe'
eventually n2 'grep new copy'

type_on n2 'apt purge raftfs'
gives n2 'pgrep raftfsctl; find /etc/systemd -name "raftfs*"' ''
