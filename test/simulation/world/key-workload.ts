import { HedgerowError } from "../../../src/errors.ts";
import { revokeLock } from "../../../src/claims/locks/revoke-lock.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { type Seen, wrongSums } from "../../kit/histories/table-calls.ts";
import type { Version } from "../../kit/histories/table-history.ts";
import type { CommitChecker } from "./checkers.ts";
import { isUp, type SimulatedCluster, type SimulatedNode } from "./cluster.ts";
import { LifetimeChecker } from "./lifetime-checker.ts";
import { ObservedTable } from "./observed-table.ts";
import { PrefixReaders } from "./prefix-readers.ts";
import type { Prng } from "./prng.ts";
import { isRefusal, RecordedCalls, type WriteSpec } from "./recorded-calls.ts";
import type { Tempo } from "./tempo.ts";

const keysOf = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, n) => `${prefix}${n}`);

/** A missing account has the balance 0. */
const ACCOUNTS = keysOf("bank/", 5);
/** A key that transfers check, but never write. */
const RULES = "rules";
const ITEMS = keysOf("item/", 3);
/** Keys that `noAppend` puts replace, besides all other writes. */
const FLAGS = keysOf("flag/", 2);
const SESSIONS = keysOf("session/", 6);

const TTL_MS = [1_000, 6_000] as const;
const LOCK_LEASE_MS = 1_000;
/** Maximum calls with one id. They start long before a purge may erase that id. */
const MAX_ATTEMPTS = 3;
const REPEATS_WITHIN_MS = 20_000;

/**
 * Callers on all nodes that transfer between accounts, delete and purge keys, and write keys with lifetimes. A fifth of
 * their writes are direct. After an unknown outcome they often repeat a write with its id, through any node.
 */
export class KeyWorkload {
  readonly table: ObservedTable;
  readonly calls: RecordedCalls;
  readonly readers: PrefixReaders;
  readonly lifetimes: LifetimeChecker;
  readonly #wrong: string[] = [];
  readonly #prng: Prng;
  #nextValue = 0;
  #stopped = false;

  constructor(
    private readonly cluster: SimulatedCluster,
    commits: CommitChecker,
  ) {
    this.#prng = cluster.prng.fork();
    this.table = new ObservedTable(cluster, ["bank/", RULES, "item/", "flag/", "session/"]);
    this.lifetimes = new LifetimeChecker(cluster, this.table, commits);
    this.calls = new RecordedCalls(cluster, this.table);
    this.readers = new PrefixReaders(cluster, this.table);
  }

  /** Numbers that show what the run has covered. */
  get counts() {
    const { writes } = this.calls;
    const written = writes.filter((write) => this.calls.versionsOf(write).length > 0);
    return {
      ...this.readers.counts,
      ...this.lifetimes.expired,
      written: written.length,
      transfers: written.filter(({ changes }) => changes.size > 1).length,
      unwritten: writes.length - written.length,
      repeated: written.filter(({ attempts }) => attempts.length > 1).length,
    };
  }

