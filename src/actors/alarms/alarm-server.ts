// All notices of a request are for the keys under one prefix, such as `games/`.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { errorFields, HedgerowError, messageOf, usageError } from "../../errors.ts";
import {
  NoticeOutcome,
  type NoticeResultSchema,
  type RingAlarmsRequest,
} from "../../gen/hedgerow/v1/alarms_pb.ts";
import type { Logger } from "../../observe/logger.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { MAX_CONCURRENT_ALARMS } from "../../portable/actors/checked-key-state.ts";
import { NamedCounts } from "../../concurrency/named-counts.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { KeySteps, RingResult } from "../steps/key-steps.ts";

type Result = MessageInitShape<typeof NoticeResultSchema>;

/** Maximum notices that a request may have. It only guards against invalid requests, since a leader sends far fewer. */
const MAX_NOTICES = 256;
/**
 * Maximum notices of one prefix that a server works on at once, unless the prefix has more slots. First attempts and
 * retries each have this limit. `AlarmSlots` decides how many of their handlers run.
 */
export const MAX_RINGING_ALARMS = MAX_CONCURRENT_ALARMS;
/** Notices of each name that a server works on even beyond that limit, so the backlog of one name keeps out no other. */
const MIN_RINGING_OF_NAME = 16;
/**
 * The response to the leader waits for the attempts that the request has begun: at most `all` milliseconds, and at
 * most `rest` once half of them have ended. Without the wait the leader would send notices faster than handlers run.
 * Without the limits a slow handler would keep the leader from sending further notices.
 */
const WAIT_MS = { all: 500, rest: 50 } as const;
/**
 * Several processes can begin more slow handlers in a second than one. So once all of a request's handlers are called,
 * its wait is divided by the number of processes, but is at least this many milliseconds.
 */
const MIN_HANDLER_WAIT_MS = 25;
/**
 * After an attempt has found no handler, the prefix's alarms in progress are reported as `no_handler` too, for this
 * many milliseconds. Their own results come too late for the response, since `KeySteps` delays them by a second.
 */
const NO_HANDLER_MS = 3_000;

/** The keys of one prefix whose notices are in progress, for first attempts and for retries. */
interface PrefixRings {
  readonly firstKeys: Set<string>;
  readonly retryKeys: Set<string>;
  /** The numbers of those keys, by the kind and the alarm's name. */
  readonly byName: NamedCounts;
  /** The last result, if it says that no handler takes the alarms. */
  noHandler: { readonly result: Result; readonly until: number } | null;
}

/** `name` is that of each key's earliest named alarm. */
export type AlarmNotices = Pick<RingAlarmsRequest, "prefix" | "notices" | "areRetries"> & {
  readonly name?: string;
};

interface BegunRing {
  /** Resolves when the alarm's handler is called, or will not be. */
  readonly called: Promise<void>;
  readonly ended: Promise<unknown>;
}

interface AlarmServerOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly steps: Pick<
    KeySteps,
    "ring" | "isBlocked" | "explainWait" | "processCount" | "alarmCapacityOf"
  >;
  /** Why no alarm of the prefix can run here, if that is known without a read. */
  readonly refusalOf?: (prefix: string) => string | null;
}

/** Serves the leader's notices on an owner of keys. */
export class AlarmServer {
  readonly #byPrefix = new Map<string, PrefixRings>();
  readonly #warner: RateLimitedWarner;

  constructor(private readonly options: AlarmServerOptions) {
    this.#warner = new RateLimitedWarner(options.clock, options.logger);
  }

