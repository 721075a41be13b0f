// Callers that reuse buffers, and input that cannot be read.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { Reader, type Served, streamStory, ticking } from "./stream-kit.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: Story;
afterEach(() => expect(story.wrong).toEqual([]));

const text = (data: Uint8Array | undefined) => Buffer.from(data ?? []).toString();
const NUMBERS = Array.from({ length: 50 }, (_, i) => `${i}`);

/** Returns a function that writes each text to the same memory. */
function oneBuffer(): (text: string) => Uint8Array {
  const buffer = Buffer.alloc(100);
  return (given) => buffer.subarray(0, buffer.write(given));
}

/** Returns a handler that writes all replies to one buffer, and overwrites its message. */
function reusing(): (data: Uint8Array) => Uint8Array {
  const write = oneBuffer();
  return (data) => {
    const reply = write(`re ${text(data)}`);
    data.fill(0);
    return reply;
  };
}

test("callers and handlers can reuse their buffers, on the leader and on other nodes", () => {
  story = new Story({ configure: () => ({ onSend: reusing(), onBroadcast: reusing() }) });
  const leader = story.settledLeader();
  for (const { core } of [leader, story.follower()]) {
    const { messaging } = core;
    const write = oneBuffer();
    const sent = NUMBERS.map((number) => messaging.send(write(number)));
    expect(story.value(Promise.all(sent)).map(text)).toEqual(
      NUMBERS.map((number) => `re ${number}`),
    );
    const broadcasts = NUMBERS.map((number) => Array.fromAsync(messaging.broadcast(write(number))));
    write("garbage");
    for (const [i, replies] of story.value(Promise.all(broadcasts)).entries()) {
      expect(replies.map((reply) => ("data" in reply ? text(reply.data) : reply.error))).toEqual(
        Array(3).fill(`re ${i}`),
      );
    }
  }
});

function transferred(): Uint8Array {
  const data = new Uint8Array(8);
  structuredClone(data, { transfer: [data.buffer] });
  return data;
}

/** Returns a body that another reader has locked. */
function usedBody(): ReadableStream<Uint8Array> {
  const body = new Response("text").body as ReadableStream<Uint8Array>;
  body.getReader();
  return body;
}

test("unreadable input fails only its own stream, with the cause", () => {
  let served: Served[];
  ({ story, served } = streamStory());
  const leader = story.settledLeader();
  for (const { core, machine } of [story.follower(), leader]) {
    const other = new Reader(core.streams.toLeader(ticking(machine, 10)));
    story.pass(100);
    for (const input of [usedBody(), [transferred()], [7 as unknown as string]]) {
      const toLeader = new Reader(core.streams.toLeader(input));
      const toAll = new Reader(core.streams.toAll(input));
      story.until("both streams end", 1_000, () => toLeader.end !== null && toAll.end !== null);
      const errors = [
        toLeader.end,
        ...toAll.received.map((reply) => ("error" in reply ? reply.error : reply)),
      ];
      expect(errors.length).toBe(4);
      for (const error of errors) expect(causeOf(error)).toMatch(/locked|transferred|carries/);
    }
    const before = other.received.length;
    story.pass(100);
    expect(other.end).toBeNull();
    expect(other.received.length).toBeGreaterThan(before);
  }
  expect(served.length).toBeGreaterThan(2);
});

/** Returns the message of the original error. */
function causeOf(error: unknown): string {
  if (!(error instanceof HedgerowError)) return `${error}`;
  return error.cause instanceof Error ? error.cause.message : error.message;
}
