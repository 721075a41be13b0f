import {
  checkArguments,
  checkOwnerCall,
  checkRemoval,
  checkTransaction,
  checkWatch,
  OPTIONS_OF,
} from "../../api/checks/arguments.ts";
import { checkClientSpill } from "../../api/checks/spill.ts";
import { checkPublish, checkSubscribe } from "../../api/checks/topics.ts";
import type { Cluster } from "../../api/cluster.ts";
import type { ConnectedClient } from "../../api/connected-client.ts";
import type * as api from "../../api/index.ts";
import { CallGate } from "../../concurrency/call-gate.ts";
import { HedgerowError } from "../../errors.ts";
import { ActivityAction } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { scan, scanHistory, scanKeys } from "../../portable/keys/key-scans.ts";
import { actorHandle } from "../../portable/actors/actor-handle.ts";
import {
  actorInfoOf,
  checkQueuedCallId,
  MAX_INSPECTED_CALLS,
} from "../../portable/actors/actor-info.ts";
import { listActors } from "../../portable/actors/actor-list.ts";
import { KeyUpdater } from "../../portable/keys/key-updater.ts";
import { withClaim } from "../../portable/claims/with-claim.ts";
import { closeAtSignals } from "../close-on-signal.ts";
import type { ConnectOptions, Platform } from "../connect-options.ts";
import { untilLeft, withLeaveSignal } from "../../runtime/iteration.ts";
import { erasedActorOf } from "../../portable/actors/erased-actor.ts";
import { rejectAfterTick } from "../../runtime/reject-after-tick.ts";
import { withFix } from "../transport/connection.ts";
import { callOf } from "./client-keys.ts";
import { memberFromWire } from "./from-wire.ts";
import { type AttachedPart, createRemoteParts, type RemoteParts } from "./remote-parts.ts";

/** Maximum milliseconds that `close` waits for calls in progress. A stopping node gives its calls as long. */
const DRAIN_MS = 2_000;

/** The steps of a client's life. While it is `closing`, its tasks, jobs and work under locks end, and may still make calls. */
type ClientState = "open" | "closing" | "closed";

/**
 * The library's interface over the client API. It checks arguments as a node does, passes each call to one of its
 * `RemoteParts`, and closes these in order. Its methods are bound, and have their types from `Cluster`.
 */
export class RemoteCluster implements ConnectedClient {
  /** Set by `AttachedCluster`, which builds it from `parts`. */
  protected readonly attached: AttachedPart | null = null;
  protected readonly parts: RemoteParts;
  readonly #updater: KeyUpdater;
  readonly #inFlight = new CallGate();
  /** Aborts at the end of `close`, and ends all calls and streams. */
  readonly #shutdown = new AbortController();
  #state: ClientState = "open";
  /** The result of the first `close`. */
  #closed: Promise<void> | null = null;

  constructor({ closeOnSignal, ...options }: ConnectOptions, platform: Platform) {
    const shutdown = this.#shutdown.signal;
    this.parts = createRemoteParts(options, platform, {
      shutdown,
      inFlight: this.#inFlight,
      isClosing: () => this.#state !== "open",
      attached: () => this.attached,
    });
    const { runtime, timeoutMs, schedules } = this.parts;
    this.#updater = new KeyUpdater({ cluster: this, runtime, timeoutMs });
    const graceMs = () => Math.max(schedules.graceMs, this.attached?.graceMs ?? 0);
    if (closeOnSignal === true) closeAtSignals({ close: this.close, graceMs }, shutdown);
  }

  readonly put: Cluster["put"] = (key, value, options) =>
    this.call(() => {
      checkArguments("put", { key, value }, options, OPTIONS_OF.put);
      return this.parts.keys.put(key, value, options);
    });

  readonly update: Cluster["update"] = (key, change, options) =>
    this.#updater.update(key, change, options);

  readonly delete = this.#removal("delete");
  readonly purge = this.#removal("purge");

  readonly transaction: Cluster["transaction"] = (transaction, options) =>
    this.call(() => {
      checkTransaction(transaction, options);
      return this.parts.keys.transact(transaction, options);
    });

