#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# ssh_recipe.sh - with the commands in docs/recipes.md, a machine without raftfs keeps a copy
# of one directory over SSH. Its key lets it neither write nor read anything else.
#
# The SSH servers run in a sandbox without a route out, with keys that the test generates.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/hosts.sh
. tests/lib/sh/typing.sh
[ -x /usr/sbin/sshd ] || skip "needs openssh-server"
hosts_begin "$@"

SITE=/mnt/raftfs/site
SSH='ssh -o BatchMode=yes -i /etc/ssh/site-key -l site-reader'

start_the_machines() {
	local name
	host_boot n1 n2 n3 n4
	for name in n1 n2 n3; do
		must install tests/lib/sh/systemctl.sh "$SANDBOX/$name/usr/local/bin/systemctl"
		type_on $name 'mkdir /etc/raftfs /mnt/raftfs /run/sshd &&
			echo "mountpoint = /mnt/raftfs" >/etc/raftfs/raftfs.conf &&
			rm -r /etc/ssh && mkdir /etc/ssh &&
			ssh-keygen -q -t ed25519 -N "" -f /etc/ssh/ssh_host_ed25519_key'
		host_spawn $name sshd /usr/sbin/sshd -D -e -f /usr/share/openssh/sshd_config
		must wait_for grep -q 'listening on 0.0.0.0' "$SANDBOX/$name.sshd.log"
	done
	type_on n4 'rm -r /usr/local/bin/*raftfs* /etc/ssh && mkdir -p /etc/ssh /etc/cron.d &&
		mount --bind /dev/null /dev/fuse &&
		printf "10.0.0.%s n%s\n" 1 1 2 2 3 3 >/etc/hosts'
	type_founding_by_hand
	for name in n1 n2 n3; do eventually $name 'raftfsctl health'; done
}

type_the_recipe() {
	local lines
	lines=$(commands_of 'Copy one directory to an untrusted machine')
	type_lines "$(sed '/site-key.pub$/q' <<<"$lines")"
	type_lines "$(sed "1,/site-key.pub$/d; s|PUBLIC_KEY|$SAID|" <<<"$lines")"
	CRON_JOB=$(on n4 "sed 's/.* root //' /etc/cron.d/site")
}

receives() { type_on n4 "$CRON_JOB" && gives n4 'cat /srv/site/page' "$1"; } # CONTENT
fails_and_keeps() { # MESSAGE CONTENT
	gives n4 "$CRON_JOB || cat /srv/site/page" "*$1*"$'\n'"$2"
}

the_copy_follows_the_tree() {
	type_on n2 "cd $SITE && echo one >page && touch -d @1 page && mkdir old && touch old/file"
	receives one
	gives n4 'ls /srv/site/old' file
	type_on n3 "cd $SITE && echo two >page && touch -d @1 page && rm -r old"
	receives two
	gives n4 'ls /srv/site' page
}

# In the next two cases the modes allow the access, so only the options of the key prevent it.
nothing_else_can_be_read() {
	local request
	type_on n2 "echo private >/mnt/raftfs/other && ln -s ../other $SITE/link"
	for request in '' 'cat /mnt/raftfs/other' '-s sftp'; do
		type_on n4 "$SSH n1 $request >answer && ! grep private answer"
		gives n4 'tar -tf answer | sort | xargs' 'site/ site/link site/page'
	done
	gives n4 "$SSH -W 10.0.0.2:22 n1" '*administratively prohibited*'
	gives n4 "$SSH -tt n1 >/dev/null" '*PTY allocation request failed*'
}

nothing_can_be_written() {
	type_on n2 "install -d -m 777 $SITE/open"
	type_on n4 "$SSH n1 touch $SITE/open/file >/dev/null"
	gives n4 "rsync -e '$SSH' /srv/site/page n1:$SITE/open/" '*rsync error*'
	gives n2 "ls $SITE/open" ''
}

an_incomplete_archive_changes_nothing() {
	type_on n2 "echo three >$SITE/page && install -m 600 $SITE/page $SITE/key"
	fails_and_keeps 'site/key*Permission denied' two
	type_on n2 "rm $SITE/key"
}

another_node_steps_in() {
	type_on n1 'systemctl stop raftfs'
	eventually n2 "echo four >$SITE/page"
	receives four
}

access_is_revoked() {
	type_on n2 "echo five >$SITE/page"
	type_lines 'all# rm /var/lib/site-reader/.ssh/authorized_keys'
	fails_and_keeps 'Permission denied (publickey' four
}

start_the_machines
type_the_recipe
the_copy_follows_the_tree
nothing_else_can_be_read
nothing_can_be_written
an_incomplete_archive_changes_nothing
another_node_steps_in
access_is_revoked
