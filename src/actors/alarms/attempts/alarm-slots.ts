// Queued calls take slots too, as if they were the alarms of a further prefix: see `queuedShareOf`.
import type { StepRunner } from "../../../api/step-runner.ts";
import { NamedCounts } from "../../../concurrency/named-counts.ts";
import { isWithinShare } from "../../../concurrency/service-shares.ts";
import { SERVICE_BOUNDS } from "../../../messaging/service-bounds.ts";
import type { OwnTurn } from "../../../owners/key-messages.ts";
import { MAX_CONCURRENT_ALARMS } from "../../../portable/actors/checked-key-state.ts";
import { onAbort } from "../../../runtime/abort.ts";
import type { Clock } from "../../../runtime/runtime.ts";
import { keyMovedError } from "../../../owners/step-errors.ts";
import { nameShareOf } from "./attempt-names.ts";

/** Share of the service's concurrent handlers that the alarms of all prefixes may take. Messages keep the rest. */
const ALARM_SHARE = 7 / 8;
/** A prefix that holds no slot still gets one until alarms take this share of the service's concurrent handlers. */
const FIRST_SLOT_SHARE = 15 / 16;
/**
 * A prefix may hold at most this many slots for each slot that is still free, so some remain for other prefixes. Of
 * 224 slots, a single prefix gets 192.
 */
const HELD_PER_FREE = 6;
/** The same for all prefixes of a service together, on a node that serves several. */
const SERVICE_PER_FREE = 12;
/** Share of the slots of a prefix, and of a name, that retries may take. First attempts keep the rest, however many alarms fail slowly. */
const RETRY_SHARE = 3 / 4;
/**
 * Milliseconds after which `isBlocked` reports a waiting attempt. The attempt also tries again at this interval, for an
 * ordinary slot or for one from `#tryTakeSpare`.
 */
const BLOCKED_MS = 1_000;
/**
 * An attempt stops waiting for a slot after this many milliseconds, since the alarm that it has read may be outdated.
 * The node tries again when the leader next reports the alarm as due, or a message for the key arrives.
 */
const MAX_WAIT_MS = 5_000;

/** Limit of the states and messages of all attempts that hold slots. The thousands of attempts of workers reach it even with small states. */
const MAX_BYTES = 48 * 1024 * 1024;
/** Maximum keys of a prefix that are being read or wait for a slot. Each holds its state, which no slot counts yet. */
const MAX_WITHOUT_SLOT = MAX_CONCURRENT_ALARMS;
/** The same while the prefix's service is backed up. Further keys would be read, wait in vain, and be read again. */
const MAX_WITHOUT_SLOT_BACKED_UP = 2;

/** No state prefix begins with this text, since keys that begin with `__` are reserved. */
const QUEUED = "__queued/";

/** Returns the name under which a prefix's queued calls take slots. */
export function queuedShareOf(prefix: string): string {
  return QUEUED + prefix;
}

function prefixOf(share: string): string {
  return share.startsWith(QUEUED) ? share.slice(QUEUED.length) : share;
}

export type SlotTurn = Pick<OwnTurn, "owned" | "waitingMessages" | "waitingAlarmDepth">;

interface Waiter {
  readonly prefix: string;
  readonly isRetry: boolean;
  readonly bytes: number;
  /** See `AttemptNames`. */
  readonly name: string | undefined;
  readonly turn: SlotTurn;
  readonly since: number;
  readonly end: (slot: Disposable | null) => void;
}

/** Limits the alarm handlers that run on this node: by the limit of each prefix, and for all prefixes together. */
export class AlarmSlots {
  /** By the prefix, and by `nameIn` it. */
  readonly #slots = new NamedCounts();
  /** The part of `#slots` that retries hold. */
  readonly #retries = new NamedCounts();
  readonly #bytesByPrefix = new NamedCounts();
  readonly #slotsByService = new NamedCounts();
  #held = 0;
  #bytes = 0;
  /** The spare slots that `#tryTakeSpare` has handed out, each named "DEPTH PREFIX". */
  readonly #spares = new Set<string>();
  /** The attempts that wait for a slot, by key, oldest first. */
  readonly #waiters = new Map<string, Waiter>();
  /**
   * Whether the next free slot goes to an urgent waiter: an alarm that holds up a message, or else a first attempt.
   * Every second slot goes to the oldest waiter instead, so none starves.
   */
  #prefersUrgent = true;

  constructor(
    private readonly clock: Clock,
    private readonly runner: StepRunner,
    private readonly statePrefixes: () => readonly string[],
    /** See `ActorMemory.serviceOf`. */
    private readonly serviceOf: (prefix: string) => string = () => "",
  ) {}

