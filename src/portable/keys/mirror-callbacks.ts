import { HedgerowError, messageOf } from "../../errors.ts";
import { CallbackQueue } from "../../concurrency/callback-queue.ts";
import type { MirrorChange, MirrorOptions } from "../../api/watches.ts";

/** Calls a mirror's `onChange` and `onError`, each one call at a time. The mirror does not wait for them. */
export class MirrorCallbacks {
  /** Changes for the next call of `onChange`. One per key, so a slow callback fills no queue. */
  readonly #waiting = new Map<string, MirrorChange>();
  /** Keys of the calls that have failed since the last success. Such a call may have handled some of them. */
  readonly #failedKeys = new Set<string>();
  #isNotifying = false;
  readonly #reports = new CallbackQueue();

  /** `backOff` waits after a failed call of `onChange`, and resolves to false if the mirror ends first. */
  constructor(
    private readonly options: MirrorOptions,
    private readonly logError: (error: HedgerowError) => void,
    private readonly closed: AbortSignal,
    private readonly backOff: (earlierFailures: number) => Promise<boolean>,
  ) {}

  notify(changes: readonly MirrorChange[]): void {
    if (this.options.onChange === undefined) return;
    this.#merge(changes);
    if (!this.#isNotifying) void this.#notifyWaiting();
  }

  /** Logs the error, and passes it to `onError`. Never rejects. */
  report(error: HedgerowError): Promise<void> {
    if (error.code !== "stopped") this.logError(error);
    return this.#reports.run(async () => {
      try {
        await this.options.onError?.(error);
      } catch (thrown) {
        this.logError(callbackError("onError", thrown));
      }
    });
  }

  #merge(changes: Iterable<MirrorChange>): void {
    for (const change of changes) {
      const { key, previous } = this.#waiting.get(change.key) ?? change;
      if (previous !== undefined || change.entry !== undefined)
        this.#waiting.set(key, { key, entry: change.entry, previous });
      else if (this.#failedKeys.has(key)) this.#waiting.set(key, change);
      else this.#waiting.delete(key); // the callback has never seen this key
    }
  }

  #takeWaiting(): MirrorChange[] {
    const changes = [...this.#waiting.values()];
    this.#waiting.clear();
    return changes;
  }

  async #notifyWaiting(): Promise<void> {
    this.#isNotifying = true;
    for (let failures = 0; this.#waiting.size > 0 && !this.closed.aborted;) {
      const changes = this.#takeWaiting();
      try {
        await this.options.onChange?.([...changes]); // the callback may empty its array
        this.#failedKeys.clear();
        failures = 0;
      } catch (error) {
        for (const { key } of changes) this.#failedKeys.add(key);
        this.#merge([...changes, ...this.#takeWaiting()]);
        await this.report(callbackError("onChange", error));
        if (!(await this.backOff(failures++))) break;
      }
    }
    this.#isNotifying = false;
  }
}

function callbackError(name: string, cause: unknown): HedgerowError {
  return new HedgerowError("handler_failed", `mirror: ${name} failed: ${messageOf(cause)}`, {
    cause,
  });
}
