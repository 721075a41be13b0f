import type { DescMethod } from "@bufbuild/protobuf";
import { HedgerowError } from "../../errors.ts";
import { HedgerowService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { PeerRoute, ServedCall } from "../../rpc/port.ts";
import { pathOf } from "../../rpc/server.ts";
import { onAbort } from "../../runtime/abort.ts";
import { accessRefusal, type ClientTokens, permissionFor } from "./access.ts";

const { acquireLock, acquireSemaphore, acquireRun } = HedgerowService.method;
/** Their handlers release a grant that arrives after the end of its call. */
const ACQUISITIONS: ReadonlySet<DescMethod> = new Set([acquireLock, acquireSemaphore, acquireRun]);

/** A call in progress. `signal` aborts when its token loses the permission, and when the caller's own signal does. */
export interface RevocableCall {
  readonly signal: AbortSignal;
  /** The error for the caller, once its token has lost the permission; else null. */
  readonly revocation: HedgerowError | null;
  end(): void;
}

/**
 * Ends the unary calls and broadcasts in progress whose token loses its permission. The listeners check a token only
 * before they read the request, and a call may wait for hours. `StreamTerminator` does the same for streams.
 */
export class RevocableCalls {
  /** A function for each call in progress, which checks its token again. */
  readonly #checks = new Set<() => void>();
  readonly #unfollow: () => void;

  constructor(private readonly tokens: ClientTokens) {
    this.#unfollow = tokens.onChange(() => {
      for (const check of this.#checks) check();
    });
  }

  /** The same route, whose calls end with their token's permission. */
  guard(route: PeerRoute): PeerRoute {
    const { method, handle } = route;
    return {
      ...route,
      handle: async (request, call) => {
        const revocable = this.begin(method, request, call);
        try {
          return await handle(request, withSignal(call, revocable.signal));
        } catch (error) {
          throw revocable.revocation ?? error;
        } finally {
          revocable.end();
        }
      },
    };
  }

  /** Throws `unauthenticated` or `forbidden` if the token has lost its permission while the request was arriving. */
  checkAccess(method: DescMethod, headers: Headers | undefined): void {
    const refusal = this.#refusalOf(method, headers);
    if (refusal !== null) throw refusal;
  }

  /** Throws like `checkAccess`. */
  begin(
    method: DescMethod,
    request: unknown,
    { headers, signal }: Pick<ServedCall, "headers" | "signal">,
  ): RevocableCall {
    this.checkAccess(method, headers);
    const controller = new AbortController();
    const abort = (): void => controller.abort(signal?.reason);
    if (signal?.aborted === true) abort();
    const unfollow = signal && onAbort(signal, abort);
    const check = (): void => {
      const refusal = this.#refusalOf(method, headers);
      if (refusal === null) return;
      revocable.revocation ??= revocationError(method, request, refusal);
      // Handlers treat it like a caller that has left.
      controller.abort(new HedgerowError("canceled", revocable.revocation.message));
    };
    const revocable = {
      signal: controller.signal,
      revocation: null as HedgerowError | null,
      end: (): void => {
        unfollow?.();
        this.#checks.delete(check);
      },
    };
    this.#checks.add(check);
    return revocable;
  }

  stop(): void {
    this.#unfollow();
  }

  #refusalOf(method: DescMethod, headers: Headers | undefined): HedgerowError | null {
    const authorization = headers?.get("authorization") ?? null;
    return accessRefusal(this.tokens, { path: pathOf(method), authorization });
  }
}

/** `refusal` means that nothing was done, so a call with a possible effect needs another code. */
function revocationError(
  method: DescMethod,
  request: unknown,
  refusal: HedgerowError,
): HedgerowError {
  if (permissionFor(pathOf(method)) === "read") return refusal;
  const message = `the token lost its permission during the call, since ${refusal.message}`;
  if (!ACQUISITIONS.has(method)) return new HedgerowError("outcome_unknown", message);
  // The clients of all releases retry such a wait with their current token, so it survives a rotation.
  const isRetried =
    refusal.code === "unauthenticated" && Boolean((request as { waitId?: string }).waitId);
  return isRetried ? new HedgerowError("unavailable", message) : refusal;
}

/** Keeps the getters of `call` lazy. With `Required`, the compiler notices a field that is not passed on. */
function withSignal(call: ServedCall, signal: AbortSignal): Required<ServedCall> {
  const { timeoutMs, headers, reply, reserveWithinMs, releaseRequest } = call;
  return {
    timeoutMs,
    signal,
    headers,
    reply,
    reserveWithinMs,
    releaseRequest,
    get trace() {
      return call.trace;
    },
    get remoteAddress() {
      return call.remoteAddress;
    },
  };
}
