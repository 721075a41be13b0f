import type { ProcessStateHandlers } from "../../attach/state-handlers.ts";
import { SERVICE_BOUNDS } from "../../messaging/service-bounds.ts";
import { MAX_CONCURRENT_ALARMS } from "../../portable/actors/checked-key-state.ts";
import type { StepCall } from "./step-call.ts";

/** Maximum attempts of all prefixes in one worker. Messages keep the rest of its handlers. */
const MAX_ATTEMPTS = (7 / 8) * SERVICE_BOUNDS.running;

/** Maximum attempts of a prefix in one worker. More than it has threads would wait there, and be postponed. */
export function attemptLimitOf(handlers: ProcessStateHandlers, prefix: string): number {
  const declared = handlers.maxConcurrentAlarms(prefix) ?? MAX_CONCURRENT_ALARMS;
  return Math.min(declared, handlers.maxThreads(prefix) ?? Infinity);
}

/** Counts the attempts that run in one worker, for all owners together. */
export class WorkerSlots {
  readonly #byPrefix = new Map<string, number>();
  /** The spare slots that are taken, each named "DEPTH PREFIX". */
  readonly #spares = new Set<string>();
  #total = 0;

  constructor(private readonly handlers: ProcessStateHandlers) {}

  /** A prefix without a slot always gets one, so a prefix whose handlers hang cannot stop another. */
  hasFree({ prefix }: StepCall["step"]): boolean {
    const held = this.#byPrefix.get(prefix) ?? 0;
    if (held >= attemptLimitOf(this.handlers, prefix)) return false;
    return held === 0 || this.#total < MAX_ATTEMPTS;
  }

  /** Returns the function that frees the slot. */
  take({ prefix }: StepCall["step"]): () => void {
    const count = (change: number) => {
      this.#byPrefix.set(prefix, (this.#byPrefix.get(prefix) ?? 0) + change);
      this.#total += change;
    };
    count(1);
    return () => count(-1);
  }

  /**
   * Takes a slot beyond the limits, for an alarm that other alarms' handlers wait for. If they held all slots, none would
   * end. A prefix has one spare slot for each depth of such calls. Returns null if it is taken.
   */
  takeSpare(prefix: string, depth: number): (() => void) | null {
    const name = `${depth} ${prefix}`;
    if (this.#spares.has(name)) return null;
    this.#spares.add(name);
    return () => void this.#spares.delete(name);
  }
}
