import type { Client } from "@connectrpc/connect";
import type {
  ActorService,
  HedgerowService,
  InboxService,
  RunService,
  ScheduleService,
} from "../gen/hedgerow/v1/hedgerow_pb.ts";

/** The client calls the batch methods by itself. */
type Methods = Omit<Client<typeof HedgerowService>, "batchReads" | "batchWrites" | "batchClaims"> &
  Client<typeof ActorService> &
  Client<typeof RunService> &
  Client<typeof ScheduleService> &
  Client<typeof InboxService>;

/** The client API. Each method takes (request, options) and returns a promise, or an async iterable of messages. */
export type HedgerowClient = Methods & MethodExamples;

/** Adds an example to each method's description, which comes from the schema. */
type MethodExamples = {
  /**
   * @example
   * const { leader, members } = await client.status({});
   */
  status: Methods["status"];
  /**
   * @example
   * const { version } = await client.put({ key: "greeting", value: "hello" });
   * await client.put({ key: "greeting", value: "hello again", ifVersion: version });
   */
  put: Methods["put"];
  /**
   * @example
   * await client.transact({
   *   conditions: [{ key: "sessions/7", version: "" }],
   *   puts: [{ key: "sessions/7", value: "open", ttl: { seconds: 30n } }],
   *   deletes: ["invitations/7"],
   * });
   */
  transact: Methods["transact"];
  /**
   * @example
   * await client.delete({ key: "greeting" });
   * const { count } = await client.delete({ prefix: "sessions/" });
   */
  delete: Methods["delete"];
  /**
   * @example
   * const { count } = await client.purge({ prefix: "customers/7/" });
   */
  purge: Methods["purge"];
  /**
   * @example
   * const { entries } = await client.get({ key: "greeting", limit: 10n });
   */
  get: Methods["get"];
  /**
   * @example
   * const { keys, nextPageToken } = await client.keys({ prefix: "orders/" });
   */
  keys: Methods["keys"];
  /**
   * @example
   * const { entries, cursor, nextPageToken } = await client.list({ prefix: "flags/" });
   */
  list: Methods["list"];
  /**
   * @example
   * const reply = await client.send({ data: new TextEncoder().encode("hello") });
   */
  send: Methods["send"];
  /**
   * @example
   * const { owner, shard } = await client.owner({ key: "document-1" });
   */
  owner: Methods["owner"];
  /**
   * @example
   * const reply = await client.sendToOwner({ key: "document-1", data: new TextEncoder().encode("hello") });
   */
  sendToOwner: Methods["sendToOwner"];
  /**
   * @example
   * const data = new TextEncoder().encode("hello");
   * const reply = await client.sendToOwnerOnce({ key: "games/7", data, id: "event-1" });
   */
  sendToOwnerOnce: Methods["sendToOwnerOnce"];
  /**
   * @example
   * const data = new TextEncoder().encode("hello");
   * for await (const { node, outcome } of client.broadcast({ data })) console.log(node, outcome.case);
   */
  broadcast: Methods["broadcast"];
  /**
   * @example
   * async function* requests() {
   *   yield { part: { case: "data" as const, value: new TextEncoder().encode("hello") } };
   * }
   * for await (const { data } of client.streamToLeader(requests())) console.log(data.length);
   */
  streamToLeader: Methods["streamToLeader"];
  /**
   * @example
   * async function* requests() {
   *   yield { part: { case: "data" as const, value: new TextEncoder().encode("hello") } };
   * }
   * for await (const { node, outcome } of client.streamBroadcast(requests())) console.log(node, outcome.case);
   */
  streamBroadcast: Methods["streamBroadcast"];
  /**
   * @example
   * const { stream, maxMessageBytes } = await client.openStream({}); // `connect` does all this for you
   */
  openStream: Methods["openStream"];
  /**
   * @example
   * const { stream } = await client.openStream({});
   * const messages = { values: new TextEncoder().encode("hello"), offsets: new Uint8Array(Int32Array.of(0, 5).buffer) };
   * const { accepted, closed } = await client.writeStream({ stream, sequence: 1n, messages, end: true });
   */
  writeStream: Methods["writeStream"];
  /**
   * @example
   * const { stream } = await client.openStream({});
   * await client.writeStream({ stream, sequence: 1n, end: true });
   * const { parts, end, failure } = await client.readStream({ stream, sequence: 1n });
   */
  readStream: Methods["readStream"];
  /**
   * @example
   * const { stream } = await client.openStream({});
   * const { ready } = await client.awaitStreams({ streams: [stream] });
   */
  awaitStreams: Methods["awaitStreams"];
  /**
   * @example
   * const { stream } = await client.openStream({});
   * await client.closeStream({ stream });
   */
  closeStream: Methods["closeStream"];
  /**
   * @example
   * for await (const { members } of client.watchMembers({})) console.log(members.length);
   */
  watchMembers: Methods["watchMembers"];
  /**
   * @example
   * for await (const { entry } of client.watchLog({ key: "settings", fromId: "" })) console.log(entry?.value);
   */
  watchLog: Methods["watchLog"];
  /**
   * @example
   * for await (const { entries } of client.watchPrefix({ prefix: "flags/" })) {
   *   for (const { key, value, deleted } of entries) console.log(key, deleted ? "is gone" : value);
   * }
   */
  watchPrefix: Methods["watchPrefix"];
  /**
   * @example
   * await client.publish({ messages: [{ topic: "room/7", data: new TextEncoder().encode("hello") }] });
   */
  publish: Methods["publish"];
  /**
   * @example
   * // The client continues a broken stream at the next address, with a gap if messages may be missing.
   * for await (const { gap, data } of client.subscribe({ topic: "room/7" })) {
   *   console.log(gap ? "messages may be missing" : `${data.length} messages`);
   *   break;
   * }
   */
  subscribe: Methods["subscribe"];
  /**
   * @example
   * const add = [{ id: 1, request: { case: "prefix" as const, value: { prefix: "flags/" } } }];
   * for await (const { ids, event } of client.watchFeed({ add })) { // `connect` does all this for you
   *   console.log(ids, event.case);
   *   if (event.case === "prefix") break;
   * }
   */
  watchFeed: Methods["watchFeed"];
  /**
   * @example
   * for await (const { event } of client.watchFeed({})) {
   *   if (event.case !== "feed") break;
   *   await client.changeFeed({ feed: event.value, add: [{ id: 1, request: { case: "topic", value: { topic: "room/7" } } }] });
   * }
   */
  changeFeed: Methods["changeFeed"];
  /**
   * @example
   * const { token } = await client.acquireLock({ name: "nightly", wait: { seconds: 5n } });
   * const { lease } = await client.acquireLock({ name: "nightly", token }); // a renewal
   */
  acquireLock: Methods["acquireLock"];
  /**
   * @example
   * const { token } = await client.acquireLock({ name: "nightly" });
   * await client.releaseLock({ name: "nightly", token });
   */
  releaseLock: Methods["releaseLock"];
  /**
   * @example
   * const permit = { name: "exports", limit: 3, owner: "orders", hold: crypto.randomUUID() };
   * await client.acquireSemaphore({ ...permit, wait: { seconds: 5n } });
   * const { lease } = await client.acquireSemaphore(permit); // a renewal
   */
  acquireSemaphore: Methods["acquireSemaphore"];
  /**
   * @example
   * await client.releaseSemaphore({ name: "exports", owner: "orders" });
   */
  releaseSemaphore: Methods["releaseSemaphore"];
  /**
   * @example
   * const waitId = crypto.randomUUID();
   * const granted = client.acquireLock({ name: "nightly", waitId }).catch(() => null);
   * await client.cancelWait({ waitId });
   * const token = (await granted)?.token;
   * if (token) await client.releaseLock({ name: "nightly", token });
   */
  cancelWait: Methods["cancelWait"];
  /**
   * @example
   * const { locks } = await client.claims({});
   * for (const { name, waiting } of locks) console.log(name, waiting);
   */
  claims: Methods["claims"];
  /**
   * @example
   * const [lock] = (await client.claims({ name: "billing" })).locks;
   * if (lock) await client.revokeLock({ name: lock.name, token: lock.token });
   */
  revokeLock: Methods["revokeLock"];
  /**
   * @example
   * await client.revokePermit({ name: "exports", owner: "orders" });
   */
  revokePermit: Methods["revokePermit"];
  /**
   * @example
   * const { former, leader } = await client.stepDown({});
   * console.log(`${leader} leads instead of ${former}`);
   */
  stepDown: Methods["stepDown"];
  /**
   * @example
   * for (const { address, shards } of (await client.shards({})).owners) console.log(address, shards.length);
   */
  shards: Methods["shards"];
  /**
   * @example
   * const { prefixes } = await client.statePrefixes({});
   */
  statePrefixes: Methods["statePrefixes"];
  /**
   * @example
   * const { added } = await client.addStatePrefix({ prefix: "games/" });
   */
  addStatePrefix: Methods["addStatePrefix"];
  /**
   * @example
   * await client.removeStatePrefix({ prefix: "games/" });
   */
  removeStatePrefix: Methods["removeStatePrefix"];
  /**
   * @example
   * for (const { prefix, late, failed } of (await client.alarmCounts({})).prefixes) console.log(prefix, late, failed);
   */
  alarmCounts: Methods["alarmCounts"];
  /**
   * @example
   * const { alarms, next } = await client.alarms({ prefix: "games/" });
   */
  alarms: Methods["alarms"];
  /**
   * @example
   * const { retried, next } = await client.retryAlarms({ prefix: "games/" });
   */
  retryAlarms: Methods["retryAlarms"];
  /**
   * @example
   * const { schedules } = await client.schedules({});
   * for (const { name, runs } of schedules) console.log(name, runs[0]?.outcome);
   */
  schedules: Methods["schedules"];
  /**
   * @example
   * for (const { name } of (await client.schedules({})).schedules) {
   *   console.log(name, (await client.scheduleRuns({ name })).runs.length);
   * }
   */
  scheduleRuns: Methods["scheduleRuns"];
  /**
   * @example
   * for (const { name, runs } of (await client.schedules({})).schedules) {
   *   if (runs[0]?.outcome === "failed") await client.runSchedule({ name });
   * }
   */
  runSchedule: Methods["runSchedule"];
  /**
   * @example
   * for (const { name, runs } of (await client.schedules({})).schedules) {
   *   if (runs[0]?.outcome === "failed") await client.pauseSchedule({ name });
   * }
   */
  pauseSchedule: Methods["pauseSchedule"];
  /**
   * @example
   * for (const { name, pausedAt } of (await client.schedules({})).schedules) {
   *   if (pausedAt !== undefined) await client.resumeSchedule({ name });
   * }
   */
  resumeSchedule: Methods["resumeSchedule"];
  /**
   * @example
   * for (const { name } of (await client.schedules({})).schedules) {
   *   if (name.startsWith("retired/")) await client.deleteSchedule({ name });
   * }
   */
  deleteSchedule: Methods["deleteSchedule"];
  /**
   * @example
   * const schedule = { name: "report", cron: "30 2 * * *", timeZone: "Europe/Berlin" };
   * const { run, token, declared } = await client.acquireRun({ ...schedule, wait: { seconds: 1n } });
   */
  acquireRun: Methods["acquireRun"];
  /**
   * @example
   * const { run, token } = await client.acquireRun({ name: "report", cron: "30 2 * * *", wait: { seconds: 0n } });
   * if (run) await client.renewRun({ name: "report", token }); // again after each eighth of the lease
   */
  renewRun: Methods["renewRun"];
  /**
   * @example
   * const { run, token } = await client.acquireRun({ name: "report", cron: "30 2 * * *", wait: { seconds: 0n } });
   * if (run) await client.finishRun({ name: "report", token, outcome: "ok" });
   */
  finishRun: Methods["finishRun"];
  /**
   * @example
   * async function* requests() {
   *   yield { name: "orders", records: [new TextEncoder().encode("order 1")] };
   * }
   * const { records } = await client.spillWrite(requests());
   */
  spillWrite: Methods["spillWrite"];
  /**
   * @example
   * for await (const { records } of client.spillRead({ name: "orders" })) console.log(records.length);
   */
  spillRead: Methods["spillRead"];
  /**
   * @example
   * await client.spillClose({ name: "orders" });
   */
  spillClose: Methods["spillClose"];
  /**
   * @example
   * const { stores } = await client.spillStats({ name: "orders" });
   */
  spillStats: Methods["spillStats"];
  /**
   * @example
   * const { store } = await client.spillOpen({ name: "orders" }); // `connect` does all this for you
   */
  spillOpen: Methods["spillOpen"];
  /**
   * @example
   * const handle = (await client.spillOpen({ name: "orders" })).store?.handle ?? "";
   * const { store } = await client.spillFind({ store: handle });
   */
  spillFind: Methods["spillFind"];
  /**
   * @example
   * const handle = (await client.spillOpen({ name: "orders" })).store?.handle ?? "";
   * const { writer } = await client.spillAppend({ handle });
   * const records = { values: new TextEncoder().encode("order 1"), offsets: new Uint8Array(Int32Array.of(0, 7).buffer) };
   * await client.spillAppend({ handle, writer, first: 0n, records });
   */
  spillAppend: Methods["spillAppend"];
  /**
   * @example
   * const handle = (await client.spillOpen({ name: "orders" })).store?.handle ?? "";
   * const { records, to } = await client.spillFetch({ handle, from: 0n });
   */
  spillFetch: Methods["spillFetch"];
  /**
   * @example
   * const handle = (await client.spillOpen({ name: "orders" })).store?.handle ?? "";
   * await client.spillFree({ handle });
   */
  spillFree: Methods["spillFree"];
  /**
   * @example
   * const { attachment, shards } = await client.attach({ process: "orders/1" }); // `attach` does all this for you
   */
  attach: Methods["attach"];
  /**
   * @example
   * const { attachment } = await client.attach({});
   * const { held, renewAfter } = await client.renewAttachment({ attachment, sequence: 1n, roles: { leads: true } });
   */
  renewAttachment: Methods["renewAttachment"];
  /**
   * @example
   * const { attachment } = await client.attach({});
   * for await (const { members } of client.watchAttachment({ attachment, sequence: 1n })) console.log(members.length);
   */
  watchAttachment: Methods["watchAttachment"];
  /**
   * @example
   * const { attachment } = await client.attach({});
   * await client.finishDeliveries({ attachment, results: [{ number: 1n, result: { case: "refused", value: true } }] });
   */
  finishDeliveries: Methods["finishDeliveries"];
  /**
   * @example
   * const { attachment } = await client.attach({});
   * await client.detach({ attachment });
   */
  detach: Methods["detach"];
  /**
   * @example
   * const { members } = await client.lookUpSharder({ key: "tenant-1", count: 2 });
   */
  lookUpSharder: Methods["lookUpSharder"];
  /**
   * @example
   * const { state, alarms, owner } = await client.getActor({ key: "games/7" });
   */
  getActor: Methods["getActor"];
  /**
   * @example
   * for (const { key, name, worker } of (await client.listRunningSteps({})).steps) console.log(key, name, worker);
   */
  listRunningSteps: Methods["listRunningSteps"];
  /**
   * @example
   * for (const { key, name = "", error } of (await client.getActor({ key: "games/7" })).alarms) {
   *   if (error !== "") await client.changeAlarm({ key, name, change: { case: "retry", value: true } });
   * }
   */
  changeAlarm: Methods["changeAlarm"];
  /**
   * @example
   * const { hadState, alarms, ids } = await client.eraseActor({ key: "games/7" });
   */
  eraseActor: Methods["eraseActor"];
  /**
   * @example
   * for (const { prefix, name, failed } of (await client.countActivities({})).names) console.log(prefix, name, failed);
   */
  countActivities: Methods["countActivities"];
  /**
   * @example
   * const { activities, next } = await client.listActivities({ prefix: "games/", phases: ["failed"] });
   */
  listActivities: Methods["listActivities"];
  /**
   * @example
   * const { retried, next } = await client.retryActivities({ prefix: "games/" });
   */
  retryActivities: Methods["retryActivities"];
  /**
   * @example
   * const action = 1; // ACTIVITY_ACTION_RETRY
   * for (const { key, id, phase } of (await client.getActor({ key: "games/7" })).activities) {
   *   if (phase === "failed") await client.changeActivity({ key, id, action });
   * }
   */
  changeActivity: Methods["changeActivity"];
  /**
   * @example
   * const request = { worker: crypto.randomUUID(), sequence: 1, offers: [] };
   * const { attempts, canceled } = await client.acquireActivities(request); // `attach` does this for you
   */
  acquireActivities: Methods["acquireActivities"];
  /**
   * @example
   * await client.finishActivities({ attempts: [] }); // `attach` does this for you
   */
  finishActivities: Methods["finishActivities"];
  /**
   * @example
   * const schedules = [{ name: "report", cron: "@every 1s" }];
   * const { due } = await client.awaitRuns({ schedules }); // `connect` does this for you
   */
  awaitRuns: Methods["awaitRuns"];
  /**
   * @example
   * const { run, token } = await client.acquireRun({ name: "report", cron: "30 2 * * *", wait: { seconds: 0n } });
   * if (run) await client.renewRuns({ runs: [{ name: "report", token }] });
   */
  renewRuns: Methods["renewRuns"];
  /**
   * @example
   * for (const { name, runs } of (await client.schedules({})).schedules) {
   *   if (runs[0]?.outcome === "failed") await client.repeatRun({ name, time: runs[0].time });
   * }
   */
  repeatRun: Methods["repeatRun"];
  /**
   * @example
   * console.log(await client.sharedSchedules({}));
   */
  sharedSchedules: Methods["sharedSchedules"];
  /**
   * @example
   * console.log(await client.countQueuedCalls({}));
   */
  countQueuedCalls: Methods["countQueuedCalls"];
  /**
   * @example
   * const { calls } = await client.listQueuedCalls({ prefix: "games/" });
   */
  listQueuedCalls: Methods["listQueuedCalls"];
  /**
   * @example
   * await client.retryQueuedCalls({ prefix: "games/" });
   */
  retryQueuedCalls: Methods["retryQueuedCalls"];
  /**
   * @example
   * await client.discardQueuedCalls({ key: "games/7", all: true });
   */
  discardQueuedCalls: Methods["discardQueuedCalls"];
  /**
   * @example
   * const { calls } = await client.listQueuedCalls({ prefix: "games/" });
   * const { newIds } = await client.importQueuedCalls({ calls, dryRun: true });
   */
  importQueuedCalls: Methods["importQueuedCalls"];
};
