import { CallGate } from "../../concurrency/call-gate.ts";
import { HedgerowError, type Rejection } from "../../errors.ts";
import type {
  ChainedResult,
  DeliveryResult,
  StepChange,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import type { AttachmentLink } from "./attachment-calls.ts";
import { retryPause } from "./retry-pause.ts";
import { SLOW_RESULT_MS } from "./worker-retries.ts";

/** Maximum requests at once. With two, the node works on one while the other travels, and further results collect. */
const MAX_IN_FLIGHT = 2;
/** Maximum results of one request, and maximum bytes of its replies, states and failures unless it has only one. Proxies limit bodies. */
const MAX_RESULTS = 256;
const MAX_BYTES = 262_144;
/** Approximate bytes of the further fields of a result in a chain. */
const CHAINED_RESULT_BYTES = 32;

export type WireChange = Omit<StepChange, "$typeName" | "$unknown">;

/** The result of a handler that has run. */
export interface ChainedCallResult {
  readonly result: ChainedResult["result"];
  readonly rejection?: Rejection;
  readonly change?: WireChange;
}

/** A `DeliveryResult` without its number. */
export interface HandlerResult extends Omit<ChainedCallResult, "result"> {
  readonly result: DeliveryResult["result"];
  readonly wasInterrupted?: boolean;
  readonly changeWithActivities?: WireChange;
  readonly chain?: (ChainedCallResult & { readonly durationMs: number })[];
  /** With `chain`, and never sent: the result if only the first call had run. */
  readonly firstAlone?: () => HandlerResult;
}

type NumberedResult = HandlerResult & Pick<DeliveryResult, "number">;

/** Reports the results of an attachment's deliveries, and repeats a failed request. Results that are ready share a request. */
export class ResultSender {
  readonly #waiting: NumberedResult[] = [];
  readonly #senders = new CallGate();
  /** Whether a sender has yet to take its first results. */
  #isStarting = false;

  constructor(
    private readonly runtime: Runtime,
    private readonly link: AttachmentLink,
  ) {}

  add(result: NumberedResult): void {
    if (this.link.signal.aborted) return;
    this.#waiting.push(result);
    if (this.#isStarting || this.#senders.count >= MAX_IN_FLIGHT) return;
    void this.#sendWaiting();
  }

  /** Resolves when all results are sent, or after `limitMs`. */
  flushed(limitMs: number): Promise<void> {
    return this.#senders.drained(this.runtime.clock, limitMs);
  }

  async #sendWaiting(): Promise<void> {
    const leave = this.#senders.enter();
    this.#isStarting = true;
    await null; // handlers that end together share a request; a timer would cost a millisecond
    this.#isStarting = false;
    while (this.#waiting.length > 0) await this.#send(this.#takeBatch());
    leave();
  }

  #takeBatch(): NumberedResult[] {
    let bytes = 0;
    const end = this.#waiting.findIndex((result, index) => {
      bytes += bytesOf(result);
      return index === MAX_RESULTS || (index > 0 && bytes > MAX_BYTES);
    });
    return this.#waiting.splice(0, end === -1 ? MAX_RESULTS : end);
  }

  async #send(batch: NumberedResult[]): Promise<void> {
    const { link } = this;
    const { id: attachment, leaseMs: timeoutMs, signal, worker } = link;
    for (let failures = 0, results = batch; !signal.aborted; failures++) {
      try {
        const send = () =>
          link.calls.finishDeliveries({ attachment, results }, { timeoutMs, signal });
        await (worker?.race(SLOW_RESULT_MS, send) ?? send());
        return link.onSuccess("finishDeliveries");
      } catch (error) {
        const isTooLarge = HedgerowError.is(error, "too_large");
        if (isTooLarge && results.length > 1) return await this.#sendHalves(results);
        link.onFailure("finishDeliveries", error);
        if (isTooLarge) results = results.map(withoutReply);
      }
      if (worker?.isSearching("finishDeliveries")) failures = 0;
      await retryPause(this.runtime, failures, signal);
    }
  }

  /** Splits a request that is too large for a proxy. Otherwise small results would fail with a large one. */
  async #sendHalves(results: NumberedResult[]): Promise<void> {
    const half = Math.floor(results.length / 2);
    await this.#send(results.slice(0, half));
    await this.#send(results.slice(half));
  }
}

function bytesOf(of: HandlerResult): number {
  const { result, rejection, changeWithActivities, change = changeWithActivities, chain } = of;
  let bytes = 0;
  if (result.case === "reply") bytes += result.value.length;
  if (result.case === "failure") bytes += Buffer.byteLength(result.value);
  if (rejection !== undefined) bytes += Buffer.byteLength(rejection.code + rejection.text);
  if (change?.state !== undefined) bytes += Buffer.byteLength(change.state);
  for (const { input } of change?.startedActivities ?? []) bytes += Buffer.byteLength(input);
  for (const each of chain ?? []) bytes += CHAINED_RESULT_BYTES + bytesOf(each);
  return bytes;
}

/** A request that a proxy refuses for its size would never succeed, and would delay all later results. */
function withoutReply(refused: NumberedResult): NumberedResult {
  const { number, result, changeWithActivities, change = changeWithActivities } = refused;
  if (refused.firstAlone) return { number, ...refused.firstAlone() }; // the followers run again
  if (result.case !== "reply") return refused;
  const what = change === undefined ? "the reply" : "the step's result";
  const value = `${what} is too large for a proxy before the node: attach without the proxy`;
  return { number, result: { case: "failure", value } };
}
