// What a token with a scope may do with each method and request field. It is written apart from the node's own table.
import type { JsonObject } from "@bufbuild/protobuf";
import type { ClientMethodName } from "../../../../src/rpc/client-services.ts";

export type MethodName = ClientMethodName;
export type Need = "read" | "write" | "call" | "read prefix" | "write prefix";

export interface OpenMethod {
  /** The fields with names, by their path, and the right that each needs. */
  readonly names: Readonly<Record<string, Need>>;
  /** All other fields. None may select a key, topic, lock, semaphore or schedule. */
  readonly others: string;
  /** A request with this name in each such field. It does not wait. */
  request(name: string): JsonObject;
}

const WRITE_OPTIONS = "id fence.token directWrite validUntil";

function named(need: Need, others = "", more: JsonObject = {}): OpenMethod {
  return { names: { name: need }, others, request: (name) => ({ name, ...more }) };
}

function byPrefix(others: string): OpenMethod {
  return { names: { prefix: "read prefix" }, others, request: (prefix) => ({ prefix }) };
}

function withoutNames(others: string): OpenMethod {
  return { names: {}, others, request: () => ({}) };
}

/** The paths of these fields of the message at `path`. */
function within(path: string, fields: string): string {
  return fields.replace(/\S+/g, (field) => `${path}.${field}`);
}

const ALARM_POLICIES = within(
  "namedAlarms.handlers",
  "name attempts firstPauseMs longestPauseMs timeoutMs",
);
const ALARM_CHANGE = "alarmInMs alarmAtMs cancelAlarm";
const STEP_CHANGE = [
  `state delete canceledActivities ${ALARM_CHANGE}`,
  within("namedAlarms.changes", `name ${ALARM_CHANGE}`),
  within("startedActivities", "id name input"),
].join(" ");

const REMOVAL: OpenMethod = {
  names: { key: "write", prefix: "write prefix", "fence.name": "write" },
  others: `ifVersion partial ${WRITE_OPTIONS}`,
  request: (key) => ({ key, fence: { name: key, token: "1" } }),
};

const BATCH = withoutNames(
  "calls.method calls.request calls.timeoutMs calls.traceparent calls.tracestate calls.waitId",
);
/** Each of these is the request of a method that is classified itself. */
const ITEMS = "add.id add.log add.prefix add.topic";