  start(untilMs: number, tempo: Tempo): void {
    const { scheduler, nodes } = this.cluster;
    const prng = this.#prng;
    const repeat = (longestPauseMs: number, call: (node: SimulatedNode) => Promise<unknown>) => {
      const next = () => {
        if (this.#stopped || scheduler.now >= untilMs) return;
        const node = prng.pick(nodes);
        if (isUp(node)) call(node).catch((error: unknown) => this.#failed(error));
        scheduler.after(tempo.pause(prng.between(0, longestPauseMs)), next);
      };
      scheduler.after(prng.between(0, 500), next);
    };
    repeat(300, (node) => this.#transfer(node));
    repeat(1_500, (node) => this.#change(node, RULES));
    repeat(300, (node) => this.#change(node, prng.pick(ITEMS)));
    repeat(300, (node) => this.#change(node, prng.pick(FLAGS)));
    repeat(1_000, (node) => this.#putWithTtl(node));
    repeat(4_000, (node) => this.#putEphemeral(node));
    this.readers.start(untilMs);
  }

  /** Starts no more calls. Pending ones continue. */
  stop(): void {
    this.#stopped = true;
    this.readers.stop();
  }

  /** Whether each key with a lifetime has expired, and running readers have the table's state. */
  isComplete(): boolean {
    return this.lifetimes.mortalKeys().length === 0 && this.readers.isComplete();
  }

  check(): string[] {
    const { table, calls, lifetimes } = this;
    return [
      ...this.#wrong,
      ...calls.check(),
      ...wrongSums(table, "bank/"),
      ...this.readers.check(),
      ...lifetimes.violations,
      ...lifetimes.mortalKeys().map((key) => `${key} has outlived its lifetime`),
    ];
  }

  async #transfer(node: SimulatedNode): Promise<void> {
    const prng = this.#prng;
    const from = prng.pick(ACCOUNTS);
    const to = prng.pick(ACCOUNTS.filter((key) => key !== from));
    const amount = 1 + prng.int(2);
    const read = (key: string) => this.calls.get(node, key);
    const conditions = await Promise.all([read(from), read(to), read(RULES)]);
    const add = ({ key, entry }: Seen, change: number) => {
      const balance = Number(entry?.value ?? 0) + change;
      return [key, balance === 0 ? null : `${balance}`] as const;
    };
    const changes = new Map([add(conditions[0], -amount), add(conditions[1], amount)]);
    await this.#write(node, { changes, conditions });
  }

  /** Puts, deletes or purges a key, in half of the cases on condition of the version that a get has returned. */
  async #change(node: SimulatedNode, key: string): Promise<void> {
    const prng = this.#prng;
    const conditions = prng.chance(0.5) ? [await this.calls.get(node, key, prng.chance(0.3))] : [];
    const isPut = prng.chance(0.7);
    await this.#write(node, {
      changes: new Map([[key, isPut ? this.#newValue() : null]]),
      conditions,
      isPurge: prng.chance(0.4),
      options: { noAppend: isPut && FLAGS.includes(key) && prng.chance(0.8) },
    });
  }

  /** Creates or renews a key. Some calls end its ttl instead. */
  #putWithTtl(node: SimulatedNode): Promise<void> {
    const prng = this.#prng;
    const key = prng.pick(SESSIONS);
    if (prng.chance(0.2)) return this.#change(node, key);
    const options = { ttl: Math.round(prng.between(...TTL_MS)), noAppend: prng.chance(0.2) };
    return this.#write(node, { changes: new Map([[key, this.#newValue()]]), options });
  }

  /** Puts a key that lives as long as a new lock, and releases that lock after some seconds, unless it is revoked. */
  async #putEphemeral(node: SimulatedNode): Promise<void> {
    const { machine, core } = node;
    const value = this.#newValue();
    const lock = core.locks.lock(`of-${value}`, { leaseMs: LOCK_LEASE_MS, label: value });
    const held = await lock.acquire({ timeoutMs: 4_000 });
    machine.schedule(this.#prng.between(100, 8_000), () => void held.release());
    this.lifetimes.addHolder(value, () => machine.alive && held.held);
    const options = { ephemeral: true, fence: { name: held.name, token: held.token } };
    const key = this.#prng.pick(SESSIONS);
    await this.#write(node, { changes: new Map([[key, value]]), options });
    const version = this.table.of(key).find((each) => each.value === value);
    if (version === undefined || !this.#prng.chance(0.5)) return;
    if (this.#prng.chance(0.5)) await this.#repeatUnderNewLock(node, version);
    else await this.#revoke(node, held.name, value);
  }

  async #repeatUnderNewLock({ core }: SimulatedNode, version: Version): Promise<void> {
    const { key, value, id } = version;
    const lock = core.locks.lock(`again-${value}`, { leaseMs: LOCK_LEASE_MS });
    const fence = await lock.acquire({ timeoutMs: 4_000 });
    try {
      await core.log.put(key, value, { id, ephemeral: true, fence, timeoutMs: 4_000 });
      this.lifetimes.checkRepetitionUnderNewLock(version);
    } finally {
      await fence.release();
    }
  }

  /** Revokes the lock of a value. Its key must stay for another lease. */
  async #revoke({ machine }: SimulatedNode, name: string, value: string): Promise<void> {
    const { database, scheduler } = this.cluster;
    const runtime = { clock: machine, random: this.#prng };
    const shutdown = new AbortController().signal;
    const { holder } = await revokeLock(
      { store: database.connect().lock, runtime, shutdown },
      name,
      {},
    );
    // The leader may have taken the expired lock over.
    if (holder.label !== value) return;
    const freeAt = scheduler.now + LOCK_LEASE_MS;
    this.lifetimes.addHolder(value, () => scheduler.now < freeAt);
  }

  async #write(first: SimulatedNode, spec: WriteSpec): Promise<void> {
    const prng = this.#prng;
    // Others may change the keys that the caller has read.
    if (spec.conditions?.length && prng.chance(0.3))
      await sleep(first.machine, prng.between(0, 500));
    const options = { ...spec.options, directWrite: prng.chance(0.2) };
    const write = this.calls.prepare({ ...spec, options });
    const deadline = this.cluster.scheduler.now + REPEATS_WITHIN_MS;
    for (let node = first; isUp(node); node = prng.pick(this.cluster.nodes)) {
      const outcome = await this.calls.send(node, write);
      const isUnknown = outcome instanceof HedgerowError && !isRefusal(outcome);
      // Some callers repeat a write whose response they have lost.
      if (options.noAppend || !prng.chance(isUnknown ? 0.8 : 0.1)) return;
      if (write.attempts.length === MAX_ATTEMPTS || this.cluster.scheduler.now > deadline) return;
    }
  }

  #newValue(): string {
    return `k${this.#nextValue++}`;
  }

  /** Under faults a get or an acquisition may fail, but not with an internal error. */
  #failed(error: unknown): void {
    const { code, message } = HedgerowError.from(error);
    if (code === "internal") this.#wrong.push(`internal error: ${message}`);
  }
}
