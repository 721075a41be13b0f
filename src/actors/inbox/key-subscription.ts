import { ConditionVariable } from "../../concurrency/condition-variable.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { HOLD_MS, type NamedKeys, type PrefixDemand, SILENCE_MS } from "./named-keys.ts";

/** What the drainer keeps for one owner and one prefix. */
export class KeyMailbox {
  /** The keys that the owner has not taken yet. */
  keys: NamedKeys;
  /** Number of swept keys that may wait at the owner or here. */
  sweptKeys = 0;
  /** The owner's last number of requested sweeps. */
  sweepRequests = 0;
  /** Whether the owner needs a new sweep. A running one does not count, since it may have passed the missed keys. */
  needsSweep = true;
  /** The key at which the owner's sweep continues; null if it has none. */
  cursor: string | null = null;

  constructor(prefix: string) {
    this.keys = { prefix, fresh: [], bulk: [], swept: [] };
  }

  get size(): number {
    return this.keys.fresh.length + this.keys.bulk.length + this.keys.swept.length;
  }

  takeKeys(): NamedKeys {
    const { keys } = this;
    this.keys = { prefix: keys.prefix, fresh: [], bulk: [], swept: [] };
    return keys;
  }
}

/** An owner that takes keys from this drainer. */
export class KeySubscription {
  readonly #mailboxes = new Map<string, KeyMailbox>();
  readonly #changed: ConditionVariable;
  #askedAt: number;

  constructor(
    private readonly clock: Clock,
    readonly session: string,
  ) {
    this.#changed = new ConditionVariable(clock);
    this.#askedAt = clock.now();
  }

  get isSilent(): boolean {
    return this.clock.now() - this.#askedAt > SILENCE_MS;
  }

  mailboxOf(prefix: string): KeyMailbox {
    const mailbox = this.#mailboxes.get(prefix) ?? new KeyMailbox(prefix);
    this.#mailboxes.set(prefix, mailbox);
    return mailbox;
  }

  setDemands(demands: readonly PrefixDemand[]): void {
    this.#askedAt = this.clock.now();
    for (const { prefix, sweptKeys, sweepRequests } of demands) {
      const mailbox = this.mailboxOf(prefix);
      mailbox.sweptKeys = sweptKeys + mailbox.keys.swept.length;
      mailbox.needsSweep ||= sweepRequests > mailbox.sweepRequests;
      mailbox.sweepRequests = Math.max(sweepRequests, mailbox.sweepRequests);
    }
  }

  /** Ends the owner's previous request, and waits for keys. */
  async take(signal: AbortSignal): Promise<NamedKeys[]> {
    this.#changed.wakeAll();
    if (this.#filled().length === 0) await this.#changed.wait(HOLD_MS, signal);
    return this.#filled().map((mailbox) => mailbox.takeKeys());
  }

  /** Responds to the owner's open request if there are keys. */
  flush(): void {
    if (this.#filled().length > 0) this.#changed.wakeAll();
  }

  #filled(): KeyMailbox[] {
    return [...this.#mailboxes.values()].filter(({ size }) => size > 0);
  }
}