  readonly get: Cluster["get"] = (key, options) =>
    this.call(() => {
      checkArguments("get", { key }, options, OPTIONS_OF.get);
      return this.parts.keys.get(key, options);
    });

  readonly getEntry: Cluster["getEntry"] = (key, options) =>
    this.call(async () => {
      checkArguments("getEntry", { key }, options, OPTIONS_OF.call);
      return (await this.parts.keys.get(key, options))[0];
    });

  readonly scan: Cluster["scan"] = (prefix, options) => scan(this, prefix, options);
  readonly scanKeys: Cluster["scanKeys"] = (prefix, options) => scanKeys(this, prefix, options);
  readonly history: Cluster["history"] = (key, options) => scanHistory(this, key, options);

  readonly getPage: Cluster["getPage"] = (key, options) =>
    this.call(() => {
      checkArguments("getPage", { key }, options, OPTIONS_OF.getPage);
      return this.parts.keys.getPage(key, options);
    });

  readonly keys: Cluster["keys"] = (options) =>
    this.call(() => {
      checkArguments("keys", {}, options, OPTIONS_OF.keys);
      return this.parts.keys.keys(options);
    });

  readonly list: Cluster["list"] = (options) =>
    this.call(() => {
      checkArguments("list", {}, options, OPTIONS_OF.keys);
      return this.parts.keys.list(options);
    });

  readonly watch = ((target: string | api.PrefixWatchOptions, options?: api.WatchOptions) => {
    checkWatch(target, options);
    const { watches } = this.parts;
    return typeof target === "string"
      ? watches.watch(target, options)
      : watches.watchPrefix(target);
  }) as Cluster["watch"];

  readonly mirror: Cluster["mirror"] = (prefix, options) =>
    this.call(() => {
      checkArguments("mirror", { prefix }, options, OPTIONS_OF.mirror);
      return this.parts.watches.mirror(prefix, options);
    });

  readonly send: Cluster["send"] = (data, options) =>
    this.call(() => {
      checkArguments("send", { data }, options, OPTIONS_OF.call);
      return this.parts.messages.send(data, options);
    });

  readonly sendToOwner: Cluster["sendToOwner"] = (key, data, options) =>
    this.call(() => {
      checkOwnerCall("sendToOwner", { key, data }, options);
      return this.parts.messages.sendToOwner(key, data, options);
    });

  readonly actor: Cluster["actor"] = (declaration, id) =>
    actorHandle(
      this,
      { clock: this.parts.runtime.clock, logger: this.parts.logger },
      declaration,
      id,
    );

  readonly listActors: Cluster["listActors"] = (declaration, options) =>
    listActors(this, this.parts.logger, declaration, options);

  readonly eraseActor: ConnectedClient["eraseActor"] = (key, options) =>
    this.call(async () => {
      checkArguments("eraseActor", { key }, options, OPTIONS_OF.call);
      const request = { key, callers: this.attached?.callers };
      return erasedActorOf(await this.parts.client.eraseActor(request, callOf(options)));
    });

  readonly inspectActor: ConnectedClient["inspectActor"] = (key, options) =>
    this.call(async () => {
      checkArguments("inspectActor", { key }, options, OPTIONS_OF.call);
      const { client, runtime, timeoutMs } = this.parts;
      const deadline = runtime.clock.now() + (options?.timeoutMs ?? timeoutMs);
      const actor = await client.getActor({ key }, callOf(options));
      const rest = callOf({ ...options, timeoutMs: Math.max(1, deadline - runtime.clock.now()) });
      const queued = await client.listQueuedCalls({ key, limit: MAX_INSPECTED_CALLS }, rest);
      return actorInfoOf(key, actor, queued);
    });

  readonly retryAlarm: ConnectedClient["retryAlarm"] = (key, name = "", options) =>
    this.call(async () => {
      checkArguments("retryAlarm", { key, name }, options, OPTIONS_OF.call);
      const change = { case: "retry", value: true } as const;
      return (await this.parts.client.changeAlarm({ key, name, change }, callOf(options))).changed;
    });

  readonly retryActivity = this.#activityChange("retryActivity", ActivityAction.RETRY);
  readonly cancelActivity = this.#activityChange("cancelActivity", ActivityAction.CANCEL);

