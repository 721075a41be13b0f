// The work of `bench client-spill` and `bench client-stream` in TypeScript. bulk-on-go and bulk_python.py do the same.
import { createInterface } from "node:readline";

export interface BulkJob {
  /** Only the Go program has the clients other than `hedgerow`, and the work `send`. */
  readonly client: "hedgerow" | "generated" | "redis";
  /** `handle` attaches the handlers of `stream` and `send`, which reply with a tally. It has no rounds. */
  readonly work: "write" | "read" | "read batches" | "stream" | "send" | "handle";
  /** The server that the client calls. For the library, its database. */
  readonly url: string;
  /** Number of records or messages in one pass. */
  readonly count: number;
  /** Size of each. */
  readonly bytes: number;
  /** For `generated`: records in one message. */
  readonly batch?: number;
  /** In Go: the node that has the spill store, if that is not the one at `url`. */
  readonly storeUrl?: string;
}

export interface BulkWork {
  /** Moves `count` items. */
  pass(): Promise<void>;
  /** Runs after each pass. Its CPU time counts, but its duration does not. */
  after?(): Promise<void>;
}

/** The methods that the spill stores of the library and of the client share. */
interface Store {
  writer(): { append(record: Uint8Array): Promise<void> | undefined; close(): Promise<void> };
  reader(): AsyncIterable<Uint8Array> & { batches(): AsyncIterable<Batch> };
  stats(): Stats | Promise<Stats>;
  close(): Promise<void>;
}

interface Batch {
  readonly offsets: Int32Array;
  readonly values: Uint8Array;
}

interface Stats {
  readonly tiers: { readonly localMemory: { readonly records: number; readonly bytes: number } };
}

/** Each byte of an item. */
const FILL = 7;

export const itemOf = ({ bytes }: BulkJob): Uint8Array => new Uint8Array(bytes).fill(FILL);

/** Counts the items and their bytes, and adds up their first bytes, so a reader must touch each item. */
export class Tally {
  #count = 0;
  #bytes = 0;
  #sum = 0;

  add(bytes: number, firstByte: number): void {
    this.#count++;
    this.#bytes += bytes;
    this.#sum += firstByte;
  }

  toString(): string {
    return `${this.#count} ${this.#bytes} ${this.#sum}`;
  }
}

export async function tallyOf(items: AsyncIterable<Uint8Array>): Promise<string> {
  const tally = new Tally();
  for await (const item of items) tally.add(item.length, item[0] as number);
  return tally.toString();
}

async function tallyOfBatches(batches: AsyncIterable<Batch>): Promise<string> {
  const tally = new Tally();
  for await (const batch of batches) addBatch(tally, batch);
  return tally.toString();
}

function addBatch(tally: Tally, { offsets, values }: Batch): void {
  for (let i = 1; i < offsets.length; i++) {
    const start = offsets[i - 1] as number;
    tally.add((offsets[i] as number) - start, values[start] as number);
  }
}

/** Throws unless the tally is that of a whole pass. */
export function verifyTally(tally: string, { count, bytes }: BulkJob): void {
  const expected = `${count} ${count * bytes} ${count * FILL}`;
  if (tally !== expected) throw new Error(`the work was not done: tally ${tally}, not ${expected}`);
}

async function fill(store: Store, job: BulkJob): Promise<void> {
  const [record, writer] = [itemOf(job), store.writer()];
  for (let i = 0; i < job.count; i++) {
    const taken = writer.append(record);
    if (taken !== undefined) await taken;
  }
  await writer.close();
}

async function verifyStored(store: Store, job: BulkJob): Promise<void> {
  const { records, bytes } = (await store.stats()).tiers.localMemory;
  if (records !== job.count || bytes !== job.count * job.bytes)
    throw new Error(`the work was not done: local memory has ${records} records of ${bytes} B`);
}

/** `open` creates an empty store. */
export async function prepareSpillWork(
  job: BulkJob,
  open: (name: string, limits: { expiryMs: number }) => Store | Promise<Store>,
): Promise<BulkWork> {
  const openStore = async (): Promise<Store> => open("bench", { expiryMs: 3_600_000 });
  let store = await openStore();
  if (job.work === "write") {
    return {
      pass: () => fill(store, job),
      async after() {
        await verifyStored(store, job);
        await store.close();
        store = await openStore();
      },
    };
  }
  await fill(store, job);
  await verifyStored(store, job);
  const read = (): Promise<string> =>
    job.work === "read" ? tallyOf(store.reader()) : tallyOfBatches(store.reader().batches());
  return { pass: async () => verifyTally(await read(), job) };
}

/** Speaks the protocol of client-drivers.ts. A round has whole passes, at least one. */
export async function runRounds(work: BulkWork): Promise<never> {
  console.log("{}");
  for await (const line of createInterface({ input: process.stdin })) {
    const round = { passes: 0, seconds: 0 };
    for (; round.seconds < Number(line); round.passes++) {
      const began = performance.now();
      await work.pass();
      round.seconds += (performance.now() - began) / 1e3;
      await work.after?.();
    }
    console.log(JSON.stringify(round));
  }
  process.exit(0);
}
