// The drainer and the owners' scheduling on a manual clock, with a table in memory and handlers that only take time.
import { HedgerowError } from "../../../../src/errors.ts";
import { ConditionVariable } from "../../../../src/concurrency/condition-variable.ts";
import { Operation } from "../../../../src/runtime/operation.ts";
import { againIn, type CallResult, DONE } from "../../../../src/actors/inbox/call-rules.ts";
import { Drainer } from "../../../../src/actors/inbox/drainer.ts";
import { DrainerLink } from "../../../../src/actors/inbox/drainer-link.ts";
import { KeyRunner } from "../../../../src/actors/inbox/key-runner.ts";
import { type KeyRequest, SILENCE_MS } from "../../../../src/actors/inbox/named-keys.ts";
import {
  causeOf,
  PROBE_EVERY_MS,
  RestingCalls,
} from "../../../../src/actors/inbox/resting-calls.ts";
import type { InboxStore } from "../../../../src/store/inbox-ports.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";
import { RecordingLogger } from "../../../kit/rpc/nodes.ts";
import { Prng } from "../../../simulation/world/prng.ts";

export const PREFIX = "a/";
export const CAPACITY = 32;
const TICK_MS = 50;

export interface Row {
  /** Number of the key's waiting calls. */
  calls: number;
  readonly method: string;
  restsFor: string | null;
}

export interface TwinOptions {
  /** Default 3. A key belongs to the owner whose number is the key's number modulo this one. */
  readonly owners?: number;
  /** Default 100. */
  readonly handlerMs?: number;
  /** Milliseconds that a response of the drainer travels. Default 0. */
  readonly responseMs?: number;
  /** Milliseconds that a sweep's read of a page takes. Default 0. */
  readonly pageMs?: number;
  /** The table before the drainer starts. */
  readonly rows?: Iterable<[string, Row]>;
  readonly exists?: boolean;
  /** Whether the database is down when the drainer starts. Default false. */
  readonly isDown?: boolean;
}

export const keyOf = (n: number): string => `${PREFIX}${1e6 + n}`;
export const keysOf = (length: number, first = 0): string[] =>
  Array.from({ length }, (_, i) => keyOf(first + i));
export const rowOf = (method = "add", calls = 1): Row => ({ calls, method, restsFor: null });
export const missingText = (method: string): string => `no method ${method}`;

export class InboxTwin {
  readonly clock = new ManualClock();
  readonly logger = new RecordingLogger();
  readonly rows: Map<string, Row>;
  readonly methods = new Set(["add"]);
  /** Owners whose requests get no response. */
  readonly cut = new Set<number>();
  /** Owners whose handlers do not end. */
  readonly hung = new Set<number>();
  readonly counts = { checks: 0, polls: 0, pages: 0, tries: 0, errors: 0, running: 0 };
  /** Number of the owners' requests to the drainer. */
  keyRequests = 0;
  readonly runners: KeyRunner[] = [];
  readonly drainer: Drainer;
  exists: boolean;
  isDown: boolean;
  readonly #commits: string[][] = [];
  readonly #stop = new AbortController();
  readonly #links: DrainerLink[] = [];
  readonly #restingCalls: RestingCalls[] = [];
  readonly #owners: number;
  #revision = 0;
  #passingOwner: number | null = null;

  constructor(private readonly options: TwinOptions = {}) {
    const { clock, logger } = this;
    const { signal } = this.#stop;
    this.rows = new Map(options.rows);
    this.exists = options.exists ?? true;
    this.isDown = options.isDown ?? false;
    this.#owners = options.owners ?? 3;
    const prng = new Prng(1);
    let ids = 0;
    const random = { next: () => prng.int(1e6) / 1e6, id: () => `${++ids}` };
    const shared = {
      clock,
      logger,
      signal,
      runtime: { clock, random } as never,
      inbox: this.#inbox(),
      prefixes: { all: () => [PREFIX], prefixOf: () => PREFIX },
      ownerOf: (key: string) => `${this.ownerOf(key)}`,
      onError: () => this.counts.errors++,
    };
    this.drainer = new Drainer({ ...shared, onChange() {} });
    for (let owner = 0; owner < this.#owners; owner++) {
      const resting = new RestingCalls(shared.runtime);
      const runner = new KeyRunner({
        ...shared,
        target: {
          has: (key) => this.ownerOf(key) === owner,
          capacityOf: () => CAPACITY,
          admits: (...named) => resting.admits(...named),
          run: (key) => this.#attempt(key, resting),
        },
      });
      resting.onSweepNeeded = (prefix) => runner.requestSweep(prefix);
      const take = (_: string, request: KeyRequest) => this.#take(owner, request);
      this.runners.push(runner);
      this.#restingCalls.push(resting);
      this.#links.push(new DrainerLink({ ...shared, self: `${owner}`, runner, take }, "0"));
    }
    atEnd(() => this.stop());
  }

