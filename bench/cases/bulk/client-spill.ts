// A pass writes or reads a million records of 100 B, in the memory of one server. A reader touches each record. A run fails
// unless the count and the bytes are right.
//
// - Hedgerow's clients append and read one record at a time, except in the rows `batches`.
// - Redis has no persistence, and go-redis calls it with pipelines of large commands: bulk-on-go/redis.go has their sizes.
// - The CPU time of a write includes the deletion of its records.
// - `through another node` calls a node that forwards to the store's node, over mutual TLS.
import type { BulkJob } from "../../contenders/bulk-work.ts";
import { newFile } from "../../contenders/node.ts";
import type { Benchmark, Case, Contender } from "../../harness/harness.ts";
import { contenderPath } from "../../harness/processes.ts";
import { atLeastOf, atMostTimes } from "../../harness/targets.ts";
import type { BuildDriver } from "../client/client-drivers.ts";
import { hedgerowServers, redisServer, type StartServers } from "../client/topic-servers.ts";
import {
  bulkContender,
  CPU,
  CPU_SHARES,
  GO,
  MB_PER_SECOND,
  NODE,
  PYTHON,
  type SetUp,
} from "./bulk-contender.ts";

type Work = BulkJob["work"];

const RECORDS = { client: "hedgerow", count: 1_000_000, bytes: 100 } as const;
const REDIS = "Redis from Go";
const APPEND = "Append";
const BATCHES = "SpillWrite, 2,500 records a message";

const nodes = hedgerowServers(newFile);

/** The client calls the last of `count` servers. The first has the records. */
function on(start: StartServers, job: Partial<BulkJob> & { work: Work }, count = 1): SetUp {
  return async (stack) => {
    const servers = await start(count, stack);
    const [storeUrl = "", url = storeUrl] = servers.map((server) => server.url);
    return {
      job: { ...RECORDS, ...job, url, ...(count > 1 && { storeUrl }) },
      servers: servers.map(({ process }) => process),
    };
  };
}

function client(name: string, build: BuildDriver, work: Work, nodeCount = 1): Contender {
  return bulkContender(name, "ours", build, on(nodes, { work }, nodeCount));
}

function generated(name: string, batch: number, count: number = RECORDS.count): Contender {
  const job = { client: "generated", work: "write", batch, count } as const;
  return bulkContender(name, "peer", GO, on(nodes, job));
}

function library(name: string, work: Work): Contender {
  const command = [process.execPath, contenderPath("bulk-on-library.ts")];
  const setUp: SetUp = async (stack) => {
    const { store } = await newFile(stack);
    return { job: { ...RECORDS, work, url: store }, servers: [] };
  };
  return bulkContender(name, "ours", async () => command, setUp);
}

const appendCost: Case = {
  title: "CPU time of Go's appends",
  metrics: [CPU, ...CPU_SHARES, MB_PER_SECOND],
  warmUpSeconds: 1,
  startsTogether: true,
  baseline: BATCHES,
  contenders: [
    client(APPEND, GO, "write"),
    client(`${APPEND}, through another node`, GO, "write", 2),
    generated(BATCHES, 2_500),
    generated("SpillWrite, one record a message", 1, 100_000), // a million would take many seconds
  ],
  targets: [atMostTimes(APPEND, 1.2, BATCHES, CPU.key)],
};

function throughput(work: "write" | "read", others: readonly Contender[] = []): Case {
  return {
    title: `${work} 100 B records`,
    metrics: [MB_PER_SECOND, CPU, ...CPU_SHARES],
    warmUpSeconds: 1,
    startsTogether: true,
    baseline: REDIS,
    contenders: [
      client("Go", GO, work),
      client("Go, through another node", GO, work, 2),
      client("Node", NODE, work),
      client("Python", PYTHON, work),
      library("library", work),
      ...others,
      bulkContender(REDIS, "peer", GO, on(redisServer, { client: "redis", work })),
    ],
    targets: [atLeastOf("Go", 1, REDIS, MB_PER_SECOND.key)],
  };
}

export const benchmark: Benchmark = {
  summary: "a spill store from Go, Node and Python, against the library and a list in Redis",
  cases: [
    appendCost,
    throughput("write"),
    throughput("read", [
      client("Node, batches", NODE, "read batches"),
      library("library, batches", "read batches"),
    ]),
  ],
};
