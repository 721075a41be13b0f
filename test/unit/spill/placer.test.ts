import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { HedgerowError } from "../../../src/errors.ts";
import type { SpillStore } from "../../../src/api/spill.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { storeBesideHost } from "./fake-host.ts";
import { FakeRemoteSegments, type Put, storeBeside } from "./fake-remote.ts";
import { checkAll, FakeFiles, outcomeOf, pour, record, systemError } from "../../kit/spill.ts";
import { until } from "../../kit/wait.ts";

const KB = 1 << 10;

function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

const numbersIn = (store: SpillStore) =>
  Array.fromAsync(store.reader(), (got) => new DataView(got.buffer, got.byteOffset).getUint32(0));

test("records are in the order of the calls, whatever segment is moved first; all memory is returned", async () => {
  const action = fc.constantFrom("keep", "keep", "refuse", "turn", "disk", "no disk");
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 5 }),
      fc.constantFrom(0, 8 * KB, 20 * KB),
      fc.array(fc.nat({ max: 2_000 }), { minLength: 80, maxLength: 160 }),
      fc.array(fc.tuple(action, fc.nat()), { minLength: 5, maxLength: 60 }),
      fc.boolean(),
      async (writers, memoryBytes, sizes, actions, closesEarly) => {
        const remote = new FakeRemoteSegments();
        const files = new FakeFiles();
        const limits = { memoryBytes, diskBytes: 12 * KB };
        const { store, memory, disk } = storeBeside(remote, limits, { files });
        const called: number[] = [];
        const refused = new Set<number>();
        let next = 0;
        const write = async () => {
          await using writer = store.writer();
          while (next < sizes.length) {
            const i = next++;
            called.push(i);
            try {
              await writer.append(record(i, sizes[i]));
            } catch (error) {
              if (!HedgerowError.is(error, "no_space", "not_found")) throw error;
              refused.add(i);
              if (error.code === "not_found") return;
            }
          }
        };
        const writing = Promise.all(Array.from({ length: writers }, write));
        for (let step = 0; Bun.peek.status(writing) === "pending"; step++) {
          const [what, which] = actions[step % actions.length] as (typeof actions)[number];
          const put = remote.waiting[which % (remote.waiting.length || 1)];
          expect(remote.waiting.length).toBeLessThanOrEqual(2);
          if (what === "keep" || (what === "refuse" && step > 500)) put?.keep();
          else if (what === "refuse") put?.refuse();
          else if (what === "disk") files.failure = null;
          else if (what === "no disk") files.failure = systemError("ENOSPC");
          else if (closesEarly && step > 40) break;
          await turn();
          if (step > 500) put?.keep();
        }
        if (closesEarly) await store.close();
        await writing;
        if (!closesEarly) {
          while (remote.waiting.length > 0) {
            remote.waiting[0]?.keep();
            await turn();
          }
          expect(await numbersIn(store)).toEqual(called.filter((i) => !refused.has(i)));
          await store.close();
        }
        expect([memory.used, disk.used]).toEqual([0, 0]);
        expect(files.files.every(({ closed }) => closed)).toBe(true);
      },
    ),
    { numRuns: 60 },
  );
});

/** Fills a store with segments of 4 KiB until two are being sent, and the third is full. */
async function storeWithTwoMoves(remote: FakeRemoteSegments) {
  const { store, memory } = storeBeside(remote, { memoryBytes: 0, diskBytes: 64 * KB });
  const writer = store.writer();
  for (;;) {
    const waits = writer.append(record(store.count, 1_000));
    if (waits === undefined) continue;
    waits.catch(() => {});
    const isPending = () => Bun.peek.status(waits) === "pending";
    await until(() => !isPending() || remote.waiting.length === 2);
    if (isPending()) return { store, memory, writer, waits };
  }
}

/** Responds to puts until the append has ended. Returns its error, or null. */
async function respond(
  remote: FakeRemoteSegments,
  append: Promise<void> | undefined,
  toPut: (put: Put) => void,
): Promise<HedgerowError | null> {
  const ended = Promise.resolve(append).then(
    () => null,
    (error) => HedgerowError.from(error),
  );
  while (Bun.peek.status(ended) === "pending") {
    for (const put of [...remote.waiting]) toPut(put);
    await turn();
  }
  return ended;
}

test("two segments have no location: the writer continues when both have found one", async () => {
  const remote = new FakeRemoteSegments();
  const { store, writer, waits, memory } = await storeWithTwoMoves(remote);
  const { count } = store;
  const full = await respond(remote, waits, (put) => put.refuse());
  expect(full?.code).toBe("no_space");
  expect(full?.message).toContain("no other node has capacity): close stores, or raise the limits");
  // Each append retries the segments without a location, until one fails again.
  let asked = 0;
  const still = await respond(remote, writer.append(record(count, 1_000)), (put) =>
    ++asked === 1 ? put.keep() : put.refuse(),
  );
  expect(still?.code).toBe("no_space");
  expect([asked, remote.kept.size, store.count]).toEqual([2, 1, count]);
  for (let i = count; i < count + 40; i++) {
    const none = await respond(remote, writer.append(record(i, 1_000)), (put) => put.keep());
    expect(none).toBeNull();
  }
  for (const put of [...remote.waiting]) put.keep();
  await until(() => remote.kept.size >= 10);
  expect(await numbersIn(store)).toEqual(Array.from({ length: count + 40 }, (_, i) => i));
  await store.close();
  expect(memory.used).toBe(0);
});

