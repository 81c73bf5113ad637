#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# locking_programs.sh - programs that rely on locks work from two nodes at once:
# they wait for each other or say that the file is busy, and lose no update.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh
export LC_ALL=C GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1

ROUNDS=10

run() { in_time "$@"; }
equal() { [ "$2" = "$3" ] || fail "$1: '$2' instead of '$3'"; }
rounds() { # FUNCTION N
	local i
	for ((i = 1; i <= ROUNDS; i++)); do
		must "$1" "$2" "$i"
	done
}
on_both() { # FUNCTION: calls it with node and round, on two nodes at once
	local first
	rounds "$1" 1 &
	first=$!
	rounds "$1" 2
	wait "$first" || fail "$1 on n1"
}
is_refused() { # TEXT COMMAND...
	! "${@:2}" >"$T/refusal" 2>&1 </dev/null || fail "not refused: ${*:2}"
	grep "$1" "$T/refusal" || fail "${*:2}: $(cat "$T/refusal")"
}
# Calls the command while n1 holds a POSIX lock on the file.
while_locked() { # FILE COMMAND...
	local holder
	rm -f "$T/locked"
	exec 7> >(run python3 -c 'import fcntl, sys
file = open(sys.argv[1], "a")
fcntl.lockf(file, fcntl.LOCK_EX)
open(sys.argv[2], "w")
sys.stdin.read()' "$A/$1" "$T/locked")
	holder=$!
	must wait_for test -e "$T/locked"
	"${@:2}"
	exec 7>&-
	must wait "$holder"
}

git_commit() {
	local git=(run git -C "${MNT[$1]}/work$1" -c user.name=n -c user.email=n@invalid)
	echo "$1 $2" >"${MNT[$1]}/work$1/file" && "${git[@]}" add file &&
		"${git[@]}" commit -q -m "$1 $2" &&
		"${git[@]}" push -q ../shared.git "HEAD:refs/heads/n$1"
}
git_keeps_every_push() {
	must run git init -q -b n1 --bare "$A/shared.git"
	must run git init -q -b main "$A/work1"
	must run git init -q -b main "$B/work2"
	on_both git_commit
	must run git -C "$B/shared.git" gc -q
	must run git -C "$A/shared.git" fsck --strict
	equal commits "$(run git -C "$A/shared.git" rev-list --all --count)" $((2 * ROUNDS))
}

# Without certificates these commands contact no server. They get no network.
certbot_on() { # N COMMAND [MODE]
	local dir=${MNT[$1]}/certbot
	run unshare --net certbot "$2" "${3:---non-interactive}" \
		--config-dir "$dir/config" --work-dir "$dir/work" --logs-dir "$dir/logs"
}
# The first instance waits for an e-mail address, and is then cancelled.
certbot_runs_on_one_node_at_a_time() {
	local first
	exec 7> >(certbot_on 1 register --force-interactive >"$T/certbot" 2>&1)
	first=$!
	must wait_for grep -qs 'Enter email address' "$T/certbot"
	is_refused 'Another instance of Certbot' certbot_on 2 certificates
	echo c >&7
	exec 7>&-
	! wait "$first" || fail "the registration was not cancelled"
	must certbot_on 2 certificates
}

rotate() {
	local log=${MNT[$1]}/$1-$2.log
	echo line >"$log"
	printf '%s {\nsize 1\nrotate 1\n}\n' "$log" >"$T/rotate$1"
	run logrotate --wait-for-state-lock --state "${MNT[$1]}/state" "$T/rotate$1" &&
		[ -s "$log.1" ]
}
# logrotate replaces the file that it has locked. On any filesystem a third run
# could therefore pass one that waits, so the runs come in pairs.
logrotate_shares_its_state() {
	local i first
	must rotate 1 0
	for ((i = 1; i <= ROUNDS; i++)); do
		rotate 1 "$i" &
		first=$!
		must rotate 2 "$i"
		must wait "$first"
	done
	equal "logs in the state" "$(run grep -c '\.log"' "$B/state")" $((2 * ROUNDS + 1))
}

php_request() {
	run php -d "session.save_path=${MNT[$1]}" -r '
		for ($i = 0; $i < 10; $i++) {
			session_id("shared");
			session_start() or exit(1);
			$_SESSION["n"] = ($_SESSION["n"] ?? 0) + 1;
			session_write_close();
			file_put_contents($argv[1], "x\n", FILE_APPEND | LOCK_EX) or exit(1);
		}' "${MNT[$1]}/requests"
}
php_sessions_lose_no_request() {
	on_both php_request
	equal session "$(run cat "$A/sess_shared")" "n|i:$((20 * ROUNDS));"
	equal requests "$(run grep -c x "$B/requests")" $((20 * ROUNDS))
}

rrd_update() { run rrdtool update "${MNT[$1]}/load.rrd" "$((1000000000 + $2)):$2"; }
# Both nodes offer each value. rrdtool does not wait for its lock, and refuses a
# time that the file has already.
rrd_offer() {
	local said
	until said=$(rrd_update "$1" "$2" 2>&1); do
		[[ $said != *'illegal attempt to update'* ]] || return 0
		[[ $said == *'could not lock RRD'* ]] || fail "rrdtool: $said"
	done
	echo "$2" >>"$T/accepted"
}
rrdtool_keeps_the_updates_of_both_nodes() {
	must run rrdtool create "$A/load.rrd" --start 1000000000 --step 1 \
		DS:load:GAUGE:5:U:U RRA:LAST:0.5:1:100
	while_locked load.rrd is_refused 'could not lock RRD' rrd_update 2 1
	on_both rrd_offer
	equal "accepted updates" "$(sort -n "$T/accepted" | xargs)" "$(seq "$ROUNDS" | xargs)"
	equal values "$(run rrdtool fetch "${MNT[3]}/load.rrd" LAST -s 1000000000 \
		-e $((999999999 + ROUNDS)) | awk '/:/ { print $2 + 0 }' | xargs)" \
		"$(seq "$ROUNDS" | xargs)"
}

# The editor appends the line that it reads from stdin.
visudo_on() { SUDO_EDITOR=$T/editor run visudo -f "${MNT[$1]}/sudoers"; }
visudo_admits_one_editor() {
	local first
	printf '#!/bin/sh\ntouch "$0.runs"\nhead -n 1 >>"$2"\n' >"$T/editor"
	chmod +x "$T/editor"
	exec 7> >(visudo_on 1)
	first=$!
	must wait_for test -e "$T/editor.runs"
	is_refused busy visudo_on 2
	echo 'one ALL=/bin/true' >&7
	exec 7>&-
	must wait "$first"
	must visudo_on 2 <<<'two ALL=/bin/true'
	equal sudoers "$(run cut -d ' ' -f 1 "$A/sudoers" | xargs)" 'one two'
}

for program in git certbot logrotate php rrdtool visudo python3; do
	command -v "$program" >/dev/null || skip "needs $program: packaging/deps.sh more long"
done
cluster_begin 3
cluster_start
A=${MNT[1]} B=${MNT[2]} T=$CLUSTER_DIR
git_keeps_every_push
certbot_runs_on_one_node_at_a_time
logrotate_shares_its_state
php_sessions_lose_no_request
rrdtool_keeps_the_updates_of_both_nodes
visudo_admits_one_editor
