import type { StepRequest } from "../../api/step-runner.ts";
import { HedgerowError } from "../../errors.ts";
import { RunStepEnd, WorkerService } from "../../gen/hedgerow/v1/workers_pb.ts";
import { depthIn } from "../../owners/callers.ts";
import type { ShardClaim } from "../../owners/shard-claim.ts";
import type { KeyShards } from "../../owners/shard-placement.ts";
import { isUnknownMethod } from "../../rpc/errors.ts";
import { MAX_TIMEOUT_MS } from "../../rpc/limits.ts";
import type { Peers } from "../../rpc/port.ts";
import { onAbort } from "../../runtime/abort.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { FullHomes } from "./full-homes.ts";
import type { StepCall, StepResult } from "./step-call.ts";
import type { StepLeaseServer } from "./step-leases.ts";
import type { ReachedNode, WorkerDirectory } from "./worker-directory.ts";
import type { WorkerHome } from "./worker-home.ts";
import type { WorkerTiming } from "./worker-timing.ts";

const { runStep, cancelStep } = WorkerService.method;

/** Milliseconds until an unconfirmed cancellation is sent again. The pause doubles up to `CANCEL_PAUSE_SHARE` of a lease. */
const CANCEL_AGAIN_MS = 100;
const CANCEL_PAUSE_SHARE = 0.25;
/** Milliseconds before each request for the confirmation of a signal. */
const CONFIRM_AFTER_MS = 250;
/** Milliseconds between the two confirmations that a handler ignores its signal, and the timeout of each. */
const STUCK_CHECK_MS = 1_000;
/** Maximum leases between two requests for a canceled step whose handler still runs. Thousands may ignore their signals. */
const HUNG_PAUSE_LEASES = 4;
/** Share of the lease after which a canceled step is given up, if its home says all that time that it does not have it. */
const UNKNOWN_SHARE = 0.5;

interface HomeCallsOptions {
  readonly clock: Clock;
  readonly peers: Peers;
  readonly self: string;
  readonly leaseMs: number;
  readonly directory: WorkerDirectory;
  readonly home: WorkerHome;
  readonly timing: WorkerTiming;
  readonly stepLeases: Pick<StepLeaseServer, "begin" | "end">;
  readonly keyShards: KeyShards;
}

/** The parts of a step that must learn of a wait for a lost worker. */
type WaitingStep = Pick<StepRequest, "attempt" | "setLostWorkerCheck">;

/** A step that a worker may have, at any home. */
interface OpenStep {
  readonly home: string;
  readonly call: StepCall;
  /** Called when the step has ended, or has had its signal. */
  onOver: (() => void) | null;
  hasEnded: boolean;
}

/** A step at another node. */
interface SentStep {
  readonly home: string;
  readonly run: string;
  readonly node: ReachedNode;
  /** Aborts the call that awaits the result. */
  readonly call: AbortController;
  phase: "running" | "canceled" | "ended";
  /** Infinity while this node renews the step's lease. */
  leaseEndsAt: number;
}

/** An owner's calls to the homes of workers. */
export class HomeCalls {
  readonly full: FullHomes;
  readonly #open = new Set<OpenStep>();

  constructor(private readonly options: HomeCallsOptions) {
    this.full = new FullHomes(options.clock);
  }

  /**
   * Runs a step at a home. Resolves only when the handler has ended or has had its signal, so the key's turn lasts that
   * long. Returns null if the home has certainly not got the step.
   */
  async run(
    home: string,
    call: StepCall,
    signal: AbortSignal,
    waiting: WaitingStep,
  ): Promise<StepResult | null> {
    const step: OpenStep = { home, call, onOver: null, hasEnded: false };
    this.#open.add(step);
    waiting.setLostWorkerCheck?.({
      isLost: () => this.#isWorkerLost(step),
      silentHome: () => (!step.hasEnded && this.options.directory.isSilent(home) ? home : null),
    });
    try {
      const result =
        home === this.options.self
          ? await this.options.home.run(call, signal)
          : await this.#runRemote(home, call, signal, waiting);
      if (result?.mayRunMs) await this.awaitGrantEnd(result.mayRunMs, waiting);
      return result;
    } finally {
      step.hasEnded = true;
      this.#open.delete(step);
      step.onOver?.();
    }
  }

