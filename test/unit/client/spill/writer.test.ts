import { expect, test } from "bun:test";
import { HedgerowError } from "../../../../src/errors.ts";
import { expectCode } from "../../../kit/errors.ts";
import { lookedAtLater, until } from "../../../kit/wait.ts";
import { settled, textsOf } from "../scripted-transfers.ts";
import { IDLE_MS, STATUS, scriptedStore } from "./spill-kit.ts";

/** A record of which a batch holds only one. */
const large = (letter: string) => letter.repeat(600_000);
const STOPPED = new HedgerowError("stopped", "the client is closed");

async function openWriter() {
  const scripted = scriptedStore();
  const { calls, store } = scripted;
  const writer = store.writer();
  await calls.last("spillAppend").respond({ writer: 7n });
  /** The number of earlier records, and the first letter of each record, for each call after the first. */
  const sent = () =>
    calls
      .all("spillAppend")
      .slice(1)
      .map(({ request }) => `${request.first}:${textsOf(request.records).map((text) => text[0])}`);
  return { ...scripted, writer, sent, lastCall: () => calls.last("spillAppend") };
}

test("a writer copies small records without a promise, and sends them in one batch", async () => {
  const { writer, lastCall } = await openWriter();
  const reused = Buffer.from("a");
  expect(writer.append(reused)).toBeUndefined();
  reused.write("b");
  expect([writer.append(reused), writer.append(""), writer.append("é€")]).toEqual(
    Array(3).fill(undefined),
  );
  const flushing = writer.flush();
  expect(lastCall().request).toMatchObject({ handle: STATUS.handle, writer: 7n, first: 0n });
  expect(textsOf(lastCall().request.records)).toEqual(["a", "b", "", "é€"]);
  await lastCall().respond();
  await flushing;
});

test("records that fill a buffer before the writer has its number leave after that response", async () => {
  const { calls, store } = scriptedStore();
  await store.writer().appendAll([large("a"), large("b")]);
  expect(calls.all("spillAppend").map(({ request }) => request.records)).toEqual([undefined]);
  await calls.last("spillAppend").respond({ writer: 7n });
  expect(textsOf(calls.last("spillAppend").request.records)).toEqual([large("a")]);
});

test("an append waits only while both buffers are full, and a further one is refused meanwhile", async () => {
  const { writer, sent, lastCall } = await openWriter();
  expect([writer.append(large("a")), writer.append(large("b"))]).toEqual([undefined, undefined]);
  const waiting = writer.append(large("c"));
  expect(() => writer.append("d")).toThrow("the previous append is pending");
  const closing = writer.close();
  expect(sent()).toEqual(["0:a"]);
  for (let i = 0; i < 3; i++) await lastCall().respond();
  await Promise.all([waiting, closing]);
  expect(sent()).toEqual(["0:a", "1:b", "2:c"]);
});

test("a failed close ends the writer, and counts the records that may be missing", async () => {
  const { writer, calls, lastCall } = await openWriter();
  await writer.appendAll(["a", "b"]);
  const [closing] = lookedAtLater([writer.close()] as const);
  await lastCall().fail("timeout");
  expect((await expectCode(closing, "timeout")).message).toContain("2 records may be missing");
  await expectCode(writer.appendAll(["c"]), "not_found");
  await expectCode(writer.flush(), "not_found");
  await writer.close();
  await calls.pass(10 * IDLE_MS);
  expect(calls.all("spillAppend")).toHaveLength(2);
});

test("a record that is too large or of another kind is refused at once, and so is a lone text for appendAll", async () => {
  const { writer } = await openWriter();
  await expectCode(writer.appendAll([new Uint8Array(2 ** 21 + 1)]), "too_large");
  await expectCode(writer.appendAll([7 as never]), "invalid_argument");
  await expectCode(writer.appendAll("abc"), "invalid_argument");
});

test("slow work between appends gives the event loop a turn, and a program may ignore that promise", async () => {
  const { writer, calls } = await openWriter();
  const { clock } = calls;
  const began = clock.now();
  let workedMs = 0;
  clock.now = () => began + workedMs; // time passes, but no timer runs
  for (let i = 0; i < 1_000; i++) expect(writer.append("quick")).toBeUndefined();
  let turn: Promise<void> | undefined;
  for (; turn === undefined && workedMs < 1_000; workedMs += 5) turn = writer.append("slow");
  expect(workedMs).toBeLessThan(200);
  expect(() => void writer.append("not awaited")).not.toThrow();
  await calls.pass(0);
  await turn;
});

test("stats and an iteration first flush the store's writers, and only the iteration fails if that fails", async () => {
  const { store, writer, calls, lastCall } = await openWriter();
  void writer.append("a");
  const [unflushed, read] = lookedAtLater([
    store.stats(),
    store.reader().batches().next(),
  ] as const);
  await lastCall().fail("no_space");
  await expectCode(read, "no_space");
  expect(calls.all("spillFetch")).toEqual([]);
  await calls.last("spillFind").respond({ store: STATUS });
  expect(await unflushed).toMatchObject({ records: 0 });
  const stats = store.stats();
  await lastCall().respond();
  await calls.last("spillFind").respond({ store: { ...STATUS, records: 1n } });
  expect(await stats).toMatchObject({ records: 1, limits: { expiryMs: 3 * IDLE_MS } });
});

test("the store's close drops the buffers of its writers, and can be repeated after a failure", async () => {
  const { store, writer, calls, sent } = await openWriter();
  await writer.appendAll([large("a"), large("b")]);
  const [waiting, closing] = lookedAtLater([
    writer.appendAll([large("c")]),
    store.close(),
  ] as const);
  await calls.last("spillFree").fail("timeout");
  await expectCode(waiting, "not_found");
  await expectCode(closing, "timeout");
  await writer.close();
  const again = store.close();
  await calls.last("spillFree").respond();
  await Promise.all([again, store.close()]);
  expect([sent(), calls.all("spillFree").length]).toEqual([["0:a"], 2]);
  expect(() => store.writer()).toThrow("was closed");
});

test("a closing client warns of the records that it cannot flush", async () => {
  const failed = await openWriter();
  const late = await openWriter();
  for (const { writer, writers } of [failed, late]) {
    void writer.append("a");
    void writers.closeAll(STOPPED);
    await expectCode(writer.appendAll(["b"]), "stopped");
  }
  await failed.lastCall().fail("no_space");
  for (const { writers, warnings } of [failed, late]) {
    writers.dropAll(STOPPED);
    expect(warnings).toMatchObject([{ store: "lines", records: 1 }]);
  }
});

test("if a closing client cannot flush a writer, the writer's own close fails too", async () => {
  const { writer, writers, lastCall } = await openWriter();
  void writer.append("a");
  void writers.closeAll(STOPPED);
  await lastCall().fail("no_space");
  await expectCode(writer.close(), "no_space");
  await writer.close();
});

test("a writer that the program has dropped is flushed and closed", async () => {
  const { store, calls } = scriptedStore();
  await settled((() => void store.writer().append("a"))());
  await calls.last("spillAppend").respond({ writer: 7n });
  await until("the writer is collected", () => {
    Bun.gc(true);
    return calls.all("spillAppend").length === 2;
  });
  await calls.last("spillAppend").respond();
  await calls.pass(10 * IDLE_MS);
  expect(calls.all("spillAppend").map(({ request }) => textsOf(request.records))).toEqual([
    [],
    ["a"],
  ]);
});
