import { expect, test } from "bun:test";
import { PassThrough } from "node:stream";
import { ClientMemory } from "../../../../src/concurrency/client-memory.ts";
import { EventLoopBudget } from "../../../../src/concurrency/event-loop-budget.ts";
import type { HedgerowError } from "../../../../src/errors.ts";
import { Chunks } from "../../../../src/http/connect/chunks.ts";
import { StreamRequests } from "../../../../src/http/connect/stream-requests.ts";
import { ArrivalMeter } from "../../../../src/http/memory/arrival-meter.ts";
import { MIN_PROGRESS, StreamUpload } from "../../../../src/http/memory/stream-upload.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { envelope } from "../../../../src/rpc/envelopes.ts";
import { readBody } from "../../../../src/rpc/read-body.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";

const KIB = 1024;
const MIB = KIB * KIB;
const settle = () => Bun.sleep(1);

/** A budget of 16 MiB. */
function smallBudget() {
  const clock = new ManualClock();
  const memory = new ClientMemory(clock, silentLogger, { containerBytes: MIB, spillBytes: 0 });
  const backlog = { bytes: 0 };
  function open() {
    const body = new PassThrough();
    const ends: HedgerowError[] = [];
    const upload = new StreamUpload(memory, backlog, clock, {
      chunks: new Chunks(body, () => {}),
      serverBufferBytes: MIB,
      abort: (error) => ends.push(error),
    });
    const budget = EventLoopBudget.ofStreams(clock);
    const requests = new StreamRequests(
      upload,
      Infinity,
      (data) => data.length,
      budget,
      undefined,
      upload,
    );
    const read = () =>
      requests.next().then(
        ({ value }) => value,
        (error) => error.code,
      );
    return { body, ends, read };
  }
  return { clock, memory, open };
}

const LARGEST = envelope(new Uint8Array(8 * MIB));

test("a sender that stalls in a message is ended only while another message waits, which then passes", async () => {
  const { clock, open } = smallBudget();
  const [stalled, waiting, small] = [open(), open(), open()];
  stalled.body.write(LARGEST.subarray(0, KIB));
  const stalledRead = stalled.read();
  await settle();
  clock.pass(3 * MIN_PROGRESS.ms);
  expect(stalled.ends).toEqual([]);

  waiting.body.write(envelope(new Uint8Array(100 * KIB)).subarray(0, KIB));
  const waitingRead = waiting.read();
  small.body.write(envelope(new Uint8Array(10 * KIB)).subarray(0, KIB));
  const smallRead = small.read();
  await settle();
  small.body.write(new Uint8Array(9 * KIB + 5));
  waiting.body.write(new Uint8Array(99 * KIB + 5));
  expect(await smallRead).toBe(10 * KIB);
  expect(Bun.peek.status(waitingRead)).toBe("pending");

  clock.pass(MIN_PROGRESS.ms);
  expect(await stalledRead).toBe("timeout");
  clock.pass(0);
  expect(await waitingRead).toBe(100 * KIB);
});

test("a slow sender keeps its reservation while another message waits", async () => {
  const { clock, open } = smallBudget();
  const [slow, waiting] = [open(), open()];
  for (const { body, read } of [slow, waiting]) {
    body.write(LARGEST.subarray(0, KIB));
    void read();
    await settle();
  }
  for (let i = 0; i < 3; i++) {
    slow.body.write(new Uint8Array(MIN_PROGRESS.bytes));
    await settle();
    clock.pass(MIN_PROGRESS.ms);
  }
  expect(slow.ends).toEqual([]);
});

test("streams whose handlers do not read count with the server's buffer, and end beyond their share", async () => {
  const { memory, open } = smallBudget();
  const streams = Array.from({ length: 20 }, open);
  for (const { body } of streams) body.write(new Uint8Array(128 * KIB));
  const slightlyAhead = open();
  slightlyAhead.body.write(new Uint8Array(KIB));
  await settle();
  const codes = streams.flatMap(({ ends }) => ends.map(({ code }) => code));
  expect(codes).toEqual(Array(14).fill("overloaded"));
  expect(slightlyAhead.ends).toEqual([]);
  expect(memory.used.bulk).toBeLessThan(memory.limit / 2);
});

test("stalled requests that pass a full node keep out no batch of renewals, and an arrived request counts no more", async () => {
  const { memory } = smallBudget();
  const arriving = { claims: 0, medium: 0, large: 0 };
  const meterOf = (method: string, service = "HedgerowService") =>
    new ArrivalMeter(memory, arriving, `/hedgerow.v1.${service}/${method}`);
  const fill = (method: string, bytes: number) => () => {
    for (let i = 0; i < 100; i++) meterOf(method).countBody(bytes);
  };
  expect(fill("BatchClaims", MIB)).toThrow("short of memory");
  expect(fill("FinishDeliveries", 256 * KIB)).toThrow("short of memory");
  const stalledBytes = memory.used.bulk;
  const runs = meterOf("RenewRuns", "RunService");
  expect(() => runs.countBody(100 * KIB)).not.toThrow();
  runs.release();
  for (const headers of [{ "content-length": `${100 * KIB}` }, {}]) {
    const request = new Request("http://node", {
      method: "POST",
      headers,
      body: new Uint8Array(100 * KIB),
    });
    expect(await readBody(request, "request", MIB, meterOf("BatchClaims"))).toHaveLength(100 * KIB);
    expect(memory.used.bulk).toBe(stalledBytes);
  }
});
