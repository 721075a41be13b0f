import type { ActorHandle, CallableActor, ListedActor } from "./actor-handles.ts";
import type {
  DeleteOptions,
  GetOptions,
  KeyPage,
  KeyPrefix,
  KeysOptions,
  ListOptions,
  ListPage,
  LogEntry,
  PageOptions,
  PrefixDeleteOptions,
  PutOptions,
  PutResult,
  Transaction,
  TransactionOptions,
  UpdateOptions,
  UpdateResult,
  ValueChange,
  VersionPage,
} from "./keys.ts";
import type { ClusterSemaphore, HeldLock, Lock, LockOptions, LockTenure } from "./locks.ts";
import type { MemberInfo } from "./members.ts";
import type { BroadcastOptions, BroadcastReply, Bytes, SendToOwnerOptions } from "./messages.ts";
import type { Subscription } from "./topics.ts";
import type {
  Mirror,
  MirrorOptions,
  PrefixWatchOptions,
  WatchBatch,
  WatchOptions,
} from "./watches.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import type {
  DeclaredSchedule,
  RunInfo,
  ScheduledJob,
  ScheduleInfo,
  ScheduleOptions,
} from "./schedules.ts";

/**
 * The methods that nodes and clients of `connect` have in common. For a client, "this node" is the node that it calls,
 * and the default timeout of a call is its option `timeoutMs`.
 */
