// The driver of the topics of `bench client` for Node, as a bundle: `node BUNDLE JOB`. client-drivers.ts has the protocol.
import { createInterface } from "node:readline";
import { connect } from "hedgerow/client";
import { prepareTopicWork, type TopicClient, type TopicJob } from "./topic-work.ts";

const TOPIC = "room";

async function connectHedgerow(url: string): Promise<TopicClient> {
  const cluster = connect(url);
  return {
    publish: (data) => cluster.publish(TOPIC, data),
    async subscribe(onData, onGap) {
      const messages = await cluster.subscribe(TOPIC);
      // A failure is an unhandled rejection, which ends the driver.
      void (async (): Promise<void> => {
        for await (const { gap, data } of messages) {
          if (gap) onGap();
          else onData(data);
        }
      })();
    },
  };
}

/** Only after a flush does a publisher of NATS know that its server has the message. */
async function connectNats(
  servers: string,
  publishing: "flush" | "no flush",
): Promise<TopicClient> {
  const connection = await (await import("@nats-io/transport-node")).connect({ servers });
  return {
    async publish(data) {
      connection.publish(TOPIC, data);
      if (publishing === "flush") await connection.flush();
    },
    subscribe(onData) {
      connection.subscribe(TOPIC, {
        callback(error, { data }) {
          if (error !== null) throw error;
          onData(data);
        },
      });
      return connection.flush();
    },
  };
}

async function connectRedis(url: string): Promise<TopicClient> {
  const client = await (await import("@redis/client")).createClient({ url }).connect();
  return {
    publish: (data) => client.publish(TOPIC, data),
    // A connection can subscribe to a channel only once.
    subscribe: async (onData) =>
      (await client.duplicate().connect()).subscribe(TOPIC, onData, true),
  };
}

const job: TopicJob = JSON.parse(process.argv[2] ?? "");
const open = {
  hedgerow: connectHedgerow,
  nats: (url: string) => connectNats(url, "flush"),
  "nats without flush": (url: string) => connectNats(url, "no flush"),
  redis: connectRedis,
}[job.client];
const measure = await prepareTopicWork(job, open);
console.log("{}");
for await (const seconds of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await measure(Number(seconds))));
}
process.exit(0);
