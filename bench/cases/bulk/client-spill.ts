// A pass writes or reads a million records of 100 B, in the memory of one server. A reader touches each record. A run fails
// unless the count and the bytes are right.
//
// - Hedgerow's clients append and read one record at a time, except in the rows `batches`.
// - Redis has no persistence, and go-redis calls it with pipelines of large commands: bulk-on-go/redis.go has their sizes.
// - The CPU time of a write includes the deletion of its records.
// - `through another node` calls a node that forwards to the store's node, over mutual TLS.
// - `--with 18001a7e6` adds that release's nodes, clients and library, built from git.
import type { BulkJob } from "../../contenders/bulk-work.ts";
import { newFile } from "../../contenders/node.ts";
import type { Benchmark, Case, Contender } from "../../harness/harness.ts";
import { contenderPath } from "../../harness/processes.ts";
import { atLeastOf, atMostTimes } from "../../harness/targets.ts";
import type { BuildDriver } from "../client/client-drivers.ts";
import { hedgerowServers, redisServer, type StartServers } from "../client/topic-servers.ts";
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

type Work = BulkJob["work"];

const RECORDS = { client: "hedgerow", count: 1_000_000, bytes: 100 } as const;
const REDIS = "Redis from Go";
const GO_FORWARDED = "Go, through another node";
const APPEND = "Append";
const BATCHES = "SpillWrite, 2,500 records a message";

/** Returns the function that starts a contender's servers, given the binary of its nodes. */
type Servers = (binary: () => Promise<string>) => Promise<StartServers>;

const nodes: Servers = async (binary) => hedgerowServers(newFile, await binary());
const redis: Servers = async () => redisServer;

/** The client calls the last of `count` servers. The first has the records. */
function on(serversOf: Servers, job: Partial<BulkJob> & { work: Work }, count = 1): SetUp {
  return async (stack, _, binary) => {
    const start = await serversOf(binary);
    const servers = await start(count, stack);
    const [storeUrl = "", url = storeUrl] = servers.map((server) => server.url);
    return {
      job: { ...RECORDS, ...job, url, ...(count > 1 && { storeUrl }) },
      servers: servers.map(({ process }) => process),
    };
  };
}

function client(name: string, build: BuildDriver, work: Work, nodeCount = 1): Contender[] {
  return besideRelease(name, build, on(nodes, { work }, nodeCount));
}

function generated(name: string, batch: number, count: number = RECORDS.count): Contender {
  const job = { client: "generated", work: "write", batch, count } as const;
  return bulkContender(name, "peer", GO, on(nodes, job));
}

function library(name: string, work: Work): Contender[] {
  const build: BuildDriver = async (root) => [
    process.execPath,
    contenderPath("bulk-on-library.ts"),
    root,
  ];
  const setUp: SetUp = async (stack) => {
    const { store } = await newFile(stack);
    return { job: { ...RECORDS, work, url: store }, servers: [] };
  };
  return besideRelease(name, build, setUp);
}

const appendCost: Case = {
  title: "CPU time of Go's appends",
  metrics: [CPU, ...CPU_SHARES, MB_PER_SECOND],
  warmUpSeconds: 1,
  startsTogether: true,
  baseline: BATCHES,
  contenders: [
    ...client(APPEND, GO, "write"),
    ...client(`${APPEND}, through another node`, GO, "write", 2),
    generated(BATCHES, 2_500),
    generated("SpillWrite, one record a message", 1, 100_000), // a million would take many seconds
  ],
  targets: [atMostTimes(APPEND, 1.2, BATCHES, CPU.key)],
};

function throughput(work: "write" | "read", others: readonly Contender[] = []): Case {
  const contenders = [
    ...client("Go", GO, work),
    ...client(GO_FORWARDED, GO, work, 2),
    ...client("Node", NODE, work),
    ...client("Python", PYTHON, work),
    ...library("library", work),
    ...others,
    bulkContender(REDIS, "peer", GO, on(redis, { client: "redis", work })),
  ];
  return {
    title: `${work} 100 B records`,
    metrics: [MB_PER_SECOND, CPU, ...CPU_SHARES],
    warmUpSeconds: 1,
    startsTogether: true,
    baseline: REDIS,
    contenders,
    targets: [
      ...["Go", GO_FORWARDED].map((name) => atLeastOf(name, 1, REDIS, MB_PER_SECOND.key)),
      ...releaseTargets(contenders, MB_PER_SECOND.key),
    ],
  };
}

export const benchmark: Benchmark = {
  summary: "a spill store from Go, Node and Python, against the library and a list in Redis",
  cases: [
    appendCost,
    throughput("write"),
    throughput("read", [
      ...client("Node, batches", NODE, "read batches"),
      ...library("library, batches", "read batches"),
    ]),
  ],
};
