// What every client promises, checked on the events of DRIVER.md. Each check returns its violations.
import { DEFECTS, NOTHING_DONE } from "../../process/faults/failure.ts";

export type DriverEvent =
  | { readonly event: "held" | "working" | "lost"; readonly token: string; readonly at: number }
  | { readonly event: "began" | "ended"; readonly name: string; readonly at: number }
  | { readonly event: "worked"; readonly name: string; readonly from: number; readonly at: number }
  | { readonly event: "interrupted" | "closed" }
  | { readonly event: "put"; readonly value: string; readonly error?: string }
  | { readonly event: "version"; readonly value: string }
  | { readonly event: "change"; readonly key: string; readonly value: string }
  | { readonly event: "element"; readonly label: string; readonly value: string }
  | { readonly event: "ran"; readonly time: number; readonly attempt: number };

/** An entry of the schedule's history. `time`: milliseconds since the epoch. */
export interface RecordedRun {
  readonly time: number;
  readonly attempt: number;
  readonly outcome: string | undefined;
  readonly manual: boolean;
}

/** A wait for a lock or permit that has failed. */
export interface FailedWait {
  readonly name: string;
  /** The first of the two limits. */
  readonly end: "timeout" | "cancellation";
  /** Milliseconds from that limit to the call's return. Negative if it returned before. */
  readonly lateMs: number;
}

/** A call of `publish`, as one subscriber sees it. */
export interface PublishedMessage {
  readonly publisher: string;
  readonly value: string;
  /** "ok", "pending", or the code of the call's error. */
  readonly outcome: string;
  /** Number of the subscriber's elements that are known to precede the call. */
  readonly earlierElements: number;
}

/** Milliseconds by which a wait may outlast its timeout or cancellation. */
const PROMISED_LATE_MS = 250;

export function eventsOf<Kind extends DriverEvent["event"]>(
  events: readonly DriverEvent[],
  kind: Kind,
) {
  return events.filter((each): each is DriverEvent & { event: Kind } => each.event === kind);
}

/** Pairs each holder's token with the time at which the next holder began. */
export function successions(events: readonly DriverEvent[]): Map<string, number> {
  const holders = eventsOf(events, "held").sort((a, b) => Number(a.token) - Number(b.token));
  return new Map(holders.map(({ token }, i) => [token, holders[i + 1]?.at ?? Infinity]));
}

/** No holder works after the time that `ends` has for its token. `end` names that time. */
export function lateWork(
  events: readonly DriverEvent[],
  ends: ReadonlyMap<string, number>,
  end: string,
): string[] {
  const lastWork = new Map(eventsOf(events, "working").map(({ token, at }) => [token, at]));
  return [...ends].flatMap(([token, endAt]) => {
    const lateMs = (lastWork.get(token) ?? 0) - endAt;
    return lateMs > 0 ? [`${token} worked ${lateMs} ms after ${end}`] : [];
  });
}

/** Each holder has reported its loss when the next begins. The holders in `paused` could only report it later. */
export function lateSignals(events: readonly DriverEvent[], paused: ReadonlySet<string>): string[] {
  const losses = new Map(eventsOf(events, "lost").map(({ token, at }) => [token, at]));
  return [...successions(events)]
    .filter(([token, nextAt]) => !paused.has(token) && (losses.get(token) ?? Infinity) > nextAt)
    .map(([token]) => `${token} had no lost signal when the next holder began`);
}

/** A wait ends soon after its timeout or cancellation. `marginMs` is for the delays of the measurement. */
export function lateWaits(waits: readonly FailedWait[], marginMs: number): string[] {
  return waits
    .filter(({ lateMs }) => lateMs > PROMISED_LATE_MS + marginMs)
    .map(({ name, end, lateMs }) => `${name} has ended ${Math.round(lateMs)} ms after its ${end}`);
}

/** Each process runs. Call it when the trial has started again all that it has ended. */
export function endedProcesses(
  processes: readonly { readonly name: string; readonly running: boolean }[],
): string[] {
  return processes.filter(({ running }) => !running).map(({ name }) => `${name} has ended`);
}

