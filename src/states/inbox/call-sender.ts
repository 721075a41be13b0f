import { HedgerowError } from "../../errors.ts";
import { OwnedInboxService } from "../../gen/hedgerow/v1/inbox_pb.ts";
import { callNode, type LeaderAccess } from "../../leader/call-leader.ts";
import type { Owners } from "../../owners/owners.ts";
import { isUnknownMethod } from "../../rpc/errors.ts";
import { Operation } from "../../runtime/operation.ts";
import type { WaitingCall } from "../../store/inbox-ports.ts";
import { keyMovedError } from "../step-errors.ts";
import { againIn, CALL_TIMEOUT_MS, type CallResult, WAIT_MS, waitMsOf } from "./call-rules.ts";

/**
 * Timeout of a request in milliseconds. It covers the owner's wait for earlier handlers of the key, the call's own
 * handler, and the commit. A handler that has started keeps running after this timeout.
 */
const REQUEST_TIMEOUT_MS = 2 * CALL_TIMEOUT_MS;

export interface CallSenderOptions extends Pick<
  LeaderAccess,
  "runtime" | "peers" | "self" | "routes" | "shutdown"
> {
  readonly owners: Pick<Owners, "ownerOf">;
  /** Called with the error of a failed request, unless the key has merely moved or a node is stopping. */
  readonly onError: (error: unknown) => void;
}

interface OpenRequest {
  readonly key: string;
  readonly owner: string;
  readonly operation: Operation;
}

/** Asks a key's owner to run one queued call. The drainer needs it for the owners that take no keys from it. */
export class CallSender {
  readonly #open = new Set<OpenRequest>();

  constructor(private readonly options: CallSenderOptions) {}

  /**
   * Asks the key's owner to run `call`, unless the key's preceding call, `previousId`, still waits. Never rejects:
   * after an error the result only says when to try again. That is safe even if the call has run, since its commit
   * deletes its row, and an owner ignores a call without a row.
   */
  async send(key: string, call: WaitingCall, previousId = ""): Promise<CallResult> {
    const { runtime, owners, shutdown, onError } = this.options;
    const owner = owners.ownerOf(key)?.address;
    if (owner === undefined) return againIn(WAIT_MS.min);
    using operation = new Operation(runtime.clock, "queued call", {}, REQUEST_TIMEOUT_MS, shutdown);
    const open = { key, owner, operation };
    this.#open.add(open);
    try {
      const { runQueuedCall } = OwnedInboxService.method;
      const request = { key, id: call.id, previousId };
      const limits = { ...operation.limits(), what: operation.what };
      return await operation.race(callNode(this.options, owner, runQueuedCall, request, limits));
    } catch (error) {
      if (HedgerowError.is(error, "moved", "stopped")) return againIn(WAIT_MS.min);
      onError(isUnknownMethod(error) ? olderOwnerError(owner) : error);
      return againIn(waitMsOf(call));
    } finally {
      this.#open.delete(open);
    }
  }

  /**
   * Cancels the open requests whose keys have another owner now. If the former owner is frozen, those keys' calls would
   * otherwise wait until the requests time out.
   */
  abandonMovedRequests(): void {
    for (const { key, owner, operation } of this.#open)
      if (this.options.owners.ownerOf(key)?.address !== owner) operation.cancel(keyMovedError(key));
  }
}

function olderOwnerError(owner: string): HedgerowError {
  return new HedgerowError(
    "not_supported",
    `their owner ${owner} is older than 0.10.0: update that node`,
  );
}
