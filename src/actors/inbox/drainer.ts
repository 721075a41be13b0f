import { ConditionVariable } from "../../concurrency/condition-variable.ts";
import type { StatePrefixes } from "../../keys/state-prefixes/state-prefixes.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { InboxStore } from "../../store/inbox-ports.ts";
import { REJECTED_KEPT_MS } from "./call-rules.ts";
import { STORE_RETRY_MS } from "./key-runner.ts";
import type { KeyRequest, NamedKeys } from "./named-keys.ts";
import { PrefixSweeper } from "./prefix-sweeper.ts";
import { KeySubscription } from "./key-subscription.ts";

/** Maximum keys of one poll. */
const POLLED_KEYS = 10_000;
/** Maximum polled keys of a prefix that wait for their owners' next requests. Each owner has an equal share. */
const MAX_HELD_KEYS = 3 * POLLED_KEYS;
/** Milliseconds between the checks whether an administrator has created the inbox table. */
const FIND_TABLE_MS = 10_000;
/**
 * The pause between polls is `shareOfIdle` of the time since a poll last found a call, but from `min` to `max`
 * milliseconds. So a busy inbox has a low latency, and an idle one costs few queries.
 */
const POLL_MS = { min: 5, max: 200, shareOfIdle: 1 / 16 } as const;
/**
 * Calls that their handlers have rejected stay in the table for `REJECTED_KEPT_MS`. One statement then deletes at most
 * `rows` of them. Once none is left, the next statement follows after `everyMs` milliseconds.
 */
const CLEANING = { rows: 1_000, everyMs: 600_000 } as const;

export interface DrainerOptions {
  readonly clock: Clock;
  readonly inbox: Pick<InboxStore, "exists" | "poll" | "sweep" | "removeRejected">;
  readonly prefixes: Pick<StatePrefixes, "all" | "prefixOf">;
  /** The address of a key's owner; undefined if none is known. */
  readonly ownerOf: (key: string) => string | undefined;
  /** Called when `isDraining` has changed. */
  readonly onChange: (isDraining: boolean) => void;
  readonly onError: (error: unknown) => void;
}

/** Finds the keys with queued calls until `stop`, and names each to its owner. */
export class Drainer {
  readonly #stop = new AbortController();
  readonly #sweepers = new Map<string, PrefixSweeper>();
  /** By the owner's address. */
  readonly #subscriptions = new Map<string, KeySubscription>();
  #placementRevision = -1;
  #isDraining = false;
  #cleansAt = -Infinity;

  constructor(private readonly options: DrainerOptions) {
    void this.#run();
  }

  /** Whether the table exists, and this drainer has not stopped. */
  get isDraining(): boolean {
    return this.#isDraining;
  }

