// Calls to the log through the client API, with their results. Imports nothing of src.
import type { Operation } from "../../kit/histories/linearizable.ts";
import {
  checkLogHistories,
  checkNoAppendHistories,
  type KeyHistory,
  type LatePromotion,
  type LogCall,
  withLatePromotion,
} from "../../kit/histories/log-model.ts";
import type { Entry, Node } from "../processes.ts";
import { DEFECTS, failureOf, NOTHING_DONE } from "./failure.ts";

const DEFAULT_TIMEOUT_MS = 4_000;
/** The id of all versions that `noAppend` puts write. Their values tell them apart. */
const NO_APPEND_ID = "-";
const VALUE_PREFIX = "value of ";

export interface Put {
  readonly key: string;
  /** Default: a new id. */
  readonly id?: string;
  /** Id of the expected newest version, "" for none. Sent as `ifVersion`. */
  readonly ifVersion?: string;
  /** Id of the expected newest version, which only the caller's lock ensures. Not sent. */
  readonly follows?: string;
  readonly fence?: { readonly name: string; readonly token: string };
  /** A key takes only such puts, or none. The id is sent as part of the value alone. */
  readonly noAppend?: boolean;
  readonly directWrite?: boolean;
  /** Deletes the key instead. The tombstone is a version like the others. */
  readonly isDelete?: boolean;
  /** Minimum length of the value. */
  readonly characters?: number;
}

export type PutResult =
  | { readonly kind: "written"; readonly id: string }
  | { readonly kind: "refused"; readonly code: string; readonly current?: string | undefined }
  | { readonly kind: "unknown"; readonly id: string };

/**
 * Records puts, deletes and gets with their times by this process's monotonic clock, and finds violations in the end. Assumes
 * that no other caller writes the keys.
 */
export class Recorder {
  /** Calls that ended with an error of DEFECTS. */
  readonly defects: string[] = [];
  operations = 0;
  unknown = 0;
  acknowledged = 0;
  /** Acknowledged puts with these options. */
  readonly acknowledgedWith = { noAppend: 0, directWrite: 0 };
  acknowledgedDeletes = 0;
  /** Set after the promotion of a replica that was away. */
  latePromotion: LatePromotion | null = null;
  readonly #calls = new Map<string, Operation<LogCall>[]>();
  readonly #noAppendKeys = new Set<string>();
  /** Key and value of every id that was tried, acknowledged or not. A delete has an empty value. */
  readonly #tried = new Map<string, { readonly key: string; readonly value: string }>();
  /** Ids of the acknowledged puts that append. */
  readonly #acknowledged = new Set<string>();
  /** Ids of the puts with an unknown outcome. The refusal of a repetition says nothing about them. */
  readonly #unknown = new Set<string>();
  /** Errors after which nothing was written, by id. */
  readonly #refused = new Map<string, string>();
  #next = 0;

  /** `timeoutMs`: timeout of a call. */
  constructor(private readonly timeoutMs = DEFAULT_TIMEOUT_MS) {}

  async put(node: Node, put: Put): Promise<PutResult> {
    const { key, id = `entry-${this.#next++}`, ifVersion, follows, fence, characters = 0 } = put;
    const { noAppend = false, directWrite = false, isDelete = false } = put;
    const value = isDelete ? "" : `${VALUE_PREFIX}${id}`.padEnd(characters, ".");
    this.#tried.set(id, { key, value });
    if (noAppend) this.#noAppendKeys.add(key);
    const request = {
      key,
      ...(!isDelete && { value }),
      ifVersion,
      fence,
      directWrite,
      ...(noAppend ? { noAppend } : { id }),
    };
    const startedAt = performance.now();
    const answer = await node.call(isDelete ? "Delete" : "Put", request, this.timeoutMs);
    const endedAt = performance.now();
    this.operations++;
    const call = {
      kind: "put",
      id,
      ifVersion: ifVersion ?? follows,
      ...(isDelete && { isDelete }),
    } as const;
    if (answer.ok) {
      this.acknowledged++;
      if (isDelete) this.acknowledgedDeletes++;
      if (directWrite) this.acknowledgedWith.directWrite++;
      if (noAppend) this.acknowledgedWith.noAppend++;
      else this.#acknowledged.add(id);
      this.#add(key, { call, startedAt, endedAt });
      return { kind: "written", id };
    }
    const { code, current } = failureOf(answer);
    if (code === "conflict" && current !== undefined) {
      this.#add(key, { call: { ...call, conflictsWith: current }, startedAt, endedAt });
      return { kind: "refused", code, current };
    }
    if (DEFECTS.has(code) || code === "conflict") {
      this.defects.push(`put ${id}: ${code}: ${answer.message}`);
    }
    if (NOTHING_DONE.has(code)) {
      this.#refused.set(id, `${code}: ${answer.message}`);
      this.#add(key, { call: { ...call, isRefused: true }, startedAt, endedAt });
      return { kind: "refused", code };
    }
    this.unknown++;
    this.#unknown.add(id);
    this.#add(key, { call, startedAt, endedAt: null });
    return { kind: "unknown", id };
  }

