import { expect, mock, test } from "bun:test";
import { settingsOf, type TopicClient } from "../../../src/socket-io/adapter-options.ts";
import {
  BatchAssembler,
  type BatchPart,
  PART_BODY_BYTES,
} from "../../../src/socket-io/batch-parts.ts";
import { BatchSender } from "../../../src/socket-io/batch-sender.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { until } from "../../kit/wait.ts";

const body = Buffer.alloc(PART_BODY_BYTES);
const partOf = (sender: string, index: number): BatchPart => ({ sender, index, count: 2, body });

function newSender() {
  const [clock, publish, onFailed] = [new ManualClock(), mock(async () => {}), mock()];
  const cluster: TopicClient = { publish, subscribe: mock() };
  const settings = { ...settingsOf(cluster, { prefix: "socket.io" }), clock };
  return {
    clock,
    publish,
    onFailed,
    sender: new BatchSender(settings, settings.random.id(), onFailed),
  };
}

test("incomplete batches are dropped above 32 MiB and after a minute, and their later parts are ignored", () => {
  const [clock, onDropped] = [new ManualClock(), mock()];
  const assembler = new BatchAssembler(clock, onDropped);
  for (let sender = 0; sender < 130; sender++) assembler.add(partOf(`${sender}`, 0));
  expect(onDropped).toHaveBeenCalledTimes(2);
  expect(assembler.add(partOf("129", 1))).toBeNull();
  expect(assembler.add(partOf("0", 1))).toHaveLength(2 * body.length);
  clock.pass(60_000);
  expect(onDropped).toHaveBeenCalledTimes(129);
});

test("a sender's next batch drops its incomplete one", () => {
  const onDropped = mock();
  const assembler = new BatchAssembler(new ManualClock(), onDropped);
  const lengths = [0, 0, 1].map((index) => assembler.add(partOf("a", index))?.length);
  expect(lengths).toEqual([undefined, undefined, 2 * body.length]);
  expect(onDropped).toHaveBeenCalledTimes(1);
});

test("the lines of one tick share a message, and a failed publish reports them all", async () => {
  const { sender, publish, onFailed } = newSender();
  publish.mockImplementation(() => Promise.reject("down"));
  for (let n = 0; n < 1_000; n++) sender.add("topic", "line");
  await sender.flush(1);
  expect(onFailed.mock.calls).toEqual([["down", 1_000]]);
});

test("the parts of a large line wait for the pace", async () => {
  const { sender, publish, clock } = newSender();
  sender.add("topic", "x".repeat(4e6));
  for (const parts of [2, 3, 4]) {
    await until(() => clock.timers.size > 0);
    expect(publish).toHaveBeenCalledTimes(parts);
    clock.pass(16);
  }
});

test("without a node, the queue holds 32 MiB for 30 s, and a flush reports the rest", async () => {
  const { sender, clock, onFailed } = newSender();
  sender.pause();
  const add = () => sender.add("topic", "x".repeat(8e6));
  for (let n = 0; n < 4; n++) add();
  expect(add).toThrow("32 MiB");
  clock.pass(30_001);
  add();
  expect(onFailed).toHaveBeenCalledTimes(4);
  await Promise.all([sender.flush(5_000), clock.pass(5_000)]);
  expect(onFailed).toHaveBeenCalledTimes(5);
});
