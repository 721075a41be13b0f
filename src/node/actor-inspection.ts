// The library's calls of `ActorInspector`. They build the messages that clients get, so both return the same results.
import { create } from "@bufbuild/protobuf";
import type { ActivityName } from "../actors/activities/stored-activity.ts";
import { SEES_ALL } from "../actors/admin/cluster-steps.ts";
import { alarmsToWire } from "../actors/alarms/listed-alarm.ts";
import type { ActorInfo } from "../api/actor-inspector.ts";
import {
  ActivityAction,
  ChangeAlarmRequestSchema,
  GetActorResponseSchema,
  ListQueuedCallsRequestSchema,
  ListQueuedCallsResponseSchema,
  RetryQueuedCallsRequestSchema,
} from "../gen/hedgerow/v1/hedgerow_pb.ts";
import {
  actorInfoOf,
  checkQueuedCallId,
  MAX_INSPECTED_CALLS,
} from "../portable/actors/actor-info.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import type { Core } from "./core.ts";

type Parts = Pick<Core, "activityAdmin" | "actors" | "alarms" | "inboxAdmin" | "runningSteps">;

export async function inspectActor(
  parts: Parts,
  key: string,
  call: CallOptions,
): Promise<ActorInfo> {
  const query = create(ListQueuedCallsRequestSchema, { key, limit: MAX_INSPECTED_CALLS });
  const [{ state, alarmRows, owner }, { steps, unreported }, queued, activities] =
    await Promise.all([
      parts.actors.get(key, call),
      parts.runningSteps.ofKeys([key], SEES_ALL, call),
      parts.inboxAdmin.list(query, call),
      parts.activityAdmin.ofActor(key, SEES_ALL, call),
    ]);
  const actor = create(GetActorResponseSchema, {
    state: state === null ? undefined : { value: state.value },
    alarms: alarmsToWire((await parts.alarms?.admin.describe(alarmRows)) ?? [], steps),
    owner: owner ?? "",
    running: steps,
    unreported,
    activities,
  });
  return actorInfoOf(key, actor, create(ListQueuedCallsResponseSchema, queued));
}

export async function retryAlarm(
  parts: Parts,
  key: string,
  name: string,
  call: CallOptions,
): Promise<boolean> {
  const request = create(ChangeAlarmRequestSchema, {
    key,
    name,
    change: { case: "retry", value: true },
  });
  return (await parts.actors.changeAlarm(request, call)).changed === true;
}

export async function changeActivity(
  parts: Parts,
  method: "retryActivity" | "cancelActivity",
  name: ActivityName,
  call: CallOptions,
): Promise<boolean> {
  const action = method === "retryActivity" ? ActivityAction.RETRY : ActivityAction.CANCEL;
  return (await parts.activityAdmin.change({ ...name, action }, SEES_ALL, call)).changed;
}

export async function retryQueuedCall(
  parts: Parts,
  key: string,
  id: string,
  call: CallOptions,
): Promise<boolean> {
  checkQueuedCallId(id);
  const { retried = 0 } = await parts.inboxAdmin.retry(
    create(RetryQueuedCallsRequestSchema, { key, id }),
    call,
  );
  return retried > 0;
}
