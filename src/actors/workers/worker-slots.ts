import type { ProcessStateHandlers } from "../../attach/state-handlers.ts";
import { NamedCounts } from "../../concurrency/named-counts.ts";
import { SERVICE_BOUNDS } from "../../messaging/service-bounds.ts";
import { MAX_CONCURRENT_ALARMS } from "../../portable/actors/checked-key-state.ts";
import { nameShareOf } from "../alarms/attempts/attempt-names.ts";
import { hasFreeThread, sharesThreads, threadLimitOf } from "../steps/handler-threads.ts";
import type { StepKind } from "../../portable/actors/step-names.ts";
import type { StepCall } from "./step-call.ts";

/** Maximum attempts of all prefixes in one worker. Messages keep the rest of its handlers. */
export const MAX_ATTEMPTS = (7 / 8) * SERVICE_BOUNDS.running;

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

/** The messages, the alarms and the queued calls of each prefix are three kinds of steps. Renewals use these names too. */
export function kindOf({ step: { prefix, isAlarm, isQueued } }: SlotRequest): string {
  const kind: StepKind = isAlarm ? "alarm" : isQueued ? "queued_call" : "call";
  return `${kind} ${prefix}`;
}

/** Counts the steps that run in one worker, for all owners together. A step with a slot never waits there for another key. */
export class WorkerSlots {
  /** The limit of threads that the worker's prefixes share; Infinity if it has none. */
  readonly threads: number;
  /** The handlers that still run for the worker's earlier attachments, as after its home's stop. */
  #earlierByKind: Readonly<Record<string, number>> = {};
  #earlier = 0;
  /** The numbers of steps that share a slot, or its name. */
  readonly #sharers = new NamedCounts();
  readonly #byKind = new NamedCounts();
  /** These two count only attempts. */
  readonly #byPrefix = new NamedCounts();
  readonly #byName = new NamedCounts();
  /** The spare slots that are taken, each named "DEPTH PREFIX". */
  readonly #spares = new Set<string>();
  #steps = 0;
  #attempts = 0;
  /** The attempts to which the limit of threads applies. */
  #threadAttempts = 0;

  constructor(private readonly handlers: ProcessStateHandlers) {
    this.threads = threadLimitOf(handlers);
  }

  /** Applies a renewal's `earlierHandlers`. Returns whether any of them have ended. */
  setEarlierHandlers(byKind: Readonly<Record<string, number>>): boolean {
    const before = this.#earlier;
    this.#earlierByKind = byKind;
    this.#earlier = Object.values(byKind).reduce((sum, count) => sum + count, 0);
    return this.#earlier < before;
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
      case "threads": {
        const text = `a worker with ${this.threads} threads runs ${this.#steps + this.#earlier} handlers`;
        if (this.#earlier === 0) return text;
        return `${text}, of which ${this.#earlier} are not listed, since they began before it attached again`;
      }
      case "prefix":
        return `a worker runs its limit of ${limit} alarms and queued calls`;
      case "name":
        return `a worker runs ${this.#byName.of(nameOf(request))} handlers of ${request.asAttempt?.name}, and keeps the rest of its ${limit} for others`;
      case "attempts":
        return `a worker runs its limit of ${MAX_ATTEMPTS} alarms and queued calls of all prefixes`;
    }
  }

  /**
   * Returns the function that frees the slot. After a move, a step may wait in the worker behind its key's hung handler.
   * If both are of one kind they share a slot, since the worker runs one handler of a key at a time.
   */
  take(request: SlotRequest, key: string): () => void {
    const kind = kindOf(request);
    const name = request.asAttempt && nameOf(request);
    const count = (change: 1 | -1) => {
      // Two owners may give the same alarm different names, so its name is shared apart from its slot.
      if (name !== undefined && this.#share(`name ${kind} ${name} ${key}`, change))
        this.#byName.add(name, change);
      if (!this.#share(`${kind} ${key}`, change)) return;
      this.#countThread(request, change);
      if (request.asAttempt === undefined) return;
      this.#attempts += change;
      if (this.#sharesThreads(request)) this.#threadAttempts += change;
      this.#byPrefix.add(request.step.prefix, change);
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

  /** Adds or removes a step that shares `what`. Returns whether it is the first to come, or the last to leave. */
  #share(what: string, change: 1 | -1): boolean {
    this.#sharers.add(what, change);
    return this.#sharers.of(what) === (change === 1 ? 1 : 0);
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
    const threads = this.#sharesThreads(request) ? this.threads - this.#threadAttempts : Infinity;
    const shared = Math.min(threads, MAX_ATTEMPTS - this.#attempts);
    return own < nameShareOf(own + Math.min(free, shared)) ? null : "name";
  }

  #sharesThreads({ step }: SlotRequest): boolean {
    return sharesThreads(this.handlers, step.prefix);
  }

  #hasThread(request: SlotRequest): boolean {
    if (!this.#sharesThreads(request)) return true;
    const kind = kindOf(request);
    const ofItsKind = this.#byKind.of(kind) + (this.#earlierByKind[kind] ?? 0);
    return hasFreeThread(this.threads, this.#steps + this.#earlier, ofItsKind);
  }

  #countThread(request: SlotRequest, change: number): void {
    if (!this.#sharesThreads(request)) return;
    this.#steps += change;
    this.#byKind.add(kindOf(request), change);
  }
}

function nameOf({ step, asAttempt }: SlotRequest): string {
  return `${asAttempt?.name} ${step.prefix}`;
}
