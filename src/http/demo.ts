import { Hono } from "hono";
import type { BroadcastReply, StreamOptions } from "../api/messages.ts";
import { HedgerowError, messageOf } from "../errors.ts";
import { leaderCallTimeoutMs } from "../lease/timing.ts";
import { demoId, DemoMessage } from "../messaging/demo-message.ts";
import type { HedgerowNode } from "../api/node.ts";
import { oneLine } from "../observe/format.ts";
import type { Logger } from "../observe/logger.ts";
import type { Clock } from "../runtime/runtime.ts";
import { decodeUtf8 } from "../runtime/utf8.ts";
import { loggedError, statusOf } from "./error-responses.ts";
import { line, plain } from "./text-response.ts";
import { goTime, rfc3339 } from "../rpc/timestamp.ts";

const NO_VALUE = `invalid msg format: give "KEY VALUE" as the body, as in curl -d 'k v'`;
/** The key ends at the first white space. The value is everything after that character. */
const KEY_VALUE = /^\s*(\S+)(?:\r\n|\s)(.*)$/s;
const NO_KEY = "give the key as the body, as in curl -d key";

/** Messages for requests without a body. */
const DEFAULT_MESSAGE = "hello";
const DEFAULT_STREAMED = "test";

/** The endpoints of the demo of Go's hedge, for any method. The texts are the same, but the status codes are correct. */
export function demoRoutes(
  node: HedgerowNode,
  hostname: string,
  logger: Logger,
  clock: Clock,
  bodyOf: (request: Request) => Promise<string>,
): Hono {
  const app = new Hono();
  const streamTimeoutMs = leaderCallTimeoutMs(node.status().leaseMs);
  const messageOfRequest = async (request: Request): Promise<DemoMessage> =>
    new DemoMessage(new TextEncoder().encode((await bodyOf(request)) || DEFAULT_MESSAGE));
  const streamOptions = ({ signal }: Request): StreamOptions => ({
    signal,
    timeoutMs: streamTimeoutMs,
    metadata: { id: demoId(`${hostname}-${clock.wallMicros()}`) },
  });

  app.all("/put", async (c) => {
    const body = await bodyOf(c.req.raw);
    if (parseJson(body) !== null) throw jsonBodyError("/put", '"KEY VALUE"', "Put");
    const [, key, value] = KEY_VALUE.exec(body) ?? [];
    if (key === undefined || value === undefined || value.trim() === "") {
      throw new HedgerowError("invalid_argument", NO_VALUE);
    }
    await node.put(key, value, { signal: c.req.raw.signal });
    return line(200, `put: sender=${hostname}, key=${key}, value=${value}`);
  });

  app.all("/get", async (c) => {
    const key = (await bodyOf(c.req.raw)).trim();
    if (key === "") throw new HedgerowError("invalid_argument", NO_KEY);
    const entries = await node.get(key, { signal: c.req.raw.signal });
    // A key that exists may look like JSON.
    if (entries.length === 0 && Object.hasOwn(parseJson(key) ?? {}, "key"))
      throw jsonBodyError("/get", "the key", "Get");
    const texts = entries.map(
      (entry) => `{Key:${entry.key} Value:${entry.value} Timestamp:${goTime(entry.timestamp)}}`,
    );
    return line(200, `get: sender=${hostname}, key=${key}, value=[${texts.join(" ")}]`);
  });

  app.all("/send", async (c) => {
    const message = await messageOfRequest(c.req.raw);
    const reply = await node.sendToLeader(message, { signal: c.req.raw.signal });
    return line(200, `sender=${hostname}, reply=${textOf(reply)}`);
  });

  app.all("/broadcast", async (c) => {
    const message = await messageOfRequest(c.req.raw);
    const replies = await node.broadcast(message, { signal: c.req.raw.signal });
    const lines = replies.map(
      (reply) => `broadcast: sender=${hostname}, reply=${replyText(reply)}\n`,
    );
    return plain(broadcastStatus(replies), lines.join(""));
  });

  app.all("/sos", async (c) => {
    // Concurrent requests with the same name get different stores.
    const name = `sos/${c.req.query("name") ?? ""}/${clock.wallMicros()}`;
    await spillAndReadBack(node, name, c.req.raw.signal);
    return line(200, "OK");
  });

  app.all("/streamsend", async (c) => {
    const message = (await bodyOf(c.req.raw)) || DEFAULT_STREAMED;
    const call = streamOptions(c.req.raw);
    for await (const _ of node.streamToLeader([message], call)); // ends when all messages have arrived
    return line(200, "OK");
  });

  app.all("/streambroadcast", async (c) => {
    const message = (await bodyOf(c.req.raw)) || DEFAULT_STREAMED;
    const call = streamOptions(c.req.raw);
    const ended = new Map<string, BroadcastReply>();
    for await (const reply of node.streamBroadcast([message], call)) ended.set(reply.node, reply);
    const last = [...ended.values()];
    const status = broadcastStatus(last);
    return line(status, status === 200 ? "OK" : last.map(replyText).join("\n"));
  });

  app.onError((error) => {
    const seen = loggedError(error, logger);
    return line(statusOf(seen), oneLine(seen.message));
  });
  return app;
}

