import { startNodes } from "../contenders/node.ts";
import type { Benchmark, Case, Contender } from "../harness/harness.ts";
import { pair, THROUGHPUT, twoServers } from "../harness/pair.ts";
import { contenderPath } from "../harness/processes.ts";

function fanOut(name: string, role: Contender["role"], file: string, callers: number): Contender {
  return pair({
    name,
    role,
    callers,
    client: contenderPath(file),
    server: () => twoServers(contenderPath(file)),
  });
}

function broadcastCase(title: string, callers: number): Case {
  return {
    title,
    metrics: THROUGHPUT,
    contenders: [
      fanOut("raw TCP frames", "limit", "raw-tcp.ts", callers),
      pair({
        name: "ours",
        role: "ours",
        callers,
        client: contenderPath("node.ts"),
        options: { call: "broadcast" },
        server: () => startNodes(2),
      }),
      fanOut("grpc-js", "peer", "grpc-js.ts", callers),
    ],
    targets: [],
    warmUpSeconds: 2, // for the JIT compiler
  };
}

export const benchmark: Benchmark = {
  summary: "64 B to two other processes, answered once both have replied",
  cases: [broadcastCase("64 callers", 64), broadcastCase("1 caller", 1)],
};
