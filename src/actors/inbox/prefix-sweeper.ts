import { ConditionVariable } from "../../concurrency/condition-variable.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { InboxStore } from "../../store/inbox-ports.ts";
import { STORE_RETRY_MS } from "./key-runner.ts";
import { SWEPT_KEYS } from "./named-keys.ts";
import { causeOf } from "./resting-calls.ts";
import type { KeyMailbox, KeySubscription } from "./key-subscription.ts";

const KEYS_PER_PAGE = 1_000;
/**
 * The time between two periodic sweeps is `perRead` times the duration of the reads, but from `min` to `max`
 * milliseconds. So slow sweeps, as over a million keys with stopped calls, cannot keep the database busy.
 */
const PERIOD_MS = { min: 30_000, max: 600_000, perRead: 20 } as const;
/** The time between the starts of two requested sweeps is at least this many times the duration of the reads. */
const REQUESTED_PER_READ = 3;
/** The field `due_in_ms` has 32 bits. */
const MAX_DUE_IN_MS = 2 ** 31;

export interface PrefixSweeperOptions {
  readonly clock: Clock;
  readonly inbox: Pick<InboxStore, "sweep">;
  readonly subscriptions: () => Iterable<KeySubscription>;
  /** The subscription that gets a key; undefined if none does. */
  readonly subscriptionOf: (key: string) => KeySubscription | undefined;
  readonly onError: (error: unknown) => void;
}

/** A start of sweeps, and the milliseconds of the reads since then. */
interface Round {
  readonly startedAt: number;
  readMs: number;
}

/**
 * Sweeps one prefix for all owners. Each owner has its own cursor, so a slow or silent one holds up no other. One read
 * serves all owners whose cursors are in its page.
 */
export class PrefixSweeper {
  readonly #stop = new AbortController();
  readonly #changed: ConditionVariable;
  #periodic: Round;
  #latest: Round;

  constructor(
    private readonly options: PrefixSweeperOptions,
    private readonly prefix: string,
  ) {
    this.#changed = new ConditionVariable(options.clock);
    this.#periodic = this.#newRound();
    this.#latest = this.#newRound();
    void this.#keepSweeping();
  }

  /** Call it when an owner may have begun to need a sweep or a page. */
  checkMailbox(mailbox: KeyMailbox): void {
    if (mailbox.needsSweep || wantsPage(mailbox)) this.#changed.wakeAll();
  }

  stop(): void {
    this.#stop.abort();
  }

  async #keepSweeping(): Promise<void> {
    const { clock, onError } = this.options;
    const { signal } = this.#stop;
    while (!signal.aborted) {
      const pauseMs = this.#startSweeps();
      // The lowest cursor goes first, so an owner that is behind catches up with the others, and then shares their pages.
      const cursors = this.#mailboxes().flatMap((each) => (wantsPage(each) ? each.cursor : []));
      const [start] = cursors.sort(compareKeys);
      try {
        await (start === undefined ? this.#changed.wait(pauseMs, signal) : this.#readPage(start));
      } catch (error) {
        onError(error);
        await new ConditionVariable(clock).wait(STORE_RETRY_MS, signal);
      }
    }
  }

  /** Starts the sweeps that are due. Returns the milliseconds until the next one is. */
  #startSweeps(): number {
    const now = this.options.clock.now();
    const { min, max, perRead } = PERIOD_MS;
    const periodicAt = () =>
      this.#periodic.startedAt + Math.min(max, Math.max(min, perRead * this.#periodic.readMs));
    if (now >= periodicAt()) {
      this.#periodic = this.#newRound();
      for (const mailbox of this.#mailboxes()) mailbox.needsSweep ||= mailbox.cursor === null;
    }
    const waiting = this.#mailboxes().filter((each) => each.needsSweep && each.cursor === null);
    if (waiting.length === 0) return Math.ceil(periodicAt() - now);
    const requestedAt = this.#latest.startedAt + REQUESTED_PER_READ * this.#latest.readMs;
    if (now < requestedAt) return Math.ceil(requestedAt - now);
    this.#latest = this.#newRound();
    for (const mailbox of waiting) {
      mailbox.needsSweep = false;
      mailbox.cursor = this.prefix;
    }
    return Math.ceil(periodicAt() - now);
  }

  async #readPage(start: string): Promise<void> {
    const { clock, inbox, subscriptions, subscriptionOf } = this.options;
    const startedAt = clock.now();
    const { keys, next } = await inbox.sweep(this.prefix, start, KEYS_PER_PAGE);
    // Cap the measured time. A longer read has probably waited through a database outage, and its full duration would
    // delay the next sweep by many times that outage.
    const readMs = Math.min(clock.now() - startedAt, STORE_RETRY_MS);
    this.#periodic.readMs += readMs;
    this.#latest.readMs += readMs;
    const takesPage = ({ cursor, sweptKeys, keys: { swept } }: KeyMailbox) =>
      cursor !== null &&
      sweptKeys < SWEPT_KEYS.high &&
      swept.length < KEYS_PER_PAGE &&
      compareKeys(start, cursor) <= 0 &&
      (next === null || compareKeys(cursor, next) < 0);
    const served = new Set(this.#mailboxes().filter(takesPage));
    for (const row of keys) {
      const mailbox = subscriptionOf(row.key)?.mailboxOf(this.prefix);
      if (mailbox === undefined || !served.has(mailbox)) continue;
      const dueInMs = Math.min(row.dueInMs, MAX_DUE_IN_MS);
      mailbox.keys.swept.push({ key: row.key, dueInMs, cause: causeOf(row) });
      mailbox.sweptKeys++;
    }
    for (const mailbox of served) mailbox.cursor = next;
    for (const subscription of subscriptions()) subscription.flush();
  }

  #mailboxes(): KeyMailbox[] {
    return Array.from(this.options.subscriptions(), (each) => each.mailboxOf(this.prefix));
  }

  #newRound(): Round {
    return { startedAt: this.options.clock.now(), readMs: 0 };
  }
}

function wantsPage(mailbox: KeyMailbox): mailbox is KeyMailbox & { cursor: string } {
  const { cursor, sweptKeys, keys } = mailbox;
  return cursor !== null && sweptKeys < SWEPT_KEYS.low && keys.swept.length === 0;
}

/** Compares as the database does, by the bytes of UTF-8. */
function compareKeys(one: string, other: string): number {
  return one === other ? 0 : Buffer.compare(Buffer.from(one), Buffer.from(other));
}
