import type { MessageInitShape } from "@bufbuild/protobuf";
import { timestampFromMs } from "@bufbuild/protobuf/wkt";
import type { MessageContext } from "../api/messages.ts";
import type { OwnedKey } from "../api/owners.ts";
import type {
  AlarmPolicies,
  DeclaredActivities,
  EndedActivity,
  StepOutcome,
  StepRequest,
  StepRunner,
} from "../api/step-runner.ts";
import type { ActivityEndSchema, StepInputSchema } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { outcomeOfChain, outcomeOfChange, wireFollowersOf } from "./chain-results.ts";
import type { Grants } from "./grants.ts";
import type { MessageRelay } from "./message-relay.ts";

const NO_MESSAGE = new Uint8Array();

/** The node's `StepRunner` with `--attach`: a step is a delivery to the process that owns the node's keys. */
export class StepRelay implements StepRunner {
  constructor(
    private readonly relay: Pick<MessageRelay, "deliverStep" | "isAttemptStopping">,
    private readonly grants: Pick<Grants, "activeOwner">,
  ) {}

  get prefixes(): readonly string[] | undefined {
    return this.grants.activeOwner?.stateHandlers.prefixes;
  }

  awaitsProcess(): boolean {
    return this.grants.activeOwner?.outbox.hasStream !== true;
  }

  versionOf(prefix: string): number | null {
    if (this.awaitsProcess()) return null;
    return this.grants.activeOwner?.stateHandlers.versionOf(prefix) ?? null;
  }

  alarmTimeoutMs(prefix: string): number | null {
    const owner = this.grants.activeOwner;
    return owner?.outbox.hasStream === true ? owner.stateHandlers.alarmTimeoutMs(prefix) : null;
  }

  namedAlarms(prefix: string): AlarmPolicies | undefined {
    return this.grants.activeOwner?.stateHandlers.namedAlarms(prefix);
  }

  activities(prefix: string): DeclaredActivities | undefined {
    return this.grants.activeOwner?.stateHandlers.activities(prefix);
  }

  maxThreads(prefix: string): number | undefined {
    return this.grants.activeOwner?.stateHandlers.maxThreads(prefix);
  }

  maxConcurrentAlarms(prefix: string): number | undefined {
    return this.grants.activeOwner?.stateHandlers.maxConcurrentAlarms(prefix);
  }

  isStopping(key: string): boolean {
    return this.relay.isAttemptStopping(key);
  }

  async run(request: StepRequest, context: OwnedKey & MessageContext): Promise<StepOutcome> {
    const { data, isQueued } = request;
    const followers = wireFollowersOf(request.followers);
    const {
      value: reply,
      change,
      chain,
    } = await this.relay.deliverStep(
      data ?? NO_MESSAGE,
      context,
      stepInputOf(request),
      data === null || isQueued === true,
      { followers, extraMs: request.extraMs, dropFollowers: request.dropFollowers },
    );
    return chain ? outcomeOfChain(chain, followers.length + 1) : outcomeOfChange(reply, change);
  }
}

export function stepInputOf(
  request: StepRequest,
): MessageInitShape<typeof StepInputSchema> & { readonly prefix: string } {
  const { prefix, state, data, alarmName, alarmAt, namedAlarmTimes, timeMs } = request;
  return {
    prefix,
    isAlarm: data === null,
    ...(request.isQueued === true && { isQueued: true }),
    ...(request.endedActivity && { activityEnd: activityEndOf(request.endedActivity) }),
    ...(timeMs !== undefined && { timeMs }),
    ...(state !== null && { state }),
    ...(alarmAt !== null && { alarmTime: timestampFromMs(alarmAt) }),
    ...(alarmName !== undefined && { alarmName }),
    ...(namedAlarmTimes && {
      namedAlarms: { times: Array.from(namedAlarmTimes, ([name, atMs]) => ({ name, atMs })) },
    }),
  };
}

function activityEndOf({
  result,
  failure,
  ...started
}: EndedActivity): MessageInitShape<typeof ActivityEndSchema> {
  if (failure === undefined) return { ...started, outcome: { case: "result", value: result } };
  return { ...started, outcome: { case: "failure", value: failure } };
}
