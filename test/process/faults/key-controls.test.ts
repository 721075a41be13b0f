// Controls of the checkers for deletes, purges, transactions, prefixes and lifetimes. The clients reach a real node, but their
// requests or its responses are changed on the way.
import { afterEach, beforeEach, expect, test } from "bun:test";
import { until } from "../../kit/wait.ts";
import { type Answer, Cluster, type Entry, type Node } from "../processes.ts";
import { Lifetimes } from "./lifetimes.ts";
import { type OpenWatch, openWatch, PrefixReaders } from "./prefix-readers.ts";
import { PurgedKeys } from "./purged-keys.ts";
import { Recorder } from "./recorder.ts";
import { BANK, Transfers } from "./transfers.ts";

const PAUSE_MS = 5;
const CALLERS = 3;
const RUN_MS = 100_000;

/** The fields of the requests that the controls change. */
interface Request {
  readonly id?: string;
  readonly puts?: readonly object[];
}

type Send = (request: object) => Promise<Answer<unknown>>;

let cluster: Cluster;
let real: Node;

beforeEach(async () => {
  cluster = await Cluster.start({ nodes: 1, lease: "60s" });
  real = await cluster.settled();
});
afterEach(() => cluster[Symbol.asyncDispose]());

/** The real node, except that `change` makes the calls of one method. */
function withCalls(
  method: string,
  change: (request: Request, send: Send) => Promise<unknown>,
): Node {
  return {
    url: real.url,
    pid: real.pid,
    address: real.address,
    status: () => real.status(60_000),
    exited: () => real.exited(),
    call: (called: string, request: Request) =>
      called === method
        ? change(request, (sent) => real.call(method, sent))
        : real.call(called, request),
  } as Node;
}

function expectFound(violations: readonly string[], ...expected: readonly RegExp[]): void {
  expect(expected.filter((what) => !violations.some((each) => what.test(each)))).toEqual([]);
}

/** Transfers and reads through `node`, until there are enough of both to meet each fault many times. */
async function runBank(node: Node, watch: OpenWatch = openWatch, catchUpMs = 60_000) {
  const nodes = { living: [node] };
  const transfers = new Transfers(nodes);
  await using readers = new PrefixReaders(nodes, BANK, PAUSE_MS, watch);
  let rounds = 0;
  await until(
    "enough transfers and lists",
    async () => {
      await Promise.all(Array.from({ length: CALLERS }, () => transfers.transfer(node)));
      return ++rounds >= 40 && readers.figures.lists >= 4;
    },
    RUN_MS,
  );
  await readers.catchUp(() => transfers.close(real), catchUpMs);
  await transfers.readTable(real);
  const violations = [...transfers.violations(null), ...readers.violations(transfers.table, null)];
  return { violations, figures: transfers.figures };
}

/** Writes many keys with lifetimes through `node`. */
async function writeSessions(
  node: Node,
  durationMs: number,
  goneWithinMs = 60_000,
): Promise<Lifetimes> {
  const lifetimes = new Lifetimes({ durationsMs: [durationMs], overdueMs: 0, goneWithinMs });
  await Promise.all(Array.from({ length: 150 }, () => lifetimes.write(node)));
  return lifetimes;
}

test("with unchanged calls to a leader nothing is found, and no transfer counts as one without a leader", async () => {
  const { violations, figures } = await runBank(real);
  expect(violations).toEqual([]);
  expect(figures.transfers).toBeGreaterThan(0);
  expect(figures["transfers without a leader"]).toBe(0);
});

test("if conditions are dropped, transfers change the sum", async () => {
  const node = withCalls("Transact", (request, send) => send({ ...request, conditions: [] }));
  expectFound(
    (await runBank(node)).violations,
    /^the accounts add up to/,
    /is written, though .* had changed/,
  );
});

test("if a transaction's deletes are dropped, it is not atomic", async () => {
  const node = withCalls("Transact", (request, send) =>
    send(request.puts?.length ? { ...request, deletes: [] } : request),
  );
  expectFound((await runBank(node)).violations, /is not atomic/, /^the accounts add up to/);
});

test("if repetitions get new ids, a written transfer ends with a conflict", async () => {
  const sent = new Set<string>();
  const node = withCalls("Transact", ({ id = "", ...request }, send) => {
    const isRepeated = sent.has(id);
    sent.add(id);
    return send({ ...request, id: isRepeated ? `${id}-again` : id });
  });
  expectFound((await runBank(node)).violations, /a conflict that fits no moment/);
});

test("if lists repeat each key's first version, they are no state of the table", async () => {
  const oldest = new Map<string, Entry>();
  const node = withCalls("List", async (request, send) => {
    const page = (await send(request)) as Answer<{ entries?: Entry[] }>;
    if (!page.ok) return page;
    const entries = page.value.entries?.map((entry) => oldest.getOrInsert(entry.key, entry));
    return { ok: true, value: { ...page.value, entries } };
  });
  expectFound((await runBank(node)).violations, /^list of .* no state of the table/);
});

