// Connects the worker loop of activities to a client's transport and renewals.
import { HedgerowError } from "../../errors.ts";
import { ActorService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { inProgramTrace } from "../../observe/program-sdk.ts";
import type { ActivityCall, ActivityCalls } from "../../portable/activities/activity-port.ts";
import {
  ActivityWorker,
  type ActivityWorkerOptions,
} from "../../portable/activities/activity-worker.ts";
import { lockCalls } from "../claims/claim-calls.ts";
import type { RemoteParts } from "../cluster/remote-parts.ts";
import { attemptLocks } from "../lease/attempt-locks.ts";
import type { Calls } from "../transport/calls.ts";
import { withFix } from "../transport/connection.ts";

/** Returns undefined for a process without activities. */
export function clientActivityWorker(
  { runtime, logger, calls, waits, work, holding, renewer, sharedRenewals }: RemoteParts,
  options: Pick<ActivityWorkerOptions, "activities" | "process" | "graceMs" | "node">,
): ActivityWorker | undefined {
  if (options.activities.length === 0) return undefined;
  return new ActivityWorker({
    ...options,
    runtime,
    logger,
    waits,
    calls: activityCallsOf(calls),
    keepLock: attemptLocks(renewer, ({ name, leaseMs, token }) => {
      const lock = lockCalls({ name, leaseMs, label: "" });
      const claim = { id: token, hold: "" };
      return {
        renew: (call) => lock.renew(holding, claim, call),
        shared: sharedRenewals && {
          kind: lock.kind,
          renewals: sharedRenewals,
          item: lock.renewalOf(claim),
        },
      };
    }),
    runHandler: (traceparent, handler) => inProgramTrace({ traceparent }, () => work.run(handler)),
  });
}

/** A call with `onlyAt` passes no limiter, so it never waits behind the program's calls. */
function activityCallsOf(calls: Calls): ActivityCalls {
  const { acquireActivities, finishActivities } = ActorService.method;
  const { addresses } = calls;
  const attempt = async <T>(call: ActivityCall, send: (onlyAt: string) => Promise<T>) => {
    const url = addresses.current;
    try {
      return await send(url);
    } catch (error) {
      if (!call.signal.aborted && !HedgerowError.is(error, "forbidden", "too_large")) {
        addresses.leave(url);
        addresses.reconnect(url); // behind a Service only a new connection reaches another node
      }
      throw withFix(error);
    }
  };
  return {
    acquire: (request, call) =>
      attempt(call, (onlyAt) => calls.unary(acquireActivities, request, { ...call, onlyAt })),
    finish: (request, call) =>
      attempt(call, (onlyAt) => calls.unary(finishActivities, request, { ...call, onlyAt })),
  };
}