export interface Cluster extends AsyncDisposable {
  /**
   * Sets the value of `key`, as a new version in the key's history. With `noAppend` it replaces the value, and keeps no
   * history. A put succeeds even while there is no leader, except with `noAppend`. Default timeout: twice the lease,
   * minimum 10 s. Throws `invalid_argument`, `too_large`, `conflict`, `fenced`, `unavailable`, `no_leader`, `timeout`,
   * `outcome_unknown`, `not_supported`.
   *
   * @example
   * const { version } = await cluster.put("greeting", "hello");
   * await cluster.put("greeting", "hello again", { ifVersion: version }); // `conflict` if the key has changed meanwhile
   * await cluster.put("session/7", "active", { ttl: "30s" }); // expires unless it is put again
   */
  put(key: string, value: string, options?: PutOptions): Promise<PutResult>;
  /**
   * Reads `key`, calls `change`, and writes the result unless another write came first. It then starts again, until
   * its timeout, by default that of `put`. The change is applied at most once. Updates of one key through this node or
   * client run one at a time, so `change` must not wait for another one.
   *
   * Throws the error of `change`, and the errors of `put`. Nothing was written after `conflict` (other writes came
   * first until the timeout) and `overloaded` (earlier updates took too long). After `timeout`, `outcome_unknown`, `canceled` and
   * `stopped` the change may have been applied.
   *
   * @example
   * const { value } = await cluster.update("visits", (count = "0") => `${Number(count) + 1}`);
   */
  update<Value extends string | undefined>(
    key: string,
    change: ValueChange<Value>,
    options?: UpdateOptions,
  ): Promise<UpdateResult<Value>>;
  /**
   * Deletes a key by writing a version with `deleted: true`, even if the key does not exist. The key's history is kept.
   * Has the default timeout and the errors of `put`.
   *
   * @example
   * const entry = await cluster.getEntry("greeting");
   * if (entry !== undefined) await cluster.delete("greeting", { ifVersion: entry.version });
   */
  delete(key: string, options?: DeleteOptions): Promise<PutResult>;
  /**
   * Deletes all keys with a prefix, and returns their number. It deletes 100 keys at a time, so after an error some
   * keys may remain: call it again.
   *
   * @example
   * const count = await cluster.delete({ prefix: "sessions/" });
   */
  delete(keys: KeyPrefix, options?: PrefixDeleteOptions): Promise<number>;
  /**
   * Deletes a key and its history. The versions disappear from reads at once, and the leader erases them after a
   * minute.
   *
   * @example
   * await cluster.purge("customers/7");
   */
  purge(key: string, options?: DeleteOptions): Promise<PutResult>;
  /**
   * Purges all keys with a prefix, including deleted keys, and returns their number. Works in steps like `delete`.
   *
   * @example
   * const count = await cluster.purge({ prefix: "customers/7/" });
   */
  purge(keys: KeyPrefix, options?: PrefixDeleteOptions): Promise<number>;
  /**
   * Puts and deletes several keys atomically, if all conditions hold. All written keys get the same `version`. Throws
   * `conflict` with the `key` whose condition failed, and the errors of `put`.
   *
   * @example
   * await cluster.transaction({
   *   if: [{ key: "users/ada", version: "" }],
   *   put: [{ key: "users/ada", value: "active" }],
   *   delete: ["invitations/ada"],
   * });
   */
  transaction(transaction: Transaction, options?: TransactionOptions): Promise<PutResult>;
  /**
   * Reads the newest version of `key`; undefined if the key is absent or deleted. Throws `invalid_argument`,
   * `too_large`, `unavailable`, `timeout`, `canceled`, `stopped`.
   *
   * @example
   * const greeting = (await cluster.getEntry("greeting"))?.value ?? "hello";
   */
  getEntry(key: string, options?: CallOptions): Promise<LogEntry | undefined>;
  /**
   * Yields the entries whose keys begin with `prefix`, from all pages of `list`. It reads a page when the loop needs it,
   * and `timeoutMs` applies to each page. Throws the errors of `list`: a slow loop may get `expired`.
   *
   * @example
   * for await (const { key, value } of cluster.scan("flags/")) console.log(key, value);
   */
  scan(prefix: string, options?: CallOptions): AsyncIterableIterator<LogEntry>;
  /**
   * Yields the keys that begin with `prefix`, from all pages of `keys`. It may miss a key that is written meanwhile.
   * `timeoutMs` applies to each page. Throws the errors of `getEntry`.
   *
   * @example
   * for await (const key of cluster.scanKeys("orders/")) console.log(key);
   */
  scanKeys(prefix: string, options?: CallOptions): AsyncIterableIterator<string>;
  /**
   * Yields the versions of `key` back to its last purge, newest first, from all pages of `getPage`. Deletions are
   * entries with `deleted`. `timeoutMs` applies to each page. Throws the errors of `getEntry`.
   *
   * @example
   * for await (const { value, deleted } of cluster.history("greeting")) console.log(deleted ? "deleted" : value);
   */
  history(key: string, options?: CallOptions): AsyncIterableIterator<LogEntry>;
  /**
   * Reads versions of `key` from the store, newest first. By default it returns only the newest version, or an empty
   * array if the key is absent or deleted. With a positive `limit` or -1 it returns the history back to the last purge,
   * in which deletions are entries with `deleted`.
   *
   * @example
   * const [newest] = await cluster.get("greeting"); // undefined for an unknown key
   * const lastTen = await cluster.get("greeting", { limit: 10 });
   */
  get(key: string, options?: GetOptions): Promise<LogEntry[]>;
  /**
   * Reads versions of `key` in pages of at most 1 MiB, but at least one version. `history` reads all pages.
   * The pages may miss a `noAppend` value that is replaced while they are read.
   *
   * @example
   * let pageToken: string | null = "";
   * while (pageToken !== null) {
   *   const page = await cluster.getPage("orders", { limit: -1, pageToken });
   *   for (const { value } of page.entries) console.log(value);
   *   pageToken = page.nextPageToken;
   * }
   */
  getPage(key: string, options?: PageOptions): Promise<VersionPage<LogEntry>>;
  /**
   * Lists the keys that begin with `prefix`, in pages, with the times of their oldest and newest version. Skips
   * deleted keys. The pages may miss a key that is written while they are read.
   *
   * @example
   * let pageToken: string | null = "";
   * while (pageToken !== null) {
   *   const page = await cluster.keys({ prefix: "orders/", limit: 100, pageToken });
   *   for (const { key } of page.keys) console.log(key);
   *   pageToken = page.nextPageToken;
   * }
   */
  keys(options?: KeysOptions): Promise<KeyPage>;
  /**
   * Reads the keys that begin with `prefix` with their values, in pages of at most 1,000 keys and 1 MiB. All pages show
   * one snapshot, except that `noAppend` keys have their newest value, and purged keys are left out. Throws `expired`
   * if versions of the snapshot may have been deleted, which with `keepVersions` or `keepAge` happens after 50 s, and
   * under a state prefix after a minute. Throws `not_supported` on a PostgreSQL table that still needs
   * `hedgerow schema apply`.
   *
   * @example
   * let pageToken: string | null = "";
   * while (pageToken !== null) {
   *   const page = await cluster.list({ prefix: "flags/", pageToken });
   *   for (const { key, value } of page.entries) console.log(key, value);
   *   pageToken = page.nextPageToken;
   * }
   */
  list(options?: ListOptions): Promise<ListPage>;
  /**
   * Yields each version of `key` once, oldest first, also across leader changes. It yields the versions after `fromId`,
   * then new versions as they are written, including deletions. It skips purged versions. The watch starts at this call,
   * so it yields your later writes, even if its loop begins after them. With `initial` it yields the current value first.
   *
   * Each `noAppend` put counts as a new version, but the watch may skip a value that was already replaced. Versions
   * that another cluster or program wrote arrive within the sync interval, maximum 30 s. Under a state prefix a
   * watch that is a minute late skips the trimmed versions, also `fromId`, and continues with those that are left.
   *
   * The watch ends when `signal` aborts. Throws `invalid_argument` if the key has no version `fromId`, `expired` if
   * the next versions may have been deleted, `overloaded`, `stopped`, and the errors of `get`. While the store is
   * unreachable, the watch waits. Only the start of a watch without `fromId` or `initial` then fails.
   *
   * @example
   * for await (const { id, value } of cluster.watch("settings", { initial: true })) {
   *   console.log(id, value); // the current value, then each new version
   * }
   */
  watch(key: string, options?: WatchOptions): AsyncIterableIterator<LogEntry>;
  /**
   * Yields the keys that begin with `prefix` as of this call, then each change in the order of the commits. With a
   * `cursor` it continues after that batch or list, on any node. A batch never splits a transaction, and may be empty.
   *
   * The watch ends when `signal` aborts. Throws `expired` if deletions after the cursor may have been erased,
   * `overloaded`, `stopped`, and the errors of `list`. While the store is unreachable, the watch waits.
   *
   * @example
   * for await (const { entries, cursor, synced } of cluster.watch({ prefix: "orders/" })) {
   *   for (const { key, value, deleted } of entries) console.log(key, deleted ? "was deleted" : value);
   *   if (synced) console.log("up to date at", cursor);
   * }
   */
  watch(options: PrefixWatchOptions): AsyncIterableIterator<WatchBatch>;
  /**
   * Keeps a live copy of the keys that begin with `prefix`, as a read-only map. Resolves when the copy is complete. The
   * map never shows part of a transaction. During an outage it keeps its entries and reports the cause in `error`;
   * afterwards it catches up by itself. Throws `timeout`, `canceled` and the errors of `watch`, except `expired`.
   * With `background` it resolves at once, so a service can start during an outage.
   *
   * @example
   * await using flags = await cluster.mirror("flags/", { onChange: (changes) => console.log(changes) });
   * if (flags.get("flags/dark-mode")?.value === "on") console.log("dark");
   */
  mirror(prefix: string, options?: MirrorOptions): Promise<Mirror>;
  /**
   * Sends a message to the leader's `onSend` and returns the reply. Waits for the next leader if there is none. Never
   * delivers a message twice: throws `outcome_unknown` if the leader crashed after it got the message. Default
   * timeout: twice the lease, minimum 10 s.
   *
   * @example
   * const reply = await cluster.send("hello", { timeoutMs: 5_000 });
   * console.log(textOf(reply));
   */
  send(data: Bytes, options?: CallOptions): Promise<Uint8Array>;
  /**
   * Sends a message to the `onKey` of the key's owner and returns the reply. Waits while the key has no owner. Without an `id`,
   * never delivers a message twice: throws `outcome_unknown` if the owner crashed after it got the message. Default
   * timeout: twice the lease, minimum 10 s.
   *
   * @example
   * const reply = await cluster.sendToOwner("document-1", "a new line");
   * console.log(textOf(reply));
   */
  sendToOwner(key: string, data: Bytes, options?: SendToOwnerOptions): Promise<Uint8Array>;
  /**
   * Returns the handle of the actor with this id: its methods, its state and a watch. Needs no I/O. The calls go to the
   * key's owner, which has the declaration in its option `actors`. Throws `invalid_argument` and `too_large`.
   *
   * @example
   * const count = await cluster.actor(Counter, "7").add(1);
   */
  actor<State extends object, Methods>(
    declaration: CallableActor<State, Methods>,
    id: string,
  ): ActorHandle<State, Methods>;
  /**
   * Yields each stored actor of this kind once, in the order of the keys, with its state in the current version. It runs
   * no step, and reads a page when the loop needs it. `timeoutMs` applies to each page. Throws the errors of `list`. A loop
   * that outlasts its snapshot continues after its last key in a newer one.
   *
   * If a state does not fit, the loop first yields all other actors. It then throws the error of a handle's `state`, which
   * names the first 20 such keys and counts the rest. A loop that ends early logs that text as a warning.
   *
   * @example
   * for await (const { id, state } of cluster.listActors(Counter)) console.log(id, state.count);
   */
  listActors<State extends object>(
    declaration: CallableActor<State>,
    options?: CallOptions,
  ): AsyncIterableIterator<ListedActor<State>>;
  /**
   * Sends a message to the `onBroadcast` of all members, including this node. Returns all replies, in no particular
   * order. A member that stops before the message reaches it has no reply.
   *
   * @example
   * for (const reply of await cluster.broadcast("flush", { skipSelf: true })) {
   *   if ("error" in reply) console.log(reply.node, "failed:", reply.error.message);
   * }
   */
  broadcast(data: Bytes, options?: BroadcastOptions): Promise<BroadcastReply[]>;
  /**
   * Sends a message of at most 256 KiB to the current subscribers of `topic`, on all nodes. Resolves when this node has
   * the message. It stores nothing, waits for no subscriber, and needs no database or leader. The messages of one node
   * or client arrive in the order of its calls, and never twice.
   *
   * Throws `invalid_argument`, `too_large`, `canceled`, `stopped`. A client also throws `unavailable`, `overloaded`,
   * and `timeout` or `outcome_unknown` if the message may have been sent.
   *
   * @example
   * await cluster.publish("room/7", "hello");
   */
  publish(topic: string, data: Bytes, options?: CallOptions): Promise<void>;
  /**
   * Subscribes to `topic`, and resolves when a node has confirmed that. The loop then gets each message that is
   * published, or a gap after it. Load your state after this call, and again after each gap.
   *
   * `timeoutMs` limits only the wait for the confirmation. `signal` ends that wait with `canceled`, and the loop without
   * an error. Throws `invalid_argument`, `too_large`, `timeout`, `stopped`. A client also throws `unavailable` and
   * `overloaded`. The loop outlasts any outage, and throws `stopped` when
   * its node stops or its client closes.
   *
   * @example
   * await using messages = await cluster.subscribe("room/7");
   * await cluster.publish("room/7", "hello");
   * for await (const { gap, data } of messages) {
   *   console.log(gap ? "messages may be missing" : textOf(data));
   *   break;
   * }
   */
  subscribe(topic: string, options?: CallOptions): Promise<Subscription>;
  /**
   * Returns a named lock, independent of the leader lock. Call `acquire` to get it. Throws `invalid_argument` for a
   * name that begins with `hedge/spindle/`.
   *
   * @example
   * const lock = cluster.lock("nightly", { leaseMs: 30_000 });
   * await using held = await lock.acquire();
   */
  lock(name: string, options?: LockOptions): Lock;
  /**
   * Waits for a lock, calls `work`, and releases the lock when the work has ended. Returns the work's result. Throws
   * the errors of `work` and of `acquire`, and `claim_lost` if the lock was lost before the work returned. `timeoutMs`
   * and `signal` limit only the wait.
   *
   * @example
   * await cluster.withLock("orders", async (held) => {
   *   const orders = await cluster.getEntry("orders", { signal: held.signal }); // aborts if the lock is lost
   *   await cluster.put("orders", `${Number(orders?.value ?? 0) + 1}`, { fence: held });
   * });
   */
  withLock<T>(
    name: string,
    work: (held: HeldLock) => T | Promise<T>,
    options?: LockOptions & CallOptions,
  ): Promise<T>;
  /**
   * Runs `task` in one process at a time: the one that holds the lock `name`. The process keeps the lock when the task
   * returns. If the task throws, its signal aborts, and it runs again after 1 s, then with back-off up to a minute.
   * After five failures in a row the process releases the lock for other waiters, at most once in five minutes. If the
   * process loses the lock, it waits until the task has ended, and then waits for the lock again.
   *
   * The returned function aborts the task's signal, and releases the lock when the task has ended. A stopping node or
   * closing client waits 5 s for that, then leaves the lock to expire. Throws `invalid_argument`.
   *
   * @example
   * cluster.whileLocked("orders", async (held) => {
   *   const fromId = (await cluster.getEntry("orders-done"))?.value ?? ""; // the position survives a crash
   *   for await (const order of cluster.watch("orders", { fromId, signal: held.signal })) {
   *     console.log(order.value);
   *     await cluster.put("orders-done", order.id, { fence: held });
   *   }
   * });
   */
  whileLocked(name: string, task: (held: LockTenure) => unknown, options?: LockOptions): () => void;
  /**
   * Returns a semaphore with `limit` permits. Call `withPermit` or `acquire` to get one. Callers may use different
   * limits, as during a rolling update: a caller gets a permit while fewer than its own limit are held. Throws
   * `invalid_argument` for a name with whitespace.
   *
   * @example
   * await cluster.semaphore("exports", 3).withPermit(() => console.log("one of at most three"));
   */
  semaphore(name: string, limit: number): ClusterSemaphore;
  /**
   * Runs `job` at the times of a cron expression, once in the whole cluster. If the node that runs the job stops or
   * crashes, another node runs it again, with `attempt` 2. If several scheduled times were missed, only the last one is
   * caught up. A job that throws is logged, and recorded as `failed`.
   *
   * If processes declare different expressions or zones, those of the process that started last apply to all, until
   * no process has declared them for 20 s. The schedule uses a lock and a key, both named `schedule/` plus its name, and
   * keys that begin with `__schedule/`. The returned function ends the schedule here, and signals its job after `graceMs`.
   * Throws `invalid_argument`, also for a name that the same node or client still runs. A misleading expression, as with
   * a step of 90 minutes, is refused unless the schedule has it already: `accepted` then rejects, and the schedule ends.
   *
   * `cron` has five fields, where the day `L` is a month's last, or is an interval such as `@every 30s`.
   *
   * @example
   * const options = { timeZone: "Europe/Berlin", retries: 2, timeoutMs: 3_600_000 };
   * await cluster.schedule("report", "30 2 * * *", ({ time }) => console.log("report of", time), options).accepted;
   */
  schedule(
    name: string,
    cron: string,
    job: ScheduledJob,
    options?: ScheduleOptions,
  ): DeclaredSchedule;
  /**
   * Lists the schedules of the whole cluster, sorted by name.
   *
   * @example
   * for (const { name, next, runs } of await cluster.schedules()) console.log(name, next, runs[0]?.outcome);
   */
  schedules(options?: CallOptions): Promise<ScheduleInfo[]>;
  /**
   * Returns the last 100 entries of a schedule's history, newest first. Throws `not_found` for an unknown schedule.
   *
   * @example
   * cluster.schedule("report", "30 2 * * *", () => console.log("the report"));
   * for (const { time, attempt, outcome, error } of await cluster.runs("report")) console.log(time, attempt, outcome, error);
   */
  runs(name: string, options?: CallOptions): Promise<RunInfo[]>;
  /**
   * Runs a schedule's job once, now, in any process that declares the schedule. Resolves when the run has begun. The
   * run is not repeated after a failure or a crash, whatever `retries` and `attempts` are. It does not change the
   * schedule's next time.
   *
   * Throws `taken` while the job runs, `not_found` for an unknown schedule, `no_handler` if no process begins the run
   * within 5 s.
   *
   * @example
   * for (const { name, runs } of await cluster.schedules()) {
   *   if (runs[0]?.outcome === "failed") await cluster.runSchedule(name);
   * }
   */
  runSchedule(name: string, options?: CallOptions): Promise<RunInfo>;
  /**
   * Pauses a schedule in the whole cluster until `resumeSchedule`, also through restarts. A running attempt continues,
   * but is not retried. Times within the pause are recorded as `skipped`. `runSchedule` still runs the job. Returns the
   * schedule. A second call changes nothing.
   *
   * Throws `not_found` for an unknown schedule.
   *
   * @example
   * for (const { name, runs } of await cluster.schedules()) {
   *   if (runs[0]?.outcome === "failed") await cluster.pauseSchedule(name);
   * }
   */
  pauseSchedule(name: string, options?: CallOptions): Promise<ScheduleInfo>;
  /**
   * Ends a schedule's pause, if it has one. The job runs again at its next time: no time is caught up, whatever
   * `catchUp` is. Returns the schedule. Throws `not_found` for an unknown schedule.
   *
   * @example
   * for (const { name, pausedAt } of await cluster.schedules()) {
   *   if (pausedAt !== null) await cluster.resumeSchedule(name);
   * }
   */
  resumeSchedule(name: string, options?: CallOptions): Promise<ScheduleInfo>;
  /**
   * Deletes a schedule that no process declares any more, with its history. A later declaration creates it again.
   *
   * Throws `taken` while a node declares the schedule, a client waits for its next run, or its job runs. Throws
   * `not_found` for an unknown schedule, `unavailable` if a member does not respond, and `not_supported` like `delete`.
   *
   * @example
   * for (const { name } of await cluster.schedules()) {
   *   if (name.startsWith("retired/")) await cluster.deleteSchedule(name);
   * }
   */
  deleteSchedule(name: string, options?: CallOptions): Promise<void>;
  /**
   * Returns the members that this node knows, sorted by address. A client reports each suspect member as a participant.
   *
   * @example
   * for (const { address, state, suspect } of await cluster.listMembers()) console.log(address, state, suspect);
   */
  listMembers(options?: CallOptions): Promise<MemberInfo[]>;
}
