# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after hosts.sh - makes container images without a registry and without an
# engine. `docker load --input FILE` and `ctr images import FILE` read them.
#
#   image_of_tools FILE NAME [PROGRAM...]   busybox and programs of this machine; it sleeps
#   image_of_raftfs FILE NAME [PROGRAM...]  also the programs of the build; it starts as the
#                                           image of docker/Dockerfile does
#
# NAME has a tag, as in raftfs:latest. A PROGRAM is a path, or is searched in $PATH.
# The paths in $IMAGE_TREES are copied to the same places.

image_fill() { # ROOT PROGRAM...: with their libraries
	local root=$1 name path paths=()
	mkdir -p "$root"/{bin,etc,run,mnt/raftfs,var/lib/raftfs} && mkdir -m 1777 "$root/tmp"
	mkdir -p "$root/usr/local" && ln -s /bin "$root/usr/local/bin"
	echo 'root:x:0:0::/:/bin/sh' >"$root/etc/passwd"
	for name in busybox "${@:2}"; do
		path=$(type -P "$name") || skip "needs $name"
		paths+=("$path")
	done
	must cp -t "$root/bin" "${paths[@]}"
	for name in $(busybox --list); do
		[ -e "$root/bin/$name" ] || ln -s busybox "$root/bin/$name"
	done
	ldd "${paths[@]}" 2>/dev/null | sed -n 's|^\t[^/]*\(/[^ ]*\) (.*|\1|p' | sort -u |
		xargs --no-run-if-empty cp --dereference --parents -t "$root" || fail "no libraries"
	for path in ${IMAGE_TREES:-}; do must cp -R --parents -t "$root" "$path"; done
	must cp /etc/ld.so.cache "$root/etc" # a newer GCC has its runtime in a directory of its own
}

image_make() { # FILE NAME CONFIGURATION PROGRAM...
	local work digest
	work=$(mktemp -d) || exit 1
	image_fill "$work/root" "${@:4}"
	must tar --create --directory "$work/root" --file "$work/layer.tar" .
	read -r digest _ < <(sha256sum "$work/layer.tar")
	cat >"$work/config.json" <<-END
		{"os": "linux", "architecture": "$(dpkg --print-architecture)",
		 "config": {"Env": ["PATH=/bin"], $3},
		 "rootfs": {"type": "layers", "diff_ids": ["sha256:$digest"]}}
	END
	printf '[{"Config": "config.json", "RepoTags": ["%s"], "Layers": ["layer.tar"]}]' "$2" \
		>"$work/manifest.json"
	must tar --create --directory "$work" --file "$1" manifest.json config.json layer.tar
	rm -rf "$work"
}

image_of_tools() { image_make "$1" "$2" '"Cmd": ["sleep", "2147483647"]' "${@:3}"; }

image_of_raftfs() { # FILE NAME [PROGRAM...]
	local start programs
	start=$(sed -n 's/^ENTRYPOINT \(.*\)/"Entrypoint": \1,/p; s/^CMD /"Cmd": /p' \
		docker/Dockerfile)
	mapfile -t programs < <(find "$RAFTFS_BUILD" -maxdepth 1 -name 'raftfs*' \
		-type f -executable)
	[ "${#programs[@]}" -gt 0 ] || fail "$RAFTFS is not built"
	image_make "$1" "$2" "$start" "${programs[@]}" "${@:3}"
}