  readonly retryQueuedCall: ConnectedClient["retryQueuedCall"] = (key, id, options) =>
    this.call(async () => {
      checkArguments("retryQueuedCall", { key, id }, options, OPTIONS_OF.call);
      checkQueuedCallId(id);
      return (await this.parts.client.retryQueuedCalls({ key, id }, callOf(options))).retried > 0;
    });

  readonly broadcast: Cluster["broadcast"] = (data, options) =>
    this.call(() => {
      checkArguments("broadcast", { data }, options, OPTIONS_OF.broadcast);
      return this.parts.messages.broadcast(data, options);
    });

  readonly broadcastStream: ConnectedClient["broadcastStream"] = (data, options) =>
    withLeaveSignal((left) => this.#broadcastReplies(left, data, options));

  readonly streamToLeader: ConnectedClient["streamToLeader"] = (input, options) => {
    this.#checkNotClosed();
    checkArguments("streamToLeader", { input }, options, OPTIONS_OF.streamToLeader);
    return this.parts.streams.toLeader(input, options);
  };

  readonly streamBroadcast: ConnectedClient["streamBroadcast"] = (input, options) => {
    this.#checkNotClosed();
    checkArguments("streamBroadcast", { input }, options, OPTIONS_OF.streamBroadcast);
    return this.parts.streams.toAll(input, options);
  };

  readonly spill: ConnectedClient["spill"] = (name, limits) =>
    this.call(() => {
      checkClientSpill(name, limits);
      return this.parts.spills.open(name, limits);
    });

  readonly findSpill: ConnectedClient["findSpill"] = (name, options) =>
    this.call(() => {
      checkArguments("findSpill", { name }, options, OPTIONS_OF.call);
      return this.parts.spills.find(name, options);
    });

  readonly publish: Cluster["publish"] = (topic, data, options) =>
    this.call(() =>
      this.parts.publisher.publish(topic, checkPublish(topic, data, options), options),
    );

  readonly subscribe: Cluster["subscribe"] = (topic, options) =>
    this.call(() => {
      checkSubscribe(topic, options);
      return this.parts.topics.subscribe(topic, options, this.parts.waits.signal);
    });

  readonly listMembers: Cluster["listMembers"] = (options) =>
    this.call(async () => {
      checkArguments("listMembers", {}, options, OPTIONS_OF.call);
      return (await this.parts.client.status({}, callOf(options))).members.map(memberFromWire);
    });

  readonly lock: Cluster["lock"] = (name, options) => {
    checkArguments("lock", { name }, options, OPTIONS_OF.lock);
    return this.parts.claims.lock(name, options);
  };

  readonly semaphore: Cluster["semaphore"] = (name, limit) => {
    checkArguments("semaphore", { name, limit });
    return this.parts.claims.semaphore(name, limit);
  };

  readonly withLock: Cluster["withLock"] = async (name, work, options) => {
    checkArguments("withLock", { name, work }, options, OPTIONS_OF.withLock);
    const { timeoutMs, signal, ...terms } = options ?? {};
    return await withClaim(
      this.parts.claims.lock(name, terms).acquire({ timeoutMs, signal }),
      work,
    );
  };

  readonly whileLocked: Cluster["whileLocked"] = (name, task, options) => {
    this.checkOpen();
    checkArguments("whileLocked", { name, task }, options, OPTIONS_OF.lock);
    const { tasks, claims, work } = this.parts;
    return tasks.add(claims.lock(name, options), work.wrap(task));
  };

  readonly schedule: Cluster["schedule"] = (name, cron, job, options) => {
    this.checkOpen();
    checkArguments("schedule", { name, cron, job }, options, OPTIONS_OF.schedule);
    return this.parts.schedules.add(name, cron, this.parts.work.wrapJob(job), options);
  };

  readonly schedules: Cluster["schedules"] = (options) =>
    this.call(() => {
      checkArguments("schedules", {}, options, OPTIONS_OF.call);
      return this.parts.scheduleAdmin.list(options);
    });

  readonly runs: Cluster["runs"] = (name, options) =>
    this.call(() => {
      checkArguments("runs", { name }, options, OPTIONS_OF.call);
      return this.parts.scheduleAdmin.runs(name, options);
    });

  readonly runSchedule: Cluster["runSchedule"] = (name, options) =>
    this.call(() => {
      checkArguments("runSchedule", { name }, options, OPTIONS_OF.call);
      return this.parts.scheduleAdmin.runNow(name, options);
    });

  readonly pauseSchedule: Cluster["pauseSchedule"] = (name, options) =>
    this.call(() => {
      checkArguments("pauseSchedule", { name }, options, OPTIONS_OF.call);
      return this.parts.scheduleAdmin.changePause("pauseSchedule", name, options);
    });

  readonly resumeSchedule: Cluster["resumeSchedule"] = (name, options) =>
    this.call(() => {
      checkArguments("resumeSchedule", { name }, options, OPTIONS_OF.call);
      return this.parts.scheduleAdmin.changePause("resumeSchedule", name, options);
    });

  readonly deleteSchedule: Cluster["deleteSchedule"] = (name, options) =>
    this.call(() => {
      checkArguments("deleteSchedule", { name }, options, OPTIONS_OF.call);
      return this.parts.scheduleAdmin.delete(name, options);
    });

  readonly close = (): Promise<void> => {
    this.#closed ??= this.#close();
    return this.parts.work.awaitStop(this.#closed);
  };

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const { runtime, tasks, schedules, claims, streams, spillWriters, http, waits } = this.parts;
    const reason = closedError();
    this.#state = "closing";
    // First, or a job that returns early for the program's shutdown would count as `ok`.
    const jobsEnded = schedules.stop(reason);
    if (this.attached !== null) await this.attached.close(waits);
    void tasks.stop(); // `endWork` waits for the tasks
    await jobsEnded; // a job may use locks until its grace is over
    await claims.endWork(reason);
    this.#state = "closed";
    streams.cancelAll(reason);
    void this.#inFlight.run(() => spillWriters.closeAll(reason));
    await claims.releaseAll(reason);
    await this.#inFlight.drained(runtime.clock, DRAIN_MS);
    spillWriters.dropAll(reason);
    this.#shutdown.abort(reason);
    http?.close();
  }

  async *#broadcastReplies(left: AbortSignal, data: api.Bytes, options?: api.BroadcastOptions) {
    if (this.#state === "closed") await rejectAfterTick(this.parts.runtime.clock, closedError());
    checkArguments("broadcastStream", { data }, options, OPTIONS_OF.broadcast);
    const open = (signal: AbortSignal) =>
      this.parts.messages.broadcastStream(data, { ...options, signal });
    try {
      yield* this.#inFlight.runAll(() => untilLeft(left, options?.signal, open));
    } catch (error) {
      throw withFix(error);
    }
  }

  #removal(method: "delete" | "purge"): Cluster["delete"] {
    const remove = (target: string | api.KeyPrefix, options?: api.DeleteOptions) =>
      this.call<unknown>(() => {
        checkRemoval(method, target, options);
        return typeof target === "string"
          ? this.parts.keys.remove(method, target, options)
          : this.parts.keys.removePrefix(method, target, options);
      });
    return remove as Cluster["delete"];
  }

  #activityChange(method: string, action: ActivityAction): ConnectedClient["retryActivity"] {
    return (key, id, options) =>
      this.call(async () => {
        checkArguments(method, { key, id }, options, OPTIONS_OF.call);
        return (await this.parts.client.changeActivity({ key, id, action }, callOf(options)))
          .changed;
      });
  }

  #checkNotClosed(): void {
    if (this.#state === "closed") throw closedError();
  }

  /** Throws `stopped` once the client has begun to close. */
  protected checkOpen(): void {
    if (this.#state !== "open") throw closedError();
  }

  /** Makes a call that `close` waits for, and adds the fix to its error. */
  protected async call<T>(call: () => Promise<T>): Promise<T> {
    if (this.#state === "closed")
      return await rejectAfterTick(this.parts.runtime.clock, closedError());
    const leave = this.#inFlight.enter();
    try {
      return await call();
    } catch (error) {
      throw withFix(error);
    } finally {
      leave();
    }
  }
}

function closedError(): HedgerowError {
  return new HedgerowError("stopped", "the client is closed");
}
