// What a backlog costs the database and the drainer. Each round has a new cluster, so it inherits no dead rows and no heap.
import type { Case, Contender, Sample } from "../../harness/harness.ts";
import { alwaysAtMost, atMostTimes } from "../../harness/targets.ts";
import { ActorCounters } from "./actor-counters.ts";

const BACKLOGS = { "20,000 calls": 20_000, "2,000 calls": 2_000 } as const;
const MANIFEST_LIMIT_MIB = 512;
const WAITING_KEYS = 1_000_000;
/** The time for which the drainer works on those keys. */
const MEMORY_MS = 60_000;

/**
 * The pages that the nodes' statements on the inbox have read, from PostgreSQL's cache or from the disk. The statements that
 * only read also count by themselves, since the many pages of the steps' commits could hide their growth.
 */
const READ_PAGES = `
  SELECT sum(shared_blks_hit + shared_blks_read) AS pages, sum(calls) AS statements,
    sum(shared_blks_hit + shared_blks_read) FILTER (WHERE query !~ 'UPDATE|DELETE') AS reads
  FROM pg_stat_statements WHERE query LIKE '%logtable_inbox%'`;

interface BacklogShape {
  readonly keysOf: (calls: number) => number;
  readonly hasOpenTransaction?: boolean;
}

export function contenderOf(name: string, measure: () => Promise<Sample>): Contender {
  return { name, role: "ours", start: async () => ({ measure, async [Symbol.asyncDispose]() {} }) };
}

async function measurePages(calls: number, shape: BacklogShape): Promise<Sample> {
  const postgres = { shared_preload_libraries: "pg_stat_statements" };
  await using counters = await ActorCounters.start({ postgres });
  using session = await counters.pool.reserve();
  await session.unsafe("CREATE EXTENSION pg_stat_statements; SELECT pg_stat_statements_reset()");
  // PostgreSQL cannot remove the rows of delivered calls while an older transaction is open.
  if (shape.hasOpenTransaction) await session.unsafe("BEGIN; SELECT pg_current_xact_id()");
  await counters.queueBacklog(calls, shape.keysOf(calls));
  await counters.untilStored();
  const [{ pages, reads, statements }] = await session.unsafe(READ_PAGES);
  return {
    pages: Number(pages),
    reads: Number(reads),
    perCall: pages / calls,
    statements: statements / calls,
  };
}

function pagesCase(title: string, shape: BacklogShape): Case {
  const [large, small] = Object.keys(BACKLOGS) as [string, string];
  return {
    title,
    metrics: [
      { key: "pages", title: "pages", digits: 0 },
      { key: "reads", title: "without writes", digits: 0 },
      { key: "perCall", title: "pages a call", digits: 1 },
      { key: "statements", title: "statements a call", digits: 2 },
    ],
    warmUpSeconds: 0,
    baseline: small,
    contenders: Object.entries(BACKLOGS).map(([name, calls]) =>
      contenderOf(name, () => measurePages(calls, shape)),
    ),
    targets: ["pages", "reads"].map((key) => atMostTimes(large, 12, small, key)),
  };
}

/** Calls of a method that the services lack all go on waiting. */
async function measureMemory(method: "add" | "missing"): Promise<Sample> {
  await using counters = await ActorCounters.start({ limitMib: MANIFEST_LIMIT_MIB });
  const idleMib = counters.peakMib;
  await counters.queueBacklog(WAITING_KEYS, WAITING_KEYS, method);
  await Bun.sleep(MEMORY_MS / 2);
  const halfwayMib = counters.peakMib;
  await Bun.sleep(MEMORY_MS / 2);
  const [{ count }] = await counters.pool`SELECT count(*) FROM logtable_inbox WHERE error IS NULL`;
  const tried = WAITING_KEYS - Number(count);
  if (tried === 0) throw new Error("the nodes have tried no call");
  return { peakMib: counters.peakMib, halfwayMib, idleMib, tried };
}

const MEMORY_CONTENDERS = [
  contenderOf("the calls run", () => measureMemory("add")),
  contenderOf("their method is missing", () => measureMemory("missing")),
];

export const BACKLOG_CASES: readonly Case[] = [
  pagesCase("pages, two calls a key", { keysOf: (calls) => calls / 2 }),
  pagesCase("pages, two calls a key, an open transaction", {
    keysOf: (calls) => calls / 2,
    hasOpenTransaction: true,
  }),
  pagesCase("pages, 1,000 keys, an open transaction", {
    keysOf: () => 1_000,
    hasOpenTransaction: true,
  }),
  {
    title: "memory with a million waiting keys",
    metrics: [
      { key: "peakMib", title: "peak MiB", digits: 0 },
      { key: "halfwayMib", title: "halfway", digits: 0 },
      { key: "idleMib", title: "without calls", digits: 0 },
      { key: "tried", title: "keys tried", digits: 0 },
    ],
    warmUpSeconds: 0,
    contenders: MEMORY_CONTENDERS,
    // A cgroup's peak never exceeds its limit, so a peak at the limit is a miss.
    targets: MEMORY_CONTENDERS.map(({ name }) =>
      alwaysAtMost(name, MANIFEST_LIMIT_MIB - 1, "peakMib"),
    ),
  },
];
