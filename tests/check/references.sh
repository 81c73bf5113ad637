#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# references.sh [ROOT] - everything that comments and documents refer to can be
# opened: files and directories of the project, invariants ("FILE, CODE"), functions
# ("FILE, FUNCTION()") and headings ('FILE, "HEADING"') in them, and numbers of
# tests/PITFALLS.md. Papers are cited with their section. Without ROOT it
# checks this tree, and then that one planted breach of each kind is found.
# (rows.sh checks that each pitfall has a test.)
set -u
cd "$(dirname "$0")/../.." || exit 1

# Reads the names of all files from stdin, then the files. A comment
# or a paragraph is searched as a whole, because a reference may
# continue on the next line.
read -r -d '' rules <<'RULES'
function breach(what) { print file ":" start ": " what }
function later(kind, what, text) { # answered at the end, when all files have been read
	asked[++count] = kind SUBSEP what
	answer[count] = file ":" start ": " text
}
function exists(word) {
	sub(/\/$|\.o$/, "", word)
	return word in paths || word ".c" in paths
}
function judge_word(word, next_word) {
	if (word !~ /^[A-Za-z0-9_][A-Za-z0-9_.\/-]*$/ ||
	    word ~ /^(linux|sys|raftfs\/ioctl|[A-Z]+\.)/)
		return # a pattern, an installed header, or a placeholder
	if (word ~ /\.(c|h|sh|md|mk|proto|txt|patch)$/) {
		if (!exists(word))
			breach("there is no " word)
		else if (next_word ~ /^[A-Z][A-Z]?[0-9]+[.:,]?$/) {
			sub(/[.:,]$/, "", next_word)
			later("part", word SUBSEP next_word, word " has no " next_word)
		}
	} else if (word ~ /^(base|proto|raft|kv|fs|tests|docs|docker|packaging)\/./) {
		sub(/[.:-]+$/, "", word)
		if (!exists(word))
			breach("there is no " word)
	}
}
function judge_bugs(text, pattern,	i, n, number) {
	while (match(text, pattern)) {
		n = split(substr(text, RSTART, RLENGTH), number, /[^0-9]+/)
		for (i = 1; i <= n; i++)
			if (number[i] != "")
				later("bug", number[i], "there is no pitfall " number[i])
		text = substr(text, RSTART + RLENGTH)
	}
}
function judge_functions(text,	list, i, n, word) { # "FILE, a(), b() and c()"
	while (match(text, /[a-z0-9_\/]+\.[ch]`?((,| and|, and) `?[a-z0-9_]+\(\)`?)+/)) {
		list = substr(text, RSTART, RLENGTH)
		text = substr(text, RSTART + RLENGTH)
		n = split(list, word, /[`, ]+/)
		for (i = 2; i <= n; i++)
			if (word[i] ~ /\(\)$/)
				later("part", word[1] SUBSEP word[i], word[1] " has no " word[i])
	}
}
function judge(	text, i, n, word, all) {
	text = block
	block = ""
	if (text ~ /[a-z]\/[a-z]|\.(c|h|sh|md|mk|proto|txt|patch)/) {
		gsub(/  +/, " - ", text) # the next column is not part of the reference
		n = split(text, word, /[][ \t(),;"`'=|]+/)
		for (i = 1; i <= n; i++)
			if (word[i] ~ /[.\/]/) {
				if (word[i] ~ /[a-z][.:]$/)
					judge_word(substr(word[i], 1, length(word[i]) - 1), "")
				else
					judge_word(word[i], word[i + 1])
			}
	}
	if (text ~ /PITFALLS|[Pp]itfall/) {
		if (text ~ /PITFALLS\.md/)
			named = file
		if (text ~ /[Pp]itfalls? [0-9]/ && named != file)
			breach("pitfall of which list? Name tests/PITFALLS.md first")
		judge_bugs(text, "(PITFALLS[.]md,|[Pp]itfalls?) [0-9]+((, | and )[0-9]+)*")
	}
	if (text ~ /(^|[^A-Za-z])[Rr]ows? [0-9]/)
		breach("a row of what?")
	if (text ~ /Raft [0-9]+\.[0-9]/)
		breach("a section of which document?")
	if (text ~ /thesis/ && file != "tests/PITFALLS.md") {
		all = text
		if (gsub(/thesis/, "", all) > gsub(/thesis, (section|chapter)s? [0-9]/, "", text))
			breach("which section of the thesis?")
	}
	if (text ~ /\(\)/)
		judge_functions(text)
	while (match(text, /[A-Za-z_\/-]+\.md, "[^"]+"/)) {
		split(substr(text, RSTART, RLENGTH), word, /, "|"/)
		later("part", word[1] SUBSEP word[2], word[1] " has no heading " word[2])
		text = substr(text, RSTART + RLENGTH)
	}
}
function add(text) {
	if (block == "")
		start = FNR
	block = block " " text
}
function end_of_file() {
	if (block != "")
		judge()
	inside = 0
}

NR == FNR { # each file and directory under all its short names: kv/kv.h, kv.h
	for (whole = $0; whole != "" && !(whole in seen); sub(/\/?[^\/]*$/, "", whole)) {
		seen[whole]
		for (end = whole; ; end = substr(end, index(end, "/") + 1)) {
			paths[end] = paths[end] " " whole
			if (index(end, "/") == 0)
				break
		}
	}
	next
}
FNR == 1 {
	end_of_file()
	file = FILENAME
	kind = file ~ /\.([ch]|proto)$/ ? "c" : file ~ /\.(md|[0-9])$/ ? "text" : "script"
}
kind == "c" {
	if (!inside && $0 ~ /^[[A-Za-z_]/ && match($0, /[a-z0-9_]+\(/))
		parts[file, substr($0, RSTART, RLENGTH) ")"]
	code = ""
	if (inside && match($0, /^[ \t]*\*[ \t]+[A-Z][A-Z]?[0-9]+ /)) { # an invariant
		code = substr($0, RSTART, RLENGTH)
		gsub(/[ \t*]/, "", code)
		parts[file, code]
	}
	line = $0
	while (inside || index(line, "/*")) {
		if (!inside) {
			if (index(substr(line, 1, index(line, "/*")), "\""))
				gsub(/'\\?"'|"([^"\\]|\\.)*"/, "", line)
			if ((at = index(line, "/*")) == 0)
				break
			line = substr(line, at + 2)
			inside = 1
		}
		at = index(line, "*/")
		text = at ? substr(line, 1, at - 1) : line
		sub(/^[ \t]*\*?[ \t]*/, "", text)
		add(code == "" ? text : " " text)
		if (!at)
			break
		judge()
		inside = 0
		line = substr(line, at + 2)
	}
	next
}
kind == "text" {
	if (file == "tests/PITFALLS.md" && match($0, /^- \*\*[0-9]+\*\* /))
		bugs[substr($0, 5, RLENGTH - 7)]
	if (match($0, /^#+ /))
		parts[file, substr($0, RLENGTH + 1)]
	if ($0 ~ /^[ \t]*$/)
		judge()
	else
		add(substr($0, match($0, /[^ \t]/)))
	next
}
/^[ \t]*#/ { sub(/^[ \t]*#+[ \t]*/, ""); add($0); next }
block != "" { judge() }
/^[^"']*[ \t]# / { sub(/^[^"']*[ \t]# /, ""); add($0); judge() }

END {
	end_of_file()
	for (i = 1; i <= count; i++) {
		split(asked[i], ask, SUBSEP)
		found = ask[1] == "bug" && ask[2] in bugs
		n = ask[1] == "bug" ? 0 : split(paths[ask[2]], path, " ")
		for (k = 1; k <= n; k++)
			found = found || (path[k], ask[3]) in parts
		if (!found)
			print answer[i]
	}
}
RULES

check_tree() { # ROOT
	(
		cd "$1" || exit 1
		names=$(find base proto raft kv fs tests docs man docker packaging .ci \
			./*.md Makefile -type f 2>/dev/null | sed 's|^\./||' | sort)
		mapfile -t files < <(grep -vE '\.(gz|html|patch)$' <<<"$names")
		awk "$rules" - "${files[@]}" <<<"$names"
	)
}

if [ $# -ge 1 ]; then
	breaches=$(check_tree "$1")
	[ -z "$breaches" ] || { echo "$breaches"; exit 1; }
	exit 0
fi

rc=0
breaches=$(check_tree .)
[ -z "$breaches" ] || { echo "$breaches"; rc=1; }

scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT
mkdir -p "$scratch/base" "$scratch/tests"
printf '# Pitfalls\n\n- **7** It ends.\n' >"$scratch/tests/PITFALLS.md"
printf '/* log.h - lines.\n *\n *   L1  a line ends */\nint log_end(int line);\n' \
	>"$scratch/base/log.h"
said() { # COMMENT: prints what is reported for it
	printf '/* %s */\nint x;\n' "$1" >"$scratch/base/plant.c"
	check_tree "$scratch"
}
planted() { # COMMENT: a breach in it must be reported
	[[ $(said "$1") == "base/plant.c:1: "* ]] && return
	echo "a planted breach was not found: $1"
	rc=1
}
fine='See log.h, L1; base/log.h, log_end(); tests/PITFALLS.md, "Pitfalls", and
 * tests/PITFALLS.md, 7; pitfall
 * 7; Raft thesis, section 6.4.'
[ -z "$(said "$fine")" ] || { echo "taken for a breach:"; said "$fine"; rc=1; }
planted 'See nothing.h.'
planted 'See base/nothing.'
planted 'See log.h, L2.'
planted 'See log.h, log_end() and log_begin().'
planted 'See tests/PITFALLS.md, "Windfalls".'
planted 'See tests/PITFALLS.md, 8.'
planted 'See tests/PITFALLS.md, 7 and 8.'
planted 'This is pitfall 7.'
planted 'This is row 7.'
planted 'Reads (thesis 6.4).'
planted 'Reads, as in the thesis.'
planted 'Elections (Raft 5.2).'
printf 'all:\n\n# See tests/PITFALLS.md,\n# 8.\n' >"$scratch/Makefile"
printf 'See [this page](docs/nothing.md).\n' >"$scratch/README.md"
[ "$(said 'Fine.' | cut -d : -f 1,2 | sort | xargs)" = "Makefile:3 README.md:1" ] ||
	{ echo "scripts or documents are not read"; said 'Fine.'; rc=1; }
exit "$rc"
