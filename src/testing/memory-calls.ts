import { HedgerowError } from "../client/node.ts";
import { type CallId, isRecordedRejection } from "../portable/actors/call-id.ts";
import { formatCanonical, parseCanonical } from "../actors/steps/canonical-json.ts";
import type { OfflineClock } from "./offline-clock.ts";

/** Maximum bytes of the reply to a call with an id. */
export const MAX_RECORDED_REPLY_BYTES = 64 * 1024;

interface CallRecord {
  readonly message: string;
  readonly verdict: Uint8Array | HedgerowError;
  readonly expiresAt: number;
}

/** The results of an offline actor's calls with an id. They outlast a deletion of the actor, and expire by its clock. */
export class MemoryCalls {
  readonly #records = new Map<string, CallRecord>();

  constructor(
    private readonly key: string,
    private readonly clock: OfflineClock,
  ) {}

  /** Returns or throws the result of the first call with this id. Calls `run` if there is none. */
  async runOnce(
    { id, ttlMs }: CallId,
    data: Uint8Array,
    run: () => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const message = formatCanonical(parseCanonical(data) ?? data.join());
    let record = this.#records.get(id);
    if (record === undefined || record.expiresAt <= this.clock.nowMs()) {
      const verdict = await run().catch((error: unknown) => {
        if (HedgerowError.is(error, "rejected") && isRecordedRejection(error)) return error;
        throw error;
      });
      record = { message, verdict, expiresAt: this.clock.nowMs() + ttlMs };
      this.#records.set(id, record);
    }
    if (record.message !== message) {
      const problem = `${JSON.stringify(this.key)} has already handled a call with the id ${JSON.stringify(id)} and other data`;
      throw new HedgerowError("conflict", `${problem}: retry with that call's data for its result`);
    }
    if (record.verdict instanceof HedgerowError) throw record.verdict;
    return record.verdict;
  }
}
