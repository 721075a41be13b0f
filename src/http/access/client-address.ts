import {
  type ContextValues,
  createContextKey,
  createContextValues,
  type HandlerContext,
} from "@connectrpc/connect";
import { HedgerowError } from "../../errors.ts";
import type { ServedCall } from "../../rpc/port.ts";
import type { CallContext } from "../connect/call-context.ts";
import { bearerToken } from "./access.ts";
import type { TrustedProxies } from "./trusted-proxies.ts";

/** Limits for concurrent calls and streams of clients. More fail with `overloaded`. */
export interface ClientLimits {
  /** Maximum concurrent calls of one kind, of all clients together. Heartbeats and releases do not count. */
  readonly maxCalls: number;
  /** Maximum concurrent streams of one kind, of one client. */
  readonly maxStreams: number;
  /** Maximum bytes of a message. A reply with versions may be larger. Default 4 MiB. */
  readonly maxMessage?: number | undefined;
  /** Proxies whose `X-Forwarded-For` header is trusted. Default: none. */
  readonly trustedProxies?: TrustedProxies | null | undefined;
  /** File of client tokens. If set, all tokens were checked before. Default: no tokens. */
  readonly clientTokenFile?: string | null | undefined;
  /** Client tokens in place of that file. */
  readonly clientTokens?: string | null | undefined;
}

type IdentityLimits = Pick<ClientLimits, "trustedProxies" | "clientTokenFile" | "clientTokens">;

const ADDRESS = createContextKey("", { description: "IP address of the client" });

/** Stores the client's address in the context for handlers. */
export function withClientAddress(address: string | undefined): ContextValues {
  return createContextValues().set(ADDRESS, address ?? "");
}

/** The client's address; empty for a call without a connection. */
export function clientAddressOf({ values }: HandlerContext): string {
  return values.get(ADDRESS);
}

/** IP address of the client that made a unary call, also behind trusted proxies; empty if it is unknown. */
export function callerOf(
  { remoteAddress = "", headers }: Pick<ServedCall, "remoteAddress" | "headers">,
  { trustedProxies }: Pick<ClientLimits, "trustedProxies">,
): string {
  return (
    trustedProxies?.clientOf(remoteAddress, headers?.get("x-forwarded-for") ?? null) ??
    remoteAddress
  );
}

/** Identifies the client of a call, for limits per client: by its token, or by its address if it has no token. */
export function clientOf(context: HandlerContext, limits: IdentityLimits): string {
  const call = { remoteAddress: clientAddressOf(context), headers: context.requestHeader };
  return clientOfCall(call, limits);
}

/** Like `clientOf`, for a unary call. */
export function clientOfCall(
  call: Pick<ServedCall, "remoteAddress" | "headers">,
  limits: IdentityLimits,
): string {
  const address = callerOf(call, limits);
  if (!requiresTokens(limits)) return address;
  // Not the header itself, which has many spellings for one token.
  return `${address} ${bearerToken(call.headers?.get("authorization") ?? null)}`;
}

/** Whether the listeners have checked the token of each call. */
export function requiresTokens(
  limits: Pick<ClientLimits, "clientTokenFile" | "clientTokens">,
): boolean {
  return Boolean(limits.clientTokenFile || limits.clientTokens);
}

/** Limits the concurrent streams of each client. */
export class StreamGate {
  readonly #open = new Map<string, number>();

  /** `purpose` names the streams in errors, and `fix` says how to get more. */
  constructor(
    private readonly maxStreams: number,
    private readonly purpose: string,
    private readonly fix = "end one first",
  ) {}

  /**
   * Counts a stream until its last reply has been sent or its caller has left. A stream past its deadline still counts,
   * since a caller that does not read keeps the replies in memory. Throws `overloaded`.
   */
  enter(client: string, context: HandlerContext): void {
    // `openCall` creates all contexts.
    (context as CallContext).onEnd = this.open(client);
  }

  /** Counts a stream until the caller calls the returned function. Throws `overloaded`. */
  open(client: string): () => void {
    const open = this.#open.get(client) ?? 0;
    if (open >= this.maxStreams) {
      const problem = `${open} streams of this client are open already for ${this.purpose}`;
      throw new HedgerowError("overloaded", `${problem}: ${this.fix}`);
    }
    this.#open.set(client, open + 1);
    return () => {
      const left = (this.#open.get(client) ?? 1) - 1;
      if (left > 0) this.#open.set(client, left);
      else this.#open.delete(client);
    };
  }
}
