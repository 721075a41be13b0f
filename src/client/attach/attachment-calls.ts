import { create, type MessageInitShape, type MessageShape } from "@bufbuild/protobuf";
import { HedgerowService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Calls } from "../transport/calls.ts";
import type { WorkerRetries } from "./worker-retries.ts";

type Methods = typeof HedgerowService.method;
type RequestOf<Name extends keyof Methods> = MessageInitShape<Methods[Name]["input"]>;
type ResponseOf<Name extends keyof Methods> = MessageShape<Methods[Name]["output"]>;

type Unary<Name extends keyof Methods> = (
  request: RequestOf<Name>,
  options: { readonly timeoutMs: number; readonly signal: AbortSignal },
) => Promise<ResponseOf<Name>>;

/** All I/O of an attached process. Each call is one attempt, and fails with a HedgerowError. */
export interface AttachmentCalls {
  readonly attach: Unary<"attach">;
  readonly renewAttachment: Unary<"renewAttachment">;
  readonly finishDeliveries: Unary<"finishDeliveries">;
  readonly detach: Unary<"detach">;
  /** The stream fails after `idleMs` without a byte. */
  readonly watchAttachment: (
    request: RequestOf<"watchAttachment">,
    options: { readonly idleMs: number; readonly signal: AbortSignal },
  ) => AsyncIterable<ResponseOf<"watchAttachment">>;
}

/**
 * A cheaper way to call `FinishDeliveries`. Returns whether the node has the results. Repeating a result has no effect,
 * so after a failure the usual call follows, and reports the error.
 */
export type ResultShortcut = (...call: Parameters<Unary<"finishDeliveries">>) => Promise<boolean>;

/** Returns null if there is no shortcut to this address. `headers`: those of the client's token. */
export type OpenResultShortcut = (
  address: string,
  headers: () => Promise<Headers>,
) => ResultShortcut | null;

export function attachmentCallsOf(
  repeating: Calls,
  shortcut: ResultShortcut | null,
): AttachmentCalls {
  const calls = repeating.with({ retries: 0, graceMs: 0 });
  const { attach, renewAttachment, finishDeliveries, detach, watchAttachment } =
    HedgerowService.method;
  return {
    attach: (request, options) => calls.unary(attach, request, options),
    renewAttachment: (request, options) => calls.unary(renewAttachment, request, options),
    finishDeliveries: async (request, options) =>
      (await shortcut?.(request, options))
        ? create(finishDeliveries.output)
        : await calls.unary(finishDeliveries, request, options),
    detach: (request, options) => calls.unary(detach, request, options),
    watchAttachment: (request, options) => calls.stream(watchAttachment, [request], options),
  };
}

/** One attachment, as its renewals, its stream and its results see it. */
export interface AttachmentLink {
  readonly calls: AttachmentCalls;
  readonly id: string;
  /** The attachment's lease in milliseconds. */
  readonly leaseMs: number;
  /** Aborts when the attachment has ended. */
  readonly signal: AbortSignal;
  /** Null unless the process is a worker. */
  readonly worker: WorkerRetries | null;
  onSuccess(method: keyof AttachmentCalls): void;
  onFailure(method: keyof AttachmentCalls, error: unknown): void;
}
