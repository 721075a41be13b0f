import type { StepRunner } from "../api/step-runner.ts";
import type { Locks } from "../claims/locks/locks.ts";
import type { Log } from "../keys/log.ts";
import type { LeaderAccess } from "../leader/call-leader.ts";
import { type Family, metrics } from "../observe/families.ts";
import type { TraceCall } from "../observe/trace-context.ts";
import type { Owners } from "../owners/owners.ts";
import { ActivityAdmin } from "../actors/activities/admin/activity-admin.ts";
import { activityMetrics } from "../actors/activities/admin/activity-metrics.ts";
import { Activities } from "../actors/activities/activities.ts";
import { ActorAdmin } from "../actors/admin/actor-admin.ts";
import { ClusterSteps } from "../actors/admin/cluster-steps.ts";
import { NodeSteps, type NodeStepsOptions } from "../actors/admin/node-steps.ts";
import { Alarms } from "../actors/alarms/alarms.ts";
import { InboxAdmin } from "../actors/inbox/admin/inbox-admin.ts";
import { InboxMetrics } from "../actors/inbox/admin/inbox-metrics.ts";
import { NodeInbox } from "../actors/inbox/node-inbox.ts";
import { KeySteps } from "../actors/steps/key-steps.ts";
import { StepMetrics } from "../actors/steps/step-metrics.ts";
import type { Store } from "../store/ports.ts";
import type { RestoreHold } from "../store/restore-hold.ts";
import type { NodeAccess, PartContext } from "./node-part.ts";

/** The parts that run the steps, alarms and queued calls of actors, and serve the operators' commands for them. */
export interface ActorParts {
  /** null if keys have no owners. */
  readonly keySteps: KeySteps | null;
  /** null without a log table. */
  readonly actors: ActorAdmin | null;
  /** null without a log table. */
  readonly activityAdmin: ActivityAdmin | null;
  /** null without a log table. */
  readonly alarms: Alarms | null;
  /** null without a log table. */
  readonly activities: Activities | null;
  /** null unless keys have owners, and the store has queued calls. */
  readonly inbox: NodeInbox | null;
  readonly inboxAdmin: InboxAdmin;
  readonly runningSteps: ClusterSteps;
  readonly metrics: () => Family[];
}

interface ActorPartsOptions extends PartContext {
  readonly access: NodeAccess & LeaderAccess;
  readonly store: Store | null;
  readonly log: Log;
  /** Throws at each use if there is no store. */
  readonly locks: Pick<Locks, "leases">;
  /** null if keys have no owners. */
  readonly owners: Owners | null;
  /** Returns `owners`, or throws an error that says how to give keys owners. */
  readonly requireOwners: () => Owners;
  /** Calls the service's handlers. Undefined if the service has no actors. */
  readonly runner: StepRunner | undefined;
  readonly attached: NodeStepsOptions["attached"];
  readonly traceCall: TraceCall | undefined;
}

export function createActorParts(options: ActorPartsOptions): ActorParts {
  const { access, add, store, log, owners, runner, traceCall } = options;
  const stepMetrics = new StepMetrics();
  const shared = { ...access, log, inbox: store?.inbox };
  const keySteps =
    owners && new KeySteps({ ...shared, owners, runner, metrics: stepMetrics, traceCall });

  let actors: ActorAdmin | null = null;
  let alarms: Alarms | null = null;
  let activities: Activities | null = null;
  if (store?.log) {
    const stored = { ...shared, store: store.log };
    const owned = keySteps?.ownedActors ?? null;
    actors = add(new ActorAdmin({ ...stored, owners: options.requireOwners, owned }));
    const owning = { ...stored, owners, steps: keySteps };
    const locks = {
      lockRows: store.lock,
      leases: options.locks.leases,
      clusterLeaseMs: options.config.leaseMs,
    };
    activities = add(new Activities({ ...owning, ...locks }));
    alarms = add(new Alarms({ ...owning, actors, observer: activities }));
  }

  const own = new NodeSteps({
    ...{ clock: access.runtime.clock, self: access.self, runner, attached: options.attached },
    messages: owners?.messages ?? null,
    handlerCalls: keySteps?.handlerCalls ?? null,
  });
  const runningSteps = add(new ClusterSteps({ ...access, gossip: options.gossip, owners, own }));

  const { inboxMetrics, ...inboxParts } = createInboxParts(options, keySteps);
  return {
    keySteps,
    actors,
    alarms,
    activities,
    activityAdmin: store?.log ? new ActivityAdmin({ ...access, log, store: store.log }) : null,
    runningSteps,
    ...inboxParts,
    metrics: () => [
      ...stepMetrics.families(),
      ...own.metrics(),
      ...(owners?.messages.memory.metrics() ?? []),
      ...(alarms?.metrics() ?? []),
      ...(activities ? activityMetrics(activities) : []),
      ...inboxMetrics.families(),
      ...restoreHoldMetrics(access.restoreHold),
    ],
  };
}

function restoreHoldMetrics({ isHeld }: RestoreHold): Family[] {
  return metrics`
    gauge hedgerow_restore_hold ${Number(isHeld)}
      1 while alarms, activities, queued calls and cron jobs are held, since the database is a restored backup or a copy.`;
}

function createInboxParts(
  { access, add, config, store, log, owners }: ActorPartsOptions,
  keySteps: KeySteps | null,
): Pick<ActorParts, "inbox" | "inboxAdmin"> & { readonly inboxMetrics: InboxMetrics } {
  const { runtime, logger, leadership } = access;
  const { clock } = runtime;
  const attempts = keySteps?.queuedAttempts;
  let inbox: NodeInbox | null = null;
  if (store?.inbox !== undefined && attempts !== undefined && owners !== null) {
    const prefixes = log.statePrefixes;
    inbox = new NodeInbox({ ...access, inbox: store.inbox, attempts, owners, prefixes });
  }
  add({ routes: NodeInbox.routes(inbox) });

  const statePrefixes = () => log.statePrefixes;
  const flagItems = config.inbox ?? [];
  const inboxAdmin = new InboxAdmin({ clock, store: store?.inboxAdmin, statePrefixes, flagItems });
  // One node counts the queued calls: the one that delivers them, since it already knows whether their table exists.
  // While the service is down no node delivers them, so the leader counts.
  const isReporter = () =>
    inbox?.drainerAddress ? inbox.isDraining : leadership.heldLease() !== null;
  const inboxMetrics = new InboxMetrics({ clock, logger, admin: inboxAdmin, isReporter });
  return { inbox, inboxAdmin, inboxMetrics };
}
