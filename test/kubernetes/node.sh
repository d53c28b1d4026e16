#!/usr/bin/env bash
# node.sh COMMAND... starts a Kubernetes cluster of one real node, and then runs the command.
#
# This script must be PID 1 of new pid, net, mount, uts and ipc namespaces, so that everything ends
# with it and no packet leaves. It changes no cgroup and no sysctl of the machine, so limits of
# memory and CPU are not enforced. The working directory has images.tar, sandbox.tar and Debian's
# unpacked programs in debian/. It gets the logs, and the file `config` for kubectl and helm.
set -euo pipefail
[ $$ = 1 ] || { echo "Start this with: npm run check -- kubernetes" >&2 && exit 2; }

here=$PWD
address=192.0.2.1
export PATH="$here/debian/usr/bin:$PATH" KUBECONFIG="$here/config" HOME="$here"

start() { "$@" > "$1.log" 2>&1 & }
await() {
  for _ in $(seq 120); do "$@" > /dev/null 2>&1 && return || sleep 1; done
  echo "Waited in vain for: $*" >&2 && tail -n 5 ./*.log >&2 && exit 1
}

# Debian finds iptables through /etc/alternatives, so these folders can be hidden.
for folder in /run /var/lib /var/log; do
  mkdir -p "root$folder" && mount --bind "root$folder" $folder
done

# crun refuses a machine that has both versions of cgroups.
umount -q /sys/fs/cgroup/unified || true
for cgroup in $(findmnt --list --noheadings --types cgroup,cgroup2 --output TARGET); do
  mount -o remount,bind,ro "$cgroup"
done

# The kubelet would write these sysctls of the whole machine, unless it finds its values there.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  file=$(mktemp -p "$here") && echo "${setting#*=}" > "$file"
  mount --bind "$file" "/proc/sys/${setting%=*}"
done
mount --make-rshared /

# The node needs an address that is not loopback, and a default route.
hostname node
ip link set lo up
ip link add outer type veth peer name inner
ip address add $address/24 dev outer
ip link set outer up && ip link set inner up
ip route add default via 192.0.2.2
echo 1 > /proc/sys/net/ipv4/ip_forward

printf '#!/bin/sh\nexec crun --cgroup-manager=disabled "$@"\n' > runtime && chmod +x runtime
mkdir -p cni && cat > cni/pods.conflist << END
{ "cniVersion": "0.4.0", "name": "pods", "plugins": [{
  "type": "bridge", "bridge": "pods", "isDefaultGateway": true, "hairpinMode": true,
  "ipam": { "type": "host-local", "subnet": "10.244.0.0/24" } }] }
END
cat > containerd.toml << END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/sandbox:latest"
disable_cgroup = true
disable_apparmor = true
disable_hugetlb_controller = true
restrict_oom_score_adj = true
cni = { bin_dir = "$here/debian/usr/lib/cni", conf_dir = "$here/cni" }
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options = { BinaryName = "$here/runtime" }
END
start containerd --config containerd.toml

echo "token,test,1,system:masters" > tokens
openssl genrsa -out key 2048 2> /dev/null
kubectl config set-cluster test --server=https://127.0.0.1:6443 --insecure-skip-tls-verify
kubectl config set-credentials test --token=token
kubectl config set-context test --cluster=test --user=test
kubectl config use-context test

start etcd --unsafe-no-fsync
start kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=$address \
  --cert-dir=. --token-auth-file=tokens --service-cluster-ip-range=10.96.0.0/24 \
  --service-account-issuer=test --service-account-key-file=key \
  --service-account-signing-key-file=key --kubelet-preferred-address-types=InternalIP

await ctr version
for archive in sandbox.tar images.tar; do ctr -n k8s.io images import $archive; done
await kubectl get --raw /readyz

cat > kubelet.yaml << END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
cgroupsPerQOS: false
enforceNodeAllocatable: []
failCgroupV1: false
failSwapOn: false
oomScoreAdj: 0
localStorageCapacityIsolation: false
featureGates: { KubeletInUserNamespace: true }
evictionHard: { memory.available: 1Mi }
imageGCHighThresholdPercent: 100
clusterDNS: [$address]
clusterDomain: cluster.local
resolvConf: ""
END
start kube-controller-manager --kubeconfig=config --leader-elect=false
start kube-scheduler --kubeconfig=config --leader-elect=false
start kubelet --kubeconfig=config --config=kubelet.yaml --node-ip=$address

# In a large cluster, a Service still leads to a deleted pod for some seconds. Here it does too.
start kube-proxy --kubeconfig=config --oom-score-adj=0 --conntrack-max-per-core=0 \
  --conntrack-tcp-timeout-established=0 --conntrack-tcp-timeout-close-wait=0 \
  --cluster-cidr=10.244.0.0/24 --iptables-min-sync-period=3s

await kubectl wait --for=condition=Ready --timeout=0 node/node
await kubectl get serviceaccount default

# This shell stays PID 1, because it reaps the processes that containerd leaves behind.
"$@" &
wait $!
