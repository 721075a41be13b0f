import type { Channel as GrpcChannel, Client } from "@grpc/grpc-js";
import { HedgerowError } from "../../errors.ts";
import type { Operation } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { SpannerClient } from "./client.ts";
import { Grpc, grpcCode, unreachable } from "./errors.ts";

/**
 * Milliseconds without any response after which a connection is given up, doubled each time. gRPC leaves connections
 * that were never established to the kernel, which keeps them for up to 15 minutes. The back-off keeps their number
 * small.
 */
const SILENT_MS = { first: 1_500, longest: 30_000 };
/** Maximum milliseconds that a call waits for a connection, except for the first one. */
const CONNECT_MS = 1_000;

type Channel = Pick<GrpcChannel, "getConnectivityState" | "watchConnectivityState">;

/** States of a channel, as gRPC numbers them. */
const State = { IDLE: 0, CONNECTING: 1, READY: 2 } as const;

/**
 * The current client. If its connection is silent, for example because a device on the path has dropped it, another
 * client replaces it. gRPC's keepalive would take two minutes to notice, and calls would wait forever for a connection that is
 * never established.
 */
export class LiveClient {
  /** The client with the number of its calls in progress. */
  #current: { readonly client: SpannerClient; calls: number };
  /** Start of the first call without a response; null if there is none. */
  #unansweredSince: number | null = null;
  #silentMs = SILENT_MS.first;
  #wasConnected = false;
  #replacing: Promise<void> | null = null;

  constructor(
    client: SpannerClient,
    /** Creates the next client; null: clients are not replaced. */
    private readonly another: ((former: SpannerClient) => Promise<SpannerClient>) | null,
    private readonly database: string,
    private readonly clock: Clock,
  ) {
    this.#current = { client, calls: 0 };
  }

  /** The client for a last call before `close`. */
  get current(): SpannerClient {
    return this.#current.client;
  }

  /** Makes one call with the client. Throws `unavailable` without a connection, and the errors of the call. */
  async use<T>(operation: Operation, call: (client: SpannerClient) => Promise<T>): Promise<T> {
    if (this.#isSilent()) {
      this.#replacing ??= this.#replace().finally(() => (this.#replacing = null));
    }
    if (this.#replacing !== null) await operation.race(this.#replacing);
    const used = this.#current;
    used.calls++;
    this.#unansweredSince ??= this.clock.now();
    let channel: Channel | null = null;
    try {
      channel = ((await used.client.initialize()) as unknown as Client).getChannel();
      await this.#connect(channel, operation);
      const response = await call(used.client);
      if (used === this.#current) this.#answered();
      return response;
    } catch (error) {
      if (used === this.#current && isServerResponse(error, channel)) this.#answered();
      throw error;
    } finally {
      used.calls--;
      // A replaced client is closed after its last call.
      if (used !== this.#current && used.calls === 0) void used.client.close();
    }
  }

  /** Closes the client. Calls in progress end on their own. */
  async close(): Promise<void> {
    await this.#replacing?.catch(() => {}); // the callers got the error
    await this.#current.client.close();
  }

  #isSilent(): boolean {
    const since = this.#unansweredSince;
    return this.another !== null && since !== null && this.clock.now() - since >= this.#silentMs;
  }

  #answered(): void {
    this.#unansweredSince = null;
    this.#silentMs = SILENT_MS.first;
  }

  async #replace(): Promise<void> {
    const former = this.#current;
    const client = await this.another?.(former.client);
    if (client === undefined) return;
    this.#current = { client, calls: 0 };
    this.#unansweredSince = null;
    this.#silentMs = Math.min(2 * this.#silentMs, SILENT_MS.longest);
    if (former.calls === 0) await former.client.close();
  }

  /**
   * Waits for a connection. Resolves at once if there is one, or if the connection has failed: the call then reports
   * the reason.
   */
  async #connect(channel: Channel, operation: Operation): Promise<void> {
    const boundMs = this.#wasConnected
      ? Math.min(CONNECT_MS, operation.remainingMs())
      : operation.remainingMs();
    const deadline = this.clock.now() + boundMs;
    for (;;) {
      const state = channel.getConnectivityState(true);
      if (state === State.READY) this.#wasConnected = true;
      if (state !== State.IDLE && state !== State.CONNECTING) return;
      const remainingMs = deadline - this.clock.now();
      if (remainingMs <= 0) {
        const message = `${operation.what}: ${unreachable(this.database)}`;
        throw new HedgerowError("unavailable", message);
      }
      const changed = Promise.withResolvers<void>();
      const wallMs = this.clock.wallMicros() / 1_000 + remainingMs;
      channel.watchConnectivityState(state, wallMs, () => changed.resolve());
      await operation.race(changed.promise);
    }
  }
}

/**
 * Whether the server has responded with this error. After a failed connection attempt gRPC itself ends all calls with
 * UNAVAILABLE until an attempt succeeds, and waits forever for a silent one.
 */
function isServerResponse(error: unknown, channel: Channel | null): boolean {
  const code = grpcCode(error);
  if (code === Grpc.UNAVAILABLE) return channel?.getConnectivityState(false) === State.READY;
  return code !== null && code !== Grpc.DEADLINE_EXCEEDED && code !== Grpc.CANCELLED;
}
