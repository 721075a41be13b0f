#!/bin/bash
# Process 1 of the cluster. Starts Kubernetes, and ends when stdin closes or the lifetime is over.
set -euo pipefail
(($$ == 1)) || { echo "boot.sh would change this machine: run supervise.sh" >&2; exit 2; }
readonly LIFETIME_SECONDS=1500 START_SECONDS=300
# The files in config/ have these addresses, too.
readonly MACHINE_IP=10.244.0.1 DATABASE_IP=10.99.0.5 SERVICE_RANGE=10.96.0.0/16
here=$(dirname "$(realpath "$0")")
source "$here/isolate.sh"

daemon() { "$@" &>"/var/log/$1.log" & }

await() {
  until "$@" &>/dev/null; do
    ((SECONDS < START_SECONDS)) || { echo "not within $START_SECONDS s: $*" >&2; exit 1; }
    sleep 0.5
  done
}

configure() {
  local name
  cp -r "$here/config" /run/cluster
  cd /run/cluster
  mkdir bin hosts
  for name in ip{,6}tables{,-save,-restore}; do ln -s "$(command -v xtables-nft-multi)" "bin/$name"; done
  ln -s "$CNI_PATH" cni-plugins
  echo "maxOpenFiles: $(ulimit -Hn)" >>kubelet.yaml
  # One certificate is the authority, the API server, its administrator and the database.
  openssl req -x509 -newkey rsa:2048 -nodes -days 2 -keyout key.pem -out cert.pem -subj /O=system:masters/CN=admin \
    -addext "subjectAltName=IP:$MACHINE_IP,DNS:db.example" 2>/var/log/openssl.log
}

# Stands in for CoreDNS. It knows the database, and the Services with a cluster IP.
serve_names() {
  dnsmasq -d -C /dev/null --no-resolv --no-hosts --local=/#/ --addn-hosts="$PWD/hosts" --host-record=db.example,$DATABASE_IP &
  local dnsmasq=$! ip name
  while sleep 1; do
    while read -r ip name; do
      echo "$ip $name.svc.cluster.local" >"hosts/$name"
      kill -HUP $dnsmasq
    done < <(kubectl get services -A --watch -o jsonpath='{.spec.clusterIP} {.metadata.name}.{.metadata.namespace}{"\n"}')
  done
}

# The kubelet deletes a pod's logs with the pod. A copy fails if that happens meanwhile.
keep_pod_logs() {
  while sleep 0.5; do cp --recursive --link --no-clobber /var/log/pods/. /var/log/all-pods || continue; done
}

start_kubernetes() {
  daemon etcd --data-dir /run/etcd
  daemon containerd --config containerd.toml
  daemon kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $MACHINE_IP --bind-address $MACHINE_IP \
    --tls-cert-file cert.pem --tls-private-key-file key.pem --client-ca-file cert.pem --authorization-mode RBAC \
    --service-account-issuer test --service-account-key-file cert.pem --service-account-signing-key-file key.pem \
    --kubelet-client-certificate cert.pem --kubelet-client-key key.pem --service-cluster-ip-range $SERVICE_RANGE
  await ctr version
  await kubectl get --raw /readyz
  daemon kubelet --config kubelet.yaml --kubeconfig kubeconfig.yaml --node-ip $MACHINE_IP
  daemon kube-controller-manager --kubeconfig kubeconfig.yaml --leader-elect=false --secure-port 0 --root-ca-file cert.pem \
    --flex-volume-plugin-dir /var/lib/kubelet/volume-plugins
  daemon kube-scheduler --kubeconfig kubeconfig.yaml --leader-elect=false --secure-port 0
  daemon kube-proxy --config kube-proxy.yaml
  daemon serve_names
  daemon keep_pod_logs
  await kubectl wait node/test-machine --for condition=Ready
  await kubectl get serviceaccount default
}

isolate "$@"
configure
start_kubernetes
touch /var/tmp/ready
timeout --foreground $LIFETIME_SECONDS cat
