// The programs that groups of tests need.
import type { ToolName } from "../../scripts/runner/tools.ts";

/** Without these, some quick tests are skipped. */
export const QUICK_NEEDS: readonly ToolName[] = [
  "curl",
  "kubectl",
  "openssl",
  "pgrep",
  "prometheus",
  "unshare",
];
export const CLUSTER_NEEDS: readonly ToolName[] = [
  ...QUICK_NEEDS,
  "binaries",
  "ip",
  "nft",
  "pgbouncer",
  "postgres15",
];
export const CLIENT_NEEDS: readonly ToolName[] = ["go-programs", ...CLUSTER_NEEDS];
export const POD_NEEDS: readonly ToolName[] = ["kubernetes", "container-tools", "python-client"];
