import { HedgerowError, messageOf } from "../errors.ts";
import { CallbackQueue } from "../concurrency/callback-queue.ts";
import type { MirrorChange, MirrorOptions } from "../api/watches.ts";

/** Calls a mirror's `onChange` and `onError`, each one call at a time. The mirror does not wait for them. */
export class MirrorCallbacks {
  /** Changes for the next call of `onChange`. One per key, so a slow callback fills no queue. */
  readonly #waiting = new Map<string, MirrorChange>();
  #isNotifying = false;
  readonly #reports = new CallbackQueue();

  constructor(
    private readonly options: MirrorOptions,
    private readonly logError: (error: HedgerowError) => void,
    private readonly closed: AbortSignal,
  ) {}

  notify(changes: readonly MirrorChange[]): void {
    if (this.options.onChange === undefined) return;
    for (const change of changes) {
      const { key, previous } = this.#waiting.get(change.key) ?? change;
      if (previous === undefined && change.entry === undefined) this.#waiting.delete(key);
      else this.#waiting.set(key, { key, entry: change.entry, previous });
    }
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

  async #notifyWaiting(): Promise<void> {
    this.#isNotifying = true;
    while (this.#waiting.size > 0 && !this.closed.aborted) {
      const changes = [...this.#waiting.values()];
      this.#waiting.clear();
      try {
        await this.options.onChange?.(changes);
      } catch (error) {
        await this.report(callbackError("onChange", error));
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
