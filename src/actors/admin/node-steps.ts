import { create } from "@bufbuild/protobuf";
import { durationFromMs, durationMs } from "@bufbuild/protobuf/wkt";
import type { StepRunner } from "../../api/step-runner.ts";
import type { Attachment } from "../../attach/attachment.ts";
import type { Attachments } from "../../attach/attachments.ts";
import {
  type ReportedStep,
  ReportedStepSchema,
  type ReportStepsRequest,
  type ReportStepsResponse,
  ReportStepsResponseSchema,
} from "../../gen/hedgerow/v1/actors_pb.ts";
import {
  type FullWorker,
  FullWorkerSchema,
  type RunningStep,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { by, type Family, metrics } from "../../observe/families.ts";
import type { BusyKey } from "../../owners/key-queues.ts";
import type { TurnStage } from "../../owners/key-turn.ts";
import type { Owners } from "../../owners/owners.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { HandlerCalls, OpenHandlerCall } from "../steps/handler-calls.ts";
import { hasFreeThread, sharesThreads, threadLimitOf } from "../steps/handler-threads.ts";
import { type StepCause, stepKindOf, stepNameOf } from "../../portable/actors/step-names.ts";

/** Maximum handlers in one node's report. */
const MAX_HANDLERS = 1_000;

/** What a turn without an open call of its handler waits for. In the stage "handler", other steps keep it back. */
const WAITS: Readonly<Record<TurnStage, string>> = {
  handler: "slot",
  slot: "slot",
  memory: "memory",
  read: "database",
  commit: "database",
};

export type Deployment = "worker" | "sidecar" | "callback" | "library";
export type StepSelection = Pick<ReportStepsRequest, "prefixes" | "keys">;

export interface NodeStepsOptions {
  readonly clock: Clock;
  readonly self: string;
  /** null if keys have no owners here. */
  readonly messages: Pick<Owners["messages"], "busyKeys" | "prefixOf"> | null;
  readonly handlerCalls: Pick<HandlerCalls, "open"> | null;
  readonly runner: Pick<StepRunner, "process" | "maxConcurrentSteps"> | undefined;
  /** null if no process may attach. */
  readonly attached: {
    readonly attachments: Pick<Attachments, "all">;
    readonly areWorkers: boolean;
  } | null;
}

/** A step that a process has got, and has not finished. */
interface Handler {
  readonly key: string;
  readonly prefix: string;
  readonly messageId: string;
  readonly cause: StepCause;
  readonly since: number;
  readonly isAbandoned: boolean;
  /** Whether it runs outside its process's capacity. */
  readonly hasOwnThread?: boolean;
}

/** A process in which this node runs handlers. */
interface HandlerProcess {
  readonly name: string;
  /** Number of the handlers that it runs at once. */
  readonly capacity: number;
  /** Oldest first. */
  readonly handlers: readonly Handler[];
}

/**
 * Reports what one node knows of running steps: as their keys' owner, and as the node of the processes that run their
 * handlers. It reads what the steps keep anyway, and waits for nothing.
 */
export class NodeSteps {
  readonly deployment: Deployment;

  constructor(private readonly options: NodeStepsOptions) {
    const { attached, runner } = options;
    if (attached === null) this.deployment = runner?.process?.isCallback ? "callback" : "library";
    else this.deployment = attached.areWorkers ? "worker" : "sidecar";
  }

  report(request: Omit<ReportStepsRequest, "$typeName">): ReportStepsResponse {
    const { clock, messages, handlerCalls } = this.options;
    const now = clock.now();
    const isSelected = selectorOf(request);
    const busy = (messages?.busyKeys() ?? []).filter(
      ({ key }) => isSelected(key) && messages?.prefixOf(key) !== "",
    );
    const chosen = oldestAndBusiest(busy, request.limit, {
      ageOf: ({ since }) => now - since,
      waitingOf: ({ waitingCalls }) => waitingCalls,
    });
    const calls = new Map(handlerCalls?.open.values().map((call) => [call.context.key, call]));

    // Only a worker runs the steps of other owners.
    const chosenKeys = new Set(chosen.map(({ key }) => key));
    const isWanted = (key: string) =>
      this.deployment === "worker" ? isSelected(key) : chosenKeys.has(key);
    const processes = this.#processes();
    const handlers = processes
      .flatMap((process) => withThreads(process).filter(({ handler }) => isWanted(handler.key)))
      .sort((a, b) => a.handler.since - b.handler.since);
    const fullWorkers = processes
      .flatMap((process) => this.#fullWorkerOf(process, isSelected, now) ?? [])
      .sort((a, b) => ageMsOf(b.oldest) - ageMsOf(a.oldest));
    return create(ReportStepsResponseSchema, {
      owned: chosen.map((each) => this.#ownedStep(each, calls.get(each.key), now)),
      count: busy.length,
      handlers: handlers.slice(0, MAX_HANDLERS).map((each) => this.#handlerStep(each, now)),
      hasMoreHandlers: handlers.length > MAX_HANDLERS,
      fullWorkers: fullWorkers.slice(0, request.limit),
    });
  }

  metrics(): Family[] {
    const now = this.options.clock.now();
    const seconds = new Map<string, number>();
    for (const { handlers } of this.#processes())
      for (const { prefix, since, isAbandoned } of handlers)
        if (isAbandoned)
          seconds.set(prefix, Math.max(seconds.get(prefix) ?? 0, (now - since) / 1e3));
    return metrics`
      gauge hedgerow_hung_step_seconds ${by("prefix", Object.fromEntries(seconds))}
        Age of the oldest handler that runs on after its signal, if any.`;
  }

  #processes(): HandlerProcess[] {
    const { attached, runner, handlerCalls, self } = this.options;
    if (attached !== null) return Array.from(attached.attachments.all(), attachedProcessOf);
    const handlers = Array.from(handlerCalls?.open ?? [], ({ request, context, since }) => {
      const { key, id: messageId, signal } = context;
      const { prefix } = request;
      return { key, prefix, messageId, cause: request, since, isAbandoned: signal.aborted };
    });
    const capacity = this.deployment === "callback" ? runner?.maxConcurrentSteps : undefined;
    return [{ name: runner?.process?.name ?? self, capacity: capacity ?? Infinity, handlers }];
  }

  #ownedStep(busy: BusyKey, call: OpenHandlerCall | undefined, now: number): ReportedStep {
    const { key, work, since, stage, stageSince, waitingCalls, longestWaitMs } = busy;
    return create(ReportedStepSchema, {
      messageId: call?.context.id ?? "",
      step: {
        key,
        kind: stepKindOf(work),
        name: stepNameOf(work),
        id: work.id ?? "",
        // An attempt that has timed out stores its failure while its handler goes on.
        stage: call === undefined ? WAITS[stage] : "handler",
        owner: this.options.self,
        deployment: this.deployment,
        age: wholeDuration(now - since),
        stageAge: wholeDuration(now - (call?.since ?? stageSince)),
        timeout: call && wholeDuration(call.context.timeoutMs),
        isAbandoned: call?.context.signal.aborted ?? false,
        waitingCalls,
        longestWait: wholeDuration(longestWaitMs),
      },
    });
  }

  #handlerStep({ worker, handler, hasThread }: PlacedHandler, now: number): ReportedStep {
    const { key, messageId, cause, since, isAbandoned } = handler;
    const age = wholeDuration(now - since);
    return create(ReportedStepSchema, {
      messageId,
      step: {
        ...{ key, worker, isAbandoned, age, stageAge: age, deployment: this.deployment },
        kind: stepKindOf(cause),
        name: stepNameOf(cause),
        id: cause.isQueued === true ? messageId : "",
        stage: hasThread ? "handler" : "worker",
      },
    });
  }

  /** Returns null if the process has a free thread, or runs no selected step. */
  #fullWorkerOf(
    { name, capacity, handlers: all }: HandlerProcess,
    isSelected: (key: string) => boolean,
    now: number,
  ): FullWorker | null {
    const handlers = all.filter(({ hasOwnThread }) => !hasOwnThread);
    const last = handlers[capacity - 1];
    const handler = last && handlers.find(({ key }) => isSelected(key));
    if (last === undefined || handler === undefined) return null;
    return create(FullWorkerSchema, {
      name,
      capacity,
      abandoned: handlers.filter(({ isAbandoned }) => isAbandoned).length,
      oldest: this.#handlerStep({ worker: name, handler, hasThread: true }, now).step,
      fullFor: wholeDuration(now - last.since),
    });
  }
}

/** Returns the `limit` oldest items and the `limit` with the most waiting calls, oldest first. */
export function oldestAndBusiest<Item>(
  items: readonly Item[],
  limit: number,
  { ageOf, waitingOf }: Record<"ageOf" | "waitingOf", (item: Item) => number>,
): Item[] {
  const queued = items.filter((item) => waitingOf(item) > 0);
  const busiest = new Set(queued.sort((a, b) => waitingOf(b) - waitingOf(a)).slice(0, limit));
  const byAge = items.toSorted((a, b) => ageOf(b) - ageOf(a));
  return byAge.filter((item, rank) => rank < limit || busiest.has(item));
}

export function ageMsOf(step: Pick<RunningStep, "age"> | undefined): number {
  return step?.age === undefined ? 0 : durationMs(step.age);
}

function selectorOf({ prefixes, keys }: StepSelection): (key: string) => boolean {
  const named = new Set(keys);
  return (key) => named.has(key) || prefixes.some((prefix) => key.startsWith(prefix));
}

function attachedProcessOf({ process, outbox, stateHandlers }: Attachment): HandlerProcess {
  const capacity = threadLimitOf(stateHandlers);
  const handlers = outbox.openDeliveries().flatMap(({ message, since }): Handler[] => {
    const { key = "", id: messageId = "", data, step } = message.fields;
    if (step === undefined) return [];
    const { prefix = "", isAlarm, isQueued, alarmName, activityEnd: endedActivity } = step;
    const cause = { data: isAlarm === true ? null : data, isQueued, alarmName, endedActivity };
    const isAbandoned = message.signal.aborted;
    const hasOwnThread = capacity < Infinity && !sharesThreads(stateHandlers, prefix);
    return [{ key, prefix, messageId, cause, since, isAbandoned, hasOwnThread }];
  });
  return { name: process, capacity, handlers: handlers.toArray() };
}

interface PlacedHandler {
  readonly worker: string;
  readonly handler: Handler;
  readonly hasThread: boolean;
}

/**
 * Finds the handlers that still wait within their process. No client reports that, so this follows the clients' rules:
 * a key has one handler at a time, and beyond the capacity a kind of step has only its reserve. A waiting handler ends at its signal.
 */
function withThreads({ name, capacity, handlers }: HandlerProcess): PlacedHandler[] {
  const keys = new Set<string>();
  const threadsByKind = new Map<string, number>();
  return handlers.map((handler) => {
    const { key, prefix, cause, isAbandoned, hasOwnThread } = handler;
    if (hasOwnThread) return { worker: name, handler, hasThread: true };
    // Clients count the end of an activity as a queued call.
    const kind = `${stepKindOf({ ...cause, endedActivity: undefined })} ${prefix}`;
    const threads = threadsByKind.get(kind) ?? 0;
    const isFree = hasFreeThread(capacity, keys.size, threads);
    const hasThread = isAbandoned || (isFree && !keys.has(key));
    if (hasThread) {
      keys.add(key);
      threadsByKind.set(kind, threads + 1);
    }
    return { worker: name, handler, hasThread };
  });
}

function wholeDuration(ms: number) {
  return durationFromMs(Math.round(ms));
}
