import type {
  DescMessage,
  DescMethodUnary,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import { HedgerowError } from "../../errors.ts";
import { HedgerowService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Calls } from "../transport/calls.ts";
import { mayRepeat } from "../transport/retry-rules.ts";
import type { WorkerRetries } from "./worker-retries.ts";

type Methods = typeof HedgerowService.method;
type RequestOf<Name extends keyof Methods> = MessageInitShape<Methods[Name]["input"]>;
type ResponseOf<Name extends keyof Methods> = MessageShape<Methods[Name]["output"]>;

interface UnaryOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

type Unary<Name extends keyof Methods> = (
  request: RequestOf<Name>,
  options: UnaryOptions,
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

/** Each call goes to the client's current address, and moves that after a transient error. */
export function attachmentCallsOf(repeating: Calls): AttachmentCalls {
  const calls = repeating.with({ retries: 0, graceMs: 0 });
  const { addresses } = calls;
  const { attach, renewAttachment, finishDeliveries, detach, watchAttachment } =
    HedgerowService.method;
  const unary = <I extends DescMessage, O extends DescMessage>(method: DescMethodUnary<I, O>) => {
    return (request: MessageInitShape<I>, options: UnaryOptions) => {
      const url = addresses.current;
      return calls.unary(method, request, options).catch((error: unknown) => {
        if (mayRepeat(HedgerowError.from(error), "read")) addresses.leave(url);
        throw error;
      });
    };
  };
  return {
    attach: unary(attach),
    renewAttachment: unary(renewAttachment),
    finishDeliveries: unary(finishDeliveries),
    detach: unary(detach),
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
