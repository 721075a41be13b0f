import type { ClientMemory } from "../../concurrency/client-memory.ts";
import { ActorService, HedgerowService, RunService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { type BodyMeter, SMALL_BODY_BYTES, tooLargeError } from "../../rpc/read-body.ts";
import { pathOf } from "../../rpc/server.ts";
import { isOpen } from "../access/access.ts";

/** Share of the budget for each kind of arriving requests. */
const SHARE = 0.1;
const LARGE_BYTES = 512 * 1024;
const WITH_RENEWALS: ReadonlySet<string> = new Set(
  [HedgerowService.method.batchClaims, RunService.method.renewRuns].map(pathOf),
);
const RESULTS: ReadonlySet<string> = new Set(
  [HedgerowService.method.finishDeliveries, ActorService.method.finishActivities].map(pathOf),
);

/** Bytes of the arriving requests, by kind. So neither large requests nor those of other methods keep out a batch of renewals. */
export type ArrivingBytes = Record<"claims" | "medium" | "large", number>;

/** Counts the request of a call that passes a full node, only until it has arrived. A small one is never refused. */
export class ArrivalMeter implements BodyMeter {
  #kind: keyof ArrivingBytes = "medium";
  #bytes = 0;
  #isReleased = false;

  constructor(
    private readonly memory: ClientMemory,
    private readonly arriving: ArrivingBytes,
    private readonly path: string,
  ) {}

  countBody(length: number): void {
    if (length <= SMALL_BODY_BYTES || length <= this.#bytes || this.#isReleased) return;
    // A probe needs no token, so it must not take the memory of callers that have one.
    if (isOpen(this.path)) throw tooLargeError("request", SMALL_BODY_BYTES);
    this.#setBytes(0); // a request is not refused for its own size
    if (length > LARGE_BYTES) this.#kind = "large";
    else if (WITH_RENEWALS.has(this.path)) this.#kind = "claims";
    if (this.arriving[this.#kind] >= SHARE * this.memory.limit)
      throw this.memory.bulkRefusalError();
    this.#setBytes(length);
  }

  /** A node holds a worker's results until its home or the database has them. */
  onBodyReceived(): void {
    if (!RESULTS.has(this.path)) this.release();
  }

  release(): void {
    this.#isReleased = true;
    if (this.#bytes > 0) this.#setBytes(0);
  }

  #setBytes(bytes: number): void {
    this.arriving[this.#kind] += bytes - this.#bytes;
    this.memory.countBulk(bytes - this.#bytes);
    this.#bytes = bytes;
  }
}
