// Promises 49 and 50, checked on the ledgers of DRIVER.md. Each check returns its violations.

/** The alarm that fails at each attempt. */
export const DOOMED = "doomed";

/** The arguments of `enter`. The label is unique. */
export interface Order {
  readonly label: string;
  readonly verb: "write" | "set" | "cancel" | "reject";
  readonly alarm: string;
  readonly delayMs: number;
}

export interface LedgerCall extends Order {
  readonly key: string;
  /** The reply or rejection of each attempt that had one, in the order of arrival. */
  readonly results: { readonly stepId: string; readonly isRejection: boolean }[];
}

/** A stored step. */
export interface Line {
  readonly stepId: string;
  /** A call's label, or an alarm's name. */
  readonly subject: string;
  readonly at: number;
}

/** The calls, and what is stored after the last call and the last healthy alarm. */
export interface LedgerHistory {
  readonly calls: readonly LedgerCall[];
  readonly ledgers: ReadonlyMap<string, readonly Line[]>;
  readonly alarms: readonly { key: string; name: string; isFailed: boolean }[];
}

export function parseLine(text: string): Line {
  const [stepId = "", subject = "", at] = text.split(" ");
  return { stepId, subject, at: Number(at) };
}

/** Each call has one effect, or none if it is rejected, and all its results name the step that had it. */
export function callViolations({ calls, ledgers }: LedgerHistory): string[] {
  return calls.flatMap(({ key, label, verb, results }) => {
    const steps = (ledgers.get(key) ?? []).filter(({ subject }) => subject === label);
    const isRejected = verb === "reject";
    const what = `${label} of ${key} has ${JSON.stringify({ steps, results })}`;
    if (steps.length > 1) return [`50 doubled: ${what}`];
    if (results.length === 0) return [`50 no result: ${what}`];
    if (isRejected && steps.length > 0) return [`44 stored despite its rejection: ${what}`];
    if (!isRejected && steps.length === 0) return [`50 lost: ${what}`];
    const firstId = (steps[0] ?? results[0])?.stepId;
    const areFirst = results.every(
      (each) => each.stepId === firstId && each.isRejection === isRejected,
    );
    return areFirst ? [] : [`50 other result: ${what}`];
  });
}

/** Replays each ledger. An alarm fires once for its last time, and not before. Only a failing one may remain. */
export function alarmViolations({ calls, ledgers, alarms }: LedgerHistory): string[] {
  const orders = new Map(calls.map((call) => [call.label, call]));
  const listed = Map.groupBy(alarms, ({ key }) => key);
  const violations: string[] = [];
  for (const key of new Set([...ledgers.keys(), ...listed.keys()])) {
    const report = (kind: string, name: string) => violations.push(`49 ${kind}: ${name} of ${key}`);
    const pending = new Map<string, number>();
    for (const { subject, at } of ledgers.get(key) ?? []) {
      const order = orders.get(subject);
      if (order?.verb === "set") pending.set(order.alarm, at + order.delayMs);
      if (order?.verb === "cancel") pending.delete(order.alarm);
      if (order !== undefined) continue;
      const dueAt = pending.get(subject);
      if (subject === DOOMED) report("stored despite its failure", subject);
      else if (dueAt === undefined) report("misfired", subject);
      else if (!(at >= dueAt)) report("early", subject);
      pending.delete(subject);
    }
    for (const { name, isFailed } of listed.get(key) ?? []) {
      if (!pending.delete(name)) report("left over", name);
      else if (name !== DOOMED && !isFailed) report("never fired", name);
    }
    for (const name of pending.keys()) report("lost", name);
  }
  return violations;
}
