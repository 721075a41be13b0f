#!/bin/bash
# supervise.sh FOLDER CONTROLLER...
# Runs the cluster in its own namespaces and cgroups until stdin closes, and then removes all but FOLDER/log.
set -euo pipefail
readonly MEMORY_LIMIT=8G
here=$(dirname "$(realpath "$0")")
cd "$1"
controllers=("${@:2}")

# The cgroups are below the caller's, whose limits still apply. `system` is for the processes outside of pods.
make_cgroups() {
  local controller group each
  for controller in "${controllers[@]}"; do
    group=/sys/fs/cgroup/$controller$(sed -nE "s/^[0-9]+:(name=)?$controller://p" /proc/self/cgroup)/test-cluster-$$
    mkdir "$group"
    echo "$group" >>state/cgroups
    mkdir "$group/system"
    case $controller in
      cpuset) for each in "$group" "$group/system"; do cp "$each"/../cpuset.{cpus,mems} "$each"; done ;;
      memory) echo $MEMORY_LIMIT >"$group/memory.limit_in_bytes" ;;
    esac
  done
}

clean_up() {
  local group
  rm -f state/pid
  while read -r group; do
    # A cgroup stays busy until the kernel has ended its last process.
    for _ in {1..60}; do find "$group" -depth -type d -delete && break || sleep 1; done
    [[ ! -d $group ]] || exit 1
  done <state/cgroups
  rm -rf state
}

mkdir -p log state/{lib,tmp}
touch state/cgroups
trap clean_up EXIT
make_cgroups
(
  while read -r group; do echo $BASHPID >"$group/cgroup.procs"; done <state/cgroups
  echo $BASHPID >state/pid
  # The end of process 1 ends all others, and with them the mounts and the network.
  exec unshare --net --mount --pid --uts --ipc --cgroup --kill-child --mount-proc "$here/boot.sh" "${controllers[@]}"
)
