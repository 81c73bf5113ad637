#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# interface.sh [COMMIT] - what scripts could rely on in the last release is still
# there: the options and commands in --help and in the manuals, the exit codes,
# the files in .raftfs, the metrics, the lines of the journal, and the keys of the
# status and of all JSON with the types of their values. Additions are allowed,
# and are printed. The test then takes away one thing of each kind, and checks
# that this is noticed.
#
# With an argument, the test compares with that commit instead.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
export LC_ALL=C

# --- An interface as a list of facts, one on each line ---------------------------

label() { sed "s|^|$1: |"; }
list_folder() { in_time ls "$1"; }

help_facts() { # PROGRAM
	local help
	help=$("$1" --help)
	grep -oP '(?<![\w-])--?\w[\w-]*|\b[a-z_]+=' <<<"$help"
	grep -oP '^  \K[a-z]+' <<<"$help" # commands, and then their subcommands
	grep -oP '(\| +|^ {2,12}|^  [a-z]+ +)\K[a-z]+(?= [A-Z]{2})|\[\K[a-z]+(?=\])' <<<"$help"
}

# Reads mdoc: all options, and the keywords and exit codes of their sections.
manual_facts() { # FILE
	awk '
	/^\.Sh / { section = substr($0, 5) }
	section == "EXIT STATUS" && /^\.It [0-9]/ { print "exit code", $2 }
	/^\.[A-Z]/ && section ~ /^(SYNOPSIS|DESCRIPTION|OPTIONS|COMMANDS|STATUS KEYS|OUTPUT)$/ {
		sub(/^\./, "")
		for (i = 1; i <= NF; i++)
			if ($i ~ /^[A-Z][a-z]$/)
				macro = $i
			else if (macro == "Fl" && $i ~ /^-?[A-Za-z0-9]/)
				print "-" $i
			else if (macro == "Cm" && $i ~ /^[a-z_]/)
				print $i
	}' "$1"
}

text_facts() {
	awk '{ print $1, $2 ~ /^[0-9]+$/ ? "number" : $2 ~ /^(yes|no)$/ ? "flag" : "text" }'
}

json_facts() {
	python3 -c '
import json, sys
def walk(path, value):
    print(path or ".", type(value).__name__)
    if isinstance(value, dict):
        for key in value:
            walk(path + "." + key, value[key])
    elif isinstance(value, list):
        for item in value:
            walk(path + "[]", item)
walk("", json.load(sys.stdin))'
}

exit_code() { # PROGRAM ARGUMENT...: runs it on the data folder of n1
	local words="${1##*/} ${*:2}"
	in_time "$1" --data "${DATA[1]}" "${@:2}" >/dev/null 2>&1 </dev/null
	echo "exit code $?: $words"
}

# shellcheck disable=SC2086 # each string is a list of arguments
running_facts() {
	local words
	list_folder "${MNT[1]}/.raftfs" | label .raftfs
	for words in --help --version --nonsense '--no-mount --reads nonsense' \
		'--no-mount --id a/b' '--no-mount --listen nonsense'; do
		exit_code "$RAFTFS" $words
	done
	for words in --help --version nonsense get status 'set /a 1' 'get /a' 'ls -0 /' \
		'rm /a' 'get /a' 'member list' 'member remove n1' 'member promote n9' \
		'transfer n9' 'member add a/b nonsense' "snapshot save $CLUSTER_DIR/backup" \
		"member add n2 ${ADDR[1]%:*}:7421 --learner"; do
		exit_code "$RAFTFSCTL" $words
	done
	ctl 1 status | text_facts | label status
	ctl 1 status --json | json_facts | label 'status --json'
	in_time cat "${MNT[1]}/.raftfs/status" | text_facts | label .raftfs/status
	in_time cat "${MNT[1]}/.raftfs/status.json" | json_facts |
		label .raftfs/status.json
}

metric_facts() { sed -E -e '/^# HELP/d' -e '/^#/!s/ [^ ]+$//' -e 's/="[^"]*"//g'; }
in_mount() { in_time env -C "${MNT[1]}" "$@"; } # COMMAND...

