import type { QueuedCall } from "../../kit/histories/inbox-checks.ts";
import type { StepVerb } from "../../kit/histories/step-history.ts";
import { KEYS, type Order } from "../states/handlers.ts";
import type { SimulatedCluster } from "../world/cluster.ts";
import type { InboxRow } from "../world/inbox-table.ts";
import type { Prng } from "../world/prng.ts";

/** Mean milliseconds between two transactions, and between two actions of the operator. */
const PAUSE_MS = { transaction: 400, operator: 1_500 } as const;
/** The poll puts the keys of a transaction with this many calls into the backlog. */
const LARGE_CALLS = 18;
const VERBS: readonly StepVerb[] = [
  ...(["write", "write", "write", "write", "set", "set"] as const),
  ...(["read", "cancel", "delete", "reject"] as const),
];

/** A queued call with its row. Its label is the id of its order. */
export interface SimulatedCall extends QueuedCall {
  readonly order: Order;
  readonly row: Readonly<InboxRow>;
  readonly transaction: { committedAt: number; isRolledBack: boolean };
}

/** Services queue calls in transactions that overlap, and roll some back. An operator retries and discards calls. */
export class QueuedWorkload {
  readonly calls: SimulatedCall[] = [];
  readonly #prng: Prng;

  constructor(private readonly cluster: SimulatedCluster) {
    this.#prng = cluster.prng.fork();
  }

  /** All transactions end by `untilMs`. */
  start(untilMs: number): void {
    const { scheduler } = this.cluster;
    const repeat = (pauseMs: number, action: () => void) =>
      scheduler.after(this.#prng.between(0, 2 * pauseMs), () => {
        if (scheduler.now >= untilMs) return;
        action();
        repeat(pauseMs, action);
      });
    repeat(PAUSE_MS.transaction, () => this.#runTransaction(untilMs));
    repeat(PAUSE_MS.operator, () => this.#operate());
  }

  /** A long transaction commits after calls with a higher `seq` have run. */
  #runTransaction(untilMs: number): void {
    const { scheduler, inbox, trace } = this.cluster;
    const prng = this.#prng;
    const open = inbox.begin();
    const transaction = { committedAt: Infinity, isRolledBack: prng.chance(0.15) };
    const longestMs = prng.chance(0.7) ? 20 : 3_000;
    const lastsMs = prng.between(0, Math.min(longestMs, untilMs - scheduler.now));
    const mainKey = prng.pick(KEYS);
    const queue = () => {
      const key = prng.chance(0.5) ? mainKey : prng.pick(KEYS);
      const order = this.#newOrder();
      const row = open.queue(key, JSON.stringify(order));
      const verb = order.verb === "reject" ? order.verb : "write";
      this.calls.push({
        key,
        label: order.id,
        verb,
        calledAt: scheduler.now,
        transaction,
        order,
        row,
      });
    };
    const count = prng.chance(0.02) ? LARGE_CALLS : 1 + prng.int(3);
    for (let i = 0; i < count; i++) scheduler.after(prng.between(0, lastsMs), queue);
    if (transaction.isRolledBack) return;
    scheduler.after(lastsMs, () => {
      trace.add(scheduler.now, `a service queues ${count} calls`);
      transaction.committedAt = scheduler.now;
      open.commit();
    });
  }

  #newOrder(): Order {
    const prng = this.#prng;
    const order = { id: `queued-${this.calls.length}`, verb: prng.pick(VERBS) };
    if (prng.chance(0.04)) return { ...order, trouble: { kind: "throw", runs: 1 + prng.int(2) } };
    if (prng.chance(0.015)) return { ...order, trouble: { kind: "crash", runs: 1 + prng.int(3) } };
    return prng.chance(0.006) ? { ...order, trouble: { kind: "hang", runs: 1 } } : order;
  }

  /** Takes a key's first call, since its handler may be running. */
  #operate(): void {
    const { scheduler, inbox, trace } = this.cluster;
    const { waiting } = inbox;
    if (waiting.length === 0) return;
    const chosen = this.#prng.pick(waiting);
    const { id, key } = waiting.find((row) => row.key === chosen.key) ?? chosen;
    const action = this.#prng.pick(["retry", "discard"] as const);
    trace.add(scheduler.now, `an operator's ${action} of a call of ${key}`);
    inbox[action](id);
  }
}
