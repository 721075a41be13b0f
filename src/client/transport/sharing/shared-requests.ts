import type { Runtime } from "../../../runtime/runtime.ts";
import type { PlainResponse } from "../connection.ts";
import { type BatchMethod, isActorCall } from "./call-kinds.ts";
import { CallQueue } from "./call-queue.ts";
import { SharedAttempt, type SharedAttemptOptions } from "./shared-attempt.ts";

/** The queues of a client: one for each address and kind of call. */
export class SharedRequests {
  readonly #queues = new Map<BatchMethod | "renewals" | "actors", Map<string, CallQueue>>();

  /** `shutdown` ends all batches. */
  constructor(
    private readonly runtime: Pick<Runtime, "clock" | "random">,
    private readonly shutdown: AbortSignal | undefined,
  ) {}

  /** Makes one attempt of a call that `carrier` can carry. Throws `NotSent`, or the attempt's error. */
  call(carrier: BatchMethod, options: SharedAttemptOptions): Promise<PlainResponse> {
    const call = new SharedAttempt(options);
    this.#queueOf(carrier, options).add(call);
    return call.response();
  }

  #queueOf(
    carrier: BatchMethod,
    { connection: { url }, isRenewal, method }: SharedAttemptOptions,
  ): CallQueue {
    const kind = isRenewal ? "renewals" : isActorCall(method) ? "actors" : carrier;
    const byUrl = this.#queues.get(kind) ?? new Map<string, CallQueue>();
    let queue = byUrl.get(url);
    if (queue === undefined) {
      queue = new CallQueue(this.runtime, carrier, this.shutdown, kind === "actors");
      this.#queues.set(kind, byUrl.set(url, queue));
    }
    return queue;
  }
}
