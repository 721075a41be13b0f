// Unary calls between nodes. The baseline writes all frames of one turn of the event loop at once, as the link does.
import type { Benchmark, Case, Contender, Target } from "../harness/harness.ts";
import { pair, roleServer, THROUGHPUT } from "../harness/pair.ts";
import { contenderPath, sharedCore } from "../harness/processes.ts";
import type { Info } from "../harness/roles.ts";
import { atLeastOf, atMost } from "../harness/targets.ts";

interface Setting {
  readonly callers: number;
  /** Binds both processes to this core. */
  readonly core?: number;
}

const RAW = "raw TCP frames";
const OURS = "ours, mTLS";
const OURS_COMMIT = "ours, mTLS, a nested message (Commit)";

function rpcCase(title: string, setting: Setting, targets: readonly Target[]): Case {
  const between = (name: string, role: Contender["role"], file: string, options: Info = {}) => {
    const script = contenderPath(file);
    const server = () => roleServer(script, options, setting.core);
    return pair({ ...setting, name, role, client: script, options, server });
  };
  return {
    title,
    metrics: THROUGHPUT,
    contenders: [
      between(RAW, "limit", "raw-tcp.ts"),
      between("raw TCP frames, each written apart", "peer", "raw-tcp.ts", { apart: true }),
      between(OURS, "ours", "peers.ts", { tls: true }),
      between(OURS_COMMIT, "ours", "peers.ts", { tls: true, nested: true }),
      between("ours, plain text", "ours", "peers.ts"),
      between("connect-node", "peer", "connect-node.ts"),
      between("grpc-js", "peer", "grpc-js.ts"),
    ],
    targets,
    warmUpSeconds: 2, // for the JIT compiler
  };
}

/** One caller of 64 B, while the same two processes exchange messages of 4 MiB. */
function besideLargeCase(): Case {
  const script = contenderPath("peers.ts");
  const beside = (large: "nothing" | "requests" | "replies" | "both", name: string) =>
    pair({
      name,
      role: large === "nothing" ? "limit" : "ours",
      callers: 1,
      client: script,
      options: { large },
      server: () => roleServer(script, { tls: true }),
    });
  const ours = [
    beside("requests", "beside requests of 4 MiB"),
    beside("replies", "beside replies of 4 MiB"),
    beside("both", "beside echoes of 4 MiB"),
  ];
  return {
    title: "1 caller beside 4 callers of 4 MiB, mTLS",
    metrics: THROUGHPUT,
    contenders: [beside("nothing", "alone"), ...ours],
    targets: ours.map(({ name }) => atMost(name, 5, "p50Ms")),
  };
}

export const benchmark: Benchmark = {
  summary: "unary echo of 64 B between two processes",
  cases: [
    rpcCase("64 callers", { callers: 64 }, [
      atLeastOf(OURS, 0.3, RAW),
      atLeastOf(OURS_COMMIT, 0.3, RAW),
    ]),
    rpcCase("1 caller, both processes on one core", { callers: 1, core: sharedCore }, [
      atLeastOf(OURS, 0.5, RAW),
      atLeastOf(OURS_COMMIT, 0.5, RAW),
    ]),
    besideLargeCase(),
  ],
};
