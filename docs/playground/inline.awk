# SPDX-License-Identifier: Apache-2.0
# inline.awk - prints a page with its style sheet and its scripts inside it. They are read from
# the directory `sources`, except for cores.js, which is in the directory `built`.
function embed(tag, name,	path, line, rc) {
	path = (name == "cores.js" ? built : sources) "/" name
	print "<" tag ">"
	while ((rc = (getline line <path)) > 0)
		print line
	if (rc < 0) {
		print "inline.awk: cannot read " path >"/dev/stderr"
		exit 1
	}
	print "</" tag ">"
}

BEGIN { FS = "\"" }
/^<link rel="stylesheet" href=/ { embed("style", $4); next }
/^<script src=/ { embed("script", $2); next }
{ print }
