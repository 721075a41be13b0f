import { HedgerowError } from "../../errors.ts";
import {
  type AttachResponse,
  type Delivery,
  DeliveryKind,
  type MemberStatus,
  type WatchAttachmentResponse,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { BlockMeter, blockedText } from "../../portable/claims/block-meter.ts";
import { Operation } from "../../runtime/operation.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import { SILENT_STREAM_FIX } from "../transport/idle-timeout.ts";
import type { AttachmentCalls, AttachmentLink } from "./attachment-calls.ts";
import { AttachmentRenewer, type AttachmentRenewerOptions } from "./attachment-renewer.ts";
import { LEADERSHIP } from "./client-grant.ts";
import type { OpenDelivery } from "./delivery-runner.ts";
import { GrantTable, type GrantTableOptions, leaseMsOf } from "./grant-table.ts";
import { type HandlerResult, ResultSender } from "./result-sender.ts";
import { retryPause } from "./retry-pause.ts";
import { SLOW_OPENING_MS, SLOW_RESULT_MS, slowMs, WORKER_IDLE_MS } from "./worker-retries.ts";

/** Milliseconds for the last results and `Detach` together. If they fail, the node only waits for the granted time. */
const DETACH_MS = 2_000;

export interface ClientAttachmentOptions
  extends
    Pick<GrantTableOptions, "onGained" | "onLost" | "onExpired">,
    Pick<AttachmentRenewerOptions, "roles" | "taskFailures" | "onRenewed">,
    Pick<AttachmentLink, "calls" | "worker" | "onSuccess" | "onFailure"> {
  readonly runtime: Runtime;
  readonly node: AttachResponse;
  /** Resolves when the program's handlers may run. */
  readonly ready: Promise<void>;
  readonly onMembers: (members: readonly MemberStatus[]) => void;
  /** Called at the first response of each stream, after `onMembers`. */
  readonly onStreamOpened: () => void;
  /** Called when a stream breaks, and when the node reports a missed broadcast. */
  readonly onGap: () => void;
  /** Called in place of `onFailure` if a call has failed because this process was blocked. */
  readonly onBlocked: (error: HedgerowError, blockedMs: number) => void;
  /** Resolves when the delivery's handler has ended. Never rejects. */
  readonly handle: (open: OpenDelivery) => Promise<HandlerResult>;
}

/** One attachment at the node, from `Attach` to its loss or `Detach`. It renews, reads the stream, and sends results. */
export class ClientAttachment {
  readonly node: AttachResponse;
  readonly grants: GrantTable;
  readonly renewer: AttachmentRenewer;
  readonly #link: AttachmentLink;
  readonly #results: ResultSender;
  readonly #blocks: BlockMeter;
  readonly #end = new AbortController();
  readonly #streamEnd = new AbortController();
  /** The deliveries without a result by number. */
  readonly #open = new Map<bigint, Operation>();
  /** The deliveries that the newest renewal has canceled. A stream may still bring them. */
  #canceled: ReadonlySet<bigint> = new Set();
  #received = 0n;
  #isWatching = false;

  /** Begins to renew. The stream opens after the first renewal, when the node knows the roles. */
  constructor(private readonly options: ClientAttachmentOptions) {
    const { runtime, calls, node, roles, taskFailures, onGained, onLost, onExpired, onSuccess } =
      options;
    const { clock } = runtime;
    const link: AttachmentLink = {
      calls,
      id: node.attachment,
      leaseMs: leaseMsOf(node.lease),
      worker: options.worker,
      onSuccess,
      signal: this.#end.signal,
      onFailure: (method, error) => this.#fail(method, error),
    };
    const onUseChanged = () => this.renewer.renewSoon();
    const blocks = new BlockMeter(clock);
    const grants = new GrantTable({
      clock,
      blocks,
      lockNames: node,
      onGained,
      onLost,
      onExpired,
      onUseChanged,
    });
    const onRenewed = (unserved: string) => {
      options.onRenewed(unserved);
      if (!this.#isWatching) void this.#watch();
    };
    this.node = node;
    this.grants = grants;
    this.renewer = new AttachmentRenewer({
      clock,
      link,
      grants,
      blocks,
      roles,
      taskFailures,
      onRenewed,
      onCanceled: (numbers) => {
        this.#canceled = new Set(numbers);
        this.#cancel(numbers);
      },
    });
    this.#blocks = blocks;
    this.#link = link;
    this.#results = new ResultSender(runtime, link);
    this.renewer.renewSoon();
  }

  /** Aborts when the attachment is lost or detached. */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  /** Aborts the signals of all handlers that run or wait. */
  cancelDeliveries(reason: HedgerowError): void {
    for (const operation of this.#open.values()) operation.cancel(reason);
  }

  /** Ends the attachment. Call it when no grant is in use, since it confirms the end of all. */
  async detach(reason: HedgerowError): Promise<void> {
    const { runtime, onFailure } = this.options;
    const { calls, id: attachment, signal, worker } = this.#link;
    using operation = new Operation(runtime.clock, "detach", {}, DETACH_MS);
    this.#streamEnd.abort(reason);
    await this.#results.flushed(DETACH_MS / 2);
    if (signal.aborted) return;
    const request = { attachment, received: this.#received };
    const send = () =>
      calls.detach(request, { timeoutMs: operation.remainingMs(), signal: operation.signal });
    while (operation.ended === null) {
      try {
        await (worker?.race(SLOW_RESULT_MS, send) ?? send());
        break;
      } catch (error) {
        onFailure("detach", error);
        const isOver = HedgerowError.is(error, "claim_lost");
        if (isOver || !worker?.tolerates("detach", HedgerowError.from(error))) break;
      }
      await retryPause(runtime, 0, operation.signal);
    }
    operation.abandon(); // ends a slow request
    this.#end.abort(reason);
  }

  #fail(method: keyof AttachmentCalls, error: unknown): void {
    if (this.signal.aborted) return;
    const blockedMs = this.#blockedMsBefore(error);
    if (blockedMs > 0) this.options.onBlocked(HedgerowError.from(error), blockedMs);
    else this.options.onFailure(method, error);
    if (!HedgerowError.is(error, "claim_lost", "wrong_node")) return;
    if (error.code === "wrong_node" && this.#link.worker !== null) return;
    const cause = blockedMs > 0 ? blockedText(blockedMs) : error.message;
    const reason = new HedgerowError("claim_lost", `the attachment is lost: ${cause}`);
    this.#end.abort(reason);
    this.#streamEnd.abort(reason);
    void this.grants.close();
    this.cancelDeliveries(reason);
  }

  /** Milliseconds of a recent block of this process that explains the error; else 0. */
  #blockedMsBefore(error: unknown): number {
    if (!HedgerowError.is(error, "timeout", "outcome_unknown", "claim_lost")) return 0;
    const quarterMs = this.#link.leaseMs / 4;
    const blockedMs = this.#blocks.blockedMsSince(this.options.runtime.clock.now() - quarterMs);
    return blockedMs >= quarterMs ? blockedMs : 0;
  }

  /** Reads one stream after another. Each continues after the last received delivery, and its end is a gap in the broadcasts. */
  async #watch(): Promise<void> {
    const { runtime, ready, onMembers, onStreamOpened, onGap } = this.options;
    const { calls, id: attachment, leaseMs, worker, onSuccess } = this.#link;
    const { signal } = this.#streamEnd;
    const idleMs = worker === null ? leaseMs : WORKER_IDLE_MS;
    let unopened = 0;
    this.#isWatching = true;
    for (let sequence = 1n, failures = 0; !signal.aborted; sequence++, failures++) {
      let isOpen = false;
      // A later stream replaces an earlier one at the node, so a worker ends a slow opening instead of waiting beside it.
      using stream = new Operation(runtime.clock, "stream", { signal }, Infinity);
      const openingMs = Math.min(slowMs(SLOW_OPENING_MS, unopened), idleMs);
      const opening = worker?.afterSilence(openingMs, () => stream.cancel(slowOpeningError()));
      try {
        const request = { attachment, received: this.#received, sequence };
        const call = { idleMs, signal: stream.signal };
        for await (const response of calls.watchAttachment(request, call)) {
          if (signal.aborted) break;
          if (response.members.length > 0) onMembers(response.members);
          if (!isOpen) {
            [isOpen, failures] = [true, 0];
            opening?.cancel();
            onSuccess("watchAttachment");
            onStreamOpened();
            await ready;
          }
          if (!signal.aborted) this.#accept(response);
        }
      } catch (error) {
        if (!signal.aborted) this.#fail("watchAttachment", error);
      }
      opening?.cancel();
      unopened = isOpen ? 0 : unopened + 1;
      if (isOpen) onGap();
      if (worker?.isSearching("watchAttachment")) failures = 0;
      await retryPause(runtime, failures, signal);
    }
  }

  #accept({ deliveries, canceled, renewNow, gap }: WatchAttachmentResponse): void {
    if (renewNow) this.renewer.renewSoon();
    if (gap) this.options.onGap();
    for (const delivery of deliveries) {
      if (delivery.number > this.#received) void this.#deliver(delivery);
    }
    this.#cancel(canceled);
  }

  #cancel(numbers: readonly bigint[]): void {
    for (const number of numbers) {
      this.#open.get(number)?.cancel(new HedgerowError("canceled", "the sender no longer waits"));
    }
  }

  async #deliver(delivery: Delivery): Promise<void> {
    const { runtime, handle } = this.options;
    const { number, kind, shard, token } = delivery;
    const timeoutMs = delivery.stream === undefined ? delivery.timeoutMs : Infinity;
    const held = this.grants.held(kind === DeliveryKind.KEY ? shard : LEADERSHIP);
    const grant = held?.token === token && !this.#canceled.has(number) ? held : null;
    using operation = new Operation(runtime.clock, "handler", {}, timeoutMs, grant?.signal);
    this.#received = number;
    this.#open.set(number, operation);
    const result = await handle({
      delivery,
      grant,
      operation,
      maxReplyBytes: this.node.maxMessageBytes,
    });
    this.#open.delete(number);
    const hasFailed = this.#link.worker !== null && result.result.case === "failure";
    const cause = hasFailed && { wasInterrupted: grant?.signal.aborted === true };
    this.#results.add({ number, ...result, ...cause });
  }
}

function slowOpeningError(): HedgerowError {
  const problem = "the attachment's stream has not opened in time";
  return new HedgerowError("timeout", `${problem}: ${SILENT_STREAM_FIX}`);
}
