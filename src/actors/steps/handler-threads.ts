// The rule by which a Python process gives its threads to handlers, as in its `work_queue.py`.
import type { ProcessStateHandlers } from "../../attach/state-handlers.ts";

/** Share of the threads that each kind of step of a prefix may use even while all are taken. */
const RESERVED_SHARE = 1 / 4;

/** Whether the process's limit of threads applies to the prefix. It does not to Django's tasks. */
export function sharesThreads(handlers: ProcessStateHandlers, prefix: string): boolean {
  return handlers.maxThreads(prefix) !== undefined;
}

/** The limit of threads that the process's prefixes share; Infinity if it has none. */
export function threadLimitOf(handlers: ProcessStateHandlers): number {
  return Math.min(...handlers.prefixes.map((each) => handlers.maxThreads(each) ?? Infinity));
}

/** Whether a further handler begins at once. Of the `running` handlers, `ofItsKind` have its kind and prefix. */
export function hasFreeThread(limit: number, running: number, ofItsKind: number): boolean {
  // Programs use a limit of 1 in place of a lock.
  return running < limit || (limit > 1 && ofItsKind < RESERVED_SHARE * limit);
}