  /** Keeps the shard of each ended claim from its next owner, until all its steps have ended or have had their signals. */
  keepUntilSignaled(claims: readonly ShardClaim[]): void {
    const { keyShards } = this.options;
    const byShard = Map.groupBy(this.#open, ({ call }) => keyShards.shardOf(call.key));
    for (const claim of claims) {
      const steps = byShard.get(claim.shard);
      if (steps === undefined) continue;
      const grant = claim.grant();
      void Promise.all(steps.map((step) => this.#awaitSignal(step))).then(() =>
        grant[Symbol.dispose](),
      );
    }
  }

  /** Resolves at the end of a canceled step, at its worker's confirmation, or at the end of its lease. */
  async #awaitSignal(step: OpenStep): Promise<void> {
    const { clock, timing } = this.options;
    using wait = new Operation(clock, "signal", {}, timing.stepLeaseOverMs);
    const { signal } = wait;
    step.onOver = () => wait.abandon();
    this.#open.delete(step);
    // Most handlers end at their signals, and need no confirmation.
    while (
      await sleep(clock, CONFIRM_AFTER_MS, signal).then(
        () => true,
        () => false,
      )
    ) {
      if (await this.#confirmSignal(step, timing.stepLeaseOverMs, signal)) return;
    }
  }

  /**
   * Whether something else than its handler may delay a canceled step. The handler is to blame only if its worker
   * confirms the signal twice without a result, since the first confirmation may have brought that signal.
   */
  async #isWorkerLost(step: OpenStep): Promise<boolean> {
    if (step.hasEnded) return false;
    if (!(await this.#confirmSignal(step, STUCK_CHECK_MS))) return true;
    await sleep(this.options.clock, STUCK_CHECK_MS);
    return step.hasEnded || !(await this.#confirmSignal(step, STUCK_CHECK_MS));
  }

  /** Whether a worker has the canceled step, and confirms its signal in time. */
  async #confirmSignal(
    { home, call: { run } }: OpenStep,
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<boolean> {
    const { clock, peers, self } = this.options;
    using wait = new Operation(clock, "signal", { signal }, timeoutMs);
    if (home === self) return await this.options.home.confirmSignal(run, wait.signal);
    const request = { run, awaitsSignal: true };
    const response = peers.unary(home, cancelStep, request, { timeoutMs, signal });
    return (await response.catch(() => null))?.isKnown === true;
  }

  /** Keeps the key's turn while a handler without a result may still lack its signal. An attempt does not time out meanwhile. */
  awaitGrantEnd(mayRunMs: number, { attempt }: WaitingStep): Promise<void> {
    attempt?.restartTimeout(mayRunMs);
    return sleep(this.options.clock, mayRunMs);
  }

  /**
   * Cancels a step, and asks for it until its end. Aborting the call itself would lose the step's result. But a silent
   * connection may have lost the request or the response, and the key must not wait for those.
   */
  async cancel(step: SentStep): Promise<void> {
    const { peers, clock, leaseMs, stepLeases } = this.options;
    const { home, run, node, call } = step;
    const maxPauseMs = CANCEL_PAUSE_SHARE * leaseMs;
    if (step.phase !== "running") return;
    step.phase = "canceled";
    step.leaseEndsAt = stepLeases.end(run, home);
    let unknownSince = Infinity;
    // A home that is out of reach cancels the steps by itself.
    for (let pauseMs = CANCEL_AGAIN_MS; step.phase === "canceled" && !node.lost.aborted;) {
      const response = await peers
        .unary(home, cancelStep, { run }, { timeoutMs: maxPauseMs })
        .catch(() => null);
      if (response?.isKnown) [unknownSince, pauseMs] = [Infinity, Math.max(pauseMs, maxPauseMs)];
      else if (response !== null) {
        unknownSince = Math.min(unknownSince, clock.now());
        if (clock.now() - unknownSince >= UNKNOWN_SHARE * leaseMs) return call.abort();
      }
      await sleep(clock, pauseMs);
      pauseMs = Math.min(2 * pauseMs, response?.isKnown ? HUNG_PAUSE_LEASES * leaseMs : maxPauseMs);
    }
  }

  async #runRemote(
    home: string,
    request: StepCall,
    signal: AbortSignal,
    waiting: WaitingStep,
  ): Promise<StepResult | null> {
    const { peers, clock, directory, stepLeases } = this.options;
    const node = directory.reached(home);
    if (node === undefined) return null;
    const call = new AbortController();
    const { run } = request;
    const step: SentStep = { home, run, node, call, phase: "running", leaseEndsAt: Infinity };
    const share = { home, prefix: request.step.prefix, depth: depthIn(request.callers) };
    stepLeases.begin(run, home);
    const unfollowSignal = onAbort(signal, () => void this.cancel(step));
    const unfollowNode = onAbort(node.lost, () => call.abort());
    try {
      const options = { timeoutMs: MAX_TIMEOUT_MS, signal: call.signal };
      const result = await peers.unary(home, runStep, request, options);
      if (result.end !== RunStepEnd.BUSY) this.full.onStepEnded(share);
      return result;
    } catch (error) {
      if (HedgerowError.is(error, "overloaded")) this.full.onRefused(share);
      const isRefusal = HedgerowError.is(error, "unavailable", "overloaded", "wrong_cluster");
      if (isRefusal || isUnknownMethod(error)) return null;
      if (HedgerowError.is(error, "too_large")) throw error;
      // The handler may run on until its lease is over. A delayed request may even start it.
      void this.cancel(step);
      await this.awaitGrantEnd(Math.max(0, step.leaseEndsAt - clock.now()), waiting);
      return { end: RunStepEnd.INTERRUPTED };
    } finally {
      step.phase = "ended";
      stepLeases.end(run, home);
      unfollowSignal();
      unfollowNode();
    }
  }
}
