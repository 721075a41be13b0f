import { HedgerowError, usageError } from "../../errors.ts";
import { findAdapter, mayHavePassword, NO_STORE } from "../../store/open.ts";
import { type Environment, environmentName } from "../flag.ts";
import { SERVE_FLAGS, type ServeConfig } from "../flags.ts";

interface Ports {
  readonly httpPort: number;
  readonly peerPort: number;
  /** null: no gRPC listener. */
  readonly grpcPort: number | null;
}

export interface PlannedNode extends Ports {
  /** Number of the node, from 1. */
  readonly number: number;
}

/** Settings that all nodes share. Nodes without a store find each other at `peerPort`, that of the first node. */
type SharedByNodes = Pick<
  ServeConfig,
  "store" | "keepVersions" | "keepAge" | "shards" | "placement" | "statePrefix" | "attach"
> &
  Readonly<Record<"peerPort" | "lease" | "spillMemory" | "spillDisk", number>> & {
    readonly isStoreTemporary?: boolean;
    readonly workers?: boolean;
    readonly inbox?: readonly string[];
  };

/** All listeners use the loopback address, so other machines cannot reach the cluster. */
export const DEV_HOST = "127.0.0.1";

/**
 * The nodes with their ports, which count up from those of the first node. Throws `invalid_argument` if the ports
 * overlap or exceed 65535.
 */
export function planNodes(nodes: number, first: Ports): PlannedNode[] {
  const ports = portsOf(first);
  for (const [index, [flag, port]] of ports.entries()) {
    if (port + nodes - 1 > 65_535) {
      throw usageError(
        `${flag} ${port}: ${nodes} nodes need ports up to ${port + nodes - 1}, and 65535 is the last`,
      );
    }
    for (const [otherFlag, other] of ports.slice(0, index)) {
      if (Math.abs(other - port) >= nodes) continue;
      throw usageError(
        `${otherFlag} ${other} and ${flag} ${port}: ${nodes} nodes need them at least ${nodes} apart`,
      );
    }
  }
  return Array.from({ length: nodes }, (_, index) => ({
    number: index + 1,
    httpPort: first.httpPort + index,
    peerPort: first.peerPort + index,
    grpcPort: first.grpcPort === null ? null : first.grpcPort + index,
  }));
}

/** The node's ports with their flags. */
function portsOf({ httpPort, peerPort, grpcPort }: Ports): (readonly [string, number])[] {
  const grpc = grpcPort === null ? [] : [["--grpc-port", grpcPort] as const];
  return [["--http-port", httpPort], ["--peer-port", peerPort], ...grpc];
}

/** Throws `unavailable` with port and flag if a port of the plan is in use. */
export function checkPortsFree(nodes: readonly PlannedNode[]): void {
  for (const [flag, port] of nodes.flatMap(portsOf)) {
    try {
      Bun.listen({ hostname: DEV_HOST, port, socket: { data() {} } }).stop(true);
    } catch (cause) {
      const fix = `stop what listens there, or choose others with ${flag}`;
      throw new HedgerowError("unavailable", `port ${port} is in use: ${fix}`, { cause });
    }
  }
}

/** Arguments of the node's process after the program's name. */
export function serveArguments(node: PlannedNode, shared: SharedByNodes): string[] {
  return [
    "serve",
    ...["--peer-addr", `${DEV_HOST}:${node.peerPort}`],
    ...["--http-addr", `${DEV_HOST}:${node.httpPort}`],
    ...(node.grpcPort === null ? [] : ["--grpc-addr", `${DEV_HOST}:${node.grpcPort}`]),
    // All users can list arguments. So a URL with a password is passed by the environment.
    ...(mayHavePassword(shared.store) ? [] : ["--store", shared.store]),
    ...(shared.store === NO_STORE
      ? ["--tls", "none", "--join", `${DEV_HOST}:${shared.peerPort}`]
      : []),
    ...["--lease", `${shared.lease}ms`],
    ...["--keep-versions", shared.keepVersions?.toString() ?? ""],
    ...["--keep-age", shared.keepAge === null ? "" : `${shared.keepAge}ms`],
    ...["--shards", shared.shards?.toString() ?? "", "--placement", shared.placement],
    ...shared.statePrefix.map((prefix) => `--state-prefix=${prefix}`),
    ...(shared.inbox ?? []).map((item) => `--inbox=${item}`),
    ...(findAdapter(shared.store)?.inboxStatement ? ["--queue-functions"] : []),
    ...(shared.attach ? ["--attach"] : []),
    ...(shared.workers ? ["--workers"] : []),
    ...(shared.isStoreTemporary ? ["--temporary-store"] : []),
    ...["--spill-memory", `${shared.spillMemory}`, "--spill-disk", `${shared.spillDisk}`],
    ...["--log-level", "warn", "--log-format", "pretty"],
    "--sqlite-on-share", // all nodes are on this machine
    "--demo-replies",
    "--stop-with-stdin",
  ];
}

/** The environment for the nodes, without variables that configure Hedgerow. */
export function nodeEnvironment(environment: Environment): Environment {
  const own = new Set(Object.keys(SERVE_FLAGS).map(environmentName));
  return Object.fromEntries(Object.entries(environment).filter(([name]) => !own.has(name)));
}
