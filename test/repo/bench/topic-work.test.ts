import { expect, test } from "bun:test";
import { prepareTopicWork, type TopicJob } from "../../../bench/contenders/topic-work.ts";
import type { Sample } from "../../../bench/harness/harness.ts";

interface Subscriber {
  readonly onData: (data: Uint8Array) => void;
  readonly onGap: () => void;
}
type Deliver = (subscriber: Subscriber, data: Buffer) => void;

const JOB: TopicJob = {
  work: "topic",
  client: "hedgerow",
  publishAt: ["a"],
  publishers: 4,
  subscribeAt: ["a", "b"],
  subscriptions: 3,
  bytes: 64,
  paceMs: 0,
};

/** Measures a round on a topic in memory. */
async function measure(deliver: Deliver, paceMs = 0): Promise<Sample> {
  const subscribers: Subscriber[] = [];
  const round = await prepareTopicWork({ ...JOB, paceMs }, async () => ({
    async publish(data) {
      for (const subscriber of subscribers) deliver(subscriber, data);
    },
    subscribe: async (onData, onGap) => subscribers.push({ onData, onGap }),
  }));
  return round(0.001);
}

test.each([0, 1])("at a pace of %d ms, a round counts its deliveries and gaps", async (paceMs) => {
  const {
    messages = 0,
    deliveries,
    gaps,
  } = await measure(({ onData, onGap }, data) => {
    onGap();
    onData(data);
  }, paceMs);
  expect(messages).toBeGreaterThanOrEqual(JOB.publishers);
  expect([deliveries, gaps]).toEqual([6 * messages, 6 * messages]);
});

test.each<[string, Deliver]>([
  ["a message has a wrong size", ({ onData }, data) => onData(data.subarray(0, 8))],
  ["a message was delivered too often", ({ onData }, data) => [data, data].map(onData)],
])("the work on a topic fails if %s", async (problem, deliver) => {
  await expect(measure(deliver)).rejects.toThrow(`the work was not done: ${problem}`);
});
