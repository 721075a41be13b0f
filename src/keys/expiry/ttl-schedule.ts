import { type HeapEntry, MomentHeap } from "../../concurrency/moment-heap.ts";
import type { DueVersion } from "./due-rows.ts";

/** Estimated bytes of an entry in memory, without its texts. */
const ENTRY_BYTES = 200;

export interface TtlVersion extends DueVersion {
  readonly ttlMs: number;
  /** The moment of the next check. */
  readonly checkAt: number;
}

type Entry = TtlVersion & HeapEntry;

/**
 * The versions whose ttl ends next, at most one for each key: a binary heap by `checkAt`. If they exceed `maxBytes`,
 * the schedule forgets the later half. The table still has their due rows.
 */
export class TtlSchedule {
  /** The earliest `checkAt` of a forgotten version. Until it is reset, the schedule accepts only earlier versions. */
  horizon = Infinity;
  readonly #heap = new MomentHeap<Entry>();
  readonly #byKey = new Map<string, Entry>();
  #bytes = 0;

  constructor(private readonly maxBytes: number) {}

  /** The earliest `checkAt`; Infinity if the schedule is empty. */
  get nextAt(): number {
    return this.#heap.nextAt;
  }

  /** Whether most of the capacity is free. */
  get isLow(): boolean {
    return this.#bytes < this.maxBytes / 4;
  }

  /** Adds the version, unless the schedule has a newer one of its key. */
  add({ key, id, timestamp, ttlMs }: Omit<TtlVersion, "checkAt">, checkAt: number): void {
    const known = this.#byKey.get(key);
    if (known !== undefined && known.timestamp > timestamp) return;
    if (known !== undefined) this.#remove(known);
    if (checkAt >= this.horizon) return;
    const entry = { key, id, timestamp, ttlMs, checkAt, index: 0 };
    this.#byKey.set(key, entry);
    this.#bytes += bytesOf(entry);
    this.#heap.add(entry);
    if (this.#bytes > this.maxBytes) this.#forgetLaterHalf();
  }

  /** Removes and returns at most `count` versions whose moment has come, the earliest first. */
  take(now: number, count: number): TtlVersion[] {
    const taken = this.#heap.take(now, count);
    for (const entry of taken) this.#forget(entry);
    return taken;
  }

  #remove(entry: Entry): void {
    this.#forget(entry);
    this.#heap.remove(entry);
  }

  #forget(entry: Entry): void {
    this.#byKey.delete(entry.key);
    this.#bytes -= bytesOf(entry);
  }

  #forgetLaterHalf(): void {
    const later = this.#heap.takeLaterHalf();
    this.horizon = (later[0] as Entry).checkAt;
    for (const entry of later) this.#forget(entry);
  }
}

function bytesOf({ key, id }: Entry): number {
  return ENTRY_BYTES + 2 * (key.length + id.length);
}