test("if watches skip changes, readers miss them and get half a transaction", async () => {
  const skipping: OpenWatch = async function* (node, request, signal) {
    for await (const response of openWatch(node, request, signal)) {
      const entries = response.entries?.filter(
        ({ id, key }) => key !== `${BANK}0` && !/[05]$/.test(id),
      );
      yield { ...response, entries: entries ?? [] };
    }
  };
  const { violations } = await runBank(real, skipping, 0);
  expectFound(violations, /: it missed /, /: a batch has .* without /, /no state of the table/);
});

test("if watches send no entries, readers stay behind", async () => {
  const empty: OpenWatch = async function* (node, request, signal) {
    for await (const response of openWatch(node, request, signal))
      yield { ...response, entries: [] };
  };
  expectFound((await runBank(real, empty, 0)).violations, /stays behind the table/);
});

test("if a get returns a deleted key's last value, the history is not linearizable", async () => {
  const recorder = new Recorder();
  const node = withCalls("Get", (request, send) => send({ ...request, limit: "-2" }));
  await recorder.put(real, { key: "key" });
  await recorder.put(real, { key: "key", isDelete: true });
  await recorder.get(real, "key", 0);
  expect(await recorder.violations(real)).toEqual([]);
  await recorder.get(node, "key", 0);
  expectFound(await recorder.violations(real), /^key is not linearizable/);
});

/** Returns the violations of many turns of `PurgedKeys` through `node`. */
async function writePurgedKeys(node: Node): Promise<string[]> {
  const recorder = new Recorder();
  const keys = new PurgedKeys(recorder);
  for (let round = 0; round < 150; round++)
    await Promise.all(Array.from({ length: CALLERS }, () => keys.write(node)));
  return recorder.violations(real);
}

/** Makes the call, and reports that it did nothing. */
async function refuseAfterwards(request: Request, send: Send): Promise<Answer<unknown>> {
  await send(request);
  return { ok: false, code: "moved", message: "no" };
}

test("with unchanged purges, deletes and transactions nothing is found", async () => {
  expect(await writePurgedKeys(real)).toEqual([]);
});

test.each(["Put", "Delete", "Purge", "Transact"])(
  "if each %s is made but reports that it did nothing, refused writes are found",
  async (method) => {
    expectFound(
      await writePurgedKeys(withCalls(method, refuseAfterwards)),
      /though refused: moved/,
    );
  },
);

test("if purges only delete, the histories are not linearizable", async () => {
  const node = withCalls("Purge", (request) => real.call("Delete", request));
  expectFound(await writePurgedKeys(node), /is not linearizable/);
});

test("if a transaction's deletes are dropped, the recorder finds half of it", async () => {
  const node = withCalls("Transact", (request, send) => send({ ...request, deletes: [] }));
  const recorder = new Recorder();
  await recorder.transact(node, [{ key: "a" }, { key: "b", isDelete: true }]);
  expectFound(await recorder.violations(real), /is not atomic/);
});

test("if puts with lifetimes are made but report that they did nothing, their keys are found", async () => {
  const lifetimes = await writeSessions(withCalls("Transact", refuseAfterwards), 60_000);
  expectFound(await lifetimes.violations(real), /though refused: moved/);
});

test("if each put has the shortest ttl, keys expire early, under their locks, and without a lifetime", async () => {
  const node = withCalls("Transact", ({ puts = [], ...request }, send) =>
    send({ ...request, puts: puts.map((put) => ({ ...put, ephemeral: false, ttl: "1s" })) }),
  );
  const lifetimes = await writeSessions(node, 60_000);
  await until("all keys have gone", async () => {
    const page = await real.call<{ entries?: unknown[] }>("List", {});
    return page.ok && !page.value.entries?.length;
  });
  expectFound(
    await lifetimes.violations(real),
    /before the end of its ttl/,
    /before the end of its lock/,
    /though it has no lifetime/,
  );
});

test("if lifetimes are dropped, keys outlive their ttls, their locks and their node", async () => {
  const node = withCalls("Transact", ({ puts = [], ...request }, send) =>
    send({ ...request, puts: puts.map((put) => ({ ...put, ephemeral: false, ttl: undefined })) }),
  );
  const lifetimes = await writeSessions(node, 1_000, 0);
  real.signal("SIGTERM");
  await real.exited();
  real.start();
  await cluster.settled();
  expectFound(
    await lifetimes.violations(real),
    /outlived its ttl/,
    /outlived its lock/,
    /outlived its node/,
  );
});

test("if puts are acknowledged but not written, keys with lifetimes are lost", async () => {
  const node = withCalls("Transact", async () => ({
    ok: true,
    value: { version: "v", timestamp: new Date().toISOString() },
  }));
  expectFound(await (await writeSessions(node, 60_000)).violations(real), /is lost$/);
});
