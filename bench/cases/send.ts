// Messages to a handler that echoes them. Beyond the baseline's RPC, a send finds the leader, checks the lease on both sides,
// and gives the handler a deadline and a signal. It neither reads the database nor opens a connection.
import { startNodes } from "../contenders/node.ts";
import type { Benchmark, Case } from "../harness/harness.ts";
import { pair, roleServer, THROUGHPUT } from "../harness/pair.ts";
import { contenderPath, sharedCore } from "../harness/processes.ts";

function sendCase(title: string, setting: { callers: number; core?: number }): Case {
  const { core } = setting;
  return {
    title,
    metrics: THROUGHPUT,
    contenders: [
      pair({
        ...setting,
        name: "rpc, same routes",
        role: "limit",
        client: contenderPath("peers.ts"),
        server: () => roleServer(contenderPath("peers.ts"), { tls: true }, core),
      }),
      pair({
        ...setting,
        name: "ours, from a follower",
        role: "ours",
        client: contenderPath("node.ts"),
        options: { call: "send" },
        server: () => startNodes(1, core),
      }),
      pair({
        ...setting,
        name: "ours, to a key's owner",
        role: "ours",
        client: contenderPath("node.ts"),
        options: { call: "sendToOwner" },
        server: () => startNodes(1, core),
      }),
      pair({
        ...setting,
        name: "raw TCP frames",
        role: "peer",
        client: contenderPath("raw-tcp.ts"),
        server: () => roleServer(contenderPath("raw-tcp.ts"), {}, core),
      }),
      pair({
        ...setting,
        name: "grpc-js",
        role: "peer",
        client: contenderPath("grpc-js.ts"),
        server: () => roleServer(contenderPath("grpc-js.ts"), {}, core),
      }),
    ],
    targets: [],
    warmUpSeconds: 2, // for the JIT compiler
  };
}

export const benchmark: Benchmark = {
  summary:
    "64 B to the handler of the leader, or of a key's owner, which echoes; the share of our bare RPC that it reaches",
  cases: [
    sendCase("64 callers", { callers: 64 }),
    sendCase("1 caller, both processes on one core", { callers: 1, core: sharedCore }),
  ],
};
