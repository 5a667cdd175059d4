#!/bin/bash
# Usage: node.sh ROOT
# Runs a Kubernetes node as process 1 of new namespaces. ROOT is a Debian system with the test's files in /srv.
# The node shares the test's network namespace. All other kernel settings are read-only in it.
set -eu
[ $$ -eq 1 ]

enter_root() {
  mount --make-rprivate /
  mount --bind "$1" "$1"
  cd "$1"
  mount -t proc proc proc
  mount --bind proc/sys proc/sys
  mount --bind proc/sys/net proc/sys/net
  mount -o remount,bind,ro proc/sys
  mount -t sysfs -o ro sysfs sys
  mount -t cgroup2 cgroup2 sys/fs/cgroup
  mount -t tmpfs -o mode=755 tmpfs dev
  cp -a /dev/{null,zero,full,random,urandom,tty} dev
  touch dev/kmsg
  pivot_root . mnt
  export PATH=/srv:/usr/sbin:/usr/bin:/sbin:/bin
  umount --lazy /mnt
  mount --make-rshared /
  # The kubelet insists on these values. Plain files provide them, and the machine keeps its own.
  for setting in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
    file=$(mktemp)
    echo "${setting#*=}" >"$file"
    mount --bind "$file" "/proc/sys/${setting%=*}"
  done
  hostname node
  echo '127.0.0.1 localhost node' >/etc/hosts
  cd /srv
}

# make_pause_image builds the image whose process holds the namespaces of a pod.
make_pause_image() {
  tar -cf layer -C /bin busybox
  cat >config <<EOF
{"os": "linux", "architecture": "$(dpkg --print-architecture)", "config": {"Entrypoint": ["/busybox", "sleep", "1d"]},
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum layer | cut -d ' ' -f 1)"]}}
EOF
  echo '[{"Config": "config", "RepoTags": ["pause:1"], "Layers": ["layer"]}]' >manifest.json
  tar -cf pause.tar layer config manifest.json
}

configure() {
  mkdir -p /etc/cni/net.d
  cat >/etc/cni/net.d/pods.conf <<EOF
{"cniVersion": "0.4.0", "name": "pods", "type": "bridge", "bridge": "pods", "isDefaultGateway": true,
 "ipam": {"type": "host-local", "subnet": "192.0.2.0/24"}}
EOF
  cat >/etc/containerd/config.toml <<EOF
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "pause:1"
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
cni.bin_dir = "/usr/lib/cni"
EOF
  cat >kubelet.yaml <<EOF
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupsPerQOS: false
enforceNodeAllocatable: []
failSwapOn: false
featureGates: {KubeletInUserNamespace: true}
clusterDNS: [192.0.2.1]
clusterDomain: cluster.local
resolvConf: ""
evictionHard: {memory.available: 1Mi}
imageGCHighThresholdPercent: 100
localStorageCapacityIsolation: false
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
EOF
  cat >Corefile <<EOF
. {
  kubernetes cluster.local {
    kubeconfig /srv/super-admin.conf
  }
  cache 30
}
EOF
}

start() { setpriv --bounding-set -sys_module,-sys_time,-sys_rawio,-syslog "$@" >"$1.log" 2>&1 & }

enter_root "$1"
make_pause_image
configure
start containerd
until ctr version >/dev/null; do sleep 1; done
for image in *.tar; do ctr -n k8s.io images import "$image"; done
ctr -n k8s.io images tag docker.io/library/arakoon:{test,next}
start coredns
start kube-proxy --kubeconfig super-admin.conf --masquerade-all --conntrack-max-per-core 0 --oom-score-adj 0
start kubelet --kubeconfig super-admin.conf --config kubelet.yaml --node-ip 192.0.2.1 --oom-score-adj 0
wait -n