test("closing while two segments are moved and writers wait: all get the error, and all memory is returned", async () => {
  const remote = new FakeRemoteSegments();
  const { store, memory, waits } = await storeWithTwoMoves(remote);
  const others = Array.from({ length: 5 }, () => store.writer().append(record(0, 10)));
  expect(others.every((other) => other instanceof Promise)).toBe(true);
  const ends = Promise.allSettled([waits, ...others]);
  await store.close();
  for (const end of await ends) {
    expect(end).toMatchObject({ status: "rejected", reason: { code: "not_found" } });
  }
  expect([memory.used, remote.waiting.length]).toEqual([0, 0]);
});

test("appends yield to the event loop while a segment is sent", async () => {
  const remote = new FakeRemoteSegments();
  const clock = new ManualClock();
  const limits = { memoryBytes: 0, diskBytes: 128 << 20 }; // segments of 8 MiB
  const { store } = storeBeside(remote, limits, { clock });
  await using writer = store.writer();
  for (let i = 0; remote.waiting.length === 0; i++) {
    expect(writer.append(record(i, 1_000))).toBeUndefined();
    if (i % 100 === 0) await turn();
  }
  const from = store.count;
  let pauses = 0;
  for (let i = from; i < from + 4_000; i++) {
    const appended = writer.append(record(i, 1_000));
    if (appended === undefined) continue;
    pauses++;
    await turn();
    expect(Bun.peek.status(appended)).toBe("pending"); // it waits for a timer, which runs after other events
    clock.pass(0);
    await appended;
  }
  expect(pauses).toBeWithin(4, 65); // at least once per MB, but rarely enough to cost little
  expect(remote.waiting.length).toBe(1);
  remote.waiting[0]?.keep();
  await until(() => remote.waiting.length === 0);
  expect(await checkAll(store, 1_000)).toBe(from + 4_000);
  await store.close();
});

test("reading a segment as a file while it is filled does not change its checksum", async () => {
  const remote = new FakeRemoteSegments();
  const { store } = storeBeside(remote, { memoryBytes: 0, diskBytes: 16 << 20 });
  await using writer = store.writer();
  for (let i = 0; i < 3_000; i++) {
    const waits = writer.append(record(i, 1_000));
    if (i % 200 === 0)
      for await (const file of store.arrowFiles()) expect(file.length).toBeGreaterThan(0);
    remote.waiting[0]?.keep();
    await waits;
  }
  expect(remote.kept.size).toBeGreaterThan(1);
  expect(await checkAll(store, 1_000)).toBe(3_000);
  await store.close();
});

test("data fetched in pieces, and again after a failed attempt, equals the sent data; a changed bit is detected", async () => {
  const remote = new FakeRemoteSegments();
  const { store } = storeBeside(remote, { memoryBytes: 0, diskBytes: 16 << 20 }); // segments of 1 MiB
  await using writer = store.writer();
  for (let i = 0; remote.kept.size === 0; i++) {
    const waits = writer.append(record(i, 1_000));
    remote.waiting[0]?.keep();
    await waits;
    if (i % 100 === 0) await turn();
  }
  await turn(); // the store drops its own copy
  const [bytes = new Uint8Array(0)] = remote.kept.values();
  const pieces = fc.array(fc.integer({ min: 1, max: 700_000 }), { minLength: 1, maxLength: 6 });
  await fc.assert(
    fc.property(
      fc.array(pieces, { minLength: 1, maxLength: 3 }),
      fc.option(fc.nat({ max: bytes.length - 1 })),
      fc.nat({ max: 7 }),
      async (attempts, flipped, bit) => {
        remote.bring = (sent, into, onBytes) => {
          for (const [n, lengths] of attempts.entries()) {
            const isLast = n === attempts.length - 1;
            let at = 0;
            onBytes(0);
            for (const length of isLast ? [...lengths, sent.length] : lengths) {
              const piece = sent.slice(at, at + length);
              if (!isLast) piece.fill(n); // wrong bytes
              into.set(piece, at);
              at = Math.min(sent.length, at + length);
              if (isLast && flipped !== null && at > flipped && at - piece.length <= flipped) {
                into[flipped] = (into[flipped] as number) ^ (1 << bit);
              }
              onBytes(at);
            }
          }
        };
        const first = await outcomeOf(store.reader().batches().next());
        if (flipped === null) expect(first).toMatchObject({ done: false });
        else expect(first).toBe("data_lost");
      },
    ),
    { numRuns: 60 },
  );
  await store.close();
});

test("a node whose connection breaks keeps its capacity: it is asked again", async () => {
  const { host, store } = await storeBesideHost(0);
  host.cuts = 1;
  await pour(store, 0, 3_000);
  expect(await checkAll(store)).toBe(3_000);
  expect(host.asked).toBe(2);
});
