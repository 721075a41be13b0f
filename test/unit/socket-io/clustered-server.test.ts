import { expect, mock, test } from "bun:test";
import { PassThrough } from "node:stream";
import { silentLogger } from "../../../src/client/node.ts";
import { settingsOf, type TopicClient } from "../../../src/socket-io/adapter-options.ts";
import { splitBatch } from "../../../src/socket-io/batch-parts.ts";
import { ClusteredServer } from "../../../src/socket-io/clustered-server.ts";
import { MESSAGE_TYPE, type ServerMessage } from "../../../src/socket-io/server-messages.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { until } from "../../kit/wait.ts";

/** A server whose roll call has found one other server. It makes a request at each gap. */
async function startServer() {
  const [clock, onResponses] = [new ManualClock(), mock()];
  const events = new PassThrough({ objectMode: true });
  const cluster: object = {
    publish: async (_: string, data: Buffer) => events.write({ gap: false, data }),
    subscribe: (topic: string) => (topic.endsWith("events") ? events : new PassThrough()),
  };
  const onGap = mock(() => {
    server.request({ nsp: "/", type: MESSAGE_TYPE.fetchSockets }, 5_000, { onResponses });
  });
  const settings = settingsOf(cluster as TopicClient, { prefix: "a", logger: silentLogger, onGap });
  const server = new ClusteredServer({ ...settings, clock });
  const receive = (type: ServerMessage["type"]) => {
    const [data] = splitBatch("s".repeat(26), Buffer.from(JSON.stringify({ nsp: "/", type })));
    events.write({ gap: false, data });
  };
  const receiveHeartbeat = async () => {
    receive(MESSAGE_TYPE.heartbeat);
    await until(() => server.serverCount("/") === 2);
  };
  const receiveGap = async () => {
    events.write({ gap: true });
    await until(() => onGap.mock.calls.length > 0);
    await Bun.sleep(0);
  };
  await receiveHeartbeat();
  await Bun.sleep(0);
  clock.pass(5_000);
  return { clock, server, onResponses, receive, receiveHeartbeat, receiveGap };
}

test("during an outage a request fails, also one that began before the other server fell silent for 10 s", async () => {
  const { clock, server, onResponses } = await startServer();
  const request = async (timeoutMs: number) => {
    server.request({ nsp: "/", type: MESSAGE_TYPE.fetchSockets }, timeoutMs, { onResponses });
    await Promise.resolve(); // too short for the topic
  };
  await request(20_000);
  clock.pass(15_000);
  expect(onResponses).not.toHaveBeenCalled();
  await request(5_000);
  clock.pass(5_000);
  expect(onResponses.mock.calls.map(([error]) => error?.code)).toEqual(["unavailable", "timeout"]);
});

test("after a long outage, a request of the server's onGap awaits the other servers", async () => {
  const { clock, onResponses, receiveHeartbeat, receiveGap } = await startServer();
  clock.pass(10_000);
  await receiveGap();
  await receiveHeartbeat();
  clock.pass(2_500);
  await Bun.sleep(0);
  expect(onResponses).not.toHaveBeenCalled();
  clock.pass(2_500);
  expect(onResponses.mock.calls[0]?.[0].message).toBe("timeout reached: missing 1 responses");
});

test("after a short gap, a request waits for no roll call", async () => {
  const { onResponses, receive, receiveGap } = await startServer();
  await receiveGap();
  receive(MESSAGE_TYPE.closeNotice);
  await until(() => onResponses.mock.calls.length > 0);
  expect(onResponses.mock.calls).toEqual([[null, []]]);
});
