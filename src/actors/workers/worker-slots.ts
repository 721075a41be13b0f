import type { ProcessStateHandlers } from "../../attach/state-handlers.ts";
import { NamedCounts } from "../../concurrency/named-counts.ts";
import { SERVICE_BOUNDS } from "../../messaging/service-bounds.ts";
import { MAX_CONCURRENT_ALARMS } from "../../portable/actors/checked-key-state.ts";
import { nameShareOf } from "../alarms/attempts/attempt-names.ts";
import type { StepCall } from "./step-call.ts";

/** Maximum attempts of all prefixes in one worker. Messages keep the rest of its handlers. */
const MAX_ATTEMPTS = (7 / 8) * SERVICE_BOUNDS.running;
/** Share of a Python worker's threads that each kind of step may use even beyond their limit, as in its `work_queue.py`. */
const RESERVED_THREAD_SHARE = 1 / 4;

/** What decides whether a step gets a slot. */
export interface SlotRequest {
  readonly step: Pick<StepCall["step"], "prefix" | "isAlarm" | "isQueued">;
  /** Undefined for a message. */
  readonly asAttempt?: { readonly name?: string | undefined } | undefined;
}

/** The limits of one worker: on its threads, on the attempts of a prefix, of a name, and of all prefixes. */
type SlotLimit = "threads" | "prefix" | "name" | "attempts";

/** Maximum attempts of a prefix in one worker. */
export function attemptLimitOf(handlers: ProcessStateHandlers, prefix: string): number {
  const declared = handlers.maxConcurrentAlarms(prefix) ?? MAX_CONCURRENT_ALARMS;
  return Math.min(declared, handlers.maxThreads(prefix) ?? Infinity);
}

/** The messages, the alarms and the queued calls of each prefix are three kinds of steps. */
export function kindOf({ step: { prefix, isAlarm, isQueued } }: SlotRequest): string {
  return `${isAlarm ? "alarm" : isQueued ? "queued" : "message"} ${prefix}`;
}

/** Counts the steps that run in one worker, for all owners together. A step with a slot begins there at once. */
export class WorkerSlots {
  /** The worker's limit of threads, which all its prefixes share; Infinity if it has none. */
  readonly threads: number;
  /** The handlers that still run for the worker's earlier attachments, as after its home's stop. Their kinds are unknown. */
  earlierHandlers = 0;
  readonly #byKind = new NamedCounts();
  /** These two count only attempts. */
  readonly #byPrefix = new NamedCounts();
  readonly #byName = new NamedCounts();
  /** The spare slots that are taken, each named "DEPTH PREFIX". */
  readonly #spares = new Set<string>();
  #steps = 0;
  #attempts = 0;

  constructor(private readonly handlers: ProcessStateHandlers) {
    this.threads = Math.min(
      ...handlers.prefixes.map((each) => handlers.maxThreads(each) ?? Infinity),
    );
  }

  hasFree(request: SlotRequest): boolean {
    return this.#reachedLimit(request) === null;
  }

  /** Says which limit keeps the step out, for an error; null if none does. */
  describeLimit(request: SlotRequest): string | null {
    const { prefix } = request.step;
    const limit = attemptLimitOf(this.handlers, prefix);
    switch (this.#reachedLimit(request)) {
      case null:
        return null;
      case "threads":
        return `a worker with ${this.threads} threads runs ${this.#steps + this.earlierHandlers} handlers`;
      case "prefix":
        return `a worker runs its limit of ${limit} alarms and queued calls`;
      case "name":
        return `a worker runs ${this.#byName.of(nameOf(request))} handlers of ${request.asAttempt?.name}, and keeps the rest of its ${limit} for others`;
      case "attempts":
        return `a worker runs its limit of ${MAX_ATTEMPTS} alarms and queued calls of all prefixes`;
    }
  }

  /** Returns the function that frees the slot. */
  take(request: SlotRequest): () => void {
    const count = (change: number) => {
      this.#countThread(request, change);
      if (request.asAttempt === undefined) return;
      this.#attempts += change;
      this.#byPrefix.add(request.step.prefix, change);
      this.#byName.add(nameOf(request), change);
    };
    count(1);
    return () => count(-1);
  }

  /**
   * Takes a slot beyond the limits of attempts, for an alarm that other alarms' handlers wait for. If they held all slots,
   * none would end. A prefix has one spare slot for each depth of such calls. Returns null if it is taken, or has no thread.
   */
  takeSpare(request: SlotRequest, depth: number): (() => void) | null {
    const name = `${depth} ${request.step.prefix}`;
    if (this.#spares.has(name) || !this.#hasThread(request)) return null;
    this.#spares.add(name);
    this.#countThread(request, 1);
    return () => {
      this.#spares.delete(name);
      this.#countThread(request, -1);
    };
  }

  #reachedLimit(request: SlotRequest): SlotLimit | null {
    if (!this.#hasThread(request)) return "threads";
    const { step, asAttempt } = request;
    if (asAttempt === undefined) return null;
    const held = this.#byPrefix.of(step.prefix);
    const free = attemptLimitOf(this.handlers, step.prefix) - held;
    if (free <= 0) return "prefix";
    // A prefix without a slot always gets one, so a prefix whose handlers hang cannot stop another.
    if (held > 0 && this.#attempts >= MAX_ATTEMPTS) return "attempts";
    if (asAttempt.name === undefined) return null;
    const own = this.#byName.of(nameOf(request));
    const shared = Math.min(this.threads, MAX_ATTEMPTS) - this.#attempts;
    return own < nameShareOf(own + Math.min(free, shared)) ? null : "name";
  }

  #hasThread(request: SlotRequest): boolean {
    const { threads, earlierHandlers } = this;
    if (this.#steps + earlierHandlers < threads) return true;
    // Programs use a limit of 1 in place of a lock.
    return (
      threads > 1 &&
      this.#byKind.of(kindOf(request)) + earlierHandlers < RESERVED_THREAD_SHARE * threads
    );
  }

  #countThread(request: SlotRequest, change: number): void {
    this.#steps += change;
    this.#byKind.add(kindOf(request), change);
  }
}

function nameOf({ step, asAttempt }: SlotRequest): string {
  return `${asAttempt?.name} ${step.prefix}`;
}
