# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after hosts.sh and images.sh - a real Kubernetes in the sandbox.
#
#   kubernetes_needs PROGRAM...   finds or installs them; call it before hosts_begin
#   kubernetes_begin              starts the control plane; kubectl and helm then use it
#   kubernetes_add n1 n2          boots hosts, each with a containerd and a kubelet, and loads
#                                 the images $SANDBOX/*.tar there; also after host_crash
#
# The network of the pods leads only to the API server, which enforces the rights of service
# accounts. There is no kube-proxy and no DNS, so that server itself has its service's address.
# Programs that are not in $PATH come from conda-forge, if micromamba is installed.
. tests/lib/sh/mirror.sh

CONDA_PREFIX_OF_TESTS=$CACHE/kubernetes
CONDA_PACKAGES=(kubernetes-{server,node,client}'=1.34' 'kubernetes-helm=4')
PATH+=:$CONDA_PREFIX_OF_TESTS/bin
API_SERVICE=10.2.0.1
POD_DEADLINE=$((300 + DEADLINE)) # a kubelet backs off for up to five minutes

has_programs() { type -P "$@" >/dev/null; }

kubernetes_needs() { # PROGRAM...
	! has_programs "$@" || return 0
	has_programs micromamba || skip "needs $*, or micromamba to install them"
	mkdir -p "$CACHE" && [ -w "$CACHE" ] || skip "needs to write to $CACHE, to install $*"
	(
		flock 9
		has_programs "$@" || conda_create "$CONDA_PREFIX_OF_TESTS" "${CONDA_PACKAGES[@]}"
	) 9>"$CONDA_PREFIX_OF_TESTS.lock"
	has_programs "$@" || fail "micromamba has not installed $*"
}

quietly() { "$@" >/dev/null 2>&1; }
# Each call of kubectl takes much processor time, so the looks are rarer than in wait_for.
soon() { # COMMAND...
	local end=$((SECONDS + POD_DEADLINE))
	until "$@"; do
		[ "$SECONDS" -lt "$end" ] || { report_hang "$POD_DEADLINE" "$@"; return 1; }
		sleep 1 # between two looks
	done
}

kubernetes_start_api() { # DIRECTORY TOKEN
	etcd --data-dir /run/etcd --listen-client-urls http://127.0.0.1:2379 \
		--advertise-client-urls http://127.0.0.1:2379 >"$1/etcd.log" 2>&1 &
	must quietly openssl genrsa -out "$1/accounts.key" 2048
	echo "$2,test,1,system:masters" >"$1/tokens"
	must ip address add "$API_SERVICE/32" dev switch
	kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=10.0.0.254 \
		--secure-port=443 --authorization-mode=RBAC \
		--cert-dir="$1" --token-auth-file="$1/tokens" --allow-privileged \
		--service-account-{key,signing-key}-file="$1/accounts.key" \
		--service-account-issuer=https://10.0.0.254 \
		--service-cluster-ip-range=10.2.0.0/24 \
		--kubelet-preferred-address-types=InternalIP >"$SANDBOX/apiserver.log" 2>&1 &
}

kubernetes_begin() {
	local dir=$SANDBOX/kubernetes token=$SRANDOM$SRANDOM$SRANDOM$SRANDOM name options
	has_programs etcd containerd ctr && [ -x /usr/lib/cni/bridge ] ||
		skip "needs etcd, containerd and the plugins of CNI"
	mkdir -p "$dir/bin"
	for name in kubelet kubectl helm; do # the hosts hide directories such as /usr/local
		must cp "$(type -P "$name")" "$dir/bin"
	done
	# shellcheck disable=SC2034 # for hosts.sh
	HOST_PATH=$dir/bin
	kubernetes_start_api "$dir" "$token"
	export KUBECONFIG=$dir/config
	(umask 077 && cat >"$KUBECONFIG") <<-END
		apiVersion: v1
		kind: Config
		current-context: test
		contexts: [{name: test, context: {cluster: test, user: test}}]
		users: [{name: test, user: {token: "$token"}}]
		clusters: [{name: test, cluster: {server: "https://10.0.0.254",
		  certificate-authority: "$dir/apiserver.crt"}}]
	END
	image_of_tools "$SANDBOX/pause.tar" pause:1
	soon quietly kubectl get --raw /readyz || fail "the API server did not start"
	options=(--kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0)
	kube-controller-manager "${options[@]}" --root-ca-file="$dir/apiserver.crt" \
		>"$SANDBOX/controller-manager.log" 2>&1 &
	kube-scheduler "${options[@]}" >"$SANDBOX/scheduler.log" 2>&1 &
	soon quietly kubectl get serviceaccount default || fail "the controllers did not start"
}

kubernetes_configure() { # NAME
	local dir=$SANDBOX/$1/root
	mkdir -p "$dir/cni" "$dir/.kube"
	cp "$KUBECONFIG" "$dir/.kube/config"
	cat >"$dir/cni/pods.conflist" <<-END
		{"cniVersion": "0.4.0", "name": "pods", "plugins": [
		  {"type": "bridge", "isDefaultGateway": true,
		   "ipam": {"type": "host-local", "subnet": "10.1.${1#n}.0/24"}}]}
	END
	must on "$1" "ip route add $API_SERVICE via 10.0.0.254"
	must ip route replace "10.1.${1#n}.0/24" via "10.0.0.${1#n}"
	cat >"$dir/containerd.toml" <<-END
		version = 2
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "pause:1"
		restrict_oom_score_adj = true
		cni = {bin_dir = "/usr/lib/cni", conf_dir = "/root/cni"}
	END
	cat >"$dir/kubelet.yaml" <<-END
		apiVersion: kubelet.config.k8s.io/v1beta1
		kind: KubeletConfiguration
		authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
		authorization: {mode: AlwaysAllow}
		cgroupsPerQOS: false
		enforceNodeAllocatable: []
		evictionHard: {memory.available: 1Mi}
		failCgroupV1: false
		failSwapOn: false
		imageGCHighThresholdPercent: 100
		makeIPTablesUtilChains: false
		oomScoreAdj: 0
		resolvConf: ""
		volumePluginDir: /var/lib/kubelet/volume-plugins
	END
}

# A kubelet starts only if these settings of the kernel have its values, and the sandbox
# does not let it change them. It reads plain files instead.
kubernetes_show_settings() { # NAME
	local setting file
	for setting in vm/{overcommit_memory=1,panic_on_oom=0} kernel/panic{=10,_on_oops=1} \
		kernel/keys/root_max{keys=1000000,bytes=25000000}; do
		file=/run/${setting//\//.}
		must on "$1" "echo ${setting#*=} >$file &&
			mount --bind $file /proc/sys/${setting%=*}"
	done
}

kubernetes_add() { # NAME...
	local name image
	host_boot "$@"
	for name; do
		kubernetes_configure "$name"
		kubernetes_show_settings "$name"
		host_spawn "$name" containerd containerd --config /root/containerd.toml
	done
	for name; do
		for image in "$SANDBOX"/*.tar; do
			must host_run "$name" ctr --connect-timeout "${DEADLINE}s" \
				--namespace k8s.io images import "$image" >/dev/null
		done
		host_spawn "$name" kubelet kubelet --config /root/kubelet.yaml \
			--kubeconfig /root/.kube/config --node-ip "10.0.0.${name#n}"
	done
	soon quietly kubectl wait --for condition=Ready --timeout 0 "${@/#/node/}" ||
		fail "not all kubelets are ready: $(kubectl get nodes)"
}
