// Brings the queued calls of a simulation to the checkers of steps and of the inbox.
import {
  countLateCommits,
  inboxViolations,
  mustPrecede,
} from "../../kit/histories/inbox-checks.ts";
import {
  REJECTION_CODE,
  type StepHistory,
  type StepMessage,
} from "../../kit/histories/step-history.ts";
import { type InboxRow, isWaiting } from "../world/inbox-table.ts";
import type { SimulatedCall } from "./queued-workload.ts";

/** Numbers of calls: all, by their ends, that ran more than once, that committed after a later call, and by their troubles. */
export type QueuedCounts = Readonly<
  Record<
    | "calls"
    | "done"
    | "rejected"
    | "discarded"
    | "rolledBack"
    | "repeated"
    | "late"
    | "crash"
    | "hang",
    number
  >
>;

/** The calls as messages for `stepViolations`. A queued call has no reply, so only a rejection names its step. */
export function queuedMessagesOf(calls: readonly SimulatedCall[]): StepMessage[] {
  return calls.map(({ label: id, key, row, transaction }) => {
    const message = { id, key, sentAt: transaction.committedAt, endedAt: endOf(row) };
    if (row.state !== "rejected") return { ...message, outcome: "unknown" };
    const text = row.error?.match(/run-\d+/)?.[0];
    return { ...message, outcome: "rejected", code: REJECTION_CODE, text };
  });
}

/** Checks promise 51, after the calls have had the time to run. */
export function queuedViolations(calls: readonly SimulatedCall[], history: StepHistory): string[] {
  const labelsOf = (has: (call: SimulatedCall) => boolean) =>
    new Set(calls.filter(has).map(({ label }) => label));
  return [
    ...inboxViolations({
      calls,
      committed: labelsOf(({ transaction }) => !transaction.isRolledBack),
      ledgers: ledgersOf(calls, history),
      listed: labelsOf(({ row }) => isWaiting(row) || row.state === "rejected"),
      removed: labelsOf(({ row }) => row.state === "discarded"),
    }),
    ...startViolations(calls, history),
  ];
}

export function countQueuedCalls(
  calls: readonly SimulatedCall[],
  { runs }: StepHistory,
): QueuedCounts {
  const runsOf = Map.groupBy(runs, ({ message }) => message);
  const count = (has: (call: SimulatedCall) => boolean) => calls.filter(has).length;
  const countTrouble = (kind: string) =>
    count(({ order, label }) => order.trouble?.kind === kind && runsOf.has(label));
  return {
    calls: calls.length,
    done: count(({ row }) => row.state === "done"),
    rejected: count(({ row }) => row.state === "rejected"),
    discarded: count(({ row }) => row.state === "discarded"),
    rolledBack: count(({ transaction }) => transaction.isRolledBack),
    repeated: count(({ label }) => (runsOf.get(label)?.length ?? 0) > 1),
    late: countLateCommits(calls),
    crash: countTrouble("crash"),
    hang: countTrouble("hang"),
  };
}

/** The labels of each key's effects, in their order. A read or a deletion names no writer, so the end of its row stands for it. */
function ledgersOf(
  calls: readonly SimulatedCall[],
  { runs, commits }: StepHistory,
): Map<string, string[]> {
  const runsOf = Map.groupBy(runs, ({ message }) => message);
  const commitsOf = Map.groupBy(commits, ({ writer }) => writer);
  const timesOf = ({ label, order: { verb }, row }: SimulatedCall): number[] => {
    const own = runsOf.get(label) ?? [];
    if (verb !== "read" && verb !== "delete")
      return own.flatMap(({ id }) => commitsOf.get(id) ?? []).map(({ at }) => at);
    const hasRun = own.some((run) => run.verb === verb && run.at <= row.changedAt);
    return row.state === "done" && hasRun ? [row.changedAt] : [];
  };
  const effects = calls.flatMap((call) => timesOf(call).map((at) => ({ ...call, at })));
  effects.sort((a, b) => a.at - b.at);
  const byKey = Map.groupBy(effects, ({ key }) => key);
  return new Map(byKey.entries().map(([key, ofKey]) => [key, ofKey.map(({ label }) => label)]));
}

/** No handler may begin before its call's commit, or while a preceding call waits. The ledgers lack the runs without an effect. */
function startViolations(calls: readonly SimulatedCall[], { runs }: StepHistory): string[] {
  return calls.flatMap((call) => {
    const { label, key, transaction } = call;
    const at = runs.find(({ message }) => message === label)?.at ?? Infinity;
    if (at < transaction.committedAt) return [`51 ran uncommitted: ${label} of ${key} at ${at}`];
    const passed = calls.find(
      (other) => other.key === key && mustPrecede(other, call) && at < endOf(other.row),
    );
    return passed
      ? [`51 began early: ${label} of ${key} at ${at}, before the end of ${passed.label}`]
      : [];
  });
}

function endOf(row: Readonly<InboxRow>): number {
  return isWaiting(row) || row.state === "uncommitted" ? Infinity : row.changedAt;
}
