import { inboxViolations, type QueuedCall } from "../../kit/histories/inbox-checks.ts";
import type { SimulatedCluster } from "../world/cluster.ts";
import { type InboxRow, isWaiting } from "../world/inbox-table.ts";

/** The part of a state to which the handler of a queued call appends its label. */
export interface Ledger {
  labels?: string[];
}

/** Queues calls one by one, and compares them with the ledgers in their keys' states. */
export class LedgerQueue {
  readonly #calls: (QueuedCall & { readonly row: Readonly<InboxRow> })[] = [];

  constructor(private readonly cluster: Pick<SimulatedCluster, "inbox">) {}

  get count(): number {
    return this.#calls.length;
  }

  /** The message has the fields of `order`, and a `label`. A call with the verb "crash" must never take effect. */
  queue(key: string, order: object, verb: QueuedCall["verb"] = "write"): Readonly<InboxRow> {
    const { count } = this;
    const label = `queued-${count}`;
    const row = this.cluster.inbox.queue(key, JSON.stringify({ ...order, label }));
    this.#calls.push({
      key,
      label,
      verb,
      row,
      calledAt: 2 * count,
      transaction: { committedAt: 2 * count + 1 },
    });
    return row;
  }

  /** Call it after the calls have had the time to run. */
  violations(read: (key: string) => Ledger | null): string[] {
    const calls = this.#calls;
    const keys = [...new Set(calls.map(({ key }) => key))];
    return inboxViolations({
      calls,
      committed: new Set(calls.map(({ label }) => label)),
      ledgers: new Map(keys.map((key) => [key, read(key)?.labels ?? []])),
      listed: new Set(calls.filter(({ row }) => isWaiting(row)).map(({ label }) => label)),
      removed: new Set(
        calls.filter(({ row }) => row.state === "discarded").map(({ label }) => label),
      ),
    });
  }
}
