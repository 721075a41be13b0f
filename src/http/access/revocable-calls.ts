import type { DescMethod } from "@bufbuild/protobuf";
import type { HandlerContext } from "@connectrpc/connect";
import { HedgerowError } from "../../errors.ts";
import { type AcquireRunResponse, HedgerowService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { toConnectError } from "../../rpc/errors.ts";
import type { PeerRoute, ServedCall } from "../../rpc/port.ts";
import { pathOf } from "../../rpc/server.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { CallContext } from "../connect/call-context.ts";
import { accessOf, bearerToken, type ClientTokens, permissionFor } from "./access.ts";
import { Scope } from "./scope.ts";
import { isScopedPath, requestRefusal, visibleError, visibleResponse } from "./scoped-methods.ts";

const { acquireLock, acquireSemaphore, acquireRun } = HedgerowService.method;
/** Their handlers release a grant that arrives after the end of its call. */
const ACQUISITIONS: ReadonlySet<DescMethod> = new Set([acquireLock, acquireSemaphore, acquireRun]);

/** A call in progress. `signal` aborts when its token loses the permission, and when the caller's own signal does. */
export interface RevocableCall {
  readonly signal: AbortSignal;
  /** The error for the caller, once its token has lost the permission; else null. */
  readonly revocation: HedgerowError | null;
  /** The token's scope at the last check; null if it has none. */
  readonly scope: Scope | null;
  end(): void;
}

type TokenLookup = Pick<ClientTokens, "permissionOf">;

/** The parts of a call that decide its access. */
interface CheckedCall {
  readonly method: DescMethod;
  readonly request: unknown;
  readonly headers: Headers | undefined;
}

/**
 * Checks a call's token and names when its request has arrived, and again at each change of the tokens. The listeners
 * check only token and path, before they read the request, and a call may wait for hours. A call without headers is refused.
 */
export class RevocableCalls {
  /** A function for each call in progress, which checks its token again. */
  readonly #checks = new Set<(tokens: TokenLookup) => void>();
  readonly #unfollow: () => void;

  constructor(private readonly tokens: ClientTokens) {
    this.#unfollow = tokens.onChange(() => {
      // Thousands of streams may share a token.
      const known = new Map<string, ReturnType<TokenLookup["permissionOf"]>>();
      const permissionOf = (token: string) =>
        known.getOrInsertComputed(token, () => tokens.permissionOf(token));
      for (const check of this.#checks) check({ permissionOf });
    });
  }

  /** The same route, whose calls end with their token's permission, and show a scope only its own names. */
  guard(route: PeerRoute): PeerRoute {
    const { method, handle } = route;
    return {
      ...route,
      handle: async (request, call) => {
        const revocable = this.begin(method, request, call);
        try {
          const response = await handle(request, withSignal(call, revocable.signal));
          const { scope, revocation } = revocable;
          if (revocation?.code === "forbidden" && isWithoutRun(method, response)) throw revocation;
          return scope === null ? response : visibleResponse(scope, method, response);
        } catch (error) {
          throw revocable.revocation ?? (revocable.scope === null ? error : visibleError(error));
        } finally {
          revocable.end();
        }
      },
    };
  }

  /** Returns the token's scope; null if it has none. Throws `unauthenticated` or `forbidden`. */
  checkAccess(call: CheckedCall): Scope | null {
    const access = accessTo(this.tokens, call);
    if (access instanceof HedgerowError) throw access;
    return access;
  }

  /** For a unary call or a broadcast. Throws like `checkAccess`. */
  begin(
    method: DescMethod,
    request: unknown,
    { headers, signal }: Pick<ServedCall, "headers" | "signal">,
  ): RevocableCall {
    const call = { method, request, headers };
    const scope = this.checkAccess(call);
    const controller = new AbortController();
    const abort = (): void => controller.abort(signal?.reason);
    if (signal?.aborted === true) abort();
    const unfollow = signal && onAbort(signal, abort);
    const check = (tokens: TokenLookup): void => {
      const access = accessTo(tokens, call);
      if (!(access instanceof HedgerowError)) {
        revocable.scope = access;
        return;
      }
      this.#checks.delete(check);
      revocable.revocation = revocationError(method, request, access);
      // Handlers treat it like a caller that has left.
      controller.abort(new HedgerowError("canceled", revocable.revocation.message));
    };
    const revocable = {
      signal: controller.signal,
      revocation: null as HedgerowError | null,
      scope,
      end: (): void => {
        unfollow?.();
        this.#checks.delete(check);
      },
    };
    this.#checks.add(check);
    return revocable;
  }

  /**
   * Returns the scope of a stream's token, and calls `onScope` at each later change. Ends the stream when the scope loses
   * the name in its request. `StreamTerminator` ends the streams that no scope may open. Throws like `checkAccess`.
   */
  beginStream(
    request: unknown,
    context: HandlerContext,
    onScope?: (scope: Scope | null) => void,
  ): Scope | null {
    const { method, requestHeader: headers } = context;
    const call = { method, request, headers };
    const scope = this.checkAccess(call);
    if (!isScopedPath(pathOf(method)) || context.signal.aborted) return scope;
    const check = (tokens: TokenLookup): void => {
      const access = accessTo(tokens, call);
      // `openCall` creates all contexts.
      if (access instanceof HedgerowError) (context as CallContext).abort(toConnectError(access));
      else onScope?.(access);
    };
    this.#checks.add(check);
    context.signal.addEventListener("abort", () => this.#checks.delete(check), { once: true });
    return scope;
  }

  /** Name of the scope of a call's token, for the log; undefined if it has none. */
  scopeNameOf({ headers }: Pick<ServedCall, "headers">): string | undefined {
    const token = bearerToken(headers?.get("authorization") ?? null);
    const permission = this.tokens.permissionOf(token ?? "");
    return permission instanceof Scope ? permission.name : undefined;
  }

  stop(): void {
    this.#unfollow();
  }
}

/** The refusal of a call, or else its token's scope; null if the token has none. */
function accessTo(
  tokens: TokenLookup,
  { method, request, headers }: CheckedCall,
): HedgerowError | Scope | null {
  const authorization = headers?.get("authorization") ?? null;
  const access = accessOf(tokens, { path: pathOf(method), authorization });
  return access instanceof Scope ? (requestRefusal(access, method, request) ?? access) : access;
}

/** AcquireRun ends an aborted wait with a response, in place of an error. */
function isWithoutRun(method: DescMethod, response: unknown): boolean {
  return method === acquireRun && (response as AcquireRunResponse).run === undefined;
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
