import { expect, mock, test } from "bun:test";
import { silentLogger } from "../../../src/client/node.ts";
import { AdapterLog } from "../../../src/socket-io/adapter-log.ts";
import { settingsOf, type TopicClient } from "../../../src/socket-io/adapter-options.ts";
import { PART_BODY_BYTES, splitBatch } from "../../../src/socket-io/batch-parts.ts";
import { MESSAGE_TYPE, type ServerMessage } from "../../../src/socket-io/server-messages.ts";
import { ServerTopics } from "../../../src/socket-io/server-topics.ts";
import { atEnd } from "../../kit/at-end.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { until } from "../../kit/wait.ts";

const eventOf = (packet: string): ServerMessage => ({
  nsp: "/",
  type: MESSAGE_TYPE.broadcast,
  data: { packet },
});

function partsOf(packet: string): { gap: boolean; data: Buffer | undefined }[] {
  const line = Buffer.from(JSON.stringify(eventOf(packet)));
  return splitBatch("s".repeat(26), line).map((data) => ({ gap: false, data }));
}

function topicsOn(cluster: object, clock = new ManualClock()): ServerTopics {
  const settings = {
    ...settingsOf(cluster as TopicClient, { prefix: "socket.io", logger: silentLogger }),
    clock,
  };
  return new ServerTopics(settings, new AdapterLog(settings));
}

test.each(["a gap", "a failed subscription"])(
  "the start of one event and the end of another are not joined across %s",
  async (cause) => {
    const [start] = partsOf("a".repeat(PART_BODY_BYTES));
    const [, end] = partsOf("b".repeat(PART_BODY_BYTES));
    const unread = [start, { gap: true }, end, ...partsOf("next")];
    async function* read(topic: string) {
      while (topic.endsWith("events") && unread.length > 0) {
        const message = unread.shift();
        if (message?.gap && cause !== "a gap") throw new Error("broken");
        yield message;
      }
      await new Promise(() => {});
    }
    const clock = new ManualClock();
    const topics = topicsOn({ publish: mock(), subscribe: read }, clock);
    const received: string[] = [];
    const reader = {
      onMessage: (_: string, { data }: ServerMessage) => received.push(`${data?.packet}`.slice(-4)),
      onGap: () => received.push("gap"),
    };
    atEnd(topics.listen(reader, reader));
    await until(() => {
      clock.pass(10);
      return received.includes("next");
    });
    expect(received).toEqual(["gap", "next"]);
  },
);

test("a process that sends nothing more reports its loss when a node is back", async () => {
  const clock = new ManualClock();
  const publish = mock(async (_: string, __: Buffer): Promise<void> => Promise.reject("down"));
  topicsOn({ publish, subscribe: mock() }, clock).sendToAll("event", eventOf("first"));
  await until(() => clock.timers.size > 0);
  publish.mockClear().mockImplementation(async () => {});
  clock.pass(5_000);
  await until(() => publish.mock.calls.join().includes("lost"));
});
