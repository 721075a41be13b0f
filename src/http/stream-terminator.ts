import { ConnectError } from "@connectrpc/connect";
import { fromConnectError, toConnectError } from "../rpc/errors.ts";
import type { Dismissal } from "./dismissal.ts";
import { stoppedReason } from "./connect/handlers.ts";
import {
  accessRefusal,
  bearerToken,
  type ClientCall,
  isOpen,
  permissionFor,
  type ClientTokens,
} from "./access/access.ts";
import { isScopedPath } from "./access/scoped-methods.ts";

/**
 * Ends all streams when the listener stops, and the streams of a token when that loses its permission. A dismissal ends
 * the streams of all clients but the attached processes. `RevocableCalls` ends a stream whose scope loses its name.
 */
export class StreamTerminator {
  readonly #stop = new AbortController();
  /** Aborts at the dismissal, or at the stop. */
  readonly #dismiss = new AbortController();
  /** One signal, and its first call, for all streams with the same token and required permission that end together. */
  readonly #opened = new Map<
    string,
    { readonly end: AbortController; readonly call: ClientCall; readonly isSpared: boolean }
  >();
  readonly #unfollow: () => void;

  /** Without `tokens`, streams end only when the listener stops. */
  constructor(
    private readonly tokens: ClientTokens | null,
    private readonly dismissal?: Dismissal,
  ) {
    dismissal?.signal.addEventListener("abort", () => this.#endStreams(false));
    this.#unfollow = tokens?.onChange(() => this.#endUnpermitted()) ?? (() => {});
  }

  /** Aborts when the listener stops. */
  get stopped(): AbortSignal {
    return this.#stop.signal;
  }

  /** A signal that aborts with a ConnectError as its reason. Only for accepted calls. */
  signalFor(call: ClientCall, attachment?: string | null): AbortSignal {
    const isSpared = this.dismissal?.spares(attachment) === true;
    const { signal } = isSpared ? this.#stop : this.#dismiss;
    if (this.tokens === null || signal.aborted || isOpen(call.path)) return signal;
    const needed = `${permissionFor(call.path)} ${isScopedPath(call.path)}`;
    const key = `${isSpared} ${needed} ${bearerToken(call.authorization)}`;
    const opened = this.#opened.get(key) ?? { end: new AbortController(), call, isSpared };
    this.#opened.set(key, opened);
    return opened.end.signal;
  }

  stop(): void {
    this.#unfollow();
    this.#stop.abort(stoppedReason());
    this.#endStreams(true);
  }

  #endStreams(includesSpared: boolean): void {
    this.#dismiss.abort(this.stopped.reason ?? stoppedReason());
    for (const [key, { end, isSpared }] of this.#opened) {
      if (isSpared && !includesSpared) continue;
      this.#opened.delete(key);
      end.abort(this.#dismiss.signal.reason);
    }
  }

  #endUnpermitted(): void {
    for (const [key, { end, call }] of this.#opened) {
      const refusal = accessRefusal(this.tokens, call);
      if (refusal === null) continue;
      this.#opened.delete(key);
      end.abort(toConnectError(refusal));
    }
  }
}

/** Whether the server's stop or a dismissal has ended the call. */
export function isStop({ reason }: AbortSignal): boolean {
  return reason instanceof ConnectError && fromConnectError(reason).code === "stopped";
}

/** Throws the reason if the server's stop or the caller's deadline has ended the call. A disconnect throws nothing. */
export function throwIfEnded({ reason }: AbortSignal): void {
  if (reason instanceof ConnectError) throw reason;
}