  ownerOf(key: string): number {
    return this.#passingOwner ?? (Number(key.slice(PREFIX.length)) - 1e6) % this.#owners;
  }

  /** Places all keys on a further node, which leaves after `ms` and has taken none. */
  async placeElsewhere(ms: number): Promise<void> {
    this.#passingOwner = this.#owners;
    this.#revision++;
    await this.pass(ms);
    this.#passingOwner = null;
    this.#revision++;
  }

  /** Queues calls for these keys in one transaction. */
  commit(keys: string[], method?: string, calls?: number): void {
    for (const key of keys) this.rows.set(key, rowOf(method, calls));
    this.#commits.push(keys);
  }

  async pass(ms: number): Promise<void> {
    await new Promise(setImmediate);
    for (let passed = 0; passed < ms; passed += TICK_MS) {
      this.clock.pass(TICK_MS);
      if (this.clock.now() % 1_000 === 0 && !this.#stop.signal.aborted) {
        for (const each of [this.drainer, ...this.#links]) each.checkOwners(this.#revision);
        for (const resting of this.#restingCalls) resting.dropLostProbes(() => true);
      }
      await new Promise(setImmediate);
    }
  }

  /** Returns the milliseconds until the key has no call; Infinity after a minute. */
  async timeUntilDone(key: string): Promise<number> {
    for (let ms = 0; ms < 60_000; ms += TICK_MS) {
      if (!this.rows.has(key)) return ms;
      await this.pass(TICK_MS);
    }
    return Infinity;
  }

  /** Queues one call, and returns the milliseconds until its end. */
  timeCall(key: string): Promise<number> {
    this.commit([key]);
    return this.timeUntilDone(key);
  }

  stop(): void {
    this.#stop.abort();
    for (const link of this.#links) link.stop();
    this.drainer.stop();
  }

  async #take(owner: number, request: KeyRequest) {
    using operation = new Operation(this.clock, "take", {}, SILENCE_MS, this.#stop.signal);
    this.keyRequests++;
    const never = new Promise<never>(() => {});
    const keys = await operation.race(this.cut.has(owner) ? never : this.drainer.take(request));
    if (this.options.responseMs) await this.#wait(this.options.responseMs);
    return this.cut.has(owner) ? await operation.race(never) : keys;
  }

  /** Uses `RestingCalls` as `QueuedAttempts` does. */
  async #attempt(key: string, resting: RestingCalls): Promise<CallResult> {
    const row = this.rows.get(key);
    if (row === undefined) return againIn(0);
    this.counts.tries++;
    if (!this.methods.has(row.method)) {
      row.restsFor = missingText(row.method);
      const isProbe = resting.onRefused(PREFIX, causeOf({ key, ...row }), key, "service");
      return { ...againIn(PROBE_EVERY_MS), isResting: !isProbe };
    }
    const ms = this.hung.has(this.ownerOf(key)) ? Infinity : (this.options.handlerMs ?? 100);
    this.counts.running++;
    if (ms > 0) await this.#wait(ms);
    this.counts.running--;
    resting.onAccepted(PREFIX, causeOf({ key, ...row }));
    if (--row.calls === 0) this.rows.delete(key);
    return DONE;
  }

  #wait(ms: number): Promise<unknown> {
    return new ConditionVariable(this.clock).wait(ms, this.#stop.signal);
  }

  #inbox(): Pick<InboxStore, "exists" | "poll" | "sweep" | "nextCalls" | "removeRejected"> {
    const { counts, rows } = this;
    return {
      exists: async () => {
        counts.checks++;
        if (this.isDown) throw new HedgerowError("unavailable", "down");
        return this.exists;
      },
      poll: async (cursor, limit) => {
        counts.polls++;
        if (this.isDown) throw new HedgerowError("unavailable", "down");
        const commits = this.#commits.slice(Number(cursor ?? Infinity));
        const keys = commits.filter(({ length }) => length === 1).flat();
        const bulkKeys = commits.filter(({ length }) => length > 1).flat();
        return {
          keys: keys.slice(0, limit),
          bulkKeys: bulkKeys.slice(0, Math.max(0, limit - keys.length)),
          cursor: `${this.#commits.length}`,
          hasGap: cursor === null || keys.length + bulkKeys.length >= limit,
        };
      },
      sweep: async (_, start, limit) => {
        counts.pages++;
        if (this.options.pageMs) await this.#wait(this.options.pageMs);
        const keys = [...rows.keys()].filter((key) => key >= start).sort();
        const swept = (key: string) => ({
          key,
          dueInMs: 0,
          restsFor: rows.get(key)?.restsFor ?? null,
        });
        return { keys: keys.slice(0, limit).map(swept), next: keys[limit] ?? null };
      },
      async nextCalls(key, limit) {
        const length = Math.min(limit, rows.get(key)?.calls ?? 0);
        return Array.from({ length }, () => ({ id: key, ageMs: 0, dueInMs: 0, stopped: false }));
      },
      removeRejected: async () => 0,
    };
  }
}