/** null unless the whole text is a JSON object or array. */
function parseJson(text: string): object | null {
  if (!/^\s*[{[]/.test(text)) return null;
  try {
    return JSON.parse(text.trim());
  } catch {
    return null; // a key may begin with a bracket
  }
}

function jsonBodyError(route: string, wanted: string, method: string): HedgerowError {
  const fix = `post JSON to /hedgerow.v1.HedgerowService/${method}, with content-type: application/json`;
  return new HedgerowError("invalid_argument", `${route} takes ${wanted} as text: ${fix}`);
}

function textOf(data: Uint8Array): string {
  return decodeUtf8(data);
}

function replyText(reply: BroadcastReply): string {
  return "error" in reply ? messageOf(reply.error) : textOf(reply.data);
}

/** 200 if at least one member replied. If all failed, the status of the first error. */
function broadcastStatus(replies: readonly BroadcastReply[]): number {
  const [first] = replies;
  const allFailed = replies.every((reply) => "error" in reply);
  return allFailed && first !== undefined && "error" in first ? statusOf(first.error) : 200;
}

/** Limits of the demo of Go's hedge. */
const LIMITS = { memoryBytes: 150_000, diskBytes: 120_000, expiryMs: 5_000 };
const RECORDS = 14_000;
const MAX_RECORD_BYTES = 64;
/** Share of the cluster's limits to fill. In a cluster, other nodes then also store records. */
const FILLED = 0.6;
/** Bytes that a store adds to each record. */
const OVERHEAD_BYTES = 4;

/**
 * Writes 14,000 records to a new spill store of this name, reads them twice and frees the store. The length of the
 * records is chosen to fill much of the limits of the whole cluster. Throws the store's errors, and `data_lost` if a
 * record differs.
 */
async function spillAndReadBack(
  node: HedgerowNode,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  await using store = node.spill(name, LIMITS);
  const hosts = node.members().filter(({ incarnation }) => incarnation > 0); // Go nodes store no records
  const capacity = (LIMITS.memoryBytes + LIMITS.diskBytes) * hosts.length * FILLED;
  const bytes = Math.min(MAX_RECORD_BYTES, Math.floor(capacity / RECORDS) - OVERHEAD_BYTES);
  {
    await using writer = store.writer();
    for (let i = 0; i < RECORDS; i++) await writer.append(recordOf(i, bytes));
  }
  for (let pass = 0; pass < 2; pass++) {
    let same = 0;
    let isSame = true;
    for await (const record of store.reader({ signal })) {
      isSame = recordOf(same, bytes).equals(record);
      if (!isSame) break;
      same++;
    }
    if (isSame && same >= RECORDS) continue;
    const message = `spill store ${name}: record ${same} is not what was written`;
    throw new HedgerowError("data_lost", message, { lost: { from: same, to: same + 1 } });
  }
}

function recordOf(i: number, bytes: number): Buffer {
  return Buffer.from(`${i}_`.padEnd(bytes, "sos_"));
}

interface DemoHandlersOptions {
  readonly hostname: string;
  /** The node's `host:port`, which is known once it has started. */
  readonly address: () => string;
  readonly clock: Clock;
}

/** The handlers of a node whose program sets none. `UserHandlers` decides which messages they get. */
export function demoHandlers(
  { hostname, address, clock }: DemoHandlersOptions,
  haveKeysOwners = false,
) {
  const reply = (receiver: string, what: string, data: Uint8Array) => {
    const on = rfc3339(clock.wallMicros());
    return `${receiver} [${hostname}/${address()}] received the ${what} [${textOf(data)}] on ${on}`;
  };
  return {
    ...(haveKeysOwners && {
      onKey: (data: Uint8Array, { key }: { readonly key: string }) =>
        reply(`owner of ${key}`, "message", data),
    }),
    onSend: (data: Uint8Array) => reply("leader", "message", data),
    onBroadcast: (data: Uint8Array) => reply("node", "broadcast message", data),
    onStream: (messages: AsyncIterable<unknown>) => twice(messages, "one", "two"),
    onStreamBroadcast: (messages: AsyncIterable<unknown>) =>
      twice(messages, `1_${hostname}`, `2_${hostname}`),
  };
}

/** Yields two replies per message. */
async function* twice(messages: AsyncIterable<unknown>, first: string, second: string) {
  for await (const _ of messages) {
    yield first;
    yield second;
  }
}