  /** Begins an attempt for each alarm that has none in progress. The attempts may continue after the response. */
  async serveRingAlarms({
    prefix,
    notices,
    areRetries,
    name = "",
  }: AlarmNotices): Promise<Result[]> {
    if (notices.length > MAX_NOTICES || notices.some(({ key }) => !key.startsWith(prefix))) {
      throw usageError(
        `ringAlarms: invalid notices: send at most ${MAX_NOTICES} keys of one prefix`,
      );
    }
    const { steps, refusalOf } = this.options;
    const processes = steps.processCount(prefix);
    const error = processes === 0 ? noWorkerText(prefix) : (refusalOf?.(prefix) ?? null);
    if (error !== null) return notices.map(() => ({ outcome: NoticeOutcome.NO_HANDLER, error }));
    const rings = this.#byPrefix.get(prefix) ?? {
      firstKeys: new Set(),
      retryKeys: new Set(),
      byName: new NamedCounts(),
      noHandler: null,
    };
    this.#byPrefix.set(prefix, rings);
    const { firstKeys, retryKeys, byName } = rings;
    const counted = `${areRetries} ${name}`;
    const keys = areRetries ? retryKeys : firstKeys;
    const ended = new Map<string, Result>();
    const begun: BegunRing[] = [];
    const busy = new Set<string>();
    const limit = () => Math.max(MAX_RINGING_ALARMS, steps.alarmCapacityOf(prefix));
    for (const { key, timestamp } of notices) {
      if (firstKeys.has(key) || retryKeys.has(key)) continue;
      if (keys.size >= limit() && byName.of(counted) >= MIN_RINGING_OF_NAME) {
        busy.add(key);
        continue;
      }
      const { promise: called, resolve: onCalled } = Promise.withResolvers<void>();
      const ring = this.#ring(rings, keys, { key, timestamp, counted, onCalled });
      begun.push({ called, ended: ring.then((result) => ended.set(key, result)) });
    }
    // The leader's next notices must fit, since it holds a refused one back for half a second.
    const hasRoom = () => keys.size + notices.length <= limit();
    if (begun.length > 0) await this.#awaitMost(begun, processes, hasRoom);
    const { noHandler } = rings;
    const lacksHandler = noHandler !== null && this.options.clock.now() < noHandler.until;
    const isIdle = firstKeys.size === 0 && retryKeys.size === 0;
    if (isIdle && !lacksHandler && this.#byPrefix.get(prefix) === rings)
      this.#byPrefix.delete(prefix);
    // A refused notice waits for the same limit as those in progress.
    const waitingKey =
      busy.size > 0 ? keys.values().find((key) => steps.explainWait(key) !== null) : undefined;
    return notices.map(({ key }) => {
      const error = steps.explainWait(busy.has(key) ? (waitingKey ?? key) : key);
      const isBusy = busy.has(key) || steps.isBlocked(key) || error !== null;
      const open = isBusy
        ? resultOf({ kind: "busy", error })
        : { outcome: NoticeOutcome.IN_PROGRESS };
      return ended.get(key) ?? (lacksHandler ? noHandler.result : open);
    });
  }

  /** Runs the key's alarm if it is due, and turns the result or error into a response for the leader. Never rejects. */
  async #ring(
    rings: PrefixRings,
    keys: Set<string>,
    {
      key,
      timestamp,
      counted,
      onCalled,
    }: { key: string; timestamp: number; counted: string; onCalled: () => void },
  ): Promise<Result> {
    const { clock, steps } = this.options;
    keys.add(key);
    rings.byName.add(counted, 1);
    try {
      const result = resultOf(await steps.ring(key, timestamp, { onCalled }));
      const lacksHandler = result.outcome === NoticeOutcome.NO_HANDLER;
      rings.noHandler = lacksHandler ? { result, until: clock.now() + NO_HANDLER_MS } : null;
      return result;
    } catch (error) {
      if (HedgerowError.is(error, "moved", "stopped")) return { outcome: NoticeOutcome.MOVED };
      // An earlier handler of the key has not ended. The node has already logged which one.
      if (HedgerowError.is(error, "handler_failed")) return { outcome: NoticeOutcome.STUCK };
      // Log the error here, since the response to the leader may have been sent before this attempt ended.
      this.#warner.warn("ring", "cannot fire an alarm: retrying", { key, ...errorFields(error) });
      return { outcome: NoticeOutcome.ERROR, error: messageOf(error) };
    } finally {
      keys.delete(key);
      rings.byName.add(counted, -1);
      onCalled();
    }
  }

  /** Waits until all attempts have ended, or one of the limits in `WAIT_MS` and `MIN_HANDLER_WAIT_MS` has passed. */
  async #awaitMost(
    attempts: readonly BegunRing[],
    processes: number,
    hasRoom: () => boolean,
  ): Promise<void> {
    const { clock } = this.options;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timers = [clock.schedule(WAIT_MS.all, resolve)];
    let open = attempts.length;
    const onEnd = () => {
      open--;
      if (open === 0) resolve();
      else if (open === Math.floor(attempts.length / 2))
        timers.push(clock.schedule(WAIT_MS.rest, resolve));
    };
    for (const { ended } of attempts) void ended.then(onEnd);
    if (processes > 1) {
      await Promise.race([promise, Promise.all(attempts.map(({ called }) => called))]);
      const waitMs = Math.max(MIN_HANDLER_WAIT_MS, Math.ceil(WAIT_MS.all / processes));
      timers.push(clock.schedule(waitMs, () => hasRoom() && resolve()));
    }
    await promise;
    for (const timer of timers) timer.cancel();
  }
}

function noWorkerText(prefix: string): string {
  return `no worker takes the steps of ${JSON.stringify(prefix)}: start its service`;
}

function resultOf(ring: RingResult): Result {
  if (ring.kind === "not_due") return { outcome: NoticeOutcome.NOT_DUE, dueInMs: ring.dueInMs };
  if (ring.kind === "busy")
    return { outcome: NoticeOutcome.BUSY, ...(ring.error !== null && { error: ring.error }) };
  if (ring.kind === "deferred") return { outcome: NoticeOutcome.DEFERRED };
  if (ring.kind === "no_handler") return { outcome: NoticeOutcome.NO_HANDLER, error: ring.error };
  return { outcome: NoticeOutcome.ENDED };
}
