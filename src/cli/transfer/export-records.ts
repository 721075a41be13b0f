// The lines of an export that are no keys: pauses of schedules, and queued calls. Version 2 of the format has them.
import { checkScheduleName } from "../../api/checks/schedules.ts";
import { HedgerowError } from "../../errors.ts";
import { LAST_TIME } from "../../schedules/schedule-state.ts";
import { CronTimetable } from "../../schedules/cron-timetable.ts";
import { jsonFields, type JsonReader } from "./json-reader.ts";
import { KeySpool } from "./key-spool.ts";

export const RFC_3339 = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/;
/** Limits of a batch of records. A request of that size fits every node's limit. */
const BATCH = { count: 500, bytes: 512 * 1024 } as const;
/** Digits of a call's position. Padded positions sort like numbers. */
const POSITION_DIGITS = 15;

export interface ExportedPause {
  /** The schedule's name. */
  readonly schedule: string;
  readonly cron: string;
  readonly timeZone: string;
  readonly pausedAt: string;
}

export interface ExportedCall {
  /** The call's UUID. */
  readonly call: string;
  readonly key: string;
  readonly message: string;
  readonly queuedAt: string;
  /** Set if the call waits for an operator. */
  readonly stopped?: { readonly attempts: number; readonly error: string } | undefined;
}

/** Keeps any number of records on disk, in the order of their arrival. Drops a record whose id it has. */
export class RecordSpool<Item> implements Disposable {
  readonly #ids = new KeySpool();
  readonly #items = new KeySpool();

  get count(): number {
    return this.#items.count;
  }

  add(id: string, item: Item): void {
    if (this.#ids.has(id)) return;
    this.#ids.add({ key: id, value: "", ttlMs: null });
    const key = String(this.count).padStart(POSITION_DIGITS, "0");
    this.#items.add({ key, value: JSON.stringify(item), ttlMs: null });
  }

  *batches(): Generator<Item[]> {
    for (const batch of this.#items.batches(BATCH.count, BATCH.bytes))
      yield batch.map(({ value }): Item => JSON.parse(value));
  }

  *[Symbol.iterator](): Generator<Item> {
    for (const batch of this.batches()) yield* batch;
  }

  [Symbol.dispose](): void {
    this.#ids[Symbol.dispose]();
    this.#items[Symbol.dispose]();
  }
}

/** The pauses and queued calls of an export or of an input. Each key's calls keep their order. */
export class ExportRecords implements Disposable {
  readonly pauses = new RecordSpool<ExportedPause>();
  readonly calls = new RecordSpool<ExportedCall>();

  get count(): number {
    return this.pauses.count + this.calls.count;
  }

  /** Adds a line of an input. Returns false if the line is no record. Throws `invalid_argument` for a damaged one. */
  addLine(reader: JsonReader, fields: Readonly<Record<string, unknown>>): boolean {
    if ("schedule" in fields) {
      const pause = pauseOf(reader, fields);
      this.pauses.add(pause.schedule, pause);
    } else if ("call" in fields) {
      const call = callOf(reader, fields);
      this.calls.add(call.call, call);
    } else return false;
    return true;
  }

  [Symbol.dispose](): void {
    this.pauses[Symbol.dispose]();
    this.calls[Symbol.dispose]();
  }
}

function pauseOf(
  reader: JsonReader,
  { schedule, cron, timeZone, pausedAt, ...others }: Readonly<Record<string, unknown>>,
): ExportedPause {
  if (
    !isText(schedule) ||
    !isText(cron) ||
    !isText(timeZone) ||
    !isTime(pausedAt) ||
    !isEmpty(others)
  )
    throw reader.lineError(
      'needs only the texts "schedule", "cron" and "timeZone", and "pausedAt" as in RFC 3339',
    );
  try {
    checkScheduleName(schedule);
    CronTimetable.parse(cron, timeZone);
  } catch (error) {
    if (!HedgerowError.is(error)) throw error;
    throw reader.lineError(`has an invalid schedule (${error.message})`);
  }
  return { schedule, cron, timeZone, pausedAt };
}

/** The node checks the id and the sizes, before the import's first write. */
function callOf(
  reader: JsonReader,
  { call, key, message, queuedAt, stopped, ...others }: Readonly<Record<string, unknown>>,
): ExportedCall {
  if (!isText(call) || !isText(key) || !isText(message) || !isTime(queuedAt) || !isEmpty(others))
    throw reader.lineError(
      'needs only the texts "call", "key" and "message", "queuedAt" as in RFC 3339, and perhaps "stopped"',
    );
  const waiting = { call: call.toLowerCase(), key, message, queuedAt };
  if (stopped === undefined) return waiting;
  const { attempts, error, ...rest } = jsonFields(stopped);
  if (!isCount(attempts) || !isText(error) || !isEmpty(rest))
    throw reader.lineError('needs only a number "attempts" and a text "error" in "stopped"');
  return { ...waiting, stopped: { attempts, error } };
}

function isText(value: unknown): value is string {
  return typeof value === "string" && value.isWellFormed();
}

function isTime(value: unknown): value is string {
  return (
    isText(value) &&
    RFC_3339.test(value) &&
    Date.parse(value) >= 0 &&
    Date.parse(value) <= LAST_TIME
  );
}

function isCount(value: unknown): value is number {
  return typeof value === "number" && Number.isInteger(value) && value >= 0 && value < 2 ** 31;
}

function isEmpty(fields: object): boolean {
  return Object.keys(fields).length === 0;
}
