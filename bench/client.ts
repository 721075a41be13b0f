import { join } from "node:path";
import { newFile } from "./contenders/node.ts";
import type { ClientKind } from "./contenders/on-node.ts";
import type { Member } from "./failover/cluster.ts";
import { etcdMembers, hedgerowMembers } from "./failover/members.ts";
import type { Benchmark, Case, Contender } from "./harness.ts";
import { THROUGHPUT } from "./pair.ts";
import {
  endProcess,
  removeFolder,
  repository,
  requireProgram,
  scratchFolder,
  startProgram,
  track,
  waitUntil,
} from "./processes.ts";
import { atMostTimes } from "./targets.ts";

const LIMIT = "generated client";
const OURS = "connect()";

/** Starts three members. Returns the URL of one that does not lead. */
async function startFollower(kind: ClientKind, stack: AsyncDisposableStack): Promise<string> {
  const folder = await scratchFolder();
  stack.defer(() => removeFolder(folder));
  const members = await (kind === "etcd3"
    ? etcdMembers(folder)
    : hedgerowMembers(await newFile(stack)));
  const start = async (member: Member) =>
    stack.adopt(await startProgram(member.command, member), endProcess);
  await Promise.all(members.map(start));
  const leader = async () => (await Promise.all(members.map((member) => member.leader())))[0];
  await waitUntil("a leader", 30_000, async () => (await leader()) !== null);
  return (members[(await leader()) === 0 ? 1 : 0] as Member).url;
}

function onNode(
  name: string,
  role: Contender["role"],
  kind: ClientKind,
  callers: number,
): Contender {
  return {
    name,
    role,
    async start() {
      requireProgram("node", "nodejs");
      await using stack = new AsyncDisposableStack();
      const url = await startFollower(kind, stack);
      const { outputs } = await Bun.build({
        entrypoints: [join(import.meta.dir, "contenders/on-node.ts")],
        outdir: join(repository, "dist/bench"),
        target: "node",
        packages: "external",
      });
      const child = Bun.spawn(["node", outputs[0]?.path ?? "", kind, url], {
        stdin: "pipe",
        stderr: "inherit",
      });
      track(child);
      stack.adopt(child, endProcess);
      const samples = child.stdout.getReader();
      const running = stack.move();
      return {
        async measure(seconds) {
          await child.stdin.write(`${JSON.stringify({ callers, seconds })}\n`);
          const { value } = await samples.read();
          if (value === undefined) throw new Error(`the client ${kind} has ended`);
          return JSON.parse(new TextDecoder().decode(value));
        },
        [Symbol.asyncDispose]: () => running.disposeAsync(),
      };
    },
  };
}

function caseOf(title: string, callers: number): Case {
  return {
    title,
    metrics: [...THROUGHPUT, { key: "cpuUs", title: "client CPU µs", digits: 0 }],
    warmUpSeconds: 4, // Node compiles for that long
    contenders: [
      onNode(LIMIT, "limit", "generated", callers),
      onNode(OURS, "ours", "connect", callers),
      onNode("etcd3 with etcd", "peer", "etcd3", callers),
    ],
    targets: [atMostTimes(OURS, 1.2, LIMIT, "p50Ms"), atMostTimes(OURS, 1.2, LIMIT, "cpuUs")],
  };
}

export const benchmark: Benchmark = {
  summary: "put of 64 B from Node to a follower of three members",
  cases: [caseOf("1 caller", 1), caseOf("64 callers", 64)],
};
