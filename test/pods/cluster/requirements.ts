// What the cluster needs of the machine.
import { existsSync, readFileSync } from "node:fs";
import { toolEnvironment } from "../../../scripts/runner/tools.ts";
import { findPostgres } from "../../kit/postgres/server.ts";
import { missingTools } from "../../kit/root.ts";
import { BINARY } from "../../process/processes.ts";

/** The folder with the programs of Kubernetes, and the root of the unpacked packages. */
export const { TEST_KUBERNETES = "", TEST_CONTAINER_TOOLS = "" } = {
  ...toolEnvironment(["kubernetes", "container-tools"]),
  ...process.env,
};

export const CGROUP_CONTROLLERS = [
  "cpu",
  "cpuacct",
  "cpuset",
  "memory",
  "devices",
  "freezer",
  "blkio",
  "pids",
  "systemd",
];

/** Reason why no cluster can run; null if it can. */
export function missingForCluster(): string | null {
  return (
    missingTools("unshare", "nsenter", "ip", "pgrep", "openssl", "curl", "go", "node") ??
    missingInKernel() ??
    missingInstallation()
  );
}

function missingInKernel(): string | null {
  const cgroups = readFileSync("/proc/self/cgroup", "utf8").replace("name=", "");
  const missing = CGROUP_CONTROLLERS.filter((name) => !cgroups.includes(`:${name}:`));
  if (missing.length > 0)
    return `it needs cgroup v1, with a hierarchy for each of ${missing.join(", ")}`;
  if (!Bun.spawnSync(["unshare", "--net", "--mount", "--cgroup", "true"]).success)
    return "it needs the right to create namespaces";
  if (!existsSync("/proc/sys/net/bridge")) return "it needs the kernel module br_netfilter";
  if (!readFileSync("/proc/filesystems", "utf8").includes("overlay"))
    return "it needs the kernel module overlay";
  return null;
}

function missingInstallation(): string | null {
  const programs = [
    `${TEST_KUBERNETES}/kubelet`,
    `${TEST_CONTAINER_TOOLS}/usr/bin/containerd`,
    BINARY,
  ];
  const missing =
    findPostgres() === null ? "PostgreSQL" : programs.find((path) => !existsSync(path));
  return missing === undefined
    ? null
    : `there is no ${missing}, which bun run accept pods installs`;
}
