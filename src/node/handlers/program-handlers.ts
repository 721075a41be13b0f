import { hostname } from "node:os";
import type { HandlerContext } from "../../api/handlers.ts";
import type { Bytes, MessageContext } from "../../api/messages.ts";
import type { HedgerowNode } from "../../api/node.ts";
import type { OwnedKey } from "../../api/owners.ts";
import type { Follower, StepRunner } from "../../api/step-runner.ts";
import { HedgerowError } from "../../errors.ts";
import { notLeaderError } from "../../leader/call-leader.ts";
import { lockRowName } from "../../lease/row-name.ts";
import { copiedReply } from "../../messaging/handler-runner.ts";
import { RelayError } from "../../messaging/relay-error.ts";
import type { Logger } from "../../observe/logger.ts";
import { traceHeaders, withRemoteParent } from "../../observe/trace-context.ts";
import type { OfferedActivity } from "../../portable/activities/worker-attempt.ts";
import { checkedPrefixes } from "../../portable/actors/checked-prefixes.ts";
import { addNode } from "../../portable/messages/handler-node.ts";
import { ProgramWork } from "../../portable/work/program-work.ts";
import { KeyStateRunner } from "../../portable/actors/run-step.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import { noStateHandlerError } from "../../owners/step-errors.ts";
import type { NodeConfig } from "../config.ts";
import type { Core } from "../core.ts";
import type { HedgerowOptions } from "../options/options.ts";
import { PacedHandlers } from "./paced-handlers.ts";

type HandlerName = "onSend" | "onBroadcast" | "onKey";
/** A handler's result, with `undefined` in place of `void`. The caller checks the reply's kind. */
type Reply = Bytes | undefined | Promise<Bytes | undefined>;

interface StartedNode {
  readonly node: HedgerowNode;
  readonly core: Core;
}

/**
 * The program's handlers of messages, as the parts of a node call them. Adds the node to each context, and the leader's
 * fence to that of `onSend`. A message that arrives during the start waits for its end, since only then the node exists.
 */
export class ProgramHandlers implements Disposable {
  readonly handlers: Required<Pick<NodeConfig, HandlerName | "stepRunner">>;
  readonly activities: readonly OfferedActivity[];
  readonly work = new ProgramWork();
  /** Returns the value of each context's `node`. */
  readonly node = (): HedgerowNode => this.#requireStarted().node;
  #started: StartedNode | null = null;
  readonly #startEnded = Promise.withResolvers<void>();
  readonly #paced: PacedHandlers;

  constructor(
    options: Pick<HedgerowOptions, HandlerName | "keyStates" | "actors">,
    { clock, random }: Runtime,
    logger: Logger,
  ) {
    const { onSend, onBroadcast, onKey, keyStates, actors } = options;
    const { node } = this;
    const paced = new PacedHandlers(clock);
    const runner =
      (keyStates ?? actors) &&
      new KeyStateRunner(checkedPrefixes("", options), { node, clock, random, logger, inTraceOf });
    this.#paced = paced;
    this.activities = runner?.offeredActivities() ?? [];
    this.handlers = {
      onSend:
        onSend &&
        this.#withNode((data, context) =>
          paced.runSend(
            context,
            () => onSend(data, Object.assign(context, this.#fence())) as Reply,
          ),
        ),
      onBroadcast:
        onBroadcast &&
        this.#withNode((data, context) =>
          paced.runBroadcast(() => onBroadcast(data, context) as Reply),
        ),
      onKey:
        onKey &&
        this.#withNode<MessageContext & OwnedKey>((data, context) =>
          paced.runKey(context, () => onKey(data, context) as Reply),
        ),
      stepRunner: runner && this.#stepRunnerOf(runner),
    };
  }

  started(node: HedgerowNode, core: Core): void {
    this.#started = { node, core };
  }

  /** Called at the end of the start. Unless `started` was called, the waiting messages fail. */
  [Symbol.dispose](): void {
    this.#startEnded.resolve();
  }

  #withNode<Context extends MessageContext>(
    handler: (data: Uint8Array, context: Context & HandlerContext<HedgerowNode>) => Reply,
  ): (data: Uint8Array, context: Context) => Reply {
    const run = (data: Uint8Array, context: Context) =>
      this.work.run(
        () => handler(data, addNode(context, this.#requireStarted().node)),
        (reply) => copiedReply(reply) as typeof reply,
      );
    return (data, context) =>
      this.#started === null
        ? this.#startEnded.promise.then(() => run(data, context))
        : run(data, context);
  }

  #stepRunnerOf(runner: KeyStateRunner): StepRunner {
    const { prefixes } = runner;
    return {
      prefixes,
      process: { name: programName(), isCallback: false },
      versionOf: (prefix) => runner.versionOf(prefix),
      alarmTimeoutMs: (prefix) => runner.alarmTimeoutMs(prefix),
      namedAlarms: (prefix) => runner.namedAlarms(prefix),
      activities: (prefix) => runner.activities(prefix),
      maxConcurrentAlarms: (prefix) => runner.maxConcurrentAlarms(prefix),
      run: async (request, context) => {
        if (this.#started === null) await this.#startEnded.promise;
        const { address } = this.#requireStarted().node;
        if (prefixes.includes(request.prefix))
          return await this.#paced.runStep(request, context, () =>
            this.work.run(() => runner.run(request, context)),
          );
        throw new RelayError(noStateHandlerError(address, request.prefix, prefixes));
      },
    };
  }

  #requireStarted(): StartedNode {
    if (this.#started !== null) return this.#started;
    throw new RelayError(new HedgerowError("stopped", "the node has failed to start"));
  }

  /** If the lease has ended since the message arrived, its sender gets `not_leader`, and tries the next leader. */
  #fence(): { readonly name: string; readonly token: string } {
    const { election, config } = this.#requireStarted().core;
    const lease = election?.lease.heldLease() ?? null;
    if (lease === null) throw new RelayError(notLeaderError("send: this node does not lead"));
    return { name: lockRowName(config.lockName), token: String(lease.token) };
  }
}

function inTraceOf<T>({ traceparent, tracestate }: Follower, run: () => T): T {
  return withRemoteParent(traceHeaders(traceparent, tracestate), run);
}

/** Name of the library's process for operators. */
export function programName(): string {
  return `${hostname()}/${process.pid}`;
}
