import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseTtl } from "../../../src/api/checks/keys.ts";
import { DEFAULT_LOCK_LEASE_MS, MAX_LIMIT } from "../../../src/api/checks/locks.ts";
import { checkScheduleName } from "../../../src/api/checks/schedules.ts";
import { MAX_ATTACHMENTS } from "../../../src/attach/attachments.ts";
import { CALL_BOUNDS } from "../../../src/concurrency/call-limiter.ts";
import { MAX_WRITE_BYTES, MAX_WRITE_KEYS } from "../../../src/keys/write.ts";
import * as limits from "../../../src/limits.ts";
import { MAX_MEMBERS } from "../../../src/members/timing.ts";
import { MAX_ATTACHMENT_STREAMS } from "../../../src/http/api/stream-gates.ts";
import { EMPTY_FEED_MS, MAX_ADDED_ITEMS, MAX_REMOVED_ITEMS } from "../../../src/http/feed/feed.ts";
import { FULL_CLIENTS_PER_NODE, ITEMS_PER_STREAM } from "../../../src/http/feed/item-limits.ts";
import {
  MAX_NODE_TOPIC_BYTES,
  MAX_UNSENT_TOPIC_BYTES,
  SLOW_STREAM_BYTES,
} from "../../../src/http/feed/topic-group.ts";
import { MAX_STREAM_PAGE_BYTES } from "../../../src/http/memory/page-budget.ts";
import { queuedBytes } from "../../../src/topics/subscribers.ts";
import { SERVICE_BOUNDS } from "../../../src/messaging/service-bounds.ts";
import { DEFAULT_LIMITS } from "../../../src/node/config.ts";
import { isShardCount } from "../../../src/owners/sharding.ts";
import { MAX_BUFFERED_BYTES } from "../../../src/router/buffer-budget.ts";
import { MAX_HEAD_BYTES } from "../../../src/router/rules.ts";
import { MESSAGE_LIMIT_RANGE } from "../../../src/rpc/limits.ts";
import { permitTiming } from "../../../src/claims/permits/timing.ts";
import { DEFAULT_EXPIRY_MS, MIN_EXPIRY_MS } from "../../../src/spill/limits.ts";
import { RESERVED_PREFIXES } from "../../../src/store/reserved-names.ts";
import { MAX_UNREAD_TOPIC_BYTES } from "../../../src/topics/buffered-subscription.ts";
import { FIRST_WAIT_MS } from "../../../src/topics/followed-rings.ts";
import { HOLD_MS, JOIN_HOLD_MS, MAX_HELD_BYTES } from "../../../src/topics/publisher-order.ts";
import { RING_AGE_MS, RING_BYTES } from "../../../src/topics/topic-ring.ts";
import { MAX_WORKERS } from "../../../src/actors/workers/worker-server.ts";
import { ROOT } from "./manual.ts";

const PAGE = readFileSync(join(ROOT, "docs/reference/limits.md"), "utf8");

/** Bytes or milliseconds of each unit. */
const UNITS: Readonly<Record<string, number>> = {
  KiB: 2 ** 10,
  MiB: 2 ** 20,
  ms: 1,
  s: 1_000,
  d: 86_400_000,
};

/** The numbers in the row of a limit. */
function numbersOf(what: string): number[] {
  const rows = PAGE.split("\n").map((line) => line.split("|").map((cell) => cell.trim()));
  const [, , limit = ""] = rows.find((cells) => cells[1] === what) ?? [];
  const numbers = limit.matchAll(/(\d[\d,]*)(?: ?(KiB|MiB|ms|s|d)\b)?/g);
  return Array.from(
    numbers,
    ([, digits = "", unit = ""]) => Number(digits.replaceAll(",", "")) * (UNITS[unit] ?? 1),
  );
}

const { min, max } = MESSAGE_LIMIT_RANGE;
const clientItems = ITEMS_PER_STREAM * DEFAULT_LIMITS.maxStreams;

