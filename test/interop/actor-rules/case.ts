/** What a runner does with a case's actor. */
export type Action =
  | { readonly do: "call"; readonly script: string; readonly id?: string; readonly ttlMs?: number }
  | { readonly do: "pass"; readonly ms: number }
  /** The name "plain" fires the earliest alarm. */
  | { readonly do: "ring"; readonly name: string }
  /** Gives `NAME:MS` for each pending alarm, by name, with the milliseconds until its time. */
  | { readonly do: "pending" };

/** An attempt's alarm, its number, and its `step.time` in milliseconds since the case began. */
export type Attempt = readonly [name: string, attempt: number, ms: number];

export interface Outcome {
  /** The method's result, "ok", or the code of an error. A chain of alarms without an end gives "endless". */
  readonly gives: string;
  /** The first MAX_LISTED attempts. */
  readonly fires: readonly Attempt[];
}

export const MAX_LISTED = 20;

export type Move = readonly [Action, Outcome];

export interface Case {
  readonly name: string;
  readonly moves: readonly Move[];
  /** Whether the case would take too long in real time. */
  readonly isOffline?: true;
}

export function call(script: string, gives: string, id?: { id: string; ttlMs?: number }): Move {
  return [
    { do: "call", script, ...id },
    { gives, fires: [] },
  ];
}

export function pass(ms: number, ...fires: Attempt[]): Move {
  return [
    { do: "pass", ms },
    { gives: "ok", fires },
  ];
}

/** `attempt` gives the attempt with each index. */
export function passEndlessly(ms: number, attempt: (index: number) => Attempt): Move {
  const fires = Array.from({ length: MAX_LISTED }, (_, index) => attempt(index));
  return [
    { do: "pass", ms },
    { gives: "endless", fires },
  ];
}

export function ring(name: string, gives: string, ...fires: Attempt[]): Move {
  return [
    { do: "ring", name },
    { gives, fires },
  ];
}

export function pending(alarms: Readonly<Record<string, number>> = {}): Move {
  const words = Object.entries(alarms).map(([name, ms]) => `${name}:${ms}`);
  return [{ do: "pending" }, { gives: words.sort().join(" "), fires: [] }];
}
