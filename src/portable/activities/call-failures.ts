import { errorFields, HedgerowError } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import { sleepWithBackoff } from "../../runtime/operation.ts";
import type { Runtime } from "../../runtime/runtime.ts";

/** Pauses in milliseconds: doubled from the first to the longest. */
const PAUSE_MS = { first: 25, longest: 1_000 };
/** Milliseconds of failures before the warning. A failover or a rolling update causes none. */
const PATIENCE_MS = 15_000;

/** The failures in a row of one kind of call. They cause a back-off, and one warning if they last. */
export class CallFailures {
  #count = 0;
  #since = 0;
  #hasWarned = false;

  /** `problem` names the effect, as in "activities cannot begin". */
  constructor(
    private readonly runtime: Runtime,
    private readonly logger: Logger,
    private readonly problem: string,
  ) {}

  onSuccess(): void {
    if (this.#hasWarned) this.logger.info("the nodes serve this process's activities again");
    this.#count = 0;
    this.#hasWarned = false;
  }

  /** Logs the failure, and resolves after the pause, or when the signal aborts. */
  async pauseAfter(thrown: unknown, signal: AbortSignal): Promise<void> {
    const now = this.runtime.clock.now();
    const error = HedgerowError.from(thrown);
    if (this.#count === 0) this.#since = now;
    // No other node would accept the token.
    const isDue = now - this.#since >= PATIENCE_MS || error.code === "forbidden";
    const level = isDue && !this.#hasWarned ? "warn" : "debug";
    this.#hasWarned ||= isDue;
    this.logger[level](`${this.problem}: trying again`, errorFields(error));
    await sleepWithBackoff(this.runtime, this.#count++, PAUSE_MS, signal).catch(() => {}); // the caller checks the signal
  }
}
