#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# includes.sh [ROOT] - each file includes only what the table below allows for
# its directory, so that lower directories never depend on higher ones. Without ROOT it
# checks this tree, and then that one planted breach of each kind is found.
set -u
cd "$(dirname "$0")/../.." || exit 1

# The headers by which the layers above use kv and the tree.
of_kv='^kv/(kv|members|store/batch|apply/machine)\.h$'
of_kv+=' ^kv/(backup/(last_)?backup|erasure/erasure|status/(overview|status|trace))\.h$'
of_tree='^fs/tree/(tree|cache_key|read_keys|capacity|census|origin|resources)\.h$'
of_tree+=' ^fs/tree/(lock/(claim|lock|run|turn)|ops/(overtaken|patch|redundant|registration))\.h$'
of_tree+=' ^fs/tree/ops/(op_empty|program_marks)\.h$'
of_tree+=' ^fs/tree/(ops/edits|journal/(closes|journal|reloads))\.h$'
of_tree+=' ^fs/tree/tags/(tag|tag_walk)\.h$'
of_tree+=' ^fs/tree/records/(acl|backlink|owners|quota)\.h$'
of_tree+=' ^fs/tree/history/(erasure|revision_reader)\.h$'
of_tree+=' ^fs/tree/undo/(change_search|old_rights|undo_room|versioned_files|whole_search)\.h$'

# Each entry is a name and a pattern for its files, followed by patterns of what
# they may include: project files and libraries. Lines with "system" forbid
# system headers. The first entry that matches a file counts.
table='
base ^base/
	project ^base/
	library xxhash utf8proc
proto ^proto/
	project ^proto/ ^base/(bytes|check)\.h$
	library pb
log ^raft/log/
	project ^raft/log/ ^raft/core/raft\.h$ ^base/
	library xxhash
configuration ^raft/configuration/
	project ^raft/configuration/ ^raft/core/raft\.h$ ^base/
transport ^raft/transport/
	project ^raft/(transport|configuration)/ ^raft/log/entry\.h$ ^raft/core/raft\.h$
	project ^raft/core/extensions/flight\.h$ ^(proto|base)/
	library uv pb openssl xxhash
membership ^raft/membership/
	project ^raft/(membership|transport|configuration)/ ^raft/log/disk\.h$ ^raft/core/raft\.h$
	project ^(proto|base)/
	library pb
snapshot ^raft/snapshot/
	project ^raft/snapshot/ ^raft/log/disk\.h$ ^raft/transport/wire\.h$ ^raft/core/raft\.h$
	project ^raft/core/extensions/flight\.h$ ^(proto|base)/
	library pb xxhash
node ^raft/node/
	project ^(raft|proto|base)/
	library uv pb uthash xxhash
core ^raft/core/
	project ^raft/core/ ^base/(bytes|check|limits|status)\.h$
	system ^(time|stdio|stdlib|pthread|unistd|errno|fcntl|threads)\.h$
	system ^(signal|poll|sys/.*|arpa/.*|netinet/.*|uv|rocksdb.*)
store ^kv/store/
	project ^(kv/store|base)/
	library rocksdb lz4 uthash xxhash
apply ^kv/apply/
	project ^(kv/store|kv/apply|proto|base)/ ^raft/node/node\.h$ ^raft/log/entry\.h$
	library pb uthash xxhash
	system ^errno\.h$
syscalls ^kv/(backup/archive[a-z_]*|state/state_file)\.c$
	project ^(kv|proto|base)/
	library pb
kv ^kv/
	project ^(kv|proto|base)/ ^raft/node/node\.h$ ^raft/log/entry\.h$ ^raft/core/raft\.h$
	project ^raft/configuration/member_change\.h$ ^raft/node/node_status\.h$
	library pb uthash xxhash
	system ^errno\.h$
tree ^fs/tree/
	project ^(fs/tree|proto|base)/ ^kv/store/batch\.h$ ^kv/apply/machine\.h$
	library pb xxhash
	system ^(time|pthread|threads|unistd|fcntl|signal|poll)\.h$
	system ^sys/(time|random|socket)\.h$
control ^fs/control/
	project ^(fs/control|proto|base)/ '"$of_tree $of_kv"'
	library pb jansson
cli ^fs/cli/
	project ^(fs/cli|fs/control|proto|base)/ '"$of_tree"'
	library pb jansson
