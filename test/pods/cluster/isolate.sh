# Part of boot.sh. Covers each path that Kubernetes writes to, and builds a network without a link to any other.

# cover PATH TEXT: a read-only file with TEXT takes the place of PATH.
cover() {
  local file
  file=$(mktemp -p /run)
  echo "$2" >"$file"
  chmod 644 "$file"
  mount --bind -o ro "$file" "$1"
}

isolate_files() {
  mount -t tmpfs tmpfs /run
  mount -t tmpfs tmpfs /dev/shm
  mount --bind state/lib /var/lib
  mount --bind state/tmp /var/tmp
  mount --bind log /var/log
}

# Each of the given controllers then shows only the cluster's subtree.
isolate_cgroups() {
  local controller
  umount -R /sys # covered mounts would still show in mountinfo, where runc looks for cgroups
  mount -t sysfs sysfs /sys
  mount -o remount,bind,ro /sys
  mount -t tmpfs tmpfs /sys/fs/cgroup
  for controller; do
    mkdir "/sys/fs/cgroup/$controller"
    mount -t cgroup -o "${controller/systemd/none,name=systemd}" cgroup "/sys/fs/cgroup/$controller"
    echo $$ >"/sys/fs/cgroup/$controller/system/cgroup.procs"
  done
}

isolate_kernel_settings() {
  local folder setting
  for folder in /proc/sys/{vm,kernel,fs}; do mount --bind -o ro "$folder" "$folder"; done
  # With protectKernelDefaults the kubelet only compares these. It reads plain files, and the kernel keeps its values.
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    cover "/proc/sys/${setting%=*}" "${setting#*=}"
  done
}

isolate_network() {
  hostname test-machine
  cover /etc/resolv.conf "nameserver $MACHINE_IP"
  cover /etc/hosts "127.0.0.1 localhost"$'\n'"$MACHINE_IP test-machine"
  ip link set lo up
  ip addr add "$DATABASE_IP/32" dev lo
  ip link add cni0 address 02:00:00:00:00:01 type bridge # the default address changes when pods come and go
  ip addr add "$MACHINE_IP/24" dev cni0
  ip link set cni0 up
  ip route add "$SERVICE_RANGE" dev cni0
  sysctl -qw net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1 # both belong to this network namespace
}

# isolate CONTROLLER...
isolate() {
  isolate_files
  isolate_cgroups "$@"
  isolate_kernel_settings
  isolate_network
  mount --make-rshared / # among this namespace and its children: unshare has cut the tie to the machine
}
