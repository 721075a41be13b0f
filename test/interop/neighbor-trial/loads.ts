import { LONG } from "../../kit/long.ts";

/** The fields of DRIVER.md's command `BeginLoad`. */
export interface Load {
  readonly kind: "streams" | "spill" | "values" | "watches" | "topics" | "states";
  readonly workers: number;
  readonly count: number;
  readonly bytes: number;
  readonly delayMs: number;
}

/** CI has half of the workers. */
function load(kind: Load["kind"], fields: Pick<Load, "workers" | "bytes"> & Partial<Load>): Load {
  return { kind, count: 1, delayMs: 0, ...fields, workers: fields.workers / (LONG ? 1 : 2) };
}

/** At 512Mi a node has 144 MiB for clients. Each load but the states could take more. */
export const LOADS = {
  "spill stores": load("spill", { workers: 8, count: 250, bytes: 100_000 }),
  "large streams": load("streams", { workers: 16, bytes: 4e6, delayMs: 300 }),
  "many streams": load("streams", { workers: 100, bytes: 10_000 }),
  "large values": load("values", { workers: 32, bytes: 2e6 }),
  watches: load("watches", { workers: 32, count: 50, bytes: 60_000 }),
  topics: load("topics", { workers: 32, count: 20, bytes: 250_000 }),
  states: load("states", { workers: 200, bytes: 60_000 }),
} satisfies Record<string, Load>;

export type LoadName = keyof typeof LOADS;

/** Whether a round's error is allowed. A single call may be refused, but an open stream or store must never fail. */
export function isRefusal({ kind }: Load, error: string): boolean {
  return kind !== "streams" && kind !== "spill" && error.startsWith("overloaded:");
}
