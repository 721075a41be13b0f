import { closeSync, mkdtempSync, openSync, readSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ErrorCode, HedgerowError } from "../../src/errors.ts";
import { silentLogger } from "../../src/observe/logger.ts";
import { RateLimitedWarner } from "../../src/observe/rate-limited-warner.ts";
import type { ScratchFile, ScratchFiles } from "../../src/runtime/scratch.ts";
import { systemClock } from "../../src/runtime/system.ts";
import { systemScratch } from "../../src/runtime/system-scratch.ts";
import type { SpillStore } from "../../src/api/spill.ts";
import { Budget } from "../../src/spill/budget.ts";
import { BufferPool } from "../../src/spill/buffer-pool.ts";
import { completeLimits } from "../../src/spill/limits.ts";
import { LocalSpillStore, type StoreOptions } from "../../src/spill/local-spill-store.ts";
import { Overdraft } from "../../src/spill/overdraft.ts";
import { Spill, type SpillOptions } from "../../src/spill/spill.ts";
import { until } from "./wait.ts";

export const clock = systemClock();

/** A folder that is removed after the test. */
export class Folder implements Disposable {
  readonly path = mkdtempSync(join(tmpdir(), "hedgerow-spill-"));

  [Symbol.dispose](): void {
    rmSync(this.path, { recursive: true, force: true });
  }
}

/** Scratch files in memory that can fail. */
export class FakeFiles implements ScratchFiles {
  readonly files: FakeFile[] = [];
  failure: (Error & { code?: string }) | null = null;

  create(): FakeFile {
    const file = new FakeFile(this);
    this.files.push(file);
    return file;
  }
}

export class FakeFile implements ScratchFile {
  bytes = new Uint8Array(0);
  closed = false;
  /** Maximum pieces of one write. */
  mostPieces = 0;

  constructor(private readonly owner: FakeFiles) {}

  async write(pieces: readonly Uint8Array[]): Promise<void> {
    await Bun.sleep(0);
    if (this.owner.failure !== null) throw this.owner.failure;
    this.mostPieces = Math.max(this.mostPieces, pieces.length);
    this.bytes = new Uint8Array(Buffer.concat(pieces));
  }

  map(): Uint8Array<ArrayBuffer> {
    return this.bytes;
  }

  pin(): void {}

  unpin(): void {}

  close(): void {
    this.closed = true;
  }
}

export function systemError(code: string): Error {
  return Object.assign(new Error(`${code}: something with a file`), { code });
}

/** Open files of this process in the folder that have no name, as paths in `/proc`. */
export function unlinkedFiles(folder: string): string[] {
  const listed = Bun.spawnSync(["ls", "-l", `/proc/${process.pid}/fd`]).stdout.toString();
  return listed
    .split("\n")
    .filter((line) => line.includes(folder) && line.endsWith("(deleted)"))
    .map((line) => `/proc/${process.pid}/fd/${/(\d+) ->/.exec(line)?.[1]}`);
}

/** Flips one bit of the file's byte at `at`. */
export function flipBit(path: string, at: number): void {
  const fd = openSync(path, "r+");
  const byte = new Uint8Array(1);
  readSync(fd, byte, 0, 1, at);
  byte[0] = (byte[0] as number) ^ 0x10;
  writeSync(fd, byte, 0, 1, at);
  closeSync(fd);
}

export interface SpillSettings extends Partial<SpillOptions> {
  readonly folder?: string;
}

export function spillOf({ folder, ...settings }: SpillSettings = {}): Spill {
  return new Spill({
    clock,
    logger: silentLogger,
    memoryBytes: 64 << 20,
    diskBytes: 64 << 20,
    files: folder === undefined ? null : systemScratch(folder),
    ...settings,
  });
}

export function random(bytes: number): Uint8Array {
  const made = new Uint8Array(bytes);
  for (let at = 0; at < bytes; at += 65_536) crypto.getRandomValues(made.subarray(at, at + 65_536));
  return made;
}

/** A store with these limits, without its node, and the budgets that it uses. */
export function localStore(
  limits: { readonly memoryBytes: number; readonly diskBytes: number },
  options: Partial<StoreOptions> = {},
) {
  const { memory = new Budget(limits.memoryBytes), clock: time = clock } = options;
  const disk = new Budget(limits.diskBytes);
  const store = new LocalSpillStore({
    name: "a",
    handle: "hedgerow-spill:a",
    limits: completeLimits(limits, limits),
    clock: time,
    warner: new RateLimitedWarner(time, silentLogger),
    memory,
    disk,
    buffers: new BufferPool(time, memory),
    overdraft: new Overdraft(),
    files: null,
    leases: null,
    onEnded() {},
    ...options,
  });
  return { store, memory, disk };
}

/** Record `i`: its number, followed by bytes that depend on it. */
export function record(i: number, bytes = 100): Uint8Array {
  const made = new Uint8Array(Math.max(4, bytes)).fill(i % 251);
  new DataView(made.buffer).setUint32(0, i);
  return made;
}

/** Appends records `from` to `to`, exclusive. */
export async function pour(store: SpillStore, from: number, to: number, bytes = 100) {
  await using writer = store.writer();
  for (let i = from; i < to; i++) await writer.append(record(i, bytes));
}

/** Reads all, and throws unless record i is `record(i)`. */
export async function checkAll(
  store: Pick<SpillStore, "reader">,
  bytes = 100,
  from = 0,
): Promise<number> {
  let i = from;
  for await (const batch of store.reader({ from }).batches()) {
    if (batch.first !== i) throw new Error(`batch of ${batch.first} instead of ${i}`);
    for (const got of batch) {
      if (Buffer.compare(got, record(i, bytes)) !== 0) throw new Error(`record ${i} is another`);
      i++;
    }
  }
  return i - from;
}

/** The result of a call, or the code of its HedgerowError. */
export async function outcomeOf(call: (() => unknown) | Promise<unknown>): Promise<unknown> {
  try {
    return await (typeof call === "function" ? call() : call);
  } catch (error) {
    return HedgerowError.is(error) ? error.code : error;
  }
}

/** Appends records to the end of the store until one is rejected. Returns the error. */
export async function fill(store: SpillStore, bytes = 100): Promise<HedgerowError> {
  await using writer = store.writer();
  for (;;) {
    try {
      await writer.append(record(store.count, bytes));
    } catch (error) {
      return HedgerowError.from(error);
    }
  }
}

/** Appends empty records until one fails with this code. Returns the error. */
export async function untilRejected(store: SpillStore, code: ErrorCode): Promise<HedgerowError> {
  await using writer = store.writer();
  let error: unknown = null;
  await until(async () => {
    try {
      await writer.append("");
    } catch (thrown) {
      error = thrown;
    }
    return HedgerowError.is(error, code);
  });
  return error as unknown as HedgerowError;
}

/** Appends records up to index `to`, exclusive. Retries while no node has capacity. */
export async function fillUpTo(store: SpillStore, to: number, bytes = 100): Promise<void> {
  await until(async () => {
    try {
      await pour(store, store.count, to, bytes);
      return true;
    } catch (error) {
      if (!HedgerowError.is(error, "no_space")) throw error;
      return false;
    }
  });
}