# shellcheck disable=SC2086 # each string is a list of arguments
later_facts() {
	local words version
	mkdir -p "$CLUSTER_DIR/local" && echo 1 >"$CLUSTER_DIR/local/f"
	for words in health 'health --nonsense' metrics locks level 'level hold' 'level auto' \
		'level nonsense' 'set /f 1' 'limits --history-interval 3600' 'limits --bytes 1' \
		'set /f 2' 'history /f' 'history /none' 'show /f@' \
		'restore /f@999' "apply $CLUSTER_DIR/local /dir" \
		"apply $CLUSTER_DIR/none /dir" 'forget /dir/f' log 'log --count x' \
		'watch --since x' 'trace --seconds x' 'invite n2' upgrade secret recover; do
		exit_code "$RAFTFSCTL" $words
	done
	version=$(ctl 1 history /f | awk '$1 ~ /^[0-9]+$/ { print $1; exit }')
	for words in show restore; do
		exit_code "$RAFTFSCTL" $words "/f@$version" | sed 's/@[0-9]*$/@VERSION/'
	done
	in_mount mv f g
	ctl 1 log --count 1 | cut -d ' ' -f 3- | label log
	ctl 1 log --count 1 --json | json_facts | label 'log --json'
	for words in health limits 'history /f'; do
		ctl 1 $words --json | json_facts | label "$words --json"
	done
	in_mount flock g "$RAFTFSCTL" --data "${DATA[1]}" locks --json | json_facts |
		label 'locks --json'
	ctl 1 metrics | metric_facts | label metrics
	in_mount cat .raftfs/metrics | metric_facts | label .raftfs/metrics
}

# The commands that take a path on a mount have no --data.
# shellcheck disable=SC2086 # each string is a list of arguments
script_facts() { # PROGRAMS
	local words
	help_facts "$1/raftfs-volumes" | label 'raftfs-volumes --help'
	for words in 'mkdir -p /s/t' 'mkdir /s' 'set --if-absent /s/f 1' 'set --if-absent /s/f 2' \
		'set --if-version 1 /s/f 3' 'rm --if-version 1 /s/f' 'get --default 1 /s/none' \
		'stat /s/f' 'stat /s/none' 'member mark n9' 'member demote n1'; do
		exit_code "$RAFTFSCTL" $words
	done
	ctl 1 stat --json /s/f | json_facts | label 'stat --json'
	for words in 'run s/lock -- true' 'run s/lock -- false' 'run s/lock -- /none' \
		'run s/lock' 'run --cooldown 1h s/lock -- false' \
		'run s/lock -- raftfsctl run --wait 0 s/lock -- true' \
		'run s/lock -- printenv RAFTFS_FENCE' 'register s/service 1 -- true' \
		'register s/f 1 -- true' 'update s/f -- cat' 'update s/f -- false'; do
		in_mount PATH="$1:$PATH" raftfsctl $words >/dev/null 2>&1 </dev/null
		echo "exit code $?: raftfsctl $words"
	done
	in_mount "$RAFTFSCTL" run s/lock -- "$RAFTFSCTL" --data "${DATA[1]}" locks --json |
		json_facts | label 'locks --json of a run'
}

# shellcheck disable=SC2086 # each string is a list of arguments
quota_facts() {
	local words
	for words in 'mkdir /q' 'limits /q --bytes 1M --inodes 2' 'limits /q' 'limits /none' \
		'limits /s --bytes 1M' 'limits /q --bytes 1' 'set /q/a 1' 'set /q/b 1' \
		'set /q/c 1' 'init --help' 'init --nonsense' 'join --help' 'join --nonsense'; do
		exit_code "$RAFTFSCTL" $words
	done
	ctl 1 limits /q --json | json_facts | label 'limits PATH --json'
	ctl 1 health --json | json_facts | label 'health --json with a full directory'
	ctl 1 metrics | metric_facts | label 'metrics with a full directory'
}

