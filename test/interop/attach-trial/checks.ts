// What `attach` promises, checked on the events of DRIVER.md. Each check returns its violations.
import type { StepRun } from "../../kit/histories/step-history.ts";
import { DEFECTS, NOTHING_DONE } from "../../process/faults/failure.ts";

export const KEYS = Array.from({ length: 6 }, (_, i) => `counter-${i}`);
/** The `name` of each task's work. */
export const TASKS = ["leader", ...KEYS];

export type ServiceEvent =
  | { readonly event: "attached" | "gap"; readonly at: number }
  | {
      readonly event: "working";
      readonly name: string;
      readonly token: string;
      readonly at: number;
    }
  | { readonly event: "began" | "ended"; readonly key: string }
  | { readonly event: "handled"; readonly id: string }
  /** Only from the drivers of ../state-trial. */
  | ({ readonly event: "step" } & StepRun)
  | { readonly event: "signaled"; readonly id: string; readonly at: number };

/** The events of one process. */
export interface ServiceLog {
  readonly name: string;
  readonly events: readonly ServiceEvent[];
}

/** A message whose call has ended. */
export interface SentMessage {
  readonly method: "SendToOwner" | "Send" | "Broadcast";
  readonly id: string;
  readonly key?: string | undefined;
  /** Name of the sending process. */
  readonly sender: string;
  readonly sentAt: number;
  readonly endedAt?: number;
  /** `ok`, an error's code, or `killed` if the sender was. */
  readonly outcome: string;
  readonly message?: string;
  readonly reply?: string;
  /** The members at which a broadcast has failed. */
  readonly failed?: readonly string[];
}

/** The work of one process on one task under one token. */
export interface Tenure {
  readonly process: string;
  readonly token: string;
  readonly from: number;
  readonly to: number;
}

export function serviceEventsOf<Kind extends ServiceEvent["event"]>(
  { events }: ServiceLog,
  kind: Kind,
) {
  return events.filter((each): each is ServiceEvent & { event: Kind } => each.event === kind);
}

/** The tenures of a task, in the order of their tokens. */
export function tenuresOf(logs: readonly ServiceLog[], task: string): Tenure[] {
  const tenures = logs.flatMap((log) => {
    const work = serviceEventsOf(log, "working").filter(({ name }) => name === task);
    return [...Map.groupBy(work, ({ token }) => token)].map(([token, steps]) => ({
      process: log.name,
      token,
      from: steps[0]?.at ?? 0,
      to: steps.at(-1)?.at ?? 0,
    }));
  });
  return tenures.sort((a, b) => Number(BigInt(a.token) - BigInt(b.token)));
}

/** Each tenure of each task, with the next one. */
function handOvers(logs: readonly ServiceLog[]) {
  return TASKS.flatMap((task) => {
    const tenures = tenuresOf(logs, task);
    return tenures.slice(1).map((next, i) => ({ task, former: tenures[i] as Tenure, next }));
  });
}

/** Each holder has a greater token than the one before, and begins after that one's last work. */
export function holderErrors(logs: readonly ServiceLog[]): string[] {
  return handOvers(logs).flatMap(({ task, former, next }) => {
    if (former.token === next.token)
      return [`${task}: ${former.process} and ${next.process} had the token ${next.token}`];
    const lateMs = former.to - next.from;
    return lateMs > 0
      ? [
          `${task}: ${former.process} worked ${lateMs} ms after the next holder ${next.process} began`,
        ]
      : [];
  });
}

/** The longest time in milliseconds between two holders of a task. */
export function longestVacancyMs(logs: readonly ServiceLog[]): number {
  return Math.max(0, ...handOvers(logs).map(({ former, next }) => next.from - former.to));
}

/**
 * From one time to another, one of the `healthy` processes works on each task without a break, and each key and the leader
 * reply to a message.
 */
