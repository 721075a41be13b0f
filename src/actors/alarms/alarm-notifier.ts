// Notices wait in queues, two for each owner and alarm's name. The strings such as "backlog" are the causes of lateness that
// late-causes.ts explains to operators.
import { HedgerowError, messageOf } from "../../errors.ts";
import { AlarmService, NoticeOutcome } from "../../gen/hedgerow/v1/alarms_pb.ts";
import { ALARM_ROWS, type AlarmRoot } from "../../keys/read/prefix-rules.ts";
import { callNode, type LeaderAccess } from "../../leader/call-leader.ts";
import type { Owners } from "../../owners/owners.ts";
import type { Participant } from "../../owners/participants.ts";
import { sleep } from "../../runtime/operation.ts";
import type { RestoreHold } from "../../store/restore-hold.ts";
import type { AlarmWarner } from "./alarm-warner.ts";
import type { LateCause, LateReason } from "./late-causes.ts";
import { isLateAlarm, type TrackedAlarm } from "./tracked-alarm.ts";

/**
 * Maximum notices of one queue that await a response. With fewer, the owner could not join many alarms' writes into one
 * commit. With more, the users' calls to that owner would wait longer behind alarms.
 */
export const MAX_OPEN_NOTICES = 64;
/** Maximum notices of one call. With several calls open, the owner has work while a response travels. */
const NOTICES_PER_CALL = 16;
/**
 * Timeout in milliseconds of a call that sends notices. It can be short, since an owner responds within half a second
 * even if handlers still run, and a repeated notice is harmless.
 */
const CALL_TIMEOUT_MS = 2_000;
/**
 * Milliseconds before a refused notice is sent again. Meanwhile it still counts towards `MAX_OPEN_NOTICES`. So an
 * owner that refuses all gets only 128 notices a second from a queue, while a single bad key blocks no other.
 */
const REFUSED_MS = 500;
/**
 * Back-off in milliseconds before an accepted notice is sent again. Usually the owner commits a new version of the
 * alarm during the first pause, and no second notice is needed.
 */
const PAUSE_MS = { first: 125, longest: 1_000 } as const;
/**
 * Once an owner has reported an alarm as in progress for this many pauses, its cause of lateness changes from
 * "backlog" to "waiting".
 */
const STUCK_PAUSES = 4;
/** The address of the queue for keys that have no owner. */
const NO_OWNER = "";

/** An owner's response to a notice, or the reason why there is none. */
interface Response extends LateReason {
  readonly dueInMs?: number;
}

const CAUSE_OF: Readonly<Partial<Record<NoticeOutcome, LateCause>>> = {
  [NoticeOutcome.ENDED]: "backlog",
  [NoticeOutcome.IN_PROGRESS]: "waiting",
  [NoticeOutcome.NOT_DUE]: "not-due",
  [NoticeOutcome.NO_HANDLER]: "no-handler",
  [NoticeOutcome.BUSY]: "busy",
  [NoticeOutcome.MOVED]: "no-owner",
  [NoticeOutcome.STUCK]: "stuck",
  [NoticeOutcome.DEFERRED]: "deferred",
};

/**
 * The responses that count as accepted. The notice then stops counting towards `MAX_OPEN_NOTICES`, and the alarm's
 * next notice waits for a back-off.
 */
const ACCEPTED: readonly LateCause[] = ["backlog", "waiting", "not-due", "deferred"];

/** The due alarms of one owner and one name: either their first attempts, or their retries. */
interface OwnerQueue {
  readonly name: string;
  readonly address: string;
  /** The alarms that await a notice, in the order in which they became due. */
  readonly waiting: Set<TrackedAlarm>;
  open: number;
}

export interface AlarmNotifierOptions extends Pick<
  LeaderAccess,
  "runtime" | "peers" | "self" | "routes"
> {
  readonly root: AlarmRoot;
  readonly prefix: string;
  /** Finds the owner of a key. It is null if this node runs without shards, and so knows no owners. */
  readonly owners: Pick<Owners, "ownerOf"> | null;
  readonly warner: AlarmWarner;
  readonly restoreHold: RestoreHold;
  /** Aborts when this node stops sending notices for the keys under `prefix`. */
  readonly signal: AbortSignal;
}

/**
 * Sends the notices for the due alarms under one key prefix. Each owner has its own queues, so a dead or slow one
 * delays no other.
 */
export class AlarmNotifier {
  readonly #queues = new Map<string, OwnerQueue>();

  /**
   * `pause` is called for each alarm whose owner has accepted the notice. The notifier itself resends the refused
   * notices.
   */
  constructor(
    private readonly options: AlarmNotifierOptions,
    private readonly pause: (alarm: TrackedAlarm, ms: number) => void,
  ) {}

  /** Queues a notice for each of these alarms that is still due, and sends as many as the limits allow. */
  notify(alarms: readonly TrackedAlarm[]): void {
    for (const alarm of alarms) if (alarm.stage === "due") this.#enqueue(alarm);
    this.#sendAll();
  }

  remove(alarm: TrackedAlarm): void {
    for (const { waiting } of this.#queues.values()) waiting.delete(alarm);
  }

  #ownerOf({ key }: TrackedAlarm): Participant | null {
    return this.options.owners?.ownerOf(key) ?? null;
  }

