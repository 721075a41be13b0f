// A sender calls one node, and a handler in the same language is attached to another, which leads. So each message takes
// three hops. The handler touches each message, and replies with a tally, which the sender checks. A pass is one stream from
// its opening to its end. The servers' CPU time is that of both nodes and the handler. `--with 18001a7e6` adds that release's
// nodes and clients, built from git.
import type { Subprocess } from "bun";
import type { BulkJob } from "../../contenders/bulk-work.ts";
import { newFile } from "../../contenders/node.ts";
import type { Benchmark, Case, Contender, Metric } from "../../harness/harness.ts";
import { killProcess, startProgram, waitUntil } from "../../harness/processes.ts";
import { atLeastOf } from "../../harness/targets.ts";
import { afterPause, leaderOf } from "../client/client-cluster.ts";
import { type BuildDriver, startDriver } from "../client/client-drivers.ts";
import type { Member } from "../failover/cluster.ts";
import { hedgerowMembers } from "../failover/members.ts";
import {
  besideRelease,
  bulkContender,
  CPU,
  CPU_SHARES,
  GO,
  MB_PER_SECOND,
  NODE,
  PYTHON,
  releaseTargets,
  type SetUp,
} from "./bulk-contender.ts";

type Load = Pick<BulkJob, "work" | "count" | "bytes">;

const RATE: Metric = { key: "perSecond", title: "messages/s", digits: 0 };
const SEND_LOOP = "Go, a loop of Send";
const LANGUAGES: Readonly<Record<string, BuildDriver>> = { Go: GO, Node: NODE, Python: PYTHON };

function twoNodesAndHandler(load: Load): SetUp {
  return async (stack, handlerCommand, binary) => {
    const members = await hedgerowMembers(await newFile(stack), await binary(), 2);
    const start = async (member: Member): Promise<Subprocess> => {
      const options = { ...member, ready: afterPause(member.ready) };
      return stack.adopt(await startProgram([...member.command, "--attach"], options), killProcess);
    };
    const nodes = await Promise.all(members.map(start));
    const [leader, follower] = members as [Member, Member];
    const job = { ...load, client: "hedgerow", url: follower.url } as const;
    const handlerJob = { ...job, work: "handle", url: leader.url } as const;
    const handler = stack.use(await startDriver(handlerCommand, handlerJob));
    const leads = async (): Promise<boolean> => (await leaderOf(members)) === 0;
    await waitUntil("the handler's node leads", 30_000, afterPause(leads));
    return { job, servers: [...nodes, handler.process] };
  };
}

function streams(count: number, bytes: number): Contender[] {
  const setUp = twoNodesAndHandler({ work: "stream", count, bytes });
  return Object.entries(LANGUAGES).flatMap(([name, build]) => besideRelease(name, build, setUp));
}

const SMALL_STREAMS = streams(500_000, 100);
const LARGE_STREAMS = streams(2_000, 64 * 1_024);

const small: Case = {
  title: "100 B messages",
  metrics: [RATE, MB_PER_SECOND, CPU, ...CPU_SHARES],
  warmUpSeconds: 2,
  startsTogether: true,
  baseline: SEND_LOOP,
  contenders: [
    ...SMALL_STREAMS,
    bulkContender(
      SEND_LOOP,
      "peer",
      GO,
      twoNodesAndHandler({ work: "send", count: 100, bytes: 100 }),
    ),
  ],
  targets: [atLeastOf("Go", 10, SEND_LOOP), ...releaseTargets(SMALL_STREAMS)],
};

const large: Case = {
  title: "64 KiB messages",
  metrics: [MB_PER_SECOND, RATE, CPU, ...CPU_SHARES],
  warmUpSeconds: 2,
  startsTogether: true,
  baseline: "Go",
  contenders: LARGE_STREAMS,
  targets: releaseTargets(LARGE_STREAMS),
};

export const benchmark: Benchmark = {
  summary: "a stream from a client to an attached handler, against a loop of send",
  cases: [small, large],
};
