import type { Spill } from "../spill/spill.ts";
import type { RestoreHold } from "../store/restore-hold.ts";
import type { Core } from "./core.ts";
import type { ClusterReporter } from "./reports/cluster-reporter.ts";
import type { ProcessReporter } from "./reports/process-reporter.ts";
import type { SpillCalls } from "./spill/spill-calls.ts";

/** The parts that the client API uses beside the library's methods. */
export interface ClientParts extends Pick<
  Core,
  | "activityAdmin"
  | "activities"
  | "actors"
  | "alarms"
  | "announceStop"
  | "attachServer"
  | "batchSizes"
  | "claims"
  | "clientMemory"
  | "feeds"
  | "followTokens"
  | "forwarder"
  | "handover"
  | "inboxAdmin"
  | "keySteps"
  | "waits"
  | "locks"
  | "logFormat"
  | "logger"
  | "logTime"
  | "owners"
  | "schedules"
  | "semaphores"
  | "statePrefixes"
  | "topics"
  | "workers"
> {
  readonly restoreHold: Pick<RestoreHold, "isHeld">;
  readonly spill: Pick<Spill, "checkStaying" | "leave">;
  readonly spillCalls: Pick<SpillCalls, "clientRoutes">;
  readonly runningSteps: Pick<Core["runningSteps"], "list" | "ofKeys">;
  readonly reporter: Pick<ClusterReporter, "report">;
  readonly processReporter: Pick<ProcessReporter, "report">;
}