  #enqueue(alarm: TrackedAlarm): void {
    const address = this.#ownerOf(alarm)?.address ?? NO_OWNER;
    const name = `${address} ${alarm.isRetry} ${alarm.name}`;
    const queue = this.#queues.get(name) ?? { name, address, waiting: new Set(), open: 0 };
    this.#queues.set(name, queue);
    queue.waiting.add(alarm);
  }

  #sendAll(): void {
    // Repeat until no queue can send. If a key's owner has changed, `#takeBatch` may move its alarm to a queue that
    // this pass has already visited.
    for (let hasTaken = !this.options.signal.aborted; hasTaken;) {
      hasTaken = false;
      for (const queue of this.#queues.values()) {
        if (queue.waiting.size === 0 && queue.open === 0) this.#queues.delete(queue.name);
        // Waits until a full call fits. Refused notices would otherwise split up, until each had a call of its own.
        const count = Math.min(NOTICES_PER_CALL, queue.waiting.size);
        if (count === 0 || queue.open + count > MAX_OPEN_NOTICES) continue;
        const batch = this.#takeBatch(queue);
        if (batch.length > 0) void this.#send(queue, batch);
        hasTaken = true;
      }
    }
  }

  /** Takes the first alarms of a queue. Moves those whose keys have another owner now to that owner's queue. */
  #takeBatch({ address, waiting, open }: OwnerQueue): TrackedAlarm[] {
    const count = Math.min(NOTICES_PER_CALL, MAX_OPEN_NOTICES - open);
    const batch: TrackedAlarm[] = [];
    for (const alarm of waiting) {
      waiting.delete(alarm);
      if ((this.#ownerOf(alarm)?.address ?? NO_OWNER) !== address) this.#enqueue(alarm);
      else if (batch.push(alarm) === count) break;
    }
    return batch;
  }

  async #send(queue: OwnerQueue, batch: readonly TrackedAlarm[]): Promise<void> {
    const { runtime, signal } = this.options;
    queue.open += batch.length;
    const responses = await this.#call(batch);
    if (signal.aborted) return;
    const refused = batch.filter((alarm, i) => !this.#accept(alarm, responses[i] as Response));
    this.#warnIfLate(queue.address, batch);
    queue.open -= batch.length - refused.length;
    this.#sendAll();
    if (refused.length === 0) return;
    await sleep(runtime.clock, REFUSED_MS, signal).catch(() => {}); // nothing is sent after an abort
    queue.open -= refused.length;
    this.notify(refused);
  }

  /** Returns one response for each alarm, and never rejects. All alarms are from one queue. */
  async #call(batch: readonly TrackedAlarm[]): Promise<Response[]> {
    const { options } = this;
    const { root, prefix, signal } = options;
    if (options.restoreHold.isHeld) return batch.map(() => ({ cause: "held" }));
    if (options.owners === null) return batch.map(() => ({ cause: "no-shards" }));
    const first = batch[0] as TrackedAlarm;
    const owner = this.#ownerOf(first);
    if (owner === null) return batch.map(() => ({ cause: "no-owner" }));
    const notices = batch.map(({ key, timestamp }) => ({ key, timestamp }));
    const request = { prefix, notices, areRetries: first.isRetry };
    const call = { timeoutMs: CALL_TIMEOUT_MS, signal };
    try {
      const { ringAlarms, ringNamedAlarms } = AlarmService.method;
      const { results } = await (root === ALARM_ROWS
        ? callNode(options, owner.address, ringAlarms, request, call)
        : callNode(
            options,
            owner.address,
            ringNamedAlarms,
            { ...request, name: first.name },
            call,
          ));
      return batch.map((_, i) => {
        const { outcome = NoticeOutcome.ERROR, dueInMs = 0, error = "" } = results[i] ?? {};
        const isFull = outcome === NoticeOutcome.BUSY && error !== "";
        const cause = isFull ? "full" : (CAUSE_OF[outcome] ?? "error");
        return { cause, dueInMs, ...(error !== "" && { error }) };
      });
    } catch (error) {
      const cause = HedgerowError.is(error, "internal") ? "error" : "unreachable";
      return batch.map(() => ({ cause, error: messageOf(error) }));
    }
  }

  /** Pauses the alarm if its owner has accepted the notice. Returns false if the owner has refused it. */
  #accept(alarm: TrackedAlarm, { cause, dueInMs = 0, error }: Response): boolean {
    // As a response, "backlog" means that the attempt has just ended. Keep `isInProgress` then. The leader has not read
    // the alarm's new version yet, and would briefly count the old one as late.
    alarm.isInProgress = cause === "waiting" || (cause === "backlog" && alarm.isInProgress);
    const isJustSlow = cause === "waiting" && alarm.pauses < STUCK_PAUSES;
    alarm.reason = { cause: isJustSlow ? "backlog" : cause, error };
    if (!ACCEPTED.includes(cause)) return false;
    // If the alarm is not due by the owner's clock, ask again after growing pauses instead of waiting for all of
    // `dueInMs`. That clock may be wrong, and be corrected meanwhile.
    const longestMs = cause === "not-due" ? Math.max(1, dueInMs || 0) : PAUSE_MS.longest;
    const pauseMs = Math.min(PAUSE_MS.first * 2 ** alarm.pauses, longestMs);
    if (alarm.stage === "due") this.pause(alarm, pauseMs);
    return true;
  }

  /** Logs a warning with the cause of the batch's first late alarm, if it has one. */
  #warnIfLate(owner: string, batch: readonly TrackedAlarm[]): void {
    const { prefix, runtime, warner } = this.options;
    const wallMs = runtime.clock.wallMicros() / 1e3;
    const late = batch.find((alarm) => isLateAlarm(alarm, wallMs));
    if (late?.reason === undefined) return;
    const { key, at } = late;
    const { cause, error } = late.reason;
    const lateSeconds = Math.round((wallMs - at) / 1e3);
    const fields = { prefix, key, lateSeconds, owner: owner || undefined, error };
    warner.warnOfLateAlarms(cause, fields);
  }
}
