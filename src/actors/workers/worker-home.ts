import type { Attachment } from "../../attach/attachment.ts";
import type { HandlerFailures } from "../../attach/handler-failures.ts";
import { followersBytesOf, stepLengthOf } from "../../attach/outbox.ts";
import type { StateHandler } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { RunStepEnd, WorkerService } from "../../gen/hedgerow/v1/workers_pb.ts";
import type { ActorMemory } from "../../owners/actor-memory.ts";
import { depthIn } from "../../owners/callers.ts";
import { type PeerRoute, serve } from "../../rpc/port.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import { checkListLimits, type WorkerDeclaration, serviceNameOf } from "./list-limits.ts";
import type { StepCall, StepResult } from "./step-call.ts";
import { SKIPPED, Worker } from "./worker.ts";
import type { WorkerDirectory } from "./worker-directory.ts";
import { type OwnGroup, signatureOf } from "./worker-group.ts";
import { WorkerPool } from "./worker-pool.ts";
import type { WorkerTiming } from "./worker-timing.ts";

const { runStep, cancelStep } = WorkerService.method;

/** Memory of another node's step, without its message and its state. */
const STEP_BYTES = 4 * 1024;

interface WorkerHomeOptions {
  readonly runtime: Runtime;
  /** The cluster's number of shards. */
  readonly shards: number;
  readonly handlerFailures: HandlerFailures;
  readonly self: string;
  readonly timing: WorkerTiming;
  readonly sessionHeldForMs: () => number;
  readonly memory: ActorMemory;
  readonly directory: () => Pick<
    WorkerDirectory,
    "reached" | "refresh" | "resumedAt" | "stepLeaseMs"
  >;
}

/** A step of another node. */
interface RemoteStep {
  readonly owner: string;
  readonly cancel: AbortController;
  /** Whether the owner may no longer wait for the result. */
  isOrphaned: boolean;
}

/** This node's workers. Runs the steps of all owners in them. */
export class WorkerHome {
  readonly routes: readonly PeerRoute[] = [
    serve(runStep, async ({ step, ...call }, { signal }) =>
      step === undefined ? SKIPPED : await this.#runRemote({ ...call, step }, signal),
    ),
    serve(cancelStep, async ({ run, awaitsSignal }, { signal }) => {
      const step = this.#remoteSteps.get(run);
      step?.cancel.abort();
      if (step === undefined) return { isKnown: false };
      return { isKnown: !awaitsSignal || (await this.confirmSignal(run, signal)) };
    }),
  ];
  readonly #byId = new Map<number, WorkerDeclaration & { worker: Worker; pool: WorkerPool }>();
  readonly #byAttachment = new Map<Attachment, Worker>();
  /** By the encoded handlers. */
  readonly #pools = new Map<string, WorkerPool>();
  /** By `RunStepRequest.run`. */
  readonly #remoteSteps = new Map<string, RemoteStep>();

  constructor(private readonly options: WorkerHomeOptions) {}

  all(): IteratorObject<Worker> {
    return this.#byAttachment.values();
  }

  workerOf(attachment: Attachment): Worker | undefined {
    return this.#byAttachment.get(attachment);
  }