/** No two calls work at once under one lock, or under the only permit of one semaphore. */
export function overlaps(events: readonly DriverEvent[]): string[] {
  const works = eventsOf(events, "worked").sort((a, b) => a.from - b.from);
  return [...Map.groupBy(works, ({ name }) => name)].flatMap(([name, turns]) =>
    turns.some(({ from }, i) => from < (turns[i - 1]?.at ?? 0)) ? [`${name} had two holders`] : [],
  );
}

/** `seen` is the beginning of `history`, without a gap or repetition. Both are oldest first. */
export function watchErrors(
  watch: string,
  seen: readonly string[],
  history: readonly string[],
): string[] {
  const i = seen.findIndex((value, at) => value !== history[at]);
  return i === -1 ? [] : [`${watch} gave ${seen[i]} instead of ${history[i]}`];
}

/**
 * Each acknowledged message is among the `elements`, or a gap has come since its call began. A refused message never
 * comes. Between two gaps each publisher's messages come once and in order: after a gap, another node may repeat some.
 * `messages` are in the order of their calls, which all follow the subscription.
 */
export function topicErrors(
  elements: readonly string[],
  messages: readonly PublishedMessage[],
): string[] {
  const received = new Set(elements);
  const lastGap = elements.lastIndexOf("gap");
  const outcomeErrors = messages.flatMap(({ value, outcome, earlierElements }) => {
    if (DEFECTS.has(outcome)) return [`message ${value} failed with ${outcome}`];
    if (received.has(value))
      return NOTHING_DONE.has(outcome) ? [`message ${value} came, but failed with ${outcome}`] : [];
    const isLost = outcome === "ok" && lastGap < earlierElements;
    return isLost ? [`message ${value} is missing without a gap`] : [];
  });
  return [...outcomeErrors, ...topicOrderErrors(elements, messages)];
}

function topicOrderErrors(
  elements: readonly string[],
  messages: readonly PublishedMessage[],
): string[] {
  const calls = new Map(
    messages.map(({ value, publisher }, place) => [value, { value, publisher, place }]),
  );
  /** Each publisher's last message since the last gap. */
  const newest = new Map<string, { value: string; place: number }>();
  const errors: string[] = [];
  for (const value of elements) {
    const call = calls.get(value);
    if (value === "gap") newest.clear();
    else if (call === undefined) errors.push(`message ${value} was never published`);
    else {
      const previous = newest.get(call.publisher);
      if (previous !== undefined && previous.place >= call.place)
        errors.push(`message ${value} came after ${previous.value}`);
      newest.set(call.publisher, call);
    }
  }
  return errors;
}

/** Each put is in `history` at most once: an acknowledged put exactly once, and a refused put never. */
export function putErrors(events: readonly DriverEvent[], history: readonly string[]): string[] {
  const written = Map.groupBy(history, (value) => value);
  return eventsOf(events, "put").flatMap(({ value, error }) => {
    const times = written.get(value)?.length ?? 0;
    if (times > 0 && NOTHING_DONE.has(error ?? ""))
      return [`put ${value} is written, but failed with ${error}`];
    const isRight = times === 1 || (times === 0 && error !== undefined);
    return isRight ? [] : [`put ${value} is written ${times} times`];
  });
}

/** No attempt runs twice. An attempt that is recorded as `ok` has run, and is the last of its time. */
export function scheduleErrors(
  events: readonly DriverEvent[],
  history: readonly RecordedRun[],
): string[] {
  const ran = eventsOf(events, "ran");
  const attemptsAt = (time: number) =>
    ran.filter((each) => Math.abs(each.time - time) <= 1).map(({ attempt }) => attempt); // languages round differently
  const repeated = ran.filter(
    ({ time }) => new Set(attemptsAt(time)).size < attemptsAt(time).length,
  );
  const notLast = history.filter(
    ({ time, attempt, outcome }) => outcome === "ok" && Math.max(...attemptsAt(time)) !== attempt,
  );
  return [...repeated, ...notLast].map(
    ({ time }) => `time ${time} ran as attempts [${attemptsAt(time)}]`,
  );
}