  /** Returns the ids, newest first; null after an error. `limit` is the limit of the client API. */
  async get(node: Node, key: string, limit: number): Promise<readonly string[] | null> {
    const startedAt = performance.now();
    const request = { key, limit: `${limit}` };
    const answer = await node.call<{ entries?: Entry[] }>("Get", request, this.timeoutMs);
    const endedAt = performance.now();
    this.operations++;
    if (!answer.ok) {
      const { code } = failureOf(answer);
      if (DEFECTS.has(code)) this.defects.push(`get ${key}: ${code}: ${answer.message}`);
      return null;
    }
    const ids = (answer.value.entries ?? []).map(idOf);
    const count = limit < 0 ? Number.POSITIVE_INFINITY : Math.max(1, limit);
    this.#add(key, {
      call: { kind: "get", ids, count, skipsDeleted: limit === 0 },
      startedAt,
      endedAt,
    });
    return ids;
  }

  /** Violations in the log that `node` reads after all calls: lost, duplicate, unknown or out of order. */
  async violations(node: Node): Promise<string[]> {
    const appendKeys = this.keys.filter((key) => !this.#noAppendKeys.has(key));
    const noAppendKeys = [...this.#noAppendKeys];
    const final = new Map<string, Entry[]>();
    for (const key of appendKeys) final.set(key, (await node.entries(key)).toReversed());
    for (const key of noAppendKeys) {
      const startedAt = performance.now();
      const call = { kind: "get", ids: (await node.entries(key)).map(idOf), count: 1 } as const;
      this.#add(key, { call, startedAt, endedAt: performance.now() });
    }
    const finalIds = new Map([...final].map(([key, entries]) => [key, entries.map(idOf)]));
    return [
      ...this.defects,
      ...this.#checkEntries(final),
      ...checkLogHistories(this.histories(appendKeys), finalIds),
      ...checkNoAppendHistories(this.histories(noAppendKeys)),
    ];
  }

  histories(keys = this.keys): Map<string, KeyHistory> {
    const { latePromotion } = this;
    return new Map(
      keys.map((key) => {
        const calls = this.#calls.get(key) ?? [];
        return [key, latePromotion === null ? calls : withLatePromotion(calls, latePromotion)];
      }),
    );
  }

  get keys(): readonly string[] {
    return [...this.#calls.keys()];
  }

  /** Calls to the key so far. */
  calls(key: string): number {
    return this.#calls.get(key)?.length ?? 0;
  }

  /** Compares the appended entries of each key with the puts. */
  #checkEntries(final: ReadonlyMap<string, readonly Entry[]>): string[] {
    const violations: string[] = [];
    const stored = new Set<string>();
    for (const [key, entries] of final) {
      for (const { id, value = "", deleted = false } of entries) {
        if (stored.has(id)) violations.push(`${id} is there twice`);
        stored.add(id);
        const tried = this.#tried.get(id);
        const isAsTried = tried?.key === key && tried.value === value && deleted === (value === "");
        if (!isAsTried) violations.push(`${id} was never put`);
        const refusal = this.#refused.get(id);
        if (refusal !== undefined && !this.#unknown.has(id)) {
          violations.push(`${id} is there, though refused: ${refusal}`);
        }
      }
    }
    for (const id of this.#acknowledged) if (!stored.has(id)) violations.push(`${id} is lost`);
    return violations;
  }

  #add(key: string, operation: Operation<LogCall>): void {
    const operations = this.#calls.get(key) ?? [];
    this.#calls.set(key, operations);
    operations.push(operation);
  }
}

/** The id of the put that wrote the entry. */
function idOf({ id, value = "" }: Entry): string {
  return id === NO_APPEND_ID ? value.slice(VALUE_PREFIX.length).replace(/\.+$/, "") : id;
}
