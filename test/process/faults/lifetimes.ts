// Keys with lifetimes through the client API, and their checker. Imports nothing of src.
import { random } from "../../kit/seeds.ts";
import type { Answer, Entry, Node } from "../processes.ts";
import { CALL_TIMEOUT_MS, DEFECTS, failureOf, NOTHING_DONE } from "./failure.ts";
import { chance, pick } from "./random.ts";
import { microsOf } from "./rows.ts";

const PREFIX = "session/";
const LOOK_EVERY_MS = 100;
/** Maximum delay of a key's second put, which then races with the expiry of the shortest ttl. */
const SECOND_PUT_MS = 1_200;

export interface LifetimesOptions {
  /** Choices of a key's ttl, and of the lease of its lock, in milliseconds. */
  readonly durationsMs: readonly number[];
  /** The end of a run waits only for keys whose lifetimes ended at least so long before. */
  readonly overdueMs: number;
  /** Limit of that wait. */
  readonly goneWithinMs: number;
}

/** The longest lifetime outlasts a failover. A leader that missed a report looks for due keys every 20 s. */
const DEFAULTS: LifetimesOptions = {
  durationsMs: [1_000, 2_000, 6_000],
  overdueMs: 3_000,
  goneWithinMs: 90_000,
};

/** A key that only one caller writes. Times are microseconds by the wall clock, which the databases share with the test. */
interface Session {
  readonly kind: "ttl" | "lock" | "node";
  /** The key must exist until then. null: no put was acknowledged, or the key's end has been checked. */
  staysUntil: number | null;
  /** The time from which this version is due; Infinity if it is not known to end. */
  readonly dueAt: (entry: Entry) => number;
}

const nowMicros = () => Date.now() * 1_000;

/**
 * Callers that write keys with a ttl, keys of a lock, and keys of their node. They renew some ttls, and end others. The
 * tombstone of an expiry has the time of its commit, which shows whether the key went early.
 */
export class Lifetimes {
  readonly figures = {
    "keys expired with their ttl": 0,
    "keys expired with their lock": 0,
    "keys expired with their node": 0,
  };
  readonly #sessions = new Map<string, Session>();
  readonly #violations: string[] = [];
  /** Errors after which nothing was written, by the id of the put. */
  readonly #refused = new Map<string, string>();
  #next = 0;
  #isSweeping = false;

  constructor(private readonly options = DEFAULTS) {}

  /** Writes a new key, and checks the keys that have gone. */
  async write(node: Node): Promise<void> {
    const key = `${PREFIX}${this.#next++}`;
    const durationMs = pick(this.options.durationsMs);
    if (chance(0.6)) await this.#putWithTtl(node, key, durationMs);
    else if (chance(0.8)) await this.#putWithLock(node, key, durationMs);
    else await this.#putWithNode(node, key);
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    await this.#sweep(node);
    this.#isSweeping = false;
  }

