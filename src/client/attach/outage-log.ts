import { errorFields, type HedgerowError } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import { BLOCKED_FIX } from "../../portable/claims/block-meter.ts";
import { mayRepeat } from "../transport/retry-rules.ts";
import { type ClientGrant, LEADERSHIP } from "./client-grant.ts";

/** Logs the troubles of an attached process: each outage once, each kind of refusal within it, and each loss by time. */
export class OutageLog {
  /** The methods whose last call has failed. */
  readonly #failing = new Set<string>();
  readonly #logged = new Set<string>();

  constructor(private readonly logger: Logger) {}

  failed(method: string, error: HedgerowError): void {
    const isOutage = mayRepeat(error, "read");
    const kind = isOutage ? "outage" : error.code;
    this.#failing.add(method);
    if (this.#logged.has(kind)) return;
    this.#logged.add(kind);
    const problem = isOutage ? "the node is unavailable" : "the node has refused the attachment";
    this.logger.warn(`${problem}: trying again`, { method, ...errorFields(error) });
  }

  /** Logs a call that has failed because this process was blocked. Such a call is repeated. */
  failedByBlock(error: HedgerowError, blockedMs: number): void {
    const fields = { blockedMs: Math.round(blockedMs) };
    if (error.code === "claim_lost") {
      const problem = "the attachment has expired while this process was blocked";
      this.logger.warn(`${problem}: ${BLOCKED_FIX}`, fields);
    } else {
      const message = "a call has failed while this process was blocked";
      this.logger.debug(message, { ...fields, ...errorFields(error) });
    }
  }

  /** `blockedMs` is 0 unless a block of this process was the cause. */
  expired(grants: readonly ClientGrant[], blockedMs: number): void {
    const shards = grants.filter(({ shard }) => shard !== LEADERSHIP).length;
    const fields = { leadership: shards < grants.length, shards };
    if (blockedMs > 0) {
      const problem = "grants have expired while this process was blocked";
      this.logger.warn(`${problem}: ${BLOCKED_FIX}`, {
        ...fields,
        blockedMs: Math.round(blockedMs),
      });
    } else {
      const fix = "check the node, its database and the network";
      this.logger.warn(`grants were not renewed in time: ${fix}`, fields);
    }
  }

  /** Like `expired`, for a worker, whose only grant is its lease. */
  workerExpired(blockedMs: number): void {
    const problem = "the worker's lease was not renewed in time";
    if (blockedMs > 0) {
      const fields = { blockedMs: Math.round(blockedMs) };
      this.logger.warn(`${problem}, since this process was blocked: ${BLOCKED_FIX}`, fields);
    } else {
      this.logger.warn(`${problem}: check the nodes, their database and the network`);
    }
  }

  succeeded(method: string): void {
    if (!this.#failing.delete(method) || this.#failing.size > 0) return;
    this.#logged.clear();
    this.logger.info("the node serves this process again");
  }

  /** Forgets the calls of a lost attachment. The outage lasts until the next attachment has a stream. */
  awaitStream(): void {
    this.#failing.clear();
    this.#failing.add("watchAttachment");
  }
}