volumes ^fs/volumes/
	project ^(fs/volumes|fs/control/client|base)/ ^fs/control/(ioctl|config_file)\.h$
	library microhttpd jansson uthash systemd
status/history ^fs/status/history/
	project ^fs/status/history/ ^(fs/control|proto|base)/ '"$of_tree $of_kv"'
	library pb jansson uthash
status/local ^fs/status/local/
	project ^fs/status/local/ ^(fs/control|proto|base)/ '"$of_tree $of_kv"'
	library pb jansson uthash
status/node ^fs/status/node/
	project ^fs/status/(node|local)/ ^(fs/control|proto|base)/ '"$of_tree $of_kv"'
	library pb jansson uthash
status/health ^fs/status/health/
	project ^fs/status/(health|node|local|owners)/ ^(fs/control|proto|base)/ '"$of_tree $of_kv"'
	library pb jansson uthash
status ^fs/status/
	project ^(fs/status|fs/control|proto|base)/ '"$of_tree $of_kv"'
	library pb jansson uthash
mount ^fs/mount/
	project ^(fs/mount|fs/status|fs/control|proto|base)/ '"$of_tree $of_kv"'
	library fuse uthash xxhash
server ^fs/server/
	project ^(fs/server|fs/status|fs/control|proto|base)/ '"$of_tree $of_kv"'
	library uv pb jansson openssl xxhash
daemon ^fs/daemon/
	project ^(fs/(daemon|mount|server|status|control)|proto|base)/ '"$of_tree $of_kv"'
	project ^raft/node/(node|datadir/data_directory)\.h$ ^kv/backup/contents\.h$
	project ^raft/transport/local_address\.h$
	library fuse jansson uv pb systemd
tests ^tests/
	project ^
	library rocksdb uv pb openssl fuse jansson xxhash uthash cmocka
'
declare -a components
declare -A files project library system
while read -r key words; do
	case $key in
	'') ;;
	project) project[$component]+=" $words" ;;
	library) library[$component]+=" $words " ;;
	system) system[$component]+=" $words" ;;
	*)
		component=$key
		components+=("$component")
		files[$component]=$words
		project[$component]='' library[$component]='' system[$component]=''
		;;
	esac
done <<<"$table"

