// Errors for settings of a sandbox, such as systemd's, under which Hedgerow cannot run.
import { existsSync, readFileSync } from "node:fs";
import { HedgerowError } from "../errors.ts";

const LIMITS_FILE = "/proc/self/limits";
/** Limits that count reserved addresses. The JIT reserves gigabytes, of which it uses little. */
const ADDRESS_LIMITS = [
  { row: "data size", names: "ulimit -d, or systemd's LimitDATA" },
  { row: "address space", names: "ulimit -v, or systemd's LimitAS" },
] as const;

/** The error of a process whose runtime could not start its JIT, without which it cannot call the system's clock. */
export function withoutJitError(cause: unknown): HedgerowError {
  const limits = existsSync(LIMITS_FILE) ? readFileSync(LIMITS_FILE, "utf8") : "";
  const limit = ADDRESS_LIMITS.find(({ row }) => new RegExp(`^Max ${row} +\\d`, "m").test(limits));
  const fix =
    limit === undefined
      ? "allow memory that is writable and executable; with systemd, set MemoryDenyWriteExecute=no"
      : `remove the limit of ${limit.names}, and limit memory by a cgroup, such as with MemoryMax`;
  return new HedgerowError("not_supported", `the runtime cannot start its JIT: ${fix}`, { cause });
}

/** The error of a process that cannot read the id of the machine's boot, on which its leases depend. */
export function withoutBootIdError(path: string, cause: unknown): HedgerowError {
  const fix = existsSync(LIMITS_FILE)
    ? "let the process read /proc/sys; with systemd, set ProcSubset=all"
    : "mount /proc";
  return new HedgerowError("not_supported", `cannot read ${path}: ${fix}`, { cause });
}

/** The error of a process that cannot list the machine's addresses. */
export function withoutInterfacesError(cause: unknown): HedgerowError {
  const fix =
    "give a peer address with an IP, or add AF_NETLINK to systemd's RestrictAddressFamilies";
  return new HedgerowError("not_supported", `cannot list this machine's addresses: ${fix}`, {
    cause,
  });
}
