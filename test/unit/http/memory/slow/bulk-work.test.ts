// Bulk work at a node with a budget of 16 MiB. The raw streams behave like clients of 0.7.0.
import { expect, test } from "bun:test";
import type { StreamHandler } from "../../../../../src/api/messages.ts";
import { envelope } from "../../../../../src/rpc/envelopes.ts";
import { keysOf, watchIdleKeys } from "../../../../kit/http/memory-loads.ts";
import { RawStream } from "../../../../kit/http/raw-stream.ts";
import { failureOf, until } from "../../../../kit/wait.ts";
import { MIB, REFUSAL, startSmallNode } from "./small-node.ts";

/** Its handler replies with each message's start, or with `echo` all of it. With `paused` it first waits for `resume`, and with `pausesLater` after one message. */
async function startStreamNode() {
  const { promise: resumed, resolve: resume } = Promise.withResolvers<void>();
  const onStream: StreamHandler = async function* (messages, { metadata }) {
    if (metadata.paused) await resumed;
    for await (const message of messages) {
      yield metadata.echo ? message : message.subarray(0, 8);
      if (metadata.pausesLater) await resumed;
    }
  };
  const small = await startSmallNode(undefined, onStream);
  const api = small.listeners.client("Connect");
  return {
    ...small,
    api,
    resume,
    /** Resolves with the replies, without their padding. */
    async transfer(batches: readonly string[][], metadata: Record<string, string> = {}) {
      const stream = await RawStream.open(api, { metadata });
      const write = async (): Promise<void> => {
        for (const batch of batches) await stream.write(batch);
        await stream.write([], true);
      };
      const [replies] = await Promise.all([stream.readAll(), write()]);
      await stream.close();
      return replies.map((reply) => reply.trimEnd());
    },
    async expectOtherWorkPasses(): Promise<void> {
      await api.acquireLock({ name: crypto.randomUUID(), wait: { seconds: 60n } });
      await api.put({ key: "k", value: "v" });
      expect(await watchIdleKeys(small.connect(), keysOf("idle/", 500))).toEqual({ opened: 500 });
    },
  };
}

const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => `${i}`);

test("stalled streams of large messages stop neither other work nor a running stream, and none is cut", async () => {
  const { transfer, resume, memory, expectOtherWorkPasses, leaveAndExpectNoBytes } =
    await startStreamNode();
  const batches = numbers(2).map((each) => [each.padEnd(MIB / 2)]);
  const stalled = numbers(12).map(() => transfer(batches, { paused: "yes" }));
  await until("the streams have filled their share", () => !memory.senders.outgoing.isAmple);
  await expectOtherWorkPasses();
  expect(await transfer([["0".padEnd(MIB)]])).toEqual(["0", "end"]);
  expect(memory.used.bulk).toBeLessThan(memory.limit / 2);
  resume();
  for (const replies of await Promise.all(stalled)) expect(replies).toEqual([...numbers(2), "end"]);
  await leaveAndExpectNoBytes();
});

test("streams that stall with credit, and then hold a large message each, stop no running stream", async () => {
  const { transfer, resume, memory, leaveAndExpectNoBytes } = await startStreamNode();
  memory.handlers.incoming.change(MIB); // it takes only what a handler waits for
  const large = ["1".padEnd(MIB)];
  const stalled = numbers(2).map(() => transfer([["0"], large], { pausesLater: "yes" }));
  await until("their messages fill the stage", () => !memory.senders.outgoing.isBelowLimit);
  expect(await transfer([large, large])).toEqual(["1", "1", "end"]);
  memory.handlers.incoming.change(-MIB);
  resume();
  for (const replies of await Promise.all(stalled)) expect(replies).toEqual(["0", "1", "end"]);
  await leaveAndExpectNoBytes();
});

test("echo streams with more data than their share all complete, also after watches have filled the node", async () => {
  const { transfer, resume, memory, leaveAndExpectNoBytes } = await startStreamNode();
  const batch = numbers(25).map((each) => each.padEnd(10_000));
  const echoes = numbers(12).map(() => transfer([batch, batch], { echo: "yes", paused: "yes" }));
  await until("all streams are open", () => memory.used.streams >= 12 * 32 * 1024);
  memory.take("watches", memory.limit);
  resume();
  for (const replies of await Promise.all(echoes))
    expect(replies).toEqual([...numbers(25), ...numbers(25), "end"]);
  memory.release("watches", memory.limit);
  await leaveAndExpectNoBytes();
});

test("streams beyond their share are refused when they open, and other work passes", async () => {
  const { api, expectOtherWorkPasses } = await startStreamNode();
  const opening = async (): Promise<never> => {
    for (;;) await api.openStream({});
  };
  expect(`${await failureOf(opening())}`).toContain(REFUSAL);
  await expectOtherWorkPasses();
});

test.each(["Put", "SpillAppend", "WriteStream"])(
  "large requests of %s beyond their share are refused, and other work passes",
  async (method) => {
    const { connect, memory, expectOtherWorkPasses, leaveAndExpectNoBytes } =
      await startStreamNode();
    const headers = { "content-length": `${MIB}`, "connect-timeout-ms": "100000" };
    for (let i = 0; i < 8; i++) connect().request(method, headers).write("{");
    await until("a request is refused", () => memory.refusals > 0);
    await expectOtherWorkPasses();
    await leaveAndExpectNoBytes();
  },
);

test("unread streams of StreamToLeader count as bulk work, and stop neither other work nor large replies", async () => {
  const { connect, transfer, memory, expectOtherWorkPasses, leaveAndExpectNoBytes } =
    await startStreamNode();
  const messages = [{ open: { metadata: { echo: "yes" } } }, { data: btoa("x".repeat(MIB / 2)) }];
  const body = Buffer.concat(messages.map((each) => envelope(Buffer.from(JSON.stringify(each)))));
  const type = { "content-type": "application/connect+json" };
  for (let i = 0; i < 4; i++) connect().request("StreamToLeader", type).write(body);
  await until("replies wait for their clients", () => !memory.senders.incoming.isBelowLimit);
  expect(memory.used).toMatchObject({ responses: 0 });
  await expectOtherWorkPasses();
  expect(await transfer([["0".padEnd(MIB)]], { echo: "yes" })).toEqual(["0", "end"]);
  await leaveAndExpectNoBytes();
});

test("a batch that the node drops on arrival is no error, and passes when it is sent again", async () => {
  const { transfer, memory } = await startStreamNode();
  memory.batches.change(memory.limit);
  const replies = transfer([["0".padEnd(MIB)]]);
  await until("the batch is dropped", () => memory.refusals > 0);
  memory.batches.change(-memory.limit);
  expect(await replies).toEqual(["0", "end"]);
});
