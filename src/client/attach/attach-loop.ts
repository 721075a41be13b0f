import type { MessageInitShape } from "@bufbuild/protobuf";
import { errorFields, HedgerowError } from "../../errors.ts";
import type { AttachResponse, StateHandlersSchema } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Logger } from "../../observe/logger.ts";
import { policyToWire } from "../../portable/actors/alarm-policies.ts";
import { Operation } from "../../runtime/operation.ts";
import type { CallOptions, Runtime } from "../../runtime/runtime.ts";
import { mayRepeat } from "../transport/retry-rules.ts";
import type { AttachmentCalls } from "./attachment-calls.ts";
import type { MemberSteps } from "./delivery-runner.ts";
import type { OutageLog } from "./outage-log.ts";
import { REFUSAL_PAUSE_MS, retryPause } from "./retry-pause.ts";
import { isMisrouted, SLOW_OPENING_MS, type WorkerRetries } from "./worker-retries.ts";

/** Default milliseconds that `start` waits for the node. In a pod the node may start long after the service. */
const WAIT_MS = 60_000;
/** Timeout of one call of `Attach`, in milliseconds. The node responds from its memory, so one that takes longer hangs. */
const ATTACH_MS = 5_000;

export interface AttachLoopOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly outages: OutageLog;
  readonly calls: Pick<AttachmentCalls, "attach" | "detach">;
  /** Name of the process in the node's log and status. */
  readonly process: string;
  /** The handlers of states; undefined if the process has none. */
  readonly steps: MemberSteps | undefined;
  /** Whether the process has handlers of states and no others, as a worker has. */
  readonly mayBeWorker: boolean;
  readonly retries: WorkerRetries;
  /** Aborts when the process begins to close, and ends the loop. */
  readonly closing: AbortSignal;
  /** Runs an attachment. Resolves when it has ended, and its grants are no longer in use. */
  readonly serve: (node: AttachResponse) => Promise<void>;
}

/** Attaches a process to its node, and again after each lost attachment. Decides which failures reach the caller of `attach`. */
export class AttachLoop {
  /** While the program awaits `attach`, a refusal fails that call. Once it runs, refusals are only logged. */
  #program: "awaiting" | "running" = "awaiting";
  /** Settles at the first stream's first response, or at a refusal before it. */
  readonly #opened = Promise.withResolvers<void>();
  #lastFailure: { readonly method: keyof AttachmentCalls; readonly error: HedgerowError } | null =
    null;
  /** Whether the node has named a retry delay, as it does while it waits for its database. That renews the default wait. */
  #isAskedToWait = false;
  /** Stays true once a node has made the process a worker. */
  #isWorker = false;

  constructor(private readonly options: AttachLoopOptions) {}

  /** Whether the program has the result of `attach`. */
  get isProgramRunning(): boolean {
    return this.#program === "running";
  }

