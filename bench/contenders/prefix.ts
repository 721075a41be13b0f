// Lists and mirrors of a prefix, on followers in the benchmark's own process. The leader is another process.
import type { HedgerowNode } from "../../src/index.ts";
import { systemRuntime } from "../../src/runtime/system.ts";
import { openStore } from "../../src/store/open.ts";
import type { LogStore } from "../../src/store/ports.ts";
import type { Case, Contender, Sample } from "../harness/harness.ts";
import { Histogram } from "../harness/histogram.ts";
import { VALUE } from "../harness/keys.ts";
import { atMost } from "../harness/targets.ts";
import { joined, type NodeStore, startNodes } from "./node.ts";

const OURS = "ours";
const GROUPS = 10_000;
const GROUP_KEYS = 100;
/** Groups in one commit while the table is filled. */
const COMMIT_GROUPS = 10;
const WARM_UP_SECONDS = 1;
/** Pages between two measurements of the heap. */
const PAGES_PER_SAMPLE = 100;

const prefixOf = (group: number) => `group-${String(group).padStart(5, "0")}/`;

/** Creates a database that lasts as long as the stack. */
type NewStore = (stack: AsyncDisposableStack) => Promise<NodeStore>;

/** Commits each group with an id of its own, like a transaction. It bypasses the nodes, which would take longer. */
async function fill(url: string): Promise<void> {
  const runtime = systemRuntime();
  await using stack = new AsyncDisposableStack();
  const store = await openStore(url, { lockTable: "locktable", logTable: "logtable", runtime });
  stack.defer(() => store.close());
  const rowsOf = (group: number) => {
    const row = { id: runtime.random.id(), value: VALUE, leader: "127.0.0.1:8080" };
    return Array.from({ length: GROUP_KEYS }, (_, i) => ({ ...row, key: prefixOf(group) + i }));
  };
  for (let first = 0; first < GROUPS; first += COMMIT_GROUPS) {
    const rows = Array.from({ length: COMMIT_GROUPS }, (_, i) => rowsOf(first + i)).flat();
    const commit = { rows, expected: [], fences: [], validUntil: Infinity };
    await (store.log as LogStore).commit(commit, null, { timeoutMs: 60_000 });
  }
}

async function medianMs(seconds: number, call: () => Promise<void>): Promise<number> {
  const times = new Histogram();
  for (const end = performance.now() + seconds * 1e3; performance.now() < end;) {
    const start = performance.now();
    await call();
    times.record(performance.now() - start);
  }
  return times.quantile(0.5);
}

async function listGroup(node: HedgerowNode): Promise<void> {
  const { entries } = await node.list({ prefix: prefixOf(Math.floor(Math.random() * GROUPS)) });
  if (entries.length !== GROUP_KEYS) throw new Error(`a group has ${entries.length} keys`);
}

function liveHeapMiB(): number {
  Bun.gc(true);
  return process.memoryUsage().heapUsed / 2 ** 20;
}

/** Lists all keys. The growth is that of the live heap, from the first page to its peak. */
async function listAll(node: HedgerowNode): Promise<Sample> {
  const heap: number[] = [];
  let keys = 0;
  let listingMs = 0;
  for (let pages = 0, pageToken: string | null = ""; pageToken !== null; pages++) {
    const start = performance.now();
    const page = await node.list({ prefix: "group-", pageToken });
    listingMs += performance.now() - start;
    keys += page.entries.length;
    pageToken = page.nextPageToken;
    if (pages % PAGES_PER_SAMPLE === 0 || pageToken === null) heap.push(liveHeapMiB());
  }
  if (keys !== GROUPS * GROUP_KEYS) throw new Error(`the list has ${keys} keys`);
  return { listSeconds: listingMs / 1e3, growthMiB: Math.max(...heap) - (heap[0] ?? 0) };
}

/** Measures from the start of a put on one follower until a mirror on the other has it. */
async function mirrorMs(
  writer: HedgerowNode,
  reader: HedgerowNode,
  seconds: number,
): Promise<number> {
  let changed = Promise.withResolvers<void>();
  await using _ = await reader.mirror("flags/", { onChange: () => changed.resolve() });
  return await medianMs(seconds, async () => {
    changed = Promise.withResolvers();
    await Promise.all([writer.put("flags/a", VALUE), changed.promise]);
  });
}

function contender(newStore: NewStore): Contender {
  return {
    name: OURS,
    role: "ours",
    async start() {
      await using stack = new AsyncDisposableStack();
      const store = await newStore(stack);
      await fill(store.store);
      const { info } = stack.use(await startNodes(1, undefined, store));
      const writer = stack.use(await joined(info, 2));
      const reader = stack.use(await joined(info, 3));
      // A warm-up without the long list. It also lets the nodes finish their start.
      await medianMs(WARM_UP_SECONDS, () => listGroup(reader));
      await mirrorMs(writer, reader, WARM_UP_SECONDS);
      const running = stack.move();
      return {
        measure: async (seconds) => ({
          firstPageMs: await medianMs(seconds / 2, () => listGroup(reader)),
          mirrorMs: await mirrorMs(writer, reader, seconds / 2),
          ...(await listAll(reader)),
        }),
        [Symbol.asyncDispose]: () => running.disposeAsync(),
      };
    },
  };
}

export function prefixCase(newStore: NewStore): Case {
  return {
    title: "1 million keys",
    metrics: [
      { key: "firstPageMs", title: "list 100 keys, p50 ms", digits: 2 },
      { key: "mirrorMs", title: "put to mirror, p50 ms", digits: 2 },
      { key: "listSeconds", title: "list all, s", digits: 1 },
      { key: "growthMiB", title: "heap growth, MiB", digits: 1 },
    ],
    contenders: [contender(newStore)],
    targets: [
      atMost(OURS, 10, "firstPageMs"),
      atMost(OURS, 20, "mirrorMs"),
      atMost(OURS, 5, "growthMiB"),
    ],
    warmUpSeconds: 0,
  };
}
