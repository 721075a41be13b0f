// Promise 51, checked on what a team can see: its transactions, its own table, the actors' states and the operator's list.

/** One call of the inbox's function. Its times are the numbers of a counter that all writers share. */
export interface QueuedCall {
  readonly key: string;
  /** Unique. The call's step appends it to the actor's ledger. */
  readonly label: string;
  readonly verb: "write" | "reject" | "crash" | "hang";
  /** A time before the function was called. */
  readonly calledAt: number;
  /** The calls of a transaction share this object. `committedAt` is infinite until the commit is acknowledged. */
  readonly transaction: { committedAt: number };
}

export interface InboxHistory {
  readonly calls: readonly QueuedCall[];
  /** The labels in the team's own table. That table decides whether a transaction has committed, even if its writer never learned it. */
  readonly committed: ReadonlySet<string>;
  /** The labels in each actor's state, in the order of their steps. */
  readonly ledgers: ReadonlyMap<string, readonly string[]>;
  /** The labels of the calls that an operator still sees. */
  readonly listed: ReadonlySet<string>;
  /** The labels of the calls that an operator has discarded or erased. */
  readonly removed: ReadonlySet<string>;
}

export function inboxViolations(history: InboxHistory): string[] {
  const effects = history.calls.flatMap((call) => {
    const problem = problemOf(call, history);
    return problem === null ? [] : [`51 ${problem}: ${call.label} of ${call.key}`];
  });
  return [...effects, ...orderViolations(history)];
}

function problemOf({ key, label, verb }: QueuedCall, history: InboxHistory): string | null {
  const effects = (history.ledgers.get(key) ?? []).filter((each) => each === label).length;
  const isListed = history.listed.has(label);
  const hasTrace = effects > 0 || isListed;
  if (!history.committed.has(label)) return hasTrace ? "survived its rollback" : null;
  if (history.removed.has(label)) return hasTrace ? "survived its removal" : null;
  if (!hasTrace) return "lost";
  if (effects > 1) return "doubled";
  if (verb === "write") return isListed ? "stuck" : null;
  return effects > 0 ? "stored despite its failure" : null;
}

/** Calls of transactions that overlap may run in either order. */
export function mustPrecede(first: QueuedCall, second: QueuedCall): boolean {
  return first.transaction === second.transaction
    ? first.calledAt < second.calledAt
    : first.transaction.committedAt < second.calledAt;
}

function orderViolations({ calls, ledgers }: InboxHistory): string[] {
  const byLabel = new Map(calls.map((call) => [call.label, call]));
  const violations: string[] = [];
  for (const [key, labels] of ledgers) {
    const stored: QueuedCall[] = [];
    for (const label of new Set(labels)) {
      const call = byLabel.get(label);
      if (call?.key !== key) {
        violations.push(`51 never queued: ${label} of ${key}`);
        continue;
      }
      const early = stored.find((other) => mustPrecede(call, other));
      if (early) violations.push(`51 out of order: ${early.label} before ${label} of ${key}`);
      stored.push(call);
    }
  }
  return violations;
}

/** Counts the calls that committed after a later call of their key. A cursor by sequence would skip them. */
export function countLateCommits(calls: readonly QueuedCall[]): number {
  const acknowledged = calls.filter(({ transaction }) => transaction.committedAt < Infinity);
  const isOvertaken = (call: QueuedCall, _: number, ofKey: readonly QueuedCall[]): boolean =>
    ofKey.some(
      ({ calledAt, transaction }) =>
        calledAt > call.calledAt && transaction.committedAt < call.transaction.committedAt,
    );
  const byKey = Map.groupBy(acknowledged, ({ key }) => key);
  return [...byKey.values()].flatMap((ofKey) => ofKey.filter(isOvertaken)).length;
}
