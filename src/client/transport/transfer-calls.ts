import type { MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import type { CallOptions } from "@connectrpc/connect";
import { HedgerowError } from "../../errors.ts";
import { HedgerowService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Logger } from "../../observe/logger.ts";
import { STREAM_WAIT_MS } from "../../rpc/limits.ts";
import { rejectAfterTurn } from "../../runtime/reject-after-turn.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { Calls } from "./calls.ts";
import { UnknownMethod, withFix } from "./connection.ts";

/** Default timeout of a client in milliseconds. */
const DEFAULT_TIMEOUT_MS = 10_000;
/** Replaces that default for a call with records, since a node waits 10 s for a silent host. Any other timeout holds. */
export const RECORDS_TIMEOUT_MS = 30_000;
/** Maximum timeout of `CloseStream`, in milliseconds. No caller waits for it, and the node ends an unused stream by itself. */
const CLOSE_STREAM_TIMEOUT_MS = 2_000;
/** Maximum timeout of `AwaitStreams`, in milliseconds. The streams' own reads get the rest of their time. */
const AWAIT_STREAMS_TIMEOUT_MS = 5_000;
/** Milliseconds that a read has besides the node's wait, even if a failed `AwaitStreams` has used up its time. */
const MIN_READ_TIMEOUT_MS = 1_000;

function recordsTimeoutMs(clientMs: number): number {
  return clientMs === DEFAULT_TIMEOUT_MS ? RECORDS_TIMEOUT_MS : clientMs;
}

/** The default timeout of each call, from the client's. */
const TIMEOUTS = {
  spillOpen: (ms) => ms,
  spillFind: (ms) => ms,
  spillAppend: recordsTimeoutMs,
  spillFetch: recordsTimeoutMs,
  spillFree: (ms) => ms,
  openStream: (ms) => ms,
  writeStream: (ms) => ms + STREAM_WAIT_MS,
  readStream: (ms) => ms + STREAM_WAIT_MS,
  awaitStreams: (ms) => Math.min(ms + STREAM_WAIT_MS, AWAIT_STREAMS_TIMEOUT_MS),
  closeStream: (ms) => Math.min(ms, CLOSE_STREAM_TIMEOUT_MS),
} satisfies Record<string, (clientMs: number) => number>;

type Name = keyof typeof TIMEOUTS;
type Methods = typeof HedgerowService.method;

/** The calls of spill stores and streams, with their timeouts and retries. */
export interface TransferCalls {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Aborts when the client is closed, and ends all calls. */
  readonly shutdown: AbortSignal;
  /** Fails with a HedgerowError. The timeout is shorter by `spentMs`. */
  call<N extends Name>(
    name: N,
    request: MessageInitShape<Methods[N]["input"]>,
    options?: CallOptions & { readonly spentMs?: number },
  ): Promise<MessageShape<Methods[N]["output"]>>;
}

export function transferCallsOf(
  calls: Calls,
  clientTimeoutMs: number,
  shutdown: AbortSignal,
  logger: Logger,
): TransferCalls {
  const { clock } = calls.runtime;
  return {
    clock,
    logger,
    shutdown,
    async call(name, request, { spentMs = 0, ...options } = {}) {
      if (shutdown.aborted) return await rejectAfterTurn(clock, shutdown.reason);
      const method = HedgerowService.method[name];
      const minMs = Math.min(clientTimeoutMs, MIN_READ_TIMEOUT_MS);
      const timeoutMs = TIMEOUTS[name](Math.max(minMs, clientTimeoutMs - spentMs));
      try {
        return await calls.unary(method as never, request as never, { timeoutMs, ...options });
      } catch (error) {
        const isUnknown = HedgerowError.is(error) && isUnknownMethod(error);
        throw isUnknown ? olderNodeError(name, error) : withFix(error);
      }
    },
  };
}

/** An older release takes an unknown method for a write, and refuses these two reads to a read-only token. */
function isUnknownMethod({ code, message, cause }: HedgerowError): boolean {
  if (code === "forbidden") return /HedgerowService\/Spill(Find|Fetch) /.test(message);
  return cause instanceof UnknownMethod;
}

function olderNodeError(name: Name, cause: HedgerowError): HedgerowError {
  const feature = name.startsWith("spill") ? "spill stores" : "streams";
  const problem = `the node is older than 0.7.0, and lacks the calls for a client's ${feature}`;
  return new HedgerowError("not_supported", `${problem}: update the node`, { cause });
}
