// Decides without a search whether the history of a register with unique values is linearizable: Gibbons and Korach,
// "Testing Shared Memories", 1997. A search doubles with each concurrent put.
import type { Operation } from "./linearizable.ts";

/** A put or a get of a value; "" is the value before all puts. */
export interface RegisterCall {
  readonly kind: "put" | "get";
  readonly value: string;
}

/** A put and the gets of its value follow each other in every valid order. */
interface Group {
  readonly putStartedAt: number;
  firstEnd: number;
  lastStart: number;
}

/** The reason why no order explains the history; null if one does. */
export function registerViolation(history: readonly Operation<RegisterCall>[]): string | null {
  const groups = new Map<string, Group>([
    ["", { putStartedAt: -Infinity, firstEnd: -Infinity, lastStart: -Infinity }],
  ]);
  for (const { call, startedAt, endedAt } of history) {
    if (call.kind !== "put") continue;
    groups.set(call.value, {
      putStartedAt: startedAt,
      firstEnd: endedAt ?? Infinity,
      lastStart: startedAt,
    });
  }
  for (const { call, startedAt, endedAt } of history) {
    if (call.kind !== "get" || endedAt === null) continue;
    const group = groups.get(call.value);
    if (group === undefined || endedAt < group.putStartedAt)
      return `"${call.value}" was read before any put of it`;
    group.firstEnd = Math.min(group.firstEnd, endedAt);
    group.lastStart = Math.max(group.lastStart, startedAt);
  }
  for (const [a, first] of groups) {
    for (const [b, second] of groups) {
      const isCycle =
        a !== b && first.firstEnd < second.lastStart && second.firstEnd < first.lastStart;
      if (isCycle) return `"${a}" and "${b}" must each come before the other`;
    }
  }
  return null;
}
