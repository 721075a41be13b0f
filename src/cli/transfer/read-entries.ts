import { usageError } from "../../errors.ts";
import { readConsulEntries } from "./consul-format.ts";
import { ETCD_START, isEtcdEntry, readEtcdEntries, readEtcdResponse } from "./etcd-format.ts";
import { type ExportReceiver, FORMATS_FIX, isExportHeader, readExport } from "./export-format.ts";
import type { InputEntry } from "./input-format.ts";
import type { JsonReader } from "./json-reader.ts";

/** Bytes at an export's start that show its format. */
const PREVIEW_BYTES = 64;
/** Matches a first line that has only a brace. */
const INDENTED_START = /^\{\s*\n/;

type Entries = AsyncIterable<InputEntry>;

interface ReadOptions extends ExportReceiver {
  /** Lifetime of etcd's keys with a lease, in milliseconds; null: such keys are invalid. */
  readonly leaseTtlMs: number | null;
}

/**
 * Yields the entries of all exports in the input, which may differ in format. Throws `invalid_argument` if the input is
 * damaged or incomplete.
 */
export async function* readEntries(reader: JsonReader, options: ReadOptions): Entries {
  if ((await reader.peek()) === "") throw usageError(`the input is empty: ${FORMATS_FIX}`);
  let number = 0;
  while ((await reader.peek()) !== "") {
    for await (const entries of findExports(reader, options)) {
      number++;
      for await (const entry of entries)
        yield number === 1 ? entry : { ...entry, position: `export ${number}, ${entry.position}` };
    }
  }
}

/** Yields the exports that begin at the next value. The caller must read each before it asks for the next. */
async function* findExports(
  reader: JsonReader,
  options: ReadOptions,
  isInArray = false,
): AsyncGenerator<Entries> {
  const start = await previewValue(reader);
  if (ETCD_START.test(start)) {
    yield readEtcdResponse(reader, options.leaseTtlMs);
  } else if (start.startsWith("[")) {
    yield* findExportsInArray(reader, options, isInArray);
  } else if (start.startsWith("{") && !isInArray) {
    // Reading by lines is faster, and names the right line after a missing quote.
    const isIndented = INDENTED_START.test(start);
    const readNext = async () => {
      if ((await reader.peek()) === "") return undefined;
      return isIndented ? await reader.readValue() : await reader.readLine();
    };
    yield readExport(reader, await readNext(), readNext, options);
  } else throw reader.lineError("is not the start of an export", FORMATS_FIX);
}

/** An array has the entries of one export, or whole exports, as `jq -s` writes them. */
async function* findExportsInArray(
  reader: JsonReader,
  options: ReadOptions,
  isInArray: boolean,
): AsyncGenerator<Entries> {
  const items = reader.visitItems();
  const hasItem = async () => (await items.next()).done !== true;
  const readNext = async () => ((await hasItem()) ? await reader.readValue() : undefined);
  async function* itemsFrom(first: unknown): AsyncGenerator<unknown> {
    for (let item = first; item !== undefined; item = await readNext()) yield item;
  }
  while (await hasItem()) {
    const start = await previewValue(reader);
    if (!isInArray && (start.startsWith("[") || ETCD_START.test(start))) {
      yield* findExports(reader, options, true);
      continue;
    }
    const first = await reader.readValue();
    if (isExportHeader(first)) yield readExport(reader, first, readNext, options);
    else if (isEtcdEntry(first))
      yield readEtcdEntries(reader, itemsFrom(first), options.leaseTtlMs);
    else yield readConsulEntries(reader, itemsFrom(first));
  }
}

async function previewValue(reader: JsonReader): Promise<string> {
  await reader.peek();
  return await reader.preview(PREVIEW_BYTES);
}
