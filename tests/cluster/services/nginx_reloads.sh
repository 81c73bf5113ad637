#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# nginx_reloads.sh - the deploy script of raftfsctl-watch(8) works as it is written, with three
# nginx servers that reload one at a time. When it succeeds, all serve the new certificate. A broken
# one reaches only one node, which the script names before it restores the old one and fails.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

PATH=$RAFTFS_BUILD:$PATH:/usr/sbin
for tool in nginx openssl; do
	command -v "$tool" >/dev/null || skip "needs $tool"
done

make_certificate() { # NAME: in ./renewed
	must openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" \
		-keyout renewed/key.pem -out renewed/cert.pem 2>/dev/null
}
served_by() { # N
	in_time openssl s_client -unix "web$1/socket" </dev/null 2>&1 |
		sed -n 's/^subject=CN *= *//p'
}
all_serve() { for n in 1 2 3; do replies 0 "$1" served_by "$n"; done; } # NAME

server_start() { # N
	local web=$CLUSTER_DIR/web$1
	must mkdir "$web"
	cat >"$web/conf" <<-END
		daemon off; pid pid; events {}
		http {
			access_log off;
			server {
				listen unix:$web/socket ssl;
				ssl_certificate ${MNT[$1]}/nginx/cert.pem;
				ssl_certificate_key ${MNT[$1]}/nginx/key.pem;
			}
		}
	END
	nginx -p "$web" -c conf -e errors &
	SERVICES+=($!)
	must wait_for test -s "$web/pid"
	# `nginx -s reload` only sends a signal, so this also waits for the old worker to exit.
	cat >"$web/reload" <<-END
		echo n$1 \$(openssl x509 -noout -subject <${MNT[$1]}/nginx/cert.pem) >>runs
		old=\$(pgrep --parent $!)
		nginx -p $web -c conf -e errors -t || exit
		nginx -p $web -c conf -e errors -s reload || exit
		while kill -0 \$old 2>/dev/null; do sleep 0.03; done
	END
	raftfsctl watch "${MNT[$1]}/nginx" --name nginx --one-at-a-time --exec "sh $web/reload" \
		&>>"${LOG[$1]}" &
	SERVICES+=($!)
}

# Without a path, `reloads` and `tag remove` use the mount of the working directory.
deploy() { # N
	local script=${SCRIPT//.\/renewed/$CLUSTER_DIR/renewed}
	in_time env -C "${MNT[$1]}" sh -c "${script//\/mnt\/raftfs/${MNT[$1]}}"
}
nodes_that_have_tried() { awk "/$1\$/ { print \$1 }" runs | sort -u; } # NAME

finish() {
	local rc=$?
	kill "${SERVICES[@]}" 2>/dev/null
	(exit "$rc")
	cluster_end
}

SCRIPT=$(sed -n '/^raftfsctl tag .* before-deploy/,/^\.Ed/p' man/raftfsctl-watch.8 | sed '$d')
SERVICES=()
cluster_begin 3
trap finish EXIT
cluster_state "processes $CLUSTER_DIR/web"
cluster_start
cd "$CLUSTER_DIR" || exit 1
must mkdir renewed
make_certificate first
must in_time raftfsctl apply renewed "${MNT[1]}/nginx"
for n in 1 2 3; do server_start "$n"; done
must ctl 1 reloads nginx --wait "$DEADLINE" --nodes 3
all_serve first

note 'A good certificate'
make_certificate second
must deploy 1
all_serve second

note 'A certificate that does not match its key'
must cp -r renewed good
make_certificate broken
must cp good/key.pem renewed/
said=$(deploy 2 2>&1)
code=$?
echo "$said"
((code == 1)) || fail "the script has exited with $code"
failed=$(awk '$3 == "failed" { print $2 }' <<<"$said")
[[ $failed = n[123] ]] || fail "the script does not name one node"
replies 0 2 grep -cw pending <<<"$said"
all_serve second
must diff -r good "${MNT[3]}/nginx"
must ctl 3 reloads nginx --wait "$DEADLINE" --nodes 3
replies 0 "$failed" nodes_that_have_tried broken
all_serve second

note 'The next deployment works'
make_certificate third
must deploy 3
all_serve third
