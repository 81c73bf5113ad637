#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# demo_picture.sh - draws the picture of the README from the output of demo.sh.
#
# usage: make demo | packaging/demo_picture.sh >docs/demo.svg
#
# The picture is a terminal with two of the demo's paragraphs side by side, so that it
# takes little of the first screen. Without both, nothing is printed and the exit code is 1.
set -u

read -r -d '' program <<'AWK'
function escaped(text) {
	gsub(/&/, "\\&amp;", text)
	gsub(/</, "\\&lt;", text)
	gsub(/>/, "\\&gt;", text)
	return text
}
function color(line) {
	return line ~ /^  \$ / ? "#e6edf3" : line ~ /^  / ? "#7ee787" : "#79c0ff"
}
function draw(column, x,	row, line) {
	for (row = 1; row <= count[column]; row++) {
		line = text[column, row]
		printf "<text x=\"%d\" y=\"%d\" fill=\"%s\" xml:space=\"preserve\">%s</text>\n",
			x, 10 + 17 * row, color(line), escaped(line)
	}
}
/^What is written/ { column = 1 }
/^The leader is killed/ { column = 2 }
/^$/ { column = 0 }
column { text[column, ++count[column]] = $0 }
END {
	if (!count[1] || !count[2]) {
		print "demo_picture.sh: the input is not the output of demo.sh" >"/dev/stderr"
		exit 1
	}
	height = 26 + 17 * (count[1] > count[2] ? count[1] : count[2])
	printf "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"840\" height=\"%d\"", height
	print " font-family=\"monospace\" font-size=\"13\">"
	print "<rect width=\"100%\" height=\"100%\" rx=\"6\" fill=\"#0d1117\"/>"
	draw(1, 16)
	draw(2, 448)
	print "</svg>"
}
AWK
exec awk "$program"