export function workLeftUndone(
  healthy: readonly ServiceLog[],
  messages: readonly SentMessage[],
  from: number,
  to: number,
): string[] {
  const isHeld = (task: string) =>
    tenuresOf(healthy, task).some((tenure) => tenure.from <= from && tenure.to >= to);
  const served = new Set(
    messages
      .filter(({ outcome, sentAt }) => outcome === "ok" && sentAt >= from && sentAt <= to)
      .map(({ method, key }) => (method === "Send" ? "leader" : key)),
  );
  return TASKS.flatMap((task) => [
    ...(isHeld(task) ? [] : [`${task}: no healthy process has kept the task`]),
    ...(served.has(task) ? [] : [`${task}: no message has got a reply`]),
  ]);
}

/** A process runs one handler of a key at a time. */
export function handlerOverlaps({ name, events }: ServiceLog): string[] {
  const running = new Set<string>();
  const errors: string[] = [];
  for (const each of events) {
    if (each.event === "ended") running.delete(each.key);
    if (each.event !== "began") continue;
    if (running.has(each.key)) errors.push(`${name} ran two handlers of ${each.key}`);
    running.add(each.key);
  }
  return errors;
}

/** Each message is in `handled` at most once: an acknowledged one exactly once, and a refused one never. */
export function deliveryErrors(
  messages: readonly SentMessage[],
  handled: readonly string[],
): string[] {
  const byId = Map.groupBy(handled, (id) => id);
  return messages.flatMap(({ method, id, outcome }) => {
    const times = byId.get(id)?.length ?? 0;
    const isRight = times === 0 ? outcome !== "ok" : times === 1 && !NOTHING_DONE.has(outcome);
    return isRight ? [] : [`${method} ${id} ended with ${outcome}, and took effect ${times} times`];
  });
}

/** A key's `history`, oldest first, counts from 1. It has each acknowledged increment once, at the count of its reply. */
export function counterErrors(
  increments: readonly SentMessage[],
  history: readonly string[],
): string[] {
  const ids = history.map((value) => value.split(" ")[1] ?? "");
  const wrong = history.findIndex((value, i) => !value.startsWith(`${i + 1} `));
  if (wrong !== -1) return [`version ${wrong + 1} of a counter is "${history[wrong]}"`];
  const misplaced = increments.filter(
    ({ id, outcome, reply }) => outcome === "ok" && ids[Number(reply) - 1] !== id,
  );
  return [
    ...deliveryErrors(increments, ids),
    ...misplaced.map(({ id, reply }) => `increment ${id} is not version ${reply} of its counter`),
  ];
}

/** The broadcasts since the process attached that it has not handled, though their senders got no error for its node. */
export function missedBroadcasts(
  log: ServiceLog,
  node: string,
  broadcasts: readonly SentMessage[],
): SentMessage[] {
  const attachedAt = serviceEventsOf(log, "attached")[0]?.at ?? Infinity;
  const handled = new Set(serviceEventsOf(log, "handled").map(({ id }) => id));
  return broadcasts.filter(
    ({ id, sentAt, outcome, failed }) =>
      outcome === "ok" && !failed?.includes(node) && sentAt > attachedAt && !handled.has(id),
  );
}

/** A process is told of a gap after each broadcast that it has missed. */
export function untoldGaps(log: ServiceLog, missed: readonly SentMessage[]): string[] {
  const toldAt = serviceEventsOf(log, "gap").at(-1)?.at ?? 0;
  return missed
    .filter(({ sentAt }) => sentAt > toldAt)
    .map(
      ({ id, sender, sentAt }) =>
        `${log.name} missed broadcast ${id} of ${sender} at ${new Date(sentAt).toISOString()}, and was not told`,
    );
}

/** No fault excuses these errors. */
export function defects(messages: readonly SentMessage[]): string[] {
  return messages
    .filter(({ outcome }) => DEFECTS.has(outcome) || outcome === "no_handler")
    .map(({ method, outcome, message }) => `${method} failed with ${outcome}: ${message}`);
}