  /** Responds to an owner's request. */
  take({ owner, session, prefixes }: KeyRequest): Promise<NamedKeys[]> {
    let subscription = this.#subscriptions.get(owner);
    if (subscription?.session !== session) {
      subscription = new KeySubscription(this.options.clock, session);
      this.#subscriptions.set(owner, subscription);
    }
    subscription.setDemands(prefixes.filter(({ prefix }) => this.#sweepers.has(prefix)));
    const taken = subscription.take(this.#stop.signal);
    for (const [prefix, sweeper] of this.#sweepers)
      sweeper.checkMailbox(subscription.mailboxOf(prefix));
    return taken;
  }

  /** Call it every second. Keys that were named to a former or silent owner are lost, so a sweep names them again. */
  checkOwners(placementRevision: number): void {
    for (const [owner, { isSilent }] of this.#subscriptions)
      if (isSilent) this.#subscriptions.delete(owner);
    if (placementRevision !== this.#placementRevision)
      this.#requestSweeps(this.#subscriptions.values());
    this.#placementRevision = placementRevision;
  }

  stop(): void {
    this.#stop.abort();
    this.#setDraining(false);
  }

  async #run(): Promise<void> {
    const { inbox, onError } = this.options;
    const { signal } = this.#stop;
    while (!signal.aborted) {
      try {
        this.#setDraining((await inbox.exists()) && !signal.aborted);
        await (this.#isDraining ? this.#keepPolling() : this.#pause(FIND_TABLE_MS));
      } catch (error) {
        // Report the error only if the table is known to exist. Otherwise a database outage would make a cluster
        // without an inbox warn that queued calls wait. Other parts of the node log the outage itself.
        if (this.#isDraining) onError(error);
        await this.#pause(STORE_RETRY_MS);
      }
    }
  }

  /**
   * Polls until `stop`, and throws the store's errors. The first poll has no cursor, so it reports a gap, which makes
   * each prefix sweep. That finds the calls that were queued while polls failed.
   */
  async #keepPolling(): Promise<void> {
    const { clock, inbox, prefixes } = this.options;
    const { signal } = this.#stop;
    let cursor: string | null = null;
    let foundAt = -Infinity;
    while (!signal.aborted) {
      const polled = await inbox.poll(cursor, POLLED_KEYS);
      if (signal.aborted) return;
      cursor = polled.cursor;
      if (polled.hasGap) this.#requestSweeps(this.#subscriptions.values());
      // Start the sweepers of new prefixes only after the poll. Their first sweep then finds all calls that were queued
      // before this poll, and later polls find the rest.
      this.#sweepOnly(prefixes.all());
      const named = [...this.#name(polled.keys, "fresh"), ...this.#name(polled.bulkKeys, "bulk")];
      for (const subscription of named) subscription.flush();
      if (named.length > 0) foundAt = clock.now();
      if (clock.now() >= this.#cleansAt) void this.#removeRejected();
      const pauseMs = POLL_MS.shareOfIdle * (clock.now() - foundAt);
      await this.#pause(Math.min(POLL_MS.max, Math.max(POLL_MS.min, pauseMs)));
    }
  }

  /** Puts keys into their owners' mailboxes, and returns those owners. */
  #name(keys: readonly string[], kind: "fresh" | "bulk"): Set<KeySubscription> {
    const named = new Set<KeySubscription>();
    const limit = MAX_HELD_KEYS / this.#subscriptions.size;
    for (const key of keys) {
      const prefix = this.options.prefixes.prefixOf(key);
      const subscription = this.#subscriptionOf(key);
      if (prefix === null || subscription === undefined) continue;
      const mailbox = subscription.mailboxOf(prefix);
      // The owner's next request starts the sweep.
      if (mailbox.keys[kind].length >= limit) mailbox.needsSweep = true;
      else mailbox.keys[kind].push(key);
      named.add(subscription);
    }
    return named;
  }

  readonly #subscriptionOf = (key: string): KeySubscription | undefined => {
    const owner = this.options.ownerOf(key);
    return owner === undefined ? undefined : this.#subscriptions.get(owner);
  };

  #requestSweeps(subscriptions: Iterable<KeySubscription>): void {
    for (const subscription of subscriptions)
      for (const [prefix, sweeper] of this.#sweepers) {
        const mailbox = subscription.mailboxOf(prefix);
        mailbox.needsSweep = true;
        sweeper.checkMailbox(mailbox);
      }
  }

  async #removeRejected(): Promise<void> {
    const { clock, inbox, onError } = this.options;
    this.#cleansAt = clock.now() + CLEANING.everyMs;
    const count = await inbox.removeRejected(REJECTED_KEPT_MS, CLEANING.rows).catch(onError);
    if (count === CLEANING.rows) this.#cleansAt = clock.now();
  }

  #setDraining(isDraining: boolean): void {
    if (isDraining === this.#isDraining) return;
    this.#isDraining = isDraining;
    this.options.onChange(isDraining);
    if (!isDraining) this.#sweepOnly([]);
  }

  #sweepOnly(prefixes: readonly string[]): void {
    for (const [prefix, sweeper] of this.#sweepers) {
      if (prefixes.includes(prefix)) continue;
      sweeper.stop();
      this.#sweepers.delete(prefix);
    }
    const subscriptions = () => this.#subscriptions.values();
    for (const prefix of prefixes) {
      if (this.#sweepers.has(prefix)) continue;
      for (const subscription of subscriptions()) subscription.mailboxOf(prefix).needsSweep = true;
      const options = { ...this.options, subscriptions, subscriptionOf: this.#subscriptionOf };
      this.#sweepers.set(prefix, new PrefixSweeper(options, prefix));
    }
  }

  /** Waits for `ms` milliseconds, or until `stop` is called. Never rejects. */
  #pause(ms: number): Promise<void> {
    return new ConditionVariable(this.options.clock).wait(ms, this.#stop.signal);
  }
}