# The directories of fs/mount, lowest first (ARCHITECTURE.md, "The floors of the mount").
# mount.c stands above all. Its header is the interface, which request/ and above may see.
floors='kernel mountpoint saved common lock registrar handle paths cache owners fence hard inotify'
floors+=' request append database truncate maps virtual tunnel ops ioctl serve mount.c'
declare -A floor_of=()
for directory in $floors; do floor_of[$directory]=${#floor_of[@]}; done
floor_of[mount.h]=${floor_of[request]}

judge_floors() { # FILE HEADER
	local from=${1#fs/mount/} to=${2#fs/mount/}
	from=${floor_of[${from%%/*}]:-} to=${floor_of[${to%%/*}]:-}
	if [ -z "$from" ]; then
		echo "$1: on no floor"
	elif [[ $2 == fs/mount/* ]] && ((${to:-0} > from)); then
		echo "$1: $2 is on a higher floor"
	fi
}

# Sets $name to the library that a system header belongs to; empty
# if it is none of these.
name_library() {
	case $1 in
	rocksdb/*) name=rocksdb ;;
	lz4.h) name=lz4 ;;
	uv.h) name=uv ;;
	pb.h | pb_*.h) name=pb ;;
	systemd/*) name=systemd ;;
	openssl/*) name=openssl ;;
	fuse*.h) name=fuse ;;
	jansson.h) name=jansson ;;
	microhttpd.h) name=microhttpd ;;
	utf8proc.h) name=utf8proc ;;
	xxhash.h) name=xxhash ;;
	uthash.h | utlist.h | utarray.h) name=uthash ;;
	cmocka.h) name=cmocka ;;
	*) name='' ;;
	esac
}

matches() { # TEXT PATTERN...
	local text=$1 pattern
	shift
	for pattern in "$@"; do
		[[ $text =~ $pattern ]] && return
	done
	return 1
}

# Compares one include of one file with the table, and prints a breach.
judge() { # FILE KIND HEADER
	local component name
	for component in "${components[@]}"; do
		[[ $1 =~ ${files[$component]} ]] && break
		component=
	done
	if [ -z "$component" ]; then
		echo "$1: in no component"
		return
	fi
	[ "$component" != mount ] || judge_floors "$1" "$3"
	name_library "$3"
	# shellcheck disable=SC2086 # patterns are words
	if [ "$2" = '"' ]; then
		matches "$3" ${project[$component]} || echo "$1: $3 is not for $component"
		[[ $3 =~ ^tests/ && $component != tests ]] && echo "$1: $3 is a test's"
	elif [ -n "$name" ]; then
		[[ ${library[$component]} == *" $name "* ]] ||
			echo "$1: $3 is not for $component"
		[ "$name" != rocksdb ] || [[ $1 =~ ^(kv/store/|tests/) ]] ||
			echo "$1: only kv's store names RocksDB"
	else
		matches "$3" ${system[$component]} && echo "$1: $3 is not for $component"
	fi
}

check_tree() { # ROOT
	(
		cd "$1" || exit 1
		find base proto raft kv fs tests -name '*.[ch]' 2>/dev/null | sort |
			xargs sed -n -s '/^[ \t]*#[ \t]*include[ \t]*["<]/ { F; p }' |
			sed -n 'N; s/\n[^"<]*\(["<]\)\([^">]*\)[">].*/ \1 \2/p' |
			while read -r file kind header; do
				judge "$file" "$kind" "$header"
			done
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
planted() { # FILE LINE: must be reported
	rm -rf "${scratch:?}"/*
	mkdir -p "$scratch/$(dirname "$1")"
	echo "$2" >"$scratch/$1"
	check_tree "$scratch" | grep -qF "$1: " && return
	echo "a planted breach was not found: $1 with $2"
	rc=1
}
planted base/bytes.c '#include "raft/core/raft.h"'
planted raft/core/step.c '#include <time.h>'
planted raft/core/step.c '#include <stdlib.h>'
planted raft/core/step.c '#include "raft/node/node.h"'
planted raft/core/step.c '#include "base/log.h"'
planted raft/core/step.c '#include "proto/raft.pb.h"'
planted raft/log/log.c '#include <rocksdb/c.h>'
planted raft/log/log.c '#include "kv/kv.h"'
planted raft/configuration/level.c '#include "raft/transport/wire.h"'
planted raft/transport/wire.c '#include "raft/membership/identity.h"'
planted raft/membership/trust.c '#include "raft/node/node.h"'
planted raft/snapshot/snap_copy.c '#include "raft/node/node.h"'
planted kv/apply/apply.c '#include <rocksdb/c.h>'
planted kv/apply/apply.c '#include "fs/tree/tree.h"'
planted kv/apply/apply.c '#include <errno.h>'
planted kv/apply/apply.c '# include	"raft/log/log.h"'
planted fs/tree/op.c '#include <fuse_lowlevel.h>'
planted fs/tree/op.c '#include "kv/kv.h"'
planted fs/tree/op.c '#include <pthread.h>'
planted fs/mount/mount.c '#include "raft/core/raft.h"'
planted fs/server/socket.c '#include <fuse_lowlevel.h>'
planted kv/store/batch.c '#include "kv/kv.h"'
planted kv/apply/feed.c '#include "kv/kv.h"'
planted fs/control/command.c '#include "fs/status/node/status.h"'
planted fs/status/node/status.c '#include "fs/server/control.h"'
planted fs/status/history/revision.c '#include "fs/status/node/status.h"'
planted fs/status/local/holdings.c '#include "fs/status/node/status.h"'
planted fs/status/node/status.c '#include "fs/status/health/health_check.h"'
planted fs/status/health/health_check.c '#include "fs/status/metrics.h"'
planted fs/mount/mount.c '#include "fs/server/control.h"'
planted fs/mount/cache/invalidate.c '#include "fs/mount/request/mount_internal.h"'
planted fs/mount/hard/hard.c '#include "fs/mount/mount.h"'
planted fs/mount/database/databases.c '#include "fs/mount/truncate/truncate_order.h"'
planted fs/mount/attic/loose.c '#include "base/bytes.h"'
planted fs/cli/run.c '#include "fs/status/node/status.h"'
planted fs/cli/run.c '#include "fs/server/control.h"'
planted fs/cli/run.c '#include <microhttpd.h>'
planted fs/volumes/driver.c '#include "fs/control/message.h"'
planted fs/loose.c '#include "base/bytes.h"'
planted fs/daemon/raftfs.c '#include "tests/lib/fakes/memstore.h"'
planted fs/daemon/raftfs.c '#include <rocksdb/c.h>'
exit "$rc"
