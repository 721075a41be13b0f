import { HedgerowError } from "../errors.ts";
import { RunStepEnd, WorkerService } from "../gen/hedgerow/v1/workers_pb.ts";
import { isUnknownMethod } from "../rpc/errors.ts";
import { MAX_TIMEOUT_MS } from "../rpc/limits.ts";
import type { Peers } from "../rpc/port.ts";
import { onAbort } from "../runtime/abort.ts";
import { sleep } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { StepCall, StepResult } from "./step-call.ts";
import type { WorkerDirectory } from "./worker-directory.ts";
import type { WorkerHome } from "./worker-home.ts";

const { runStep, cancelStep } = WorkerService.method;

/** Milliseconds between two cancellations of a step whose home has not confirmed the first. */
const CANCEL_AGAIN_MS = 100;

interface HomeCallsOptions {
  readonly clock: Clock;
  readonly peers: Peers;
  readonly self: string;
  readonly leaseMs: number;
  readonly directory: WorkerDirectory;
  readonly home: WorkerHome;
}

/** An owner's calls to the homes of workers. */
export class HomeCalls {
  constructor(private readonly options: HomeCallsOptions) {}

  /**
   * Runs a step at a home. Resolves only when the handler has ended or has had its signal, so the key's turn lasts that
   * long. Returns null if the home has certainly not got the step.
   */
  async run(home: string, call: StepCall, signal: AbortSignal): Promise<StepResult | null> {
    const { self, clock } = this.options;
    const result =
      home === self
        ? await this.options.home.run(call, signal)
        : await this.#runRemote(home, call, signal);
    if (result?.mayRunMs) await sleep(clock, result.mayRunMs);
    return result;
  }

  /** Sends the cancellation until the home has the step. Aborting the call itself would lose the step's result. */
  async cancel(home: string, run: string, hasEnded: () => boolean): Promise<void> {
    const { peers, clock, leaseMs } = this.options;
    while (!hasEnded()) {
      const response = await peers
        .unary(home, cancelStep, { run }, { timeoutMs: leaseMs / 10 })
        .catch(() => null);
      if (response?.isKnown) return;
      await sleep(clock, CANCEL_AGAIN_MS);
    }
  }

  async #runRemote(home: string, call: StepCall, signal: AbortSignal): Promise<StepResult | null> {
    const { peers, clock, leaseMs, directory } = this.options;
    const node = directory.reached(home);
    if (node === undefined) return null;
    let hasEnded = false;
    const unfollow = onAbort(signal, () => void this.cancel(home, call.run, () => hasEnded));
    try {
      const options = { timeoutMs: MAX_TIMEOUT_MS, signal: node.lost };
      return await peers.unary(home, runStep, call, options);
    } catch (error) {
      const isRefusal = HedgerowError.is(error, "unavailable", "overloaded", "wrong_cluster");
      if (isRefusal || isUnknownMethod(error)) return null;
      if (HedgerowError.is(error, "too_large")) throw error;
      // The handler may run on until its worker's grant is over, or its home has canceled it.
      const mayRunMs = Math.max(0, node.respondedAt + leaseMs - clock.now());
      return { end: RunStepEnd.INTERRUPTED, mayRunMs };
    } finally {
      hasEnded = true;
      unfollow();
    }
  }
}
