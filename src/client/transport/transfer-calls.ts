import type { MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import type { CallOptions } from "@connectrpc/connect";
import { HedgerowError } from "../../errors.ts";
import { HedgerowService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { STREAM_WAIT_MS } from "../../rpc/limits.ts";
import { anySignal } from "../../runtime/abort.ts";
import { sleep } from "../../runtime/operation.ts";
import { rejectAfterTick } from "../../runtime/reject-after-tick.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { Calls } from "./calls.ts";
import { withFix } from "./connection.ts";
import { retryPauseMs } from "./retrier.ts";

/** Replaces the client's default timeout for a call with records, since a node waits 10 s for a silent host. */
export const RECORDS_TIMEOUT_MS = 30_000;
/** Maximum timeout of `CloseStream`, in milliseconds. No caller waits for it, and the node ends an unused stream by itself. */
const CLOSE_STREAM_TIMEOUT_MS = 2_000;
/** Minimum timeout of the read after a slow `AwaitStreams`, in milliseconds. The node's wait is added. */
const MIN_READ_TIMEOUT_MS = 1_000;

/** The default timeout of each call, from the client's, and whether the program has left that at its default. */
const TIMEOUTS = {
  spillOpen: (ms) => ms,
  spillFind: (ms) => ms,
  spillAppend: (ms, isDefault) => (isDefault ? RECORDS_TIMEOUT_MS : ms),
  spillFetch: (ms, isDefault) => (isDefault ? RECORDS_TIMEOUT_MS : ms),
  spillFree: (ms) => ms,
  openStream: (ms) => ms,
  writeStream: (ms) => ms + STREAM_WAIT_MS,
  readStream: (ms) => ms + STREAM_WAIT_MS,
  awaitStreams: (ms) => ms + STREAM_WAIT_MS,
  closeStream: (ms) => Math.min(ms, CLOSE_STREAM_TIMEOUT_MS),
} satisfies Record<string, (clientMs: number, isDefault: boolean) => number>;

type Name = keyof typeof TIMEOUTS;
type Methods = typeof HedgerowService.method;

/** `spentMs` shortens the call's timeout. */
type TransferOptions = CallOptions & { readonly spentMs?: number };

/** The calls of spill stores and streams, with their timeouts and retries. */
export interface TransferCalls {
  readonly clock: Clock;
  readonly warner: RateLimitedWarner;
  /** Aborts when the client is closed, and ends all calls. */
  readonly shutdown: AbortSignal;
  /** Fails with a HedgerowError. A call with records waits for an overloaded node without a limit. */
  call<N extends Name>(
    name: N,
    request: MessageInitShape<Methods[N]["input"]>,
    options?: TransferOptions,
  ): Promise<MessageShape<Methods[N]["output"]>>;
}

export interface TransferCallsOptions extends Pick<TransferCalls, "warner" | "shutdown"> {
  readonly calls: Calls;
  /** Number of the client's addresses. */
  readonly nodes: number;
  /** The client's timeout, and whether the program has left it at its default. */
  readonly timeoutMs: number;
  readonly hasDefaultTimeout: boolean;
}

export function transferCallsOf(options: TransferCallsOptions): TransferCalls {
  const { calls, warner, shutdown, hasDefaultTimeout } = options;
  const { clock, random } = calls.runtime;
  const recordCalls = calls.with({ retriesOverloaded: false });

  const callBy = async (
    by: Calls,
    name: Name,
    request: object,
    { spentMs = 0, ...given }: TransferOptions = {},
  ) => {
    if (shutdown.aborted) return await rejectAfterTick(clock, shutdown.reason);
    const method = HedgerowService.method[name];
    const minMs = Math.min(options.timeoutMs, MIN_READ_TIMEOUT_MS);
    const leftMs = Math.max(minMs, Math.ceil(options.timeoutMs - spentMs));
    const timeoutMs = TIMEOUTS[name](leftMs, hasDefaultTimeout);
    try {
      return await by.unary(method as never, request as never, { timeoutMs, ...given });
    } catch (error) {
      throw withFix(error);
    }
  };

  const moveRecords = async (name: Name, request: { handle?: string }, given?: CallOptions) => {
    for (let refusals = 0; ; refusals++) {
      try {
        return await callBy(recordCalls, name, request, given);
      } catch (error) {
        if (!HedgerowError.is(error, "overloaded")) throw error;
        // A refused call does not delay the store's expiry. The next one reports any lasting error.
        await callBy(calls, "spillFind", { store: request.handle }, given).catch(() => {});
        const { signal, leave } = anySignal(given?.signal ?? shutdown, shutdown);
        const pauseMs = retryPauseMs(random, options.nodes, refusals, error);
        await sleep(clock, pauseMs, signal).catch(() => {}); // the next call reports the end
        leave();
      }
    }
  };

  return {
    clock,
    warner,
    shutdown,
    call: (name, request, given) =>
      (name === "spillAppend" || name === "spillFetch"
        ? moveRecords(name, request as object, given)
        : callBy(calls, name, request, given)) as never,
  };
}
