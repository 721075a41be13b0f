import { inProgramTrace } from "../../observe/program-sdk.ts";
import { traceHeaders, withRemoteParent } from "../../observe/trace-context.ts";
import type { KeepLock } from "../../portable/activities/activity-port.ts";
import {
  ActivityWorker,
  type ActivityWorkerOptions,
} from "../../portable/activities/activity-worker.ts";
import type { LockLeases } from "../../claims/locks/lock-leases.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import type { Core } from "../core.ts";
import { needsStoreError } from "../no-store.ts";
import { type ProgramHandlers, programName } from "./program-handlers.ts";

/** Creates the renewals of attempts' locks. */
export type OpenAttemptLocks = (runtime: Runtime, renewAll: LockLeases["renewAll"]) => KeepLock;

/** The worker loop of the library's activities, which calls its node directly. */
export function libraryActivityWorker(
  core: Core,
  { activities, work, node }: ProgramHandlers,
  openLocks: OpenAttemptLocks,
  options: Pick<ActivityWorkerOptions, "runtime" | "logger" | "graceMs">,
): ActivityWorker {
  const calls = core.activities;
  if (calls === null) throw needsStoreError("an activity");
  return new ActivityWorker({
    ...options,
    activities,
    node,
    process: programName(),
    waits: core.programWaits,
    calls,
    keepLock: openLocks(options.runtime, (locks, timeoutMs) =>
      core.locks.leases.renewAll(locks, timeoutMs),
    ),
    runHandler: (traceparent, handler) =>
      withRemoteParent(traceHeaders(traceparent, null), () =>
        inProgramTrace({ traceparent }, () => work.run(handler)),
      ),
  });
}
