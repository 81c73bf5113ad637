# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced - a Docker engine in the sandbox that can build docker/Dockerfile.
#
#   engine_begin "$@"   fetches what the build needs, enters the sandbox and starts the engine
#   engine_end          removes all containers, volumes and networks, and stops the engine
#
# The sandbox has no route out. So the image debian:12-slim is made from packages beforehand,
# and its apt uses a repository in the sandbox, which has what the build installs. $CACHE keeps
# both for the next run, and also the layers of the engine. The engine runs on the host n1.
. tests/lib/sh/hosts.sh
. tests/lib/sh/mirror.sh

BASE_TAR=$CACHE/debian-12.tar
REPOSITORY=$CACHE/repository
ENGINE_ROOT=$CACHE/engine

# --- Outside: what needs the package mirror ---------------------------------------

make_base() { # ROOT
	local site
	site=$(debian_sites | sed -n 's/ bookworm$//p' | head -n 1)
	must at_length unshare --mount debootstrap --variant=minbase bookworm "$1" \
		${site:+"$site"}
	[ -z "$site" ] || debian_sites | sed 's/^/deb /; s/$/ main/' >"$1/etc/apt/sources.list"
	rm -rf "$1"/var/cache/apt/archives/*.deb "$1"/var/lib/apt/lists/*
	must tar --create --directory "$1" --file "$BASE_TAR.new" .
	mv "$BASE_TAR.new" "$BASE_TAR"
}

# The packages that the Dockerfile installs beside that of raftfs.
further_packages() {
	tr -d '\\\n' <docker/Dockerfile | grep -o 'apt-get install[^&]*' | tr -s ' ' '\n' |
		grep -x '[a-z0-9][a-z0-9.+-]*' | grep -vxE 'apt-get|install'
}
build_needs() { cat packaging/deps.sh && further_packages; }

# Lets apt in the base image download what it would install. The libraries that the package
# of raftfs depends on come with the headers.
fill_repository() { # ROOT
	local archives=$1/var/cache/apt/archives
	mkdir -p "$REPOSITORY"
	find "$REPOSITORY" -name '*.deb' -exec ln -t "$archives" {} +
	apt-config dump Acquire::http::Proxy >"$1/etc/apt/apt.conf.d/90proxy"
	echo 'APT::Get::Download-Only "true";' >"$1/etc/apt/apt.conf.d/90download"
	cp --remove-destination /etc/resolv.conf "$1/etc/"
	cp packaging/{deps,compiler}.sh "$1/"
	must chroot "$1" /deps.sh build run deb
	must xargs chroot "$1" apt-get install --yes --no-install-recommends < <(further_packages)
	must chroot "$1" apt-get autoclean
	rm -f "$REPOSITORY"/*
	must mv "$archives"/*.deb "$REPOSITORY"
	(cd "$REPOSITORY" && dpkg-scanpackages . >Packages) || fail "no list of packages"
	build_needs >"$REPOSITORY/needs"
}

engine_fetch() {
	local root=$CACHE/root
	[ ! -s "$BASE_TAR" ] || ! cmp -s "$REPOSITORY/needs" <(build_needs) || return 0
	rm -rf --one-file-system "$root" && must mkdir "$root"
	if [ -s "$BASE_TAR" ]; then
		must tar --extract --directory "$root" --file "$BASE_TAR"
	else
		make_base "$root"
	fi
	fill_repository "$root"
	rm -rf --one-file-system "$root"
}

# The lock stays with the sandbox.
engine_prepare() {
	local program
	[ "$(id -u)" = 0 ] || skip "needs root, to start an engine"
	for program in dockerd debootstrap dpkg-scanpackages; do
		command -v $program >/dev/null || skip "needs $program"
	done
	must mkdir -p "$ENGINE_ROOT"
	exec 9>"$CACHE/lock"
	must flock 9
	(engine_fetch) >"$CACHE/fetch.log" 2>&1 || fail "$(tail "$CACHE/fetch.log")"
}

# --- Inside -----------------------------------------------------------------------

import_base() {
	local apt=$TMPDIR/base/etc/apt
	mkdir -p "$apt"
	echo 'deb [trusted=yes] http://10.0.0.254/ ./' >"$apt/sources.list"
	must tar --delete --wildcards './etc/apt/sources.list' './etc/apt/apt.conf.d/*' \
		<"$BASE_TAR" >"$TMPDIR/base.tar"
	must tar --append --file "$TMPDIR/base.tar" --directory "$TMPDIR/base" \
		./etc/apt/sources.list
	must docker import "$TMPDIR/base.tar" debian:12-slim >/dev/null
}

engine_clear() {
	docker ps --all --quiet | xargs --no-run-if-empty docker rm --force
	docker volume ls --quiet | xargs --no-run-if-empty docker volume rm
	docker network prune --force
} >/dev/null

engine_begin() { # ARGUMENT...: those of the script
	[ -e /run/sandbox.groups ] || engine_prepare
	export SANDBOX_WRITABLE=$ENGINE_ROOT
	hosts_begin "$@"
	python3 -m http.server --directory "$REPOSITORY" 80 >/dev/null 2>&1 &
	host_boot n1
	export DOCKER_HOST=unix://$SANDBOX/docker.sock
	host_start_docker n1 --data-root "$ENGINE_ROOT" \
		--host "$DOCKER_HOST" --host unix:///run/docker.sock
	engine_clear # after a run that was killed
	docker image inspect debian:12-slim >/dev/null 2>&1 || import_base
}

engine_end() {
	engine_clear
	on n1 'pid=$(</run/docker.pid) && kill $pid && tail --pid $pid -s 0.1 -f /dev/null'
}