  /** Whether only a node with `--workers` may take the process. */
  get #needsWorkers(): boolean {
    return this.#isWorker || this.options.retries.addresses.urls.length > 1;
  }

  /** Starts the loop, and resolves at the first stream's first response. The loop goes on even if this fails. */
  async start(wait: CallOptions): Promise<void> {
    const { runtime, closing } = this.options;
    void this.#stayAttached();
    for (;;) {
      using waiting = new Operation(runtime.clock, "attach", wait, WAIT_MS, closing);
      try {
        return await waiting.race(this.#opened.promise);
      } catch (error) {
        if (!HedgerowError.is(error, "timeout")) throw error;
        if (wait.timeoutMs !== undefined || !this.#isAskedToWait)
          throw this.#noNodeError(waiting.timeoutMs);
        this.#isAskedToWait = false;
      }
    }
  }

  startInBackground(): void {
    this.#program = "running";
    void this.#stayAttached();
  }

  /** Called at the first response of each stream. */
  onStreamOpened(): void {
    this.#program = "running";
    this.#opened.resolve();
    this.options.retries.onSuccess("attach");
  }

  /** Called if the node can never run some work of the process. `problem` is the line for the log. */
  onUnsupported(problem: string, error: HedgerowError): void {
    if (this.isProgramRunning) this.options.logger.error(problem, errorFields(error));
    else this.#opened.reject(error);
  }

  /** Called when a call of the attachment has failed. */
  onFailure(method: keyof AttachmentCalls, thrown: unknown): void {
    const { closing, logger } = this.options;
    const error = HedgerowError.from(thrown);
    this.#lastFailure = { method, error };
    this.#isAskedToWait ||= asksToWait(error);
    if (closing.aborted || !this.#tolerates(method, error)) this.#report(method, error);
    else if (error.code === "claim_lost")
      logger.info("the worker's attachment has ended: attaching again", errorFields(error));
    else logger.debug("a call has failed: trying again", { method, ...errorFields(error) });
  }

  /** Whether another node may serve the call, so that the failure is not reported yet. */
  #tolerates(method: keyof AttachmentCalls, error: HedgerowError): boolean {
    const { retries, mayBeWorker } = this.options;
    // The search for an attachment lasts until one has a stream.
    if (this.#needsWorkers)
      return retries.tolerates(error.code === "claim_lost" ? "attach" : method, error);
    const isStarting = method === "attach" || !this.isProgramRunning;
    return mayBeWorker && isStarting && isMisrouted(error) && retries.tolerates("attach", error);
  }

  #report(method: keyof AttachmentCalls, error: HedgerowError): void {
    const { closing, logger, outages } = this.options;
    if (closing.aborted)
      logger.debug("a call has failed while closing", { method, ...errorFields(error) });
    else if (this.isProgramRunning || isTemporary(error)) outages.failed(method, error);
    else this.#opened.reject(error);
  }

  async #stayAttached(): Promise<void> {
    const { runtime, closing: signal, outages, retries, serve } = this.options;
    for (let failures = 0; !signal.aborted; failures++) {
      const began = runtime.clock.now();
      let isRefused = false;
      try {
        const node = await this.#attach();
        if (!signal.aborted) await serve(node);
        // An attachment that has lasted ends the back-off.
        if (runtime.clock.now() - began > ATTACH_MS) failures = 0;
      } catch (error) {
        this.onFailure("attach", error);
        if (retries.isSearching("attach")) failures = 0;
        else isRefused = !isTemporary(HedgerowError.from(error));
      }
      outages.awaitStream();
      await retryPause(runtime, failures, signal, isRefused ? REFUSAL_PAUSE_MS : undefined);
    }
  }

  async #attach(): Promise<AttachResponse> {
    const { calls, process, steps, retries, logger, closing: signal } = this.options;
    const call = { timeoutMs: ATTACH_MS, signal };
    // No caller would get a refusal of one handler, and it would stop the others.
    const partial = this.isProgramRunning && { allowsUnserved: true };
    const states = steps && { stateHandlers: stateHandlersOf(steps), ...partial };
    const again = this.#isWorker && { wasWorker: true };
    const send = () => calls.attach({ process, knowsWorkers: true, ...states, ...again }, call);
    const detach = ({ attachment }: AttachResponse) =>
      calls.detach({ attachment }, call).catch((error: unknown) => {
        logger.debug("an unused attachment is left to expire", errorFields(error));
      });
    const node = await (this.#needsWorkers ? retries.race(SLOW_OPENING_MS, send, detach) : send());
    if (this.#needsWorkers && node.isWorker !== true) {
      await detach(node);
      throw sidecarError(node.name, retries.addresses.urls.length > 1);
    }
    this.#isWorker = node.isWorker === true;
    retries.onAttached();
    return node;
  }

  #noNodeError(waitMs: number): HedgerowError {
    const { method, error: cause } = this.#lastFailure ?? {};
    if (cause !== undefined && isMisrouted(cause)) return cause;
    if (cause !== undefined && (asksToWait(cause) || method === "watchAttachment"))
      return new HedgerowError(
        "unavailable",
        `attach: not done within ${waitMs} ms: ${cause.message}`,
        { cause },
      );
    const problem = `no node has responded within ${waitMs} ms${cause ? ` (${cause.message})` : ""}`;
    const fix =
      "start one with --attach, or with --state-prefix for actors, or correct the address";
    return new HedgerowError("unavailable", `attach: ${problem}: ${fix}`, { cause });
  }
}

function stateHandlersOf(steps: MemberSteps): MessageInitShape<typeof StateHandlersSchema> {
  const handlers = steps.prefixes.map((prefix) => {
    const version = steps.versionOf(prefix) ?? 1;
    const timeoutMs = steps.alarmTimeoutMs(prefix);
    const named = Array.from(steps.namedAlarms(prefix) ?? [], ([name, policy]) =>
      policyToWire(name, policy),
    );
    const activities = Array.from(
      steps.activities?.(prefix) ?? [],
      ([name, { hasDone, hasFailed }]) => ({ name, hasDone, hasFailed }),
    );
    const methods = steps.methodsOf?.(prefix);
    return {
      prefix,
      handlesAlarm: timeoutMs !== null,
      alarmTimeoutMs: timeoutMs ?? 0,
      version: version === 1 ? 0 : version, // 0 means 1
      maxConcurrentAlarms: steps.maxConcurrentAlarms(prefix) ?? 0,
      ...(named.length > 0 && { namedAlarms: { handlers: named } }),
      ...(activities.length > 0 && { activities }),
      ...(methods && { methods: { names: [...methods] } }),
    };
  });
  return { handlers };
}

function sidecarError(node: string, hasSeveralAddresses: boolean): HedgerowError {
  const [subject, otherFix] = hasSeveralAddresses
    ? ["a process with several addresses", "give only the URL of the node beside this process"]
    : ["this process", "restart the process"];
  const problem = `${subject} is a worker, but ${node} takes none`;
  const fix = `give all nodes --workers, or ${otherFix}`;
  return new HedgerowError("not_supported", `attach: ${problem}: ${fix}`);
}

function asksToWait({ code, retryDelayMs = 0 }: HedgerowError): boolean {
  return code === "unavailable" && retryDelayMs > 0;
}

function isTemporary(error: HedgerowError): boolean {
  return mayRepeat(error, "read") || error.code === "claim_lost";
}