export const OPEN_METHODS: Readonly<Partial<Record<MethodName, OpenMethod>>> = {
  get: { names: { key: "read" }, others: "limit pageToken", request: (key) => ({ key }) },
  keys: byPrefix("limit pageToken"),
  list: byPrefix("limit pageToken renewSnapshot"),
  watchPrefix: byPrefix("cursor heartbeats timed"),
  watchLog: {
    names: { key: "read" },
    others: "fromId heartbeats lastVersion",
    request: (key) => ({ key, fromId: "" }),
  },
  put: {
    names: { key: "write", "fence.name": "write" },
    others: `value noAppend ifVersion ${WRITE_OPTIONS}`,
    request: (key) => ({ key, fence: { name: key, token: "1" } }),
  },
  transact: {
    names: {
      "conditions.key": "read",
      "puts.key": "write",
      deletes: "write",
      "fence.name": "write",
    },
    others: `conditions.version puts.value puts.ttl puts.ephemeral noAppend restores ${WRITE_OPTIONS}`,
    request: (key) => ({
      conditions: [{ key }],
      puts: [{ key }],
      deletes: [`${key}/old`],
      fence: { name: key, token: "1" },
    }),
  },
  delete: REMOVAL,
  purge: REMOVAL,
  sendToOwner: { names: { key: "call" }, others: "data callers", request: (key) => ({ key }) },
  sendToOwnerOnce: {
    names: { key: "call" },
    others: "data callers id idTtl",
    request: (key) => ({ key, id: "call" }),
  },
  getActor: { names: { key: "read" }, others: "", request: (key) => ({ key }) },
  changeAlarm: {
    names: { key: "write" },
    others: "id name retry set cancel",
    request: (key) => ({ key, cancel: true }),
  },
  eraseActor: {
    names: { key: "write" },
    others: "callers validUntil",
    request: (key) => ({ key }),
  },
  acquireActivities: {
    names: { "offers.prefix": "write prefix" },
    others: `worker process sequence failedSequences knownCanceled wait offers.capacity ${within(
      "offers.handler",
      "name attempts firstPauseMs longestPauseMs timeoutMs",
    )}`,
    request: (prefix) => ({ offers: [{ prefix }] }),
  },
  // The node refuses a key that is not under the prefix.
  finishActivities: {
    names: { "attempts.prefix": "write prefix" },
    others: within(
      "attempts",
      "key id token result failure rejection.code rejection.text interrupted refused crashed",
    ),
    request: (prefix) => ({ attempts: [{ prefix }] }),
  },
  changeActivity: {
    names: { key: "write" },
    others: "id action",
    request: (key) => ({ key }),
  },
  listActivities: {
    names: { prefix: "read prefix" },
    others: "name phases after limit",
    request: (prefix) => ({ prefix }),
  },
  retryActivities: {
    names: { prefix: "write prefix" },
    others: "name after partial",
    request: (prefix) => ({ prefix }),
  },
  listQueuedCalls: {
    names: { key: "read", prefix: "read prefix" },
    others: "troubled after limit",
    request: (key) => ({ key }),
  },
  retryQueuedCalls: {
    names: { key: "write", prefix: "write prefix" },
    others: "id after partial",
    request: (key) => ({ key }),
  },
  discardQueuedCalls: {
    names: { key: "write", prefix: "write prefix" },
    others: "id all chosen.ids",
    request: (key) => ({ key, all: true }),
  },
  publish: {
    names: { "messages.topic": "write" },
    others: "messages.data publisher sequence",
    request: (topic) => ({ messages: [{ topic }] }),
  },
  subscribe: {
    names: { topic: "read" },
    others: "heartbeats resumable resumeToken",
    request: (topic) => ({ topic }),
  },
  acquireLock: named("write", "leaseMs wait token waited label waitId acquisitionId nextWaitId", {
    wait: "0s",
  }),
  releaseLock: named("write", "token", { token: "1" }),
  acquireSemaphore: named("write", "limit owner wait hold waited waitId nextWaitId", {
    limit: 9,
    owner: "o",
    wait: "0s",
  }),
  releaseSemaphore: named("write", "owner hold", { owner: "o" }),
  // The id is random, and no call shows it.
  cancelWait: { names: {}, others: "waitId", request: (waitId) => ({ waitId }) },
  claims: named("read"),
  revokeLock: named("write", "token"),
  revokePermit: named("write", "owner permitId", { owner: "o" }),
  scheduleRuns: named("read"),
  runSchedule: named("write", "id"),
  repeatRun: named("write", "time id", { time: "2020-01-01T00:00:00Z" }),
  pauseSchedule: named("write"),
  resumeSchedule: named("write"),
  deleteSchedule: named("write"),
  acquireRun: named(
    "write",
    "cron timeZone attempts retries timeout catchUp worker wait declared waitId acquisitionId isProcessZone",
    { cron: "@yearly", wait: "0s" },
  ),
  renewRun: named("write", "token ownTimer", { token: "1" }),
  // The entries of these two are requests of methods that are classified themselves.
  awaitRuns: {
    names: { "schedules.name": "write" },
    others: "",
    request: (name) => ({ schedules: [{ name, cron: "never" }] }), // the wrong expression ends the wait
  },
  renewRuns: {
    names: { "runs.name": "write" },
    others: "",
    request: (name) => ({ runs: [{ name, token: "1" }] }),
  },
  finishRun: named("write", "token outcome error ownTimer", { token: "1", outcome: "ok" }),
  attach: {
    names: { "stateHandlers.handlers.prefix": "write prefix" },
    others: `process allowsUnserved knowsWorkers wasWorker ${within(
      "stateHandlers.handlers",
      `handlesAlarm alarmTimeoutMs version maxConcurrentAlarms maxThreads methods.names ${ALARM_POLICIES} ${within("activities", "name hasDone hasFailed")}`,
    )}`,
    request: (prefix) => ({ stateHandlers: { handlers: [{ prefix }] } }),
  },
  // worker-scopes.test.ts tries these with the attachments of others.
  renewAttachment: withoutNames(
    [
      "attachment sequence applied earlierHandlers inUse.leaderToken inUse.shardTokens",
      within(
        "roles",
        "leads owns hasLeaderTask handlesSend handlesBroadcast handlesKey handlesStream handlesStreamBroadcast",
      ),
      within("taskFailures", "leader owner lock leaderKeepsFailing"),
    ].join(" "),
  ),
  watchAttachment: withoutNames("attachment sequence received"),
  finishDeliveries: withoutNames(
    [
      "attachment",
      within(
        "results",
        "number reply failure refused rejection.code rejection.text hasExited wasInterrupted",
      ),
      within("results.change", STEP_CHANGE),
      within("results.changeWithActivities", STEP_CHANGE),
      within("results.chain", "reply failure rejection.code rejection.text durationMs"),
      within("results.chain.change", STEP_CHANGE),
    ].join(" "),
  ),
  detach: withoutNames("attachment received"),
  status: withoutNames("askMembers askLogTime askReadiness askProcesses askInbox"),
  schedules: withoutNames(""),
  listRunningSteps: withoutNames("prefix limit"),
  countActivities: withoutNames(""),
  batchReads: BATCH,
  batchWrites: BATCH,
  batchClaims: BATCH,
  watchFeed: withoutNames(ITEMS),
  changeFeed: withoutNames(`feed remove ${ITEMS}`),
};

export const CLOSED_METHODS = `
  send broadcast streamToLeader streamBroadcast openStream writeStream readStream awaitStreams closeStream
  watchMembers owner shards lookUpSharder stepDown
  statePrefixes addStatePrefix removeStatePrefix alarmCounts alarms retryAlarms sharedSchedules countQueuedCalls
  importQueuedCalls spillWrite spillRead spillClose spillStats spillOpen spillFind spillAppend spillFetch spillFree`
  .trim()
  .split(/\s+/) as MethodName[];
