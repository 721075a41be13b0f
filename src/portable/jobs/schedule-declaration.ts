import type { DeclaredSchedule } from "../../api/schedules.ts";
import { HedgerowError } from "../../errors.ts";
import { onAbort } from "../../runtime/abort.ts";

/** Ends one schedule of a program, and tells the program whether a node has accepted it. */
export class ScheduleDeclaration {
  readonly #verdict = Promise.withResolvers<void>();
  /** The result of `schedule`. */
  readonly handle: DeclaredSchedule;

  constructor(private readonly end: AbortController) {
    const { promise: accepted, resolve } = this.#verdict;
    // A refusal is logged. Unhandled, it would end a server whose customer has typed the expression.
    accepted.catch(() => {});
    onAbort(end.signal, resolve);
    const stop = () =>
      end.abort(new HedgerowError("canceled", "the program has ended the schedule"));
    this.handle = Object.assign(stop, { accepted });
  }

  accept(): void {
    this.#verdict.resolve();
  }

  refuse(error: HedgerowError): void {
    this.#verdict.reject(error);
    this.end.abort(error);
  }
}