test.each<[what: string, numbers: number[]]>([
  ["key", [limits.MAX_KEY_BYTES]],
  ["value", [limits.MAX_VALUE_BYTES]],
  ["`id` of a write", [limits.MAX_ID_BYTES]],
  ["version in a condition", [limits.MAX_KEY_BYTES]],
  ["keys of a transaction", [MAX_WRITE_KEYS]],
  ["size of a transaction", [MAX_WRITE_BYTES]],
  ["name of a lock, semaphore or owner", [limits.MAX_NAME_BYTES]],
  ["lease of a lock", [1_000, DEFAULT_LOCK_LEASE_MS]],
  ["lease of a permit", [permitTiming(0).leaseMs, permitTiming(5_000).leaseMs]],
  ["`limit` of a semaphore", [1, MAX_LIMIT]],
  ["message, reply, or message of a stream", [limits.MAX_MESSAGE_BYTES, min, max]],
  ["open streams of one client or other node", [DEFAULT_LIMITS.maxStreams]],
  ["items of one client at a node", [clientItems, ITEMS_PER_STREAM]],
  ["items of all clients at a node", [FULL_CLIENTS_PER_NODE * clientItems, FULL_CLIENTS_PER_NODE]],
  ["items of one `ChangeFeed`", [MAX_ADDED_ITEMS, MAX_REMOVED_ITEMS]],
  ["messages of topics that wait in one stream", [MAX_UNSENT_TOPIC_BYTES, queuedBytes()]],
  ["messages of topics in all streams", [MAX_NODE_TOPIC_BYTES, SLOW_STREAM_BYTES]],
  ["versions that wait in one feed", [MAX_STREAM_PAGE_BYTES]],
  ["time that a feed stays without items", [EMPTY_FEED_MS]],
  ["name of a topic", [limits.MAX_NAME_BYTES]],
  ["message of a topic", [limits.MAX_TOPIC_MESSAGE_BYTES]],
  ["one `Publish` request", [limits.MAX_PUBLISH_MESSAGES, limits.MAX_PUBLISH_BYTES]],
  ["messages that a node keeps for other nodes", [RING_BYTES, RING_AGE_MS]],
  ["unread messages of a subscription", [MAX_UNREAD_TOPIC_BYTES, queuedBytes()]],
  ["`Publish` requests that arrived out of order", [MAX_HELD_BYTES, HOLD_MS, JOIN_HOLD_MS]],
  ["wait of a node's first subscription for members", [FIRST_WAIT_MS]],
  ["calls that run at once", [CALL_BOUNDS.running, CALL_BOUNDS.runningBytes]],
  ["calls that wait", [CALL_BOUNDS.waiting, CALL_BOUNDS.waitingBytes]],
  ["handlers that run at one owner", [DEFAULT_LIMITS.maxCalls]],
  ["processes attached to one node", [MAX_ATTACHMENTS]],
  ["workers attached to one node", [MAX_WORKERS]],
  ["streams of one client's attachments", [MAX_ATTACHMENT_STREAMS]],
  ["messages that wait for one URL", [SERVICE_BOUNDS.waiting, SERVICE_BOUNDS.waitingBytes]],
  ["head of a routed request", [MAX_HEAD_BYTES]],
  ["buffers of all routed requests, responses and tunnels", [MAX_BUFFERED_BYTES]],
  ["time until an unused store is freed", [MIN_EXPIRY_MS, DEFAULT_EXPIRY_MS]],
  ["members, including those that left recently", [MAX_MEMBERS]],
])("the page of limits has the code's numbers for: %s", (what, numbers) => {
  expect(numbersOf(what)).toEqual(numbers);
});

test("the code accepts the documented ttls, and none beyond them", () => {
  const [least = 0, most = 0] = numbersOf("`ttl`");
  expect([least - 1, least, most, most + 1].map(parseTtl)).toEqual([null, least, most, null]);
});

test("the code accepts the longest documented name of a schedule, and no longer one", () => {
  const [bytes = 0] = numbersOf("name of a schedule");
  checkScheduleName("a".repeat(bytes));
  expect(() => checkScheduleName("a".repeat(bytes + 1))).toThrow("the limit is");
});

test("the documented number of shards is the greatest that the code accepts", () => {
  const accepted = Array.from({ length: 10_000 }, (_, shards) => shards).filter(isShardCount);
  expect(numbersOf("`shards`")).toEqual(accepted.slice(-1));
});

test("the page of limits names each reserved prefix", () => {
  expect(RESERVED_PREFIXES.filter((prefix) => !PAGE.includes(`\`${prefix}\``))).toEqual([]);
});
