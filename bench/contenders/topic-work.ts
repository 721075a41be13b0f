// The work of `bench client` on a topic, and its measurement. topics-on-go/main.go has the same.
import { setTimeout as sleep } from "node:timers/promises";
import type { Sample } from "../harness/harness.ts";
import { Histogram } from "../harness/histogram.ts";
import { check } from "./client-work.ts";

/** The one argument of each language's driver, as JSON. */
export interface TopicJob {
  readonly work: "topic";
  readonly client: "hedgerow" | "nats" | "nats without flush" | "redis";
  /** The URL of each publishing client. Empty: the driver only subscribes, and ignores its messages. */
  readonly publishAt: readonly string[];
  /** Concurrent publishers, spread over those clients. */
  readonly publishers: number;
  /** The URL of each subscribing client. */
  readonly subscribeAt: readonly string[];
  /** Subscriptions of each of those clients. */
  readonly subscriptions: number;
  readonly bytes: number;
  /** Time between a publisher's messages, however long they take. With 0 it waits until all subscribers have the last one. */
  readonly paceMs: number;
}

/** A client of Hedgerow, NATS or Redis, for one topic. */
export interface TopicClient {
  publish(data: Buffer): Promise<unknown>;
  /** Resolves when the server has confirmed the subscription. */
  subscribe(onData: (data: Uint8Array) => void, onGap: () => void): Promise<unknown>;
}

/** Time to wait for a first message. NATS loses messages until a subscription has reached the publisher's server. */
const PROBE_MS = 200;
/** Time after a round's end at which a message counts as lost. */
const LOSS_MS = 15_000;

/** Prepares the job's work. Returns a function that measures one round: each message from its publish to its last delivery. */
export async function prepareTopicWork(
  job: TopicJob,
  connect: (url: string) => Promise<TopicClient>,
): Promise<(seconds: number) => Promise<Sample>> {
  const subscribers = job.subscribeAt.length * job.subscriptions;
  /** By the number in a message's first four bytes. */
  const undelivered = new Map<number, { missing: number; readonly onAll: () => void }>();
  let [nextNumber, gaps] = [0, 0];

  const onData = (data: Uint8Array): void => {
    if (job.publishAt.length === 0) return;
    check(data.length === job.bytes, "a message has a wrong size");
    const number = new DataView(data.buffer, data.byteOffset).getUint32(0);
    const message = undelivered.get(number);
    check(message !== undefined, "a message was delivered too often");
    if (--message.missing > 0) return;
    undelivered.delete(number);
    message.onAll();
  };
  const deliver = (client: TopicClient): Promise<unknown> => {
    const [number, data] = [nextNumber++, Buffer.alloc(job.bytes)];
    data.writeUint32BE(number);
    const delivered = new Promise<void>((onAll) => {
      undelivered.set(number, { missing: subscribers, onAll });
    });
    return Promise.all([client.publish(data), delivered]);
  };

  for (const url of job.subscribeAt) {
    const client = await connect(url);
    for (let i = 0; i < job.subscriptions; i++) await client.subscribe(onData, () => gaps++);
  }
  const clients = await Promise.all(job.publishAt.map(connect));
  for (const client of clients) {
    while ((await Promise.race([deliver(client), sleep(PROBE_MS, null)])) === null);
  }

  return async (seconds) => {
    const latencies = new Histogram();
    const [started, cpuBefore, gapsBefore] = [performance.now(), process.cpuUsage(), gaps];
    const timeDelivery = async (client: TopicClient): Promise<void> => {
      const before = performance.now();
      await deliver(client);
      latencies.record(performance.now() - before);
    };
    const runPublisher = async (_: unknown, publisher: number): Promise<void> => {
      const client = clients[publisher % clients.length] as TopicClient;
      const paced: Promise<void>[] = [];
      do {
        if (job.paceMs === 0) await timeDelivery(client);
        else {
          paced.push(timeDelivery(client));
          await sleep(Math.max(0, started + paced.length * job.paceMs - performance.now()));
        }
      } while (performance.now() < started + seconds * 1_000);
      await Promise.all(paced);
    };
    const onLoss = (): void => check(false, `a message was lost, after ${gaps - gapsBefore} gaps`);
    const lossTimer = setTimeout(onLoss, seconds * 1_000 + LOSS_MS);
    await Promise.all(Array.from({ length: job.publishers }, runPublisher)).finally(() =>
      clearTimeout(lossTimer),
    );
    const [elapsedMs, cpu] = [performance.now() - started, process.cpuUsage(cpuBefore)];
    const messages = latencies.count;
    return {
      messages,
      deliveries: messages * subscribers,
      gaps: gaps - gapsBefore,
      perSecond: messages / (elapsedMs / 1_000),
      p50Ms: latencies.quantile(0.5),
      p99Ms: latencies.quantile(0.99),
      cpuUs: (cpu.user + cpu.system) / (messages * subscribers),
    };
  };
}
