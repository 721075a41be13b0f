import { join } from "node:path";
import type { Benchmark, Case, Contender, Target } from "./harness.ts";
import { pair, roleServer, THROUGHPUT } from "./pair.ts";
import { sharedCore } from "./processes.ts";
import type { Info } from "./roles.ts";
import { atLeastOf } from "./targets.ts";

interface Setting {
  readonly callers: number;
  /** Binds both processes to this core. */
  readonly core?: number;
}

const RAW = "raw TCP frames";
const OURS = "ours, mTLS";

function rpcCase(title: string, setting: Setting, targets: readonly Target[]): Case {
  const between = (name: string, role: Contender["role"], file: string, options: Info = {}) => {
    const script = join(import.meta.dir, "contenders", file);
    const server = () => roleServer(script, options, setting.core);
    return pair({ ...setting, name, role, client: script, server });
  };
  return {
    title,
    metrics: THROUGHPUT,
    contenders: [
      between(RAW, "limit", "raw-tcp.ts"),
      between("raw TCP frames, each written apart", "peer", "raw-tcp.ts", { apart: true }),
      between(OURS, "ours", "peers.ts", { tls: true }),
      between("ours, plain text", "ours", "peers.ts"),
      between("connect-node", "peer", "connect-node.ts"),
      between("grpc-js", "peer", "grpc-js.ts"),
    ],
    targets,
  };
}

export const benchmark: Benchmark = {
  summary: "unary echo of 64 B between two processes",
  cases: [
    rpcCase("64 callers", { callers: 64 }, [atLeastOf(OURS, 0.3, RAW)]),
    rpcCase("1 caller, both processes on one core", { callers: 1, core: sharedCore }, [
      atLeastOf(OURS, 0.5, RAW),
    ]),
  ],
};