  /** Call after the last `write`. Waits until the overdue keys have gone. */
  async violations(node: Node): Promise<string[]> {
    const { overdueMs, goneWithinMs } = this.options;
    const dueBefore = nowMicros() - overdueMs * 1_000;
    const isOverdue = (entry: Entry) =>
      (this.#sessions.get(entry.key)?.dueAt(entry) ?? 0) < dueBefore;
    const deadline = performance.now() + goneWithinMs;
    for (; ; await Bun.sleep(LOOK_EVERY_MS)) {
      const overdue = (await this.#sweep(node))?.filter(isOverdue);
      if (overdue?.length !== 0 && performance.now() < deadline) continue;
      const left = overdue?.map(
        ({ key }) => `${key} has outlived its ${this.#sessions.get(key)?.kind}`,
      );
      return [...this.#violations, ...(left ?? ["the keys with lifetimes cannot be read"])];
    }
  }

  async #putWithTtl(node: Node, key: string, ttlMs: number): Promise<void> {
    const session = this.#add(key, "ttl", ({ value, timestamp }) =>
      value === "mortal" ? microsOf(timestamp) + ttlMs * 1_000 : Infinity,
    );
    const mortal = { key, value: "mortal", ttl: `${ttlMs / 1_000}s` };
    const first = await this.#put(node, mortal);
    if (first === null) return;
    session.staysUntil = first.timestamp + ttlMs * 1_000;
    if (chance(0.5)) return;
    await Bun.sleep(SECOND_PUT_MS * random());
    const isRenewal = chance(0.7);
    const conditions = [{ key, version: first.version }];
    const second = await this.#put(node, isRenewal ? mortal : { key, value: "stays" }, {
      conditions,
    });
    if (second !== null)
      session.staysUntil = isRenewal ? second.timestamp + ttlMs * 1_000 : Infinity;
  }

  /** The caller releases the lock at once, or lets it expire. */
  async #putWithLock(node: Node, key: string, leaseMs: number): Promise<void> {
    const sentAt = nowMicros();
    const request = { name: key, leaseMs, wait: "0s" };
    const lock = await this.#call<{ token: string; lease: string }>(node, "AcquireLock", request);
    if (lock === null) return;
    let heldUntil = sentAt + Number.parseFloat(lock.lease) * 1e6;
    const session = this.#add(key, "lock", () => heldUntil);
    const fence = { name: key, token: lock.token };
    if ((await this.#put(node, { key, ephemeral: true }, { fence })) === null) return;
    const isReleased = chance(0.3);
    if (isReleased) heldUntil = Math.min(heldUntil, nowMicros());
    session.staysUntil = heldUntil;
    if (isReleased) await this.#call(node, "ReleaseLock", fence);
  }

  /** Under faults a living node may lose its keys at any time. The keys of a killed node must go. */
  async #putWithNode(node: Node, key: string): Promise<void> {
    let endedAt = Infinity;
    const session = this.#add(key, "node", () => endedAt);
    const { pid } = node;
    const exited = node.exited();
    const put = await this.#put(node, { key, ephemeral: true });
    if (put === null || node.pid !== pid) return;
    session.staysUntil = put.timestamp;
    void exited.then(() => (endedAt = nowMicros()));
  }

  #add(key: string, kind: Session["kind"], dueAt: Session["dueAt"]): Session {
    return this.#sessions.getOrInsert(key, { kind, staysUntil: null, dueAt });
  }

  /** Checks the end of each acknowledged key that has gone. Returns the existing keys; null if a call fails. */
  async #sweep(node: Node): Promise<Entry[] | null> {
    const written = [...this.#sessions].filter(([, { staysUntil }]) => staysUntil !== null);
    const page = await this.#call<{ entries?: Entry[] }>(node, "List", { prefix: PREFIX });
    if (page === null) return null;
    const { entries = [] } = page;
    for (const { key, id } of entries) {
      const code = this.#refused.get(id);
      if (this.#refused.delete(id))
        this.#violations.push(`${key} is there, though refused: ${code}`);
    }
    const existing = new Set(entries.map(({ key }) => key));
    for (const [key, session] of written) {
      if (existing.has(key)) continue;
      const history = await this.#call<{ entries?: Entry[] }>(node, "Get", { key, limit: "1" });
      if (history === null) return null;
      this.#checkEnd(key, session, history.entries?.[0]);
    }
    return entries;
  }

  #checkEnd(key: string, session: Session, newest: Entry | undefined): void {
    const { kind, staysUntil } = session;
    // A late promotion may have lost the tombstone that the list showed.
    if (staysUntil === null || (newest !== undefined && newest.deleted !== true)) return;
    session.staysUntil = null;
    this.figures[`keys expired with their ${kind}` as const]++;
    if (newest === undefined) return void this.#violations.push(`${key} is lost`);
    const earlyMs = (staysUntil - microsOf(newest.timestamp)) / 1_000;
    if (earlyMs === Infinity) this.#violations.push(`${key} expired, though it has no lifetime`);
    else if (earlyMs > 0)
      this.#violations.push(`${key} expired ${earlyMs} ms before the end of its ${kind}`);
  }

  async #put(node: Node, put: object, options = {}) {
    const id = crypto.randomUUID();
    const request = { id, puts: [put], directWrite: chance(0.2), ...options };
    const result = await this.#call<{ version: string; timestamp: string }>(
      node,
      "Transact",
      request,
      (code) => this.#refused.set(id, code),
    );
    return result && { version: result.version, timestamp: microsOf(result.timestamp) };
  }

  /** null if the call fails. */
  async #call<T>(
    node: Node,
    method: string,
    request: object,
    onRefusal?: (code: string) => void,
  ): Promise<T | null> {
    const answer: Answer<T> = await node.call(method, request, CALL_TIMEOUT_MS);
    if (answer.ok) return answer.value;
    const { code } = failureOf(answer);
    if (DEFECTS.has(code)) this.#violations.push(`${method}: ${code}: ${answer.message}`);
    if (NOTHING_DONE.has(code)) onRefusal?.(code);
    return null;
  }
}
