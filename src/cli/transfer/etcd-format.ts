import { usageError } from "../../errors.ts";
import { base64Bytes, entryOfBytes, type InputEntry } from "./input-format.ts";
import { jsonFields, type JsonReader } from "./json-reader.ts";

/** Matches the start of etcd's `RangeResponse`, also after a tool has sorted its fields. */
export const ETCD_START = /^\{\s*"(header|kvs|count|more)"/;

const LEASE_PROBLEM =
  "key has a lease, and etcdctl does not print its time: give such keys a lifetime with --lease-ttl";
/** The output of `--keys-only` equals that of keys whose values are all empty. */
const KEYS_ONLY_PROBLEM =
  'no key has a value: run etcdctl without --keys-only, or add "value":"" to an entry if all values are empty';

/** Reads the output of `etcdctl get -w json`. `leaseTtlMs` is the lifetime of keys with a lease; null: refuses them. */
export async function* readEtcdResponse(
  reader: JsonReader,
  leaseTtlMs: number | null,
): AsyncGenerator<InputEntry> {
  let found = 0;
  let count: unknown = 0; // etcd omits zeros and empty values
  let hasValues = false;
  for await (const name of reader.readNames()) {
    if (name === "kvs") {
      for await (const item of reader.readItems()) {
        hasValues ||= "value" in jsonFields(item);
        yield entryOf(reader, item, ++found, leaseTtlMs);
      }
    } else {
      const value = await reader.readValue();
      if (name === "count") count = value;
    }
  }
  if (Number(count) !== found) {
    const problem = `etcd counted ${Number(count)} keys, and the input has ${found}`;
    throw usageError(`${problem}: run etcdctl without --limit, or correct "count" after an edit`);
  }
  if (found > 0 && !hasValues) throw usageError(KEYS_ONLY_PROBLEM);
}

/** Whether an item is one of etcd's `kvs`. Only its revisions show that its texts are base64. */
export function isEtcdEntry(item: unknown): boolean {
  const fields = jsonFields(item);
  return "create_revision" in fields || "mod_revision" in fields;
}

/** Reads the `kvs` of a response without the rest. There is at least one. */
export async function* readEtcdEntries(
  reader: JsonReader,
  items: AsyncIterable<unknown>,
  leaseTtlMs: number | null,
): AsyncGenerator<InputEntry> {
  let found = 0;
  let hasValues = false;
  for await (const item of items) {
    hasValues ||= "value" in jsonFields(item);
    yield entryOf(reader, item, ++found, leaseTtlMs);
  }
  if (!hasValues) throw usageError(KEYS_ONLY_PROBLEM);
}

function entryOf(
  reader: JsonReader,
  item: unknown,
  number: number,
  leaseTtlMs: number | null,
): InputEntry {
  const { key, value = "", lease = 0 } = jsonFields(item);
  const [keyBytes, valueBytes] = [base64Bytes(key), base64Bytes(value)];
  if (keyBytes === null || valueBytes === null)
    throw reader.lineError(`has etcd's entry ${number} without "key" and "value" in base64`);
  const entry = entryOfBytes(`entry ${number}`, keyBytes, valueBytes);
  if (Number(lease) === 0 || entry.problem !== undefined) return entry;
  return { ...entry, ttlMs: leaseTtlMs, problem: leaseTtlMs === null ? LEASE_PROBLEM : undefined };
}
