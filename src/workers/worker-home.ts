import type { Attachment } from "../attach/attachment.ts";
import type { HandlerFailures } from "../attach/handler-failures.ts";
import type { StateHandler } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { RunStepEnd, WorkerService } from "../gen/hedgerow/v1/workers_pb.ts";
import { type PeerRoute, serve } from "../rpc/port.ts";
import { onAbort } from "../runtime/abort.ts";
import type { Runtime } from "../runtime/runtime.ts";
import type { StepCall, StepResult } from "./step-call.ts";
import { SKIPPED, Worker } from "./worker.ts";
import type { ReachedNode } from "./worker-directory.ts";
import { type OwnGroup, signatureOf } from "./worker-group.ts";
import { WorkerPool } from "./worker-pool.ts";

const { runStep, cancelStep } = WorkerService.method;

interface WorkerHomeOptions {
  readonly runtime: Runtime;
  /** The cluster's number of shards. */
  readonly shards: number;
  readonly handlerFailures: HandlerFailures;
  /** See `WorkerDirectory.reached`. This node would notice it if such a node fell silent. */
  readonly reached: (address: string) => ReachedNode | undefined;
  /** See `WorkerDirectory.resumedAt`. */
  readonly resumedAt: () => number;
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
    serve(cancelStep, async ({ run }) => {
      const step = this.#remoteSteps.get(run);
      step?.cancel.abort();
      return { isKnown: step !== undefined };
    }),
  ];
  readonly #byId = new Map<number, { worker: Worker; pool: WorkerPool; signature: string }>();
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

  add(attachment: Attachment, handlers: readonly StateHandler[], scope: string | null): void {
    const { runtime, shards: shard, handlerFailures, resumedAt, reached } = this.options;
    const { clock, random } = runtime;
    let id: number;
    do id = Math.floor(random.next() * 2 ** 32);
    while (this.#byId.has(id));
    const shared = { clock, shard, handlerFailures, resumedAt, reached };
    const worker = new Worker({ ...shared, id, attachment, scope });
    const signature = signatureOf(handlers);
    const pool = this.#pools.get(signature) ?? new WorkerPool(clock, handlers);
    this.#pools.set(signature, pool);
    pool.workers.add(worker);
    this.#byId.set(id, { worker, pool, signature });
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

  /** Gives free slots to waiting attempts. */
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

  async #runRemote(call: StepCall, caller: AbortSignal | undefined): Promise<StepResult> {
    const { owner, run } = call;
    if (this.options.reached(owner) === undefined || caller?.aborted) return SKIPPED;
    const step: RemoteStep = { owner, cancel: new AbortController(), isOrphaned: false };
    const unfollow = caller && onAbort(caller, () => orphan(step));
    this.#remoteSteps.set(run, step);
    try {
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

function orphan(step: RemoteStep): void {
  step.isOrphaned = true;
  step.cancel.abort();
}
