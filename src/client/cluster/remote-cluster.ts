import { errorFields, HedgerowError } from "../../errors.ts";
import { CallGate } from "../../concurrency/call-gate.ts";
import { EphemeralLock } from "../../portable/ephemeral-lock.ts";
import { scan, scanHistory, scanKeys } from "../../portable/key-scans.ts";
import { KeyUpdater } from "../../portable/key-updater.ts";
import type { PrefixWatchOptions } from "../../api/watches.ts";
import { logMirrorError, type MirrorSource, openMirror } from "../../portable/mirror.ts";
import type * as api from "../../api/index.ts";
import {
  checkArguments,
  checkRemoval,
  checkTransaction,
  checkWatch,
  OPTIONS_OF,
} from "../../api/checks/arguments.ts";
import type { Cluster, ClusterClient } from "../../api/cluster.ts";
import { checkKey } from "../../limits.ts";
import { stderrLogger } from "../../observe/format.ts";
import { guardedLogger, type Logger } from "../../observe/logger.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { withClaim } from "../../portable/with-claim.ts";
import { interruptedError } from "../../rpc/refusals.ts";
import type { CallOptions, Runtime } from "../../runtime/runtime.ts";
import { leaseRuntime } from "../../runtime/web.ts";
import { LockedTasks } from "../../portable/locked-tasks.ts";
import type { HedgerowClient } from "../api.ts";
import { Calls } from "../transport/calls.ts";
import { ClientClaims } from "./claims/client-claims.ts";
import { closeAtSignals } from "../close-on-signal.ts";
import { clientOf } from "../client.ts";
import { ClientKeys, callOf } from "./client-keys.ts";
import { ClientSchedules } from "./client-schedules.ts";
import { ClientWatches } from "./client-watches.ts";
import type { ConnectOptions, OpenHttp, Platform } from "../connect-options.ts";
import { withFix } from "../transport/connection.ts";
import { memberFromWire, replyFromWire, runFromWire, scheduleFromWire } from "./from-wire.ts";
import { checkClientOptions, hasCredentials } from "../client-options.ts";
import type { HttpClient } from "../transport/http-client.ts";
import { RequestChecker } from "../transport/request-checker.ts";

/** Additional milliseconds for the node's own error, which is more specific than a timeout. */
const GRACE_MS = 250;
/** Maximum milliseconds that `close` waits for calls in progress. */
const DRAIN_MS = 2_000;

/** The part of a client of `attach` that its other calls must know. */
interface AttachedPart {
  /** Id for the header `hedgerow-attachment`; null while there is no attachment. */
  readonly attachmentId: string | null;
  /** The callers of a message that the running code sends. */
  readonly callers: string | undefined;
  /** Called when the database has refused a fence. */
  invalidate(fence: { readonly name: string; readonly token: string }): void;
  countTaskFailure(kind: "lock"): void;
  /** Called first when the client closes. */
  close(): Promise<void>;
}

const utf8 = new TextEncoder();

/**
 * The library's interface over the client API. It checks arguments as a node does, and passes each call to its part:
 * `ClientKeys`, `ClientWatches`, `ClientClaims`, `LockedTasks` or `ClientSchedules`. All parts share the addresses of
 * one `Calls`. Its methods are bound, and have their types from `Cluster`.
 */
export class RemoteCluster implements ClusterClient {
  /** Set by `AttachedCluster`, which builds it from `parts`. */
  protected readonly attached: AttachedPart | null = null;
  protected readonly parts: {
    readonly runtime: Runtime;
    readonly logger: Logger;
    readonly calls: Calls;
    readonly client: HedgerowClient;
  };
  readonly #runtime: Runtime = leaseRuntime();
  readonly #logger: Logger;
  readonly #timeoutMs: number;
  readonly #http: OpenHttp | null;
  readonly #client: HedgerowClient;
  readonly #keys: ClientKeys;
  readonly #watches: ClientWatches;
  readonly #updater: KeyUpdater;
  readonly #claims: ClientClaims;
  readonly #tasks: LockedTasks;
  readonly #schedules: ClientSchedules;
  readonly #inFlight = new CallGate();
  /** Aborts at the end of `close`, and ends all calls and streams. */
  readonly #shutdown = new AbortController();
  #closing: Promise<void> | null = null;
  /** False once the work of a closing client has ended. Until then that work may make calls. */
  #takesCalls = true;

