import { type Duration, durationFromMs } from "@bufbuild/protobuf/wkt";
import type { CallOptions } from "@connectrpc/connect";
import { mayRepeat } from "../../client/retry.ts";
import { HedgerowError } from "../../errors.ts";
import { onAbort } from "../../runtime/abort.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { HedgerowClient, OpenServers } from "../client.ts";
import type { CliContext } from "../context.ts";
import { typedFlags, values } from "../flags.ts";

/** Request for a lock or permit. */
export interface ClaimRequest {
  /** Id of the holder, new for each call. After a failed call the claim is released, and the id counts as ended. */
  readonly hold: string;
  readonly wait: Duration;
  /** Time that earlier calls have waited. */
  readonly waited: Duration;
}

/** The grant of a node. */
export interface Granted {
  /** Fencing token of a lock, or owner of a permit. */
  readonly id: string;
  /** Duration of the claim, counted from when the node sent it. */
  readonly lease: Duration | undefined;
}

/** The calls for a kind of claim: a lock or a permit. */
export interface ClaimCalls {
  acquire(client: HedgerowClient, request: ClaimRequest, call: CallOptions): Promise<Granted>;
  /** Returns the duration of the claim, counted from when the call was sent. */
  renew(
    client: HedgerowClient,
    claim: { readonly id: string; readonly hold: string },
    call: CallOptions,
  ): Promise<Duration | undefined>;
  release(client: HedgerowClient, id: string, call: CallOptions): Promise<unknown>;
  /**
   * The request for nodes of the first release, which grant claims only by streams. The first message is the grant. The
   * end of the stream on either side releases the claim.
   */
  open(
    client: HedgerowClient,
    request: Pick<ClaimRequest, "hold" | "wait">,
    call: CallOptions,
  ): AsyncIterable<Granted>;
}

/** A lock or permit that the command line renews and releases. */
export interface RemoteClaim extends Granted {
  renew(client: HedgerowClient, call: CallOptions): Promise<Duration | undefined>;
  release(client: HedgerowClient, call: CallOptions): Promise<unknown>;
  /** For a claim of a stream: resolves with the reason when the claim is lost before its lease is over. */
  readonly lost?: Promise<HedgerowError>;
}

/** Flag that releases the claim with this token or owner, and runs no command. */
export const RELEASE_FLAG = typedFlags("Server", {
  release: {
    ...values.optionalName,
    value: "CLAIM",
    verbatim: true,
    hidden: true,
    help: "release what a killed run held, and run nothing",
  },
});

/** Maximum wait of one call, in milliseconds. Proxies end requests that are quiet for longer. */
const LONGEST_WAIT_MS = 8_000;
/** Milliseconds after the end of the wait within which a node must respond. */
const ANSWER_MS = 5_000;
/** Pause after a refusal that did not wait, such as that of an owner whose earlier run was killed, in milliseconds. */
const PAUSE_MS = 500;

/**
 * Errors of older nodes for an unknown call, or for one without an owner. If the request is invalid for another
 * reason, the stream reports it.
 */
const OLDER_NODES_SAY = ["not_supported", "not_found", "invalid_argument"] as const;

/** Repeats the call until the claim is granted or `waitMs` have passed. Throws the last call's error. */
export async function takeClaim(
  context: CliContext,
  calls: ClaimCalls,
  servers: OpenServers,
  waitMs: number,
): Promise<RemoteClaim> {
  // Tries each server once, since this loop repeats the call.
  const client = servers.client({ retries: servers.urls.length - 1 });
  const { runtime, stop } = context;
  const { clock, random } = runtime;
  const since = clock.now();
  const remainingMs = () => Math.max(0, since + waitMs - clock.now());
  let refusal: HedgerowError | null = null;
  for (;;) {
    const wholeMs = remainingMs();
    const nextMs = Math.min(LONGEST_WAIT_MS, wholeMs);
    let hasWaitedAll = nextMs === wholeMs;
    const hold = random.id();
    const request = {
      hold,
      wait: durationFromMs(Math.round(nextMs)),
      waited: durationFromMs(Math.round(waitMs - wholeMs)),
    };
    const call = { timeoutMs: nextMs + ANSWER_MS, signal: stop };
    try {
      const taken = calls.acquire(client, request, call).then(({ id, lease }): RemoteClaim => ({
        ...{ id, lease },
        renew: (node, options) => calls.renew(node, { id, hold }, options),
        release: (node, options) => calls.release(node, id, options),
      }));
      return await taken.catch((error) => {
        if (!HedgerowError.is(error, ...OLDER_NODES_SAY)) throw error;
        hasWaitedAll = true;
        return takeByStream(context, calls, client, servers, wholeMs);
      });
    } catch (error) {
      // A last call with almost no time says less than the refusal before it.
      if (wholeMs < PAUSE_MS && HedgerowError.is(error, "not_acquired")) throw refusal ?? error;
      refusal = HedgerowError.is(error, "already_held") ? error : null;
      const leftMs = remainingMs();
      const isOver = leftMs < 1 || stop.aborted; // timers may fire a little early
      if (isOver || !(error instanceof HedgerowError) || !mayWaitOn(error)) throw error;
      if (error.code === "not_acquired") {
        if (hasWaitedAll) throw error;
        continue;
      }
      if (!HedgerowError.is(error, "already_held", "canceled")) servers.noteRetry(error);
      await sleep(clock, Math.min(leftMs, Math.max(PAUSE_MS, error.retryDelayMs ?? 0)), stop);
    }
  }
}

/**
 * After a broken call the claim may seem taken until its node notices. `canceled`: that node has withdrawn the hold, and
 * the client repeated the call at an older node, which requests no new permit.
 */
function mayWaitOn(error: HedgerowError): boolean {
  return (
    HedgerowError.is(error, "not_acquired", "already_held", "claim_lost", "canceled") ||
    mayRepeat(error, "none")
  );
}

/** Acquires the claim by a stream to one node. The claim is lost with that node or connection. */
async function takeByStream(
  { runtime: { clock, random }, stop }: CliContext,
  calls: ClaimCalls,
  client: HedgerowClient,
  servers: OpenServers,
  waitMs: number,
): Promise<RemoteClaim> {
  const stream = new AbortController();
  // A signal cancels the wait. Later signals go to the command.
  const unfollow = onAbort(stop, () => stream.abort());
  try {
    const hold = random.id();
    const request = { hold, wait: durationFromMs(Math.round(waitMs)) };
    const { signal } = stream;
    const messages = calls.open(client, request, { signal })[Symbol.asyncIterator]();
    using waiting = new Operation(clock, "the node's answer", {}, waitMs + ANSWER_MS);
    const { done, value: granted } = await waiting.race(messages.next());
    if (done) throw new HedgerowError("outcome_unknown", "the node ended the call: try again");
    const node = servers.client({ addresses: servers.url, graceMs: 0 });
    return {
      ...granted,
      renew: async (_, call) => (await node.keepHold({ hold }, call)).lease,
      release: async () => stream.abort(),
      lost: endOf(messages),
    };
  } catch (error) {
    stream.abort();
    throw error;
  } finally {
    unfollow();
  }
}

/** Resolves with the reason when the stream has ended. Never rejects. */
async function endOf(messages: AsyncIterator<unknown>): Promise<HedgerowError> {
  try {
    while (!(await messages.next()).done);
    return new HedgerowError("claim_lost", "the node has ended it");
  } catch (thrown) {
    return HedgerowError.from(thrown);
  }
}
