import { HedgerowError } from "../errors.ts";
import { type TraceHeaders, traceHeadersOf } from "../observe/trace-context.ts";
import type { Deadlines, Expiring } from "../flow/deadlines.ts";
import type { ServedCall } from "./port.ts";
import type { ReplyReservation } from "./unsent-replies.ts";

/** A call on the serving side. It ends at its deadline, even if the handler hangs. */
export class CallInProgress implements ServedCall, Expiring {
  #controller: AbortController | null = null;
  #fail: (error: HedgerowError) => void = () => {};
  /** Whether the whole request has arrived. */
  isWhole = false;

  /** `caller` aborts when the caller leaves. Absent for calls in a batch. */
  constructor(
    private readonly deadlines: Deadlines,
    readonly deadline: number,
    readonly timeoutMs: number,
    private readonly caller?: Request,
    readonly reply?: ReplyReservation | undefined,
    private readonly server?: { requestIP?(request: Request): { readonly address: string } | null },
  ) {}

  /** Created at first use, since most handlers do not need it, and it costs as much as decoding the request. */
  get signal(): AbortSignal | undefined {
    if (this.caller === undefined) return undefined;
    if (this.#controller === null) {
      const controller = new AbortController();
      this.#controller = controller;
      const gone = () => controller.abort(new HedgerowError("canceled", "the caller left"));
      if (this.caller.signal.aborted) gone();
      else this.caller.signal.addEventListener("abort", gone, { once: true });
    }
    return this.#controller.signal;
  }

  get trace(): TraceHeaders | undefined {
    return this.caller && traceHeadersOf(this.caller.headers);
  }

  get headers(): Headers | undefined {
    return this.caller?.headers;
  }

  get remoteAddress(): string | undefined {
    return this.caller && this.server?.requestIP?.(this.caller)?.address;
  }

  /** Returns the result of `work`, or throws `timeout` at the deadline. */
  within<T>(work: (call: ServedCall) => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#fail = reject;
      this.deadlines.add(this);
      work(this).then(
        (result) => {
          this.deadlines.delete(this);
          resolve(result);
        },
        (error: unknown) => {
          this.deadlines.delete(this);
          reject(error as Error);
        },
      );
    });
  }

  /** Fails a call whose request is still incomplete, since the server stops. */
  stop(): void {
    if (!this.isWhole) this.#fail(stopped());
  }

  expire(): void {
    const error = new HedgerowError("timeout", `not done within ${Math.round(this.timeoutMs)} ms`);
    this.#controller?.abort(error);
    this.#fail(error);
  }
}

export function stopped(): HedgerowError {
  return new HedgerowError("stopped", "the node is stopping");
}
