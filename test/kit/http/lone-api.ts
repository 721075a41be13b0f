import type { ClientLimits } from "../../../src/http/access/client-address.ts";
import { type ClientApi, createClientApi } from "../../../src/http/api/client-api.ts";
import type { HedgerowNode } from "../../../src/api/node.ts";
import { ClientMemory } from "../../../src/concurrency/client-memory.ts";
import { BatchSizes } from "../../../src/node/metrics/batch-sizes.ts";
import { CallForwarder } from "../../../src/node/call-forwarder.ts";
import { FeedDirectory } from "../../../src/node/feed-directory.ts";
import { missingPart } from "../../../src/node/no-store.ts";
import type { ClientParts } from "../../../src/node/client-parts.ts";
import { SpillCalls } from "../../../src/node/spill/spill-calls.ts";
import { Spill } from "../../../src/spill/spill.ts";
import { InboxAdmin } from "../../../src/actors/inbox/admin/inbox-admin.ts";
import { ClientWaits } from "../../../src/claims/admin/client-waits.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import type { Peers } from "../../../src/rpc/port.ts";
import type { Clock } from "../../../src/runtime/runtime.ts";
import { webRandom } from "../../../src/runtime/web.ts";

/** The parts of a node that knows no other node, and has no store. */
export function loneParts(clock: Clock): ClientParts {
  const lone = { self: "lone:1", peers: {} as Peers, random: webRandom(), others: () => [] };
  const forwarder = new CallForwarder({
    ...lone,
    clock,
    livenessAt: () => null,
    checkServing() {},
  });
  const memory = new ClientMemory(clock, silentLogger);
  const capacity = { memoryBytes: 2 ** 20, diskBytes: 0, files: null };
  const spill = new Spill({ clock, logger: silentLogger, ...capacity });
  return {
    activityAdmin: missingPart("an activity"),
    actors: missingPart("an actor"),
    alarms: null,
    activities: null,
    announceStop() {},
    restoreHold: { isHeld: false },
    attachServer: null,
    workers: null,
    batchSizes: new BatchSizes(),
    clientMemory: memory,
    feeds: new FeedDirectory(lone),
    followTokens() {},
    forwarder,
    inboxAdmin: new InboxAdmin({
      clock,
      store: undefined,
      statePrefixes: () => missingPart("a state prefix"),
    }),
    waits: new ClientWaits({} as Peers, () => []),
    claims: missingPart("a list of locks"),
    handover: missingPart("a leader"),
    keySteps: null,
    logger: silentLogger,
    locks: missingPart("a lock"),
    logFormat: async () => 0,
    logTime: async () => 0,
    owners: missingPart("an owner of keys"),
    runningSteps: { list: async () => ({}), ofKeys: async () => ({ steps: [], unreported: [] }) },
    schedules: missingPart("a schedule"),
    semaphores: missingPart("a semaphore"),
    spill,
    spillCalls: new SpillCalls({ clock, spill, forwarder, memory }),
    statePrefixes: null,
    topics: missingPart("a topic"),
    processReporter: { report: async () => ({}) },
    reporter: { report: async () => ({}) },
  };
}

/** The client API of such a node. */
export function loneApi(
  node: HedgerowNode,
  clock: Clock,
  limits?: ClientLimits,
  parts = loneParts(clock),
): ClientApi {
  return createClientApi(node, clock, limits, parts);
}