  constructor(
    { tls, logger: givenLogger, onEphemeralLost, closeOnSignal, ...options }: ConnectOptions,
    platform: Platform,
  ) {
    const logger = givenLogger ? guardedLogger(givenLogger, stderrLogger) : stderrLogger;
    const runtime = this.#runtime;
    const { clock } = runtime;
    const shutdown = this.#shutdown.signal;
    const checked = checkClientOptions({ ...options, graceMs: GRACE_MS });
    if (checked.urls.some(hasCredentials))
      logger.warn("an address has a user or password, which no node reads: give the option token");
    this.#logger = logger;
    this.#timeoutMs = checked.timeoutMs;
    this.#http = options.fetch === undefined ? platform.openHttp(clock, tls) : null;
    const calls = new Calls(
      { ...checked, http: this.#withAttachment(this.#http?.send ?? checked.http) },
      runtime,
      shutdown,
    );
    const checker = new RequestChecker(null);
    const clientWith = (changed: Parameters<Calls["with"]>[0]) =>
      clientOf(calls.with(changed), clock, checker);
    const client = clientOf(calls, clock, checker);
    const holding = clientWith({ graceMs: 0 });
    const warner = new RateLimitedWarner(clock, logger);
    this.#client = client;
    this.parts = { runtime, logger, calls, client };
    this.#claims = new ClientClaims({
      ...{ runtime, logger, warner, holding, trying: client, timeoutMs: checked.timeoutMs },
      acquiring: clientWith({ retries: checked.urls.length - 1 }),
      lastNode: () => clientWith({ graceMs: 0, urls: [calls.currentUrl] }),
      newOwner: () => `${platform.worker.replace(/\s/g, "") || "client"}/${runtime.random.id()}`,
      label: platform.worker,
      onRetry(error) {
        if (error.code === "stopped") return; // a planned stop
        warner.warn(
          "claim",
          "a wait for a lock or permit failed: trying again",
          errorFields(withFix(error)),
        );
      },
    });
    const ephemeralLock = new EphemeralLock({
      ...{ runtime, logger, shutdown, self: "client", onLost: onEphemeralLost },
      acquire: async (name) =>
        (await this.#claims.lock(name).acquire({ timeoutMs: checked.timeoutMs })).withoutWork(),
      isStopping: () => this.#closing !== null,
    });
    this.#keys = new ClientKeys({
      client,
      ephemeralFence: (what, call) => ephemeralLock.held(what, call),
      onFenced: (fence) => {
        this.#claims.invalidate(fence);
        this.attached?.invalidate(fence);
      },
    });
    this.#watches = new ClientWatches({
      ...{ clock, logger, shutdown },
      reportingClient: (onRetry) => clientWith({ onRetry }),
    });
    this.#updater = new KeyUpdater({ cluster: this, runtime, timeoutMs: checked.timeoutMs });
    this.#tasks = new LockedTasks({
      ...{ runtime, logger },
      onFailure: () => this.attached?.countTaskFailure("lock"),
    });
    this.#schedules = new ClientSchedules({
      clock,
      random: runtime.random,
      client,
      holding,
      logger,
      warner,
      worker: platform.worker,
      processZone: platform.processZone,
    });
    if (closeOnSignal === true)
      closeAtSignals({ close: this.close, graceMs: () => this.#schedules.graceMs }, shutdown);
  }

  readonly put: Cluster["put"] = (key, value, options) =>
    this.call(() => {
      checkArguments("put", { key, value }, options, OPTIONS_OF.put);
      return this.#keys.put(key, value, options);
    });

  readonly update: Cluster["update"] = (key, change, options) =>
    this.#updater.update(key, change, options);

  readonly delete = this.#removal("delete");
  readonly purge = this.#removal("purge");

  readonly transaction: Cluster["transaction"] = (transaction, options) =>
    this.call(() => {
      checkTransaction(transaction, options);
      return this.#keys.transact(transaction, options);
    });

  readonly get: Cluster["get"] = (key, options) =>
    this.call(() => {
      checkArguments("get", { key }, options, OPTIONS_OF.get);
      return this.#keys.get(key, options);
    });

  readonly getEntry: Cluster["getEntry"] = (key, options) =>
    this.call(async () => {
      checkArguments("getEntry", { key }, options, OPTIONS_OF.call);
      return (await this.#keys.get(key, options))[0];
    });

  readonly scan: Cluster["scan"] = (prefix, options) => scan(this, prefix, options);
  readonly scanKeys: Cluster["scanKeys"] = (prefix, options) => scanKeys(this, prefix, options);
  readonly history: Cluster["history"] = (key, options) => scanHistory(this, key, options);

  readonly getPage: Cluster["getPage"] = (key, options) =>
    this.call(() => {
      checkArguments("getPage", { key }, options, OPTIONS_OF.getPage);
      return this.#keys.getPage(key, options);
    });

  readonly keys: Cluster["keys"] = (options) =>
    this.call(() => {
      checkArguments("keys", {}, options, OPTIONS_OF.keys);
      return this.#keys.keys(options);
    });

  readonly list: Cluster["list"] = (options) =>
    this.call(() => {
      checkArguments("list", {}, options, OPTIONS_OF.keys);
      return this.#keys.list(options);
    });

  readonly watch = ((target: string | PrefixWatchOptions, options?: api.WatchOptions) => {
    checkWatch(target, options);
    return typeof target === "string"
      ? this.#watches.watch(target, options)
      : this.#watches.watchPrefix(target);
  }) as Cluster["watch"];

  readonly mirror: Cluster["mirror"] = (prefix, options) =>
    this.call(() => {
      checkArguments("mirror", { prefix }, options, OPTIONS_OF.mirror);
      if (options?.background && prefix !== "") checkKey(prefix); // no node checks it before the return
      const source: MirrorSource = {
        runtime: this.#runtime,
        watch: (cursor, signal, onOutage) =>
          this.#watches.watchForMirror({ prefix, cursor, signal }, onOutage),
        logError: (error) => logMirrorError(this.#logger, prefix, error),
        shutdown: this.#shutdown.signal,
      };
      return openMirror(source, options);
    });

  readonly send: Cluster["send"] = (data, options) =>
    this.call(async () => {
      checkArguments("send", { data }, options, OPTIONS_OF.call);
      return (await this.#client.send({ data: bytesOf(data) }, callOf(options))).data;
    });

  readonly sendToOwner: Cluster["sendToOwner"] = (key, data, options) =>
    this.call(async () => {
      checkArguments("sendToOwner", { key, data }, options, OPTIONS_OF.call);
      const request = { key, data: bytesOf(data), callers: this.attached?.callers };
      return (await this.#client.sendToOwner(request, callOf(options))).data;
    });

  readonly broadcast: Cluster["broadcast"] = (data, options) =>
    this.call(async () => {
      checkArguments("broadcast", { data }, options, OPTIONS_OF.broadcast);
      const { skipSelf = false, onlySendTo, signal, timeoutMs = this.#timeoutMs } = options ?? {};
      const replies: api.BroadcastReply[] = [];
      if (onlySendTo?.length === 0) return replies; // in a request it would mean all members
      const request = { data: bytesOf(data), skipSelf, onlySendTo: [...(onlySendTo ?? [])] };
      try {
        for await (const reply of this.#client.broadcast(request, callOf({ signal, timeoutMs })))
          replies.push(replyFromWire(reply));
      } catch (error) {
        // After a reply some members have the message, so no error may say that nothing was done.
        throw replies.length > 0 ? interruptedError("broadcast", HedgerowError.from(error)) : error;
      }
      return replies;
    });

  readonly listMembers: Cluster["listMembers"] = (options) =>
    this.call(async () => {
      checkArguments("listMembers", {}, options, OPTIONS_OF.call);
      return (await this.#client.status({}, callOf(options))).members.map(memberFromWire);
    });

  readonly lock: Cluster["lock"] = (name, options) => {
    checkArguments("lock", { name }, options, OPTIONS_OF.lock);
    return this.#claims.lock(name, options);
  };

  readonly semaphore: Cluster["semaphore"] = (name, limit) => {
    checkArguments("semaphore", { name, limit });
    return this.#claims.semaphore(name, limit);
  };

  readonly withLock: Cluster["withLock"] = async (name, work, options) => {
    checkArguments("withLock", { name, work }, options, OPTIONS_OF.withLock);
    const { timeoutMs, signal, ...terms } = options ?? {};
    return await withClaim(this.#claims.lock(name, terms).acquire({ timeoutMs, signal }), work);
  };

  readonly whileLocked: Cluster["whileLocked"] = (name, task, options) => {
    this.checkOpen();
    checkArguments("whileLocked", { name, task }, options, OPTIONS_OF.lock);
    return this.#tasks.add(this.#claims.lock(name, options), task);
  };

  readonly schedule: Cluster["schedule"] = (name, cron, job, options) => {
    this.checkOpen();
    checkArguments("schedule", { name, cron, job }, options, OPTIONS_OF.schedule);
    return this.#schedules.add(name, cron, job, options);
  };

  readonly schedules: Cluster["schedules"] = (options) =>
    this.call(async () => {
      checkArguments("schedules", {}, options, OPTIONS_OF.call);
      await this.#schedules.declared();
      return (await this.#client.schedules({}, callOf(options))).schedules.map(scheduleFromWire);
    });

  readonly runs: Cluster["runs"] = (name, options) =>
    this.call(async () => {
      checkArguments("runs", { name }, options, OPTIONS_OF.call);
      await this.#schedules.declared();
      return (await this.#client.scheduleRuns({ name }, callOf(options))).runs.map(runFromWire);
    });

  readonly runSchedule: Cluster["runSchedule"] = (name, options) =>
    this.call(async () => {
      checkArguments("runSchedule", { name }, options, OPTIONS_OF.call);
      await this.#schedules.declared();
      const { run } = await this.#client.runSchedule({ name }, callOf(options));
      if (run !== undefined) return runFromWire(run);
      throw new HedgerowError("outcome_unknown", "the response has no run: check the address");
    });

  readonly pauseSchedule: Cluster["pauseSchedule"] = (name, options) =>
    this.#changePause("pauseSchedule", name, options);

  readonly resumeSchedule: Cluster["resumeSchedule"] = (name, options) =>
    this.#changePause("resumeSchedule", name, options);

  #changePause(
    method: "pauseSchedule" | "resumeSchedule",
    name: string,
    options?: CallOptions,
  ): Promise<api.ScheduleInfo> {
    return this.call(async () => {
      checkArguments(method, { name }, options, OPTIONS_OF.call);
      await this.#schedules.declared();
      const { schedule } = await this.#client[method]({ name }, callOf(options));
      if (schedule !== undefined) return scheduleFromWire(schedule);
      throw new HedgerowError("outcome_unknown", "the response has no schedule: check the address");
    });
  }

  readonly deleteSchedule: Cluster["deleteSchedule"] = (name, options) =>
    this.call(async () => {
      checkArguments("deleteSchedule", { name }, options, OPTIONS_OF.call);
      await this.#client.deleteSchedule({ name }, callOf(options));
    });

  readonly close = (): Promise<void> => {
    this.#closing ??= this.#close();
    return this.#closing;
  };

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const reason = closedError();
    if (this.attached !== null) await this.attached.close();
    void this.#tasks.stop(); // `endWork` waits for the tasks
    await this.#schedules.stop(reason); // a job may use locks until its grace is over
    await this.#claims.endWork(reason);
    this.#takesCalls = false;
    await this.#claims.releaseAll(reason);
    await this.#inFlight.drained(this.#runtime.clock, DRAIN_MS);
    this.#shutdown.abort(reason);
    this.#http?.close();
  }

  #withAttachment(send: HttpClient): HttpClient {
    return (request, isStreamed) => {
      const id = this.attached?.attachmentId;
      if (id) request.header.set("hedgerow-attachment", id);
      return send(request, isStreamed);
    };
  }

  #removal(method: "delete" | "purge"): Cluster["delete"] {
    const remove = (target: string | api.KeyPrefix, options?: api.DeleteOptions) =>
      this.call<unknown>(() => {
        checkRemoval(method, target, options);
        return typeof target === "string"
          ? this.#keys.remove(method, target, options)
          : this.#keys.removePrefix(method, target.prefix, options);
      });
    return remove as Cluster["delete"];
  }

  /** Throws `stopped` once the client has begun to close. */
  protected checkOpen(): void {
    if (this.#closing !== null) throw closedError();
  }

  protected async call<T>(call: () => Promise<T>): Promise<T> {
    if (!this.#takesCalls) throw closedError();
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

function bytesOf(data: api.Bytes): Uint8Array {
  return typeof data === "string" ? utf8.encode(data) : data;
}

function closedError(): HedgerowError {
  return new HedgerowError("stopped", "the client is closed");
}