  /** The workers that take steps now, in groups with equal handlers. */
  groups(): OwnGroup[] {
    return [...this.#pools.values()].flatMap(({ handlers, workers }) => {
      const ids = [...workers].filter(({ takesSteps }) => takesSteps).map(({ id }) => id);
      return ids.length === 0 || handlers.length === 0 ? [] : { handlers, ids };
    });
  }

  /** Throws `too_large` or `overloaded` if this node's list has no capacity for a worker with these handlers. */
  checkCapacity(handlers: readonly StateHandler[], scope: string | null): void {
    checkListLimits(declarationOf(handlers, scope), [...this.#byId.values()]);
  }

  add(attachment: Attachment, handlers: readonly StateHandler[], scope: string | null): void {
    const { runtime, shards: shard, handlerFailures, timing, directory } = this.options;
    const { clock, random } = runtime;
    let id: number;
    do id = Math.floor(random.next() * 2 ** 32);
    while (this.#byId.has(id));
    const worker = new Worker({
      ...{ clock, shard, handlerFailures, timing, id, attachment, scope },
      resumedAt: () => directory().resumedAt,
      stepLeaseMs: (call) => this.#stepLeaseMs(call),
      onStepLeaseEnding: ({ run }) => {
        const step = this.#remoteSteps.get(run);
        if (step !== undefined) orphan(step);
      },
    });
    const { service, signature } = declarationOf(handlers, scope);
    const pool = this.#pools.get(signature) ?? new WorkerPool(clock, handlers);
    this.#pools.set(signature, pool);
    pool.workers.add(worker);
    this.#byId.set(id, { worker, pool, service, signature });
    this.#byAttachment.set(attachment, worker);
  }

  /** Called once, when the attachment has ended. */
  remove(attachment: Attachment): void {
    const entry = this.#byId.get(this.#byAttachment.get(attachment)?.id ?? -1);
    if (entry === undefined) return;
    const { worker, pool, signature } = entry;
    this.#byAttachment.delete(attachment);
    this.#byId.delete(worker.id);
    pool.workers.delete(worker);
    if (pool.workers.size === 0) this.#pools.delete(signature);
    worker.onEnded();
  }

  /** Gives free slots to waiting steps. */
  admitWaiters(): void {
    for (const pool of this.#pools.values()) pool.admitWaiters();
  }

  /** Resolves when the step's handler has ended, or its worker has. */
  run(call: StepCall, signal: AbortSignal): Promise<StepResult> | StepResult {
    const entry = this.#byId.get(call.worker);
    return entry?.pool.run(entry.worker, call, signal) ?? SKIPPED;
  }

  /** Aborts the signals of an owner's steps, since another node may soon run their keys. */
  cancelStepsOf(owner: string): void {
    for (const step of this.#remoteSteps.values()) if (step.owner === owner) orphan(step);
  }

  /** Waits until the worker of a canceled step has confirmed its signal. Returns false if that is uncertain. */
  async confirmSignal(run: string, signal?: AbortSignal): Promise<boolean> {
    const worker = this.all().find((each) => each.runs(run));
    return (await worker?.confirmSignals(signal)) ?? false;
  }

  #stepLeaseMs({ owner, run }: StepCall): number {
    const { self, sessionHeldForMs, directory } = this.options;
    return owner === self ? sessionHeldForMs() : directory().stepLeaseMs(owner, run);
  }

  /** Throws `overloaded`. All owners may send their steps here, and a state is held as it came and decoded. */
  #admit({ step, data, followers, callers, timeoutMs }: StepCall): Disposable {
    const { prefix } = step;
    const { memory } = this.options;
    const service = memory.serviceOf(prefix);
    const bytes = STEP_BYTES + data.length + 2 * stepLengthOf(step) + followersBytesOf(followers);
    return memory.workers.enter({ service, prefix, depth: depthIn(callers), bytes, timeoutMs });
  }

  async #runRemote(call: StepCall, caller: AbortSignal | undefined): Promise<StepResult> {
    const { owner, run } = call;
    const directory = this.options.directory();
    if (directory.reached(owner) === undefined || caller?.aborted) return SKIPPED;
    using _ = this.#admit(call);
    const step: RemoteStep = { owner, cancel: new AbortController(), isOrphaned: false };
    const unfollow = caller && onAbort(caller, () => orphan(step));
    this.#remoteSteps.set(run, step);
    try {
      // The owner may have opened or renewed its session since its last response.
      const isShort = this.#stepLeaseMs(call) < this.options.timing.grantMs;
      if (isShort) await directory.refresh(owner);
      const result = await this.run(call, step.cancel.signal);
      // The owner may still get this result. Its own silence is no failure of the handler.
      const isInterrupted = step.isOrphaned && result.end === RunStepEnd.FAILED;
      return isInterrupted ? { end: RunStepEnd.INTERRUPTED } : result;
    } finally {
      this.#remoteSteps.delete(run);
      unfollow?.();
    }
  }
}

function declarationOf(handlers: readonly StateHandler[], scope: string | null): WorkerDeclaration {
  const prefixes = handlers.map(({ prefix }) => prefix);
  return { service: serviceNameOf(scope, prefixes), signature: signatureOf(handlers) };
}

function orphan(step: RemoteStep): void {
  step.isOrphaned = true;
  step.cancel.abort();
}