  /** A slot, until it is disposed; null if none is free. `bytes` is the size of the attempt's state and message. */
  tryTake(prefix: string, isRetry = false, bytes = 0, name?: string): Disposable | null {
    if (!this.hasFreeSlot(prefix, isRetry, name)) return null;
    const service = this.serviceOf(prefixOf(prefix));
    const count = (change: 1 | -1) => {
      if (service !== "") this.#slotsByService.add(service, change);
      for (const each of name === undefined ? [prefix] : [prefix, nameIn(prefix, name)]) {
        this.#slots.add(each, change);
        if (isRetry) this.#retries.add(each, change);
      }
      this.#bytesByPrefix.add(prefix, change * bytes);
      this.#held += change;
      this.#bytes += change * bytes;
    };
    count(1);
    return disposableOf(() => {
      count(-1);
      this.#admitWaiters();
    });
  }

  hasFreeSlot(prefix: string, isRetry = false, name?: string): boolean {
    return this.#reachedLimit(prefix, isRetry, name) === null;
  }

  /** "node": the limits of all prefixes together. "service": that of the prefixes that share workers. */
  #reachedLimit(
    prefix: string,
    isRetry: boolean,
    name?: string,
  ): "node" | "service" | "prefix" | "name" | null {
    const held = this.#slots.of(prefix);
    const free = this.#sharedLimit(held === 0) - this.#held;
    if (held >= HELD_PER_FREE * free) return "node";
    const ofService = this.#slotsByService.of(this.serviceOf(prefixOf(prefix)));
    if (held > 0 && ofService >= SERVICE_PER_FREE * free) return "node";
    if (!isWithinShare(this.#bytesByPrefix.of(prefix), this.#bytes, MAX_BYTES)) return "node";
    const isReached = (each: string, limit: number) =>
      this.#slots.of(each) >= limit ||
      (isRetry && this.#retries.of(each) >= Math.max(1, Math.floor(RETRY_SHARE * limit)));
    // `capacity` is the maximum of slots that the prefix could hold beside the other prefixes.
    const capacity = Math.min(this.#limitOf(prefix), partOf(held + free));
    if (isReached(prefix, capacity)) return "prefix";
    if (held > 0 && this.#isServiceFull(prefix)) return "service";
    if (name === undefined) return null;
    const own = nameIn(prefix, name);
    const threads = this.runner.maxThreads?.(prefixOf(prefix)) ?? Infinity;
    const available = Math.min(capacity, threads) - held + this.#slots.of(own);
    return isReached(own, nameShareOf(available)) ? "name" : null;
  }

  #isServiceFull(share: string): boolean {
    const prefix = prefixOf(share);
    const limit = this.runner.maxServiceAttempts?.(prefix) ?? Infinity;
    return this.#slotsByService.of(this.serviceOf(prefix)) >= limit;
  }

  /** Whether the service is full, and one of its attempts has waited long. Fast handlers never make it so. */
  #isServiceBackedUp(share: string): boolean {
    if (!this.#isServiceFull(share)) return false;
    const service = this.serviceOf(prefixOf(share));
    const oldest = this.#waiters
      .values()
      .find(({ prefix }) => this.serviceOf(prefixOf(prefix)) === service);
    return oldest !== undefined && this.clock.now() - oldest.since >= BLOCKED_MS;
  }

  /** Maximum slots of a prefix's alarms, or of its queued calls, while nothing else holds one. */
  capacityOf(prefix: string): number {
    const limit = this.runner.maxConcurrentAlarms?.(prefix) ?? MAX_CONCURRENT_ALARMS;
    return Math.max(1, Math.min(limit, partOf(this.#sharedLimit(false))));
  }

  /** Maximum keys in progress for a prefix's alarms, or for its queued calls. It grows with the slots that they hold. */
  windowOf(share: string): number {
    const waiting = this.#isServiceBackedUp(share) ? MAX_WITHOUT_SLOT_BACKED_UP : MAX_WITHOUT_SLOT;
    return this.#slots.of(share) + waiting;
  }

  /** A limit that the user has set covers the prefix's alarms and queued calls together, so each gets what the other leaves. */
  #limitOf(share: string): number {
    const prefix = prefixOf(share);
    const limit = this.runner.maxConcurrentAlarms?.(prefix);
    if (limit === undefined) return MAX_CONCURRENT_ALARMS;
    return limit - this.#slots.of(share === prefix ? queuedShareOf(prefix) : prefix);
  }

  /** The limit of all prefixes together. It is higher for a prefix's first slot, so a hung prefix cannot stop another. */
  #sharedLimit(isFirstSlot: boolean): number {
    const handlers = this.runner.maxConcurrentSteps ?? SERVICE_BOUNDS.running;
    const reserved = handlers > 1 && this.statePrefixes().length > 1 ? 1 : 0;
    const highest = Math.max(1 + reserved, Math.floor(FIRST_SLOT_SHARE * handlers));
    if (isFirstSlot) return highest;
    return Math.min(Math.floor(ALARM_SHARE * handlers), highest - reserved);
  }

  /** Waits for a slot after `tryTake` has failed. Returns null after 5 s. Throws `moved` if this node loses the key. */
  async wait(
    prefix: string,
    turn: SlotTurn,
    isRetry: boolean,
    bytes = 0,
    name?: string,
  ): Promise<Disposable | null> {
    const { key, signal } = turn.owned;
    if (signal.aborted) throw keyMovedError(key);
    const { promise, resolve } = Promise.withResolvers<Disposable | null>();
    const end = (slot: Disposable | null) => {
      this.#waiters.delete(key);
      timer.cancel();
      unfollow();
      resolve(slot);
    };
    const waiter = { prefix, isRetry, bytes, name, turn, since: this.clock.now(), end };
    const retry = () => {
      // Check for a free slot again, since the service may have restarted with a higher limit.
      const slot = this.tryTake(prefix, isRetry, bytes, name) ?? this.#tryTakeSpare(waiter);
      if (slot !== null || this.clock.now() - waiter.since >= MAX_WAIT_MS) end(slot);
      else timer = this.clock.schedule(BLOCKED_MS, retry);
    };
    let timer = this.clock.schedule(BLOCKED_MS, retry);
    const unfollow = onAbort(signal, () => end(null));
    this.#waiters.set(key, waiter);
    const slot = await promise;
    if (slot === null && signal.aborted) throw keyMovedError(key);
    return slot;
  }

  /** Whether the key's alarm has waited for a slot for at least a second. */
  isBlocked(key: string): boolean {
    return this.clock.now() - (this.#waiters.get(key)?.since ?? Infinity) >= BLOCKED_MS;
  }

  /** Says, with the fix, that the key's attempt waits since the workers are full; null if it does not. */
  explainWait(key: string): string | null {
    const waiter = this.#waiters.get(key);
    if (waiter === undefined) return this.runner.explainWait?.(key) ?? null;
    return this.explainLimit(waiter.prefix, waiter.isRetry, waiter.name);
  }

  /** Like `explainWait`, for any such attempt. */
  explainLimit(share: string, isRetry: boolean, name?: string): string | null {
    const reached = this.#reachedLimit(share, isRetry, name);
    if (reached === null || reached === "node") return null;
    const prefix = prefixOf(share);
    if (reached === "service") {
      const all = this.#slotsByService.of(this.serviceOf(prefix));
      const text = `one owner runs ${all} alarms and queued calls of their prefixes, which is its part`;
      return this.runner.explainLimit?.(prefix, text) ?? null;
    }
    const limit = this.runner.maxConcurrentAlarms?.(prefix);
    const all = this.#slots.of(prefix) + this.#slots.of(queuedShareOf(prefix));
    const text =
      reached === "name"
        ? `one owner runs ${this.#slots.of(nameIn(share, name))} handlers of ${name}, and keeps the rest of its ${limit} for others`
        : `one owner runs ${all} alarms and queued calls, with a limit of ${limit}`;
    return this.runner.explainLimit?.(prefix, text) ?? null;
  }

  /**
   * Gives a slot beyond the limits to an alarm for which another alarm's handler waits. Say all slots are held by
   * handlers that call other actors, whose own due alarms must run before those calls. Without a spare slot none
   * would ever end. Such calls can nest, so a prefix has one spare slot for each depth, which is the number of alarm
   * handlers in the chain of callers.
   */
  #tryTakeSpare({ prefix, turn }: Waiter): Disposable | null {
    const depth = turn.waitingAlarmDepth();
    const name = `${depth} ${prefix}`;
    if (depth === 0 || this.#spares.has(name)) return null;
    this.#spares.add(name);
    return disposableOf(() => {
      this.#spares.delete(name);
      const next = this.#waiters
        .values()
        .find((each) => each.prefix === prefix && each.turn.waitingAlarmDepth() === depth);
      next?.end(this.#tryTakeSpare(next));
    });
  }

  #admitWaiters(): void {
    while (this.#waiters.size > 0) {
      const ready = () =>
        this.#waiters
          .values()
          .filter(({ prefix, isRetry, name }) => this.hasFreeSlot(prefix, isRetry, name));
      const oldest = ready().next().value;
      if (oldest === undefined) return;
      const urgent =
        this.#prefersUrgent &&
        (ready().find(({ turn }) => turn.waitingMessages() > 0) ??
          (oldest.isRetry && ready().find(({ isRetry }) => !isRetry)));
      const next = urgent || oldest;
      this.#prefersUrgent = !urgent;
      next.end(this.tryTake(next.prefix, next.isRetry, next.bytes, next.name));
    }
  }
}

/** Returns how many of these slots one prefix may hold. */
function partOf(slots: number): number {
  return Math.ceil((slots * HELD_PER_FREE) / (HELD_PER_FREE + 1));
}

function nameIn(prefix: string, name: string | undefined): string {
  return `__${name} ${prefix}`;
}

function disposableOf(release: () => void): Disposable {
  const stack = new DisposableStack();
  stack.defer(release);
  return stack;
}
