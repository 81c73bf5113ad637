# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced - completion of raftfs and raftfsctl for bash. Options and commands
# come from --help, so they are those of the installed programs. If nothing is
# offered, bash completes file names.

_raftfs_offer() { # WORD: offers the lines of stdin that begin with it
	local line
	while IFS= read -r line; do
		[[ $line != "$1"* ]] || COMPREPLY+=("$line")
	done
}

_raftfs_options() { grep -oE -- '--[a-z][a-z0-9-]+|\[-[0-9a-z]\]' | tr -d '[]' | sort -u; }

_raftfs() { # PROGRAM WORD PREVIOUS
	COMPREPLY=()
	if [ "$3" = --reads ]; then
		_raftfs_offer "$2" < <(printf '%s\n' fresh strict local)
	elif [[ $2 == -* ]]; then
		_raftfs_offer "$2" < <("$1" --help 2>/dev/null | _raftfs_options)
	fi
}

_raftfsctl_words() { # PROGRAM WORD PREVIOUS: prints what may come next
	local help commands i
	help=$("$1" --help 2>/dev/null)
	commands=$(sed -n 's/^  \([a-z][a-z]*\).*/\1/p' <<<"$help")
	for ((i = 1; i < COMP_CWORD; i++)); do
		! grep -qxF -- "${COMP_WORDS[i]}" <<<"$commands" || break
	done
	if [ "$i" = "$COMP_CWORD" ]; then
		case $3:$2 in
		--*) ;;
		*:-*) grep '^  -' <<<"$help" | _raftfs_options ;;
		*) echo "$commands" ;;
		esac
	elif [[ " ${COMP_WORDS[*]:i:COMP_CWORD-i} " == *' -- '* ]]; then
		[[ $3 != -- || ! ${COMP_WORDS[i]} =~ ^(run|register|update)$ ]] ||
			compgen -c -- "$2" | sort -u
	elif [[ $2 == -* && ${COMP_WORDS[i]} == snapshot ]]; then
		"$1" snapshot --help 2>/dev/null | sed '/^$/q' | tr '|' '\n' |
			grep -F -- " ${COMP_WORDS[i + 1]} " | _raftfs_options
	elif [[ $2 == -* ]]; then
		"$1" "${COMP_WORDS[i]}" --help 2>/dev/null | sed 's/\[--data[^]]*\]//; /^$/q' |
			_raftfs_options
	else
		case ${COMP_WORDS[*]:i:COMP_CWORD-i} in
		member) printf '%s\n' list add promote demote mark unmark remove replace address ;;
		tag) printf '%s\n' list remove ;;
		'tag remove' | 'tag rm')
			timeout 2 "${COMP_WORDS[@]:0:i}" tag list 2>/dev/null | sed '1d; s/ .*//'
			;;
		reloads)
			timeout 2 "${COMP_WORDS[@]:0:i}" reloads 2>/dev/null | sed '1d; s/ .*//' | uniq
			;;
		level) printf '%s\n' now hold auto ;;
		snapshot) printf '%s\n' save verify ls extract ;;
		init* | join\ *)
			[[ $2 == = || $3 == = ]] || printf '%s=\n' id data mountpoint listen reads \
				timeout session-timeout hard keep-mount avoid-leading no-mount
			;;
		help) echo "$commands" ;;
		transfer | 'member promote' | 'member demote' | 'member mark' | 'member unmark' | \
			'member remove' | 'member replace' | 'member address')
			timeout 2 "${COMP_WORDS[@]:0:i}" member list 2>/dev/null | cut -d ' ' -f 1
			;;
		esac
	fi
}

_raftfsctl() { # PROGRAM WORD PREVIOUS
	COMPREPLY=()
	_raftfs_offer "$2" < <(_raftfsctl_words "$@")
	[[ ${COMPREPLY[0]:-} != *= ]] || compopt -o nospace 2>/dev/null || true
}

complete -o default -F _raftfs raftfs
complete -o default -F _raftfsctl raftfsctl
