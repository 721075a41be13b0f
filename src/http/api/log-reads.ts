import type { MessageInitShape } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type { LogEntry } from "../../api/keys.ts";
import { HedgerowError } from "../../errors.ts";
import type {
  Entry,
  GetRequest,
  GetResponseSchema,
  KeysRequest,
  KeysResponseSchema,
  ListRequest,
  ListResponseSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { HedgerowNode } from "../../api/node.ts";
import { OMITS_LARGE_VALUE } from "../../keys/read/page.ts";
import { RENEWS_SNAPSHOT } from "../../portable/keys/renews-snapshot.ts";
import type { ServedCall } from "../../rpc/port.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { OMITTED_VALUE } from "../../store/small-values.ts";
import { entryBytes } from "../../store/store-rules.ts";
import { timestampOf } from "../../rpc/timestamp.ts";

/**
 * Handles Get. Returns one page. Callers without support for pages get all versions in one reply of at most `maxBytes`.
 */
export async function getVersions(
  node: HedgerowNode,
  clock: Clock,
  maxBytes: number,
  { key, limit, pageToken }: GetRequest,
  { timeoutMs, signal }: ServedCall,
): Promise<MessageInitShape<typeof GetResponseSchema>> {
  const deadline = clock.now() + timeoutMs;
  const entries: LogEntry[] = [];
  let left = maxBytes;
  for (let next = pageToken ?? ""; ;) {
    const call = { timeoutMs: deadline - clock.now(), signal };
    const page = await node.getPage(key, { limit: Number(limit), pageToken: next, ...call });
    if (pageToken !== undefined) {
      return { entries: page.entries.map(entryToWire), nextPageToken: page.nextPageToken ?? "" };
    }
    for (const entry of page.entries) left -= entryBytes(entry);
    if (left < 0) {
      const fix = "request pages (page_token), or fewer versions";
      throw new HedgerowError("too_large", `the reply exceeds ${maxBytes} bytes: ${fix}`);
    }
    entries.push(...page.entries);
    if (page.nextPageToken === null) return { entries: entries.map(entryToWire) };
    next = page.nextPageToken;
  }
}

/** Handles Get in a batch. Returns null for a history or a large value, for which only a single Get reserves memory. */
export async function getSmallVersion(
  node: HedgerowNode,
  { key, limit, pageToken }: GetRequest,
  { timeoutMs, signal }: ServedCall,
): Promise<MessageInitShape<typeof GetResponseSchema> | null> {
  if ((limit !== 0n && limit !== 1n) || pageToken) return null;
  const options = { limit: Number(limit), timeoutMs, signal, [OMITS_LARGE_VALUE]: true };
  const found = await node.get(key, options);
  if (found[0]?.value === OMITTED_VALUE) return null;
  const entries = found.map(entryToWire);
  return pageToken === undefined ? { entries } : { entries, nextPageToken: "" };
}

/** Handles Keys. */
export async function listKeys(
  node: HedgerowNode,
  { prefix, limit, pageToken }: KeysRequest,
  { timeoutMs, signal }: ServedCall,
): Promise<MessageInitShape<typeof KeysResponseSchema>> {
  const paging = limit === 0 ? { pageToken } : { pageToken, limit };
  const page = await node.keys({ prefix, ...paging, timeoutMs, signal });
  const keys = page.keys.map(({ key, oldest, newest }) => ({
    key,
    oldest: timestampOf(oldest),
    newest: timestampOf(newest),
  }));
  return { keys, nextPageToken: page.nextPageToken ?? "" };
}

/** Handles List. */
export async function listEntries(
  node: HedgerowNode,
  { prefix, limit, pageToken, renewSnapshot }: ListRequest,
  { timeoutMs, signal }: ServedCall,
): Promise<MessageInitShape<typeof ListResponseSchema>> {
  const paging = limit === 0 ? { pageToken } : { pageToken, limit };
  const options = { prefix, ...paging, timeoutMs, signal, [RENEWS_SNAPSHOT]: renewSnapshot };
  const { entries, cursor, nextPageToken } = await node.list(options);
  return { entries: entries.map(entryToWire), cursor, nextPageToken: nextPageToken ?? "" };
}

/** Builds the message by hand, since `create` takes several times as long. */
export function entryToWire(entry: LogEntry): Entry {
  const { key, value, id, leader, version, ttlMs, deleted = false, ephemeral = false } = entry;
  const timestamp = timestampOf(entry.timestamp);
  const $typeName = "hedgerow.v1.Entry";
  const wire: Entry = { $typeName, key, value, timestamp, id, leader, version, deleted, ephemeral };
  if (ttlMs !== undefined) wire.ttl = durationFromMs(ttlMs);
  return wire;
}
