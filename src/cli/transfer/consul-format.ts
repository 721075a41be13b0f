import { FORMATS_FIX } from "./export-format.ts";
import { base64Bytes, entryOfBytes, type InputEntry } from "./input-format.ts";
import { jsonFields, type JsonReader } from "./json-reader.ts";

/** Reads the items in the output of `consul kv export`. */
export async function* readConsulEntries(
  reader: JsonReader,
  items: AsyncIterable<unknown>,
): AsyncGenerator<InputEntry> {
  let number = 0;
  for await (const item of items) {
    number++;
    const { key, flags, value } = jsonFields(item);
    const valueBytes = base64Bytes(value);
    // Other arrays of keys, as from `hedgerow get --json`, lack flags. Their plain values could pass as base64.
    if (typeof key !== "string" || typeof flags !== "number" || valueBytes === null) {
      const problem = `has entry ${number} without Consul's "key", "flags" and "value" in base64`;
      throw reader.lineError(problem, FORMATS_FIX);
    }
    yield { ...entryOfBytes(`entry ${number}`, key, valueBytes), hasFlags: flags !== 0 };
  }
}
