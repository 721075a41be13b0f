#!/bin/bash
# enter.sh FOLDER COMMAND...
# Runs a command such as kubectl, psql or curl in the namespaces and cgroups of a running cluster, with its variables.
set -euo pipefail
folder=$(realpath "$1")
# The command line guards against a stale id.
init=$(pgrep --parent "$(cat "$folder/state/pid")" --full cluster/boot.sh) ||
  { echo "the cluster does not run: see $folder/log" >&2; exit 1; }
mapfile -d '' variables <"/proc/$init/environ"
while read -r group; do echo $$ >"$group/system/cgroup.procs"; done <"$folder/state/cgroups"
exec nsenter --target "$init" --net --mount --pid --uts --ipc --cgroup env -i -C "$PWD" "${variables[@]}" "${@:2}"