# shellcheck disable=SC2086 # each string is a list of arguments
preview_facts() {
	local words from=$CLUSTER_DIR/local
	ctl 1 apply --dry-run "$from" /q | label 'apply --dry-run'
	for words in "apply --dry-run $from /dir" "apply --dry-run $from /none/dir" \
		"apply --yes $from /dir" 'restore --yes /f@999' 'member ls' \
		'member remove n9 --json'; do
		exit_code "$RAFTFSCTL" $words
	done
	ctl 1 member list --json | json_facts | label 'member list --json'
}

describe() { # NAME PROGRAMS MANUALS: writes the facts to $CLUSTER_DIR/NAME
	local RAFTFS=$2/raftfs RAFTFSCTL=$2/raftfsctl facts=$CLUSTER_DIR/$1 program
	for program in raftfs raftfsctl; do
		help_facts "$2/$program" | label "$program --help"
		manual_facts "$3/$program.8" | label "$program.8"
	done >"$facts"
	manual_facts <(cat "$3"/*.[0-9]) | label manuals >>"$facts"
	cluster_start --listen "${ADDR[1]}" --reads strict --timeout "$DEADLINE" \
		--session-timeout "$DEADLINE" --snapshot-rate 8 -o noatime
	# The health has further keys once the replica has been verified.
	{
		ctl 1 verify --json | json_facts | label 'verify --json'
		later_facts
		script_facts "$2"
		quota_facts
		preview_facts
		running_facts
	} >>"$facts"
	must node_stop 1
	{
		exit_code "$RAFTFSCTL" status
		exit_code "$RAFTFS" -f --no-mount --id another
	} | label stopped >>"$facts"
	rm -rf "${DATA[1]}" "$CLUSTER_DIR/backup"
	sort -u -o "$facts" "$facts"
}

only_in() { comm -23 "$CLUSTER_DIR/$1" "$CLUSTER_DIR/$2"; } # NAME OTHER

# --- Nothing is missing ----------------------------------------------------------

cluster_begin 1
describe new "$RAFTFS_BUILD" man
old=$(tests/lib/sh/released.sh "$@") || { rc=$?; echo "$old"; exit "$rc"; }
describe released "$old" "$old/man"
only_in released new | label missing | grep . && fail "a part of the released interface is gone"
note "all $(wc -l <"$CLUSTER_DIR/released") facts of the release still hold"
only_in new released | label added

# --- A loss would be noticed -----------------------------------------------------

lossy=$CLUSTER_DIR/lossy
mkdir "$lossy"
ln -s "$RAFTFS" "$lossy/raftfs"
ln -s "$RAFTFS_BUILD/raftfs-volumes" "$lossy/"
cat >"$lossy/raftfsctl" <<END
#!/usr/bin/env bash
"$RAFTFSCTL" "\$@" | sed -E -e '/--socket|^  transfer|^lag:|"voter":/d' \\
	-e '/^raftfs_term |"max_file":|"bytes_used":/d' \\
	-e 's/"old_path"/"from"/; s/ mv rename / mv move /' \\
	-e 's/"term": ([0-9]+)/"term": "\\1"/'
exit \$((PIPESTATUS[0] != 0))
END
chmod +x "$lossy/raftfsctl"
cp man/*.[0-9] "$lossy/"
sed -i '/at-start/d' "$lossy"/*.[0-9]
grep -v 'Fl -snapshot-rate' man/raftfs.8 >"$lossy/raftfs.8"
grep -v promote man/raftfsctl.8 >"$lossy/raftfsctl.8"
list_folder() { in_time ls --ignore=leader "$1"; }

describe reduced "$lossy" "$lossy"
for fact in 'raftfsctl --help: --socket' 'raftfsctl --help: transfer' \
	'raftfs.8: --snapshot-rate' 'raftfsctl.8: promote' 'exit code 2: raftfsctl nonsense' \
	'.raftfs: leader' 'status: lag: number' 'status --json: .members[].voter bool' \
	'status --json: .term int' 'manuals: --at-start' 'metrics: raftfs_term' \
	'limits --json: .max_file int' 'log --json: .old_path str' \
	'limits PATH --json: .bytes_used int' 'member list --json: [].voter bool' \
	'log: n1 root mv rename /g /f' 'exit code 2: raftfsctl log --count x'; do
	only_in released reduced | grep -qxF "$fact" || fail "this loss was not noticed: $fact"
done
