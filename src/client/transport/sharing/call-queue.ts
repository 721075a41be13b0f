import type { Runtime, Timer } from "../../../runtime/runtime.ts";
import { afterTick } from "../../../runtime/web.ts";
import { probeBatches } from "./batch-probe.ts";
import { SentBatch } from "./sent-batch.ts";
import type { BatchMethod } from "./call-kinds.ts";
import type { SharedAttempt } from "./shared-attempt.ts";

/** Calls queue while this many requests are in flight. With two, the node works on one while the other travels. */
const MAX_IN_FLIGHT = 2;
/**
 * Milliseconds after which a request no longer counts as in flight. A usual read or commit takes less, so a later request
 * probably waits for a lock or hangs. This is the longest time for which it holds back other calls.
 */
const LATE_MS = 20;
/**
 * Calls without a result from which a request counts as in flight for all of LATE_MS. With fewer it is late sooner, in
 * proportion: few calls gain little from a batch, and on a real network would wait a round trip for it.
 */
const FULL_LOAD_CALLS = 40;
/** Milliseconds for which a request with actors' calls holds back the next one. Their results may take any time. */
const PACE_MS = 1;
/** Milliseconds after a batch in which its callers are expected to make their next calls. */
const AFTER_BATCH_MS = 20;
/** Maximum bytes of a call's request that may queue. A larger call gains little, and would delay its batch. */
const MAX_CALL_BYTES = 64 * 1024;
/** Limits of a batch. They bound the time for which a node decodes it, and stay below the body limits of proxies. */
const MAX_BATCH_CALLS = 256;
const MAX_BATCH_BYTES = 256 * 1024;
/** Maximum bytes that a call adds to a batch, beside its request. */
const CALL_OVERHEAD_BYTES = 40;
/** Milliseconds without batches after the address has refused one. Then the node may have been updated. */
const REFUSED_MS = 60_000;

/** When a queue holds back its calls. See the constants above. */
interface Pace {
  readonly maxInFlight: number;
  readonly lateMs: number;
  readonly fullLoadCalls: number;
}

const SHORT_CALLS: Pace = {
  maxInFlight: MAX_IN_FLIGHT,
  lateMs: LATE_MS,
  fullLoadCalls: FULL_LOAD_CALLS,
};
const ACTOR_CALLS: Pace = { maxInFlight: 1, lateMs: PACE_MS, fullLoadCalls: 1 };

/** A request that counts as in flight. */
interface Flight {
  readonly sentAt: number;
  /** Whether it is an acquisition that a node may keep waiting. */
  readonly mayWait: boolean;
}

/** What the queued calls wait for. */
type QueueState =
  /** No call is queued. */
  | { readonly kind: "empty" }
  /** The end of the event loop's tick, in which further calls are expected. */
  | { readonly kind: "collecting" }
  /** The end of a request in flight. The timer fires when that request is late. */
  | { readonly kind: "blocked"; readonly timer: Timer };

const EMPTY: QueueState = { kind: "empty" };
const COLLECTING: QueueState = { kind: "collecting" };

/** Sends the calls of one kind to one address. Calls that come while requests are in flight share the next request. */
export class CallQueue {
  #state = EMPTY;
  #queued: SharedAttempt[] = [];
  /** Oldest first. */
  #flights: Flight[] = [];
  /** The calls of all requests that have not ended, also of late ones. */
  #sentCalls = 0;
  /** Times at which the last batch of several calls ended, and at which the address last refused a batch. */
  #batchEndedAt = Number.NEGATIVE_INFINITY;
  #refusedAt = Number.NEGATIVE_INFINITY;
  /** Whether the address has served an empty batch since its last refusal. Only actors' calls need that. */
  #isProbed = false;
  readonly #pace: Pace;

  constructor(
    private readonly runtime: Pick<Runtime, "clock" | "random">,
    private readonly method: BatchMethod,
    private readonly shutdown: AbortSignal | undefined,
    private readonly isForActors: boolean,
  ) {
    this.#pace = isForActors ? ACTOR_CALLS : SHORT_CALLS;
  }

  add(call: SharedAttempt): void {
    if (call.options.request.length > MAX_CALL_BYTES || this.#isRefused)
      return void call.sendAlone();
    this.#queued.push(call);
    if (this.#queued.length === 1) this.#sendSoon(); // later calls leave with the first
  }

  get #isRefused(): boolean {
    return this.runtime.clock.now() < this.#refusedAt + REFUSED_MS;
  }

  #enter(state: QueueState): void {
    if (this.#state.kind === "blocked") this.#state.timer.cancel();
    this.#state = state;
  }

  /** The callers that a batch has woken make their next calls in one tick. The first would leave without the others. */
  #sendSoon(): void {
    if (this.#state.kind === "collecting") return;
    // On a busy machine a send takes longer than PACE_MS, so the calls of one tick would all leave singly.
    const hasOpenActorCalls = this.isForActors && this.#sentCalls > 0;
    if (hasOpenActorCalls || this.runtime.clock.now() < this.#batchEndedAt + AFTER_BATCH_MS) {
      this.#enter(COLLECTING);
      afterTick(() => this.#sendIfFree());
    } else {
      this.#sendIfFree();
    }
  }

  #sendIfFree(): void {
    this.#enter(EMPTY);
    if (this.#queued.length === 0) return;
    const now = this.runtime.clock.now();
    this.#flights = this.#flights.filter(({ sentAt }) => sentAt + this.#pace.lateMs > now);
    const freeAt = this.#freeAt();
    if (freeAt > now) {
      const timer = this.runtime.clock.schedule(freeAt - now, () => this.#sendIfFree());
      this.#enter({ kind: "blocked", timer });
      return;
    }
    const calls = this.#queued.filter((call) => call.confirmWanted());
    this.#queued = [];
    if (this.isForActors && calls.length > 1 && !this.#isProbed && !this.#isRefused)
      void this.#probe(calls[0] as SharedAttempt);
    if (this.#isRefused) for (const call of calls) void call.sendAlone();
    else for (const batch of batchesOf(calls)) this.#send(batch, now);
  }

  /**
   * Calls go singly until the address has served an empty batch. A proxy's 404 may mean that it lacks the path, or that the
   * node has failed after the request. So no batch with actors' calls can find out whether the path exists.
   */
  async #probe({ options }: SharedAttempt): Promise<void> {
    this.#onRefused();
    this.#isProbed = await probeBatches(this.runtime.clock, this.shutdown, this.method, options);
    if (this.#isProbed) this.#refusedAt = Number.NEGATIVE_INFINITY;
  }

  /** Returns the time at which the queue may leave, unless a request ends before or more calls come. */
  #freeAt(): number {
    const { maxInFlight, lateMs, fullLoadCalls } = this.#pace;
    const load = Math.min(1, (this.#sentCalls + this.#queued.length) / fullLoadCalls);
    return (this.#flights.at(-maxInFlight)?.sentAt ?? Number.NEGATIVE_INFINITY) + load * lateMs;
  }

  #send(calls: readonly SharedAttempt[], now: number): void {
    const first = calls[0] as SharedAttempt;
    const mayWait = first.options.acquisition?.mayWait === true;
    // Two waiting acquisitions would hold back all other calls. In a batch, an acquisition does not wait.
    const isSecondWait = mayWait && this.#flights.some((each) => each.mayWait);
    const isAlone = calls.length === 1 && !isSecondWait && first.options.needsBatch !== true;
    const flight = { sentAt: now, mayWait: isAlone && mayWait };
    this.#flights.push(flight);
    this.#sentCalls += calls.length;
    const onEnd = () => {
      this.#sentCalls -= calls.length;
      if (calls.length > 1) this.#batchEndedAt = this.runtime.clock.now();
      this.#flights = this.#flights.filter((each) => each !== flight);
      this.#sendSoon();
    };
    if (isAlone) return void first.sendAlone().then(onEnd);
    const { method, shutdown } = this;
    const { clock, random } = this.runtime;
    const onRefused = this.#onRefused;
    const actors = this.isForActors ? { random, onResults: this.#onActorResults } : undefined;
    void new SentBatch({ clock, method, shutdown, onEnd, onRefused, actors }, calls).send();
  }

  readonly #onRefused = (): void => {
    this.#refusedAt = this.runtime.clock.now();
    this.#isProbed = false;
  };

  /** A batch of actors' calls wakes its callers in several steps, and may end much later. */
  readonly #onActorResults = (): void => {
    this.#batchEndedAt = this.runtime.clock.now();
  };
}

/** Splits calls into batches within the limits. A request has one token, so only calls with the same token share it. */
function batchesOf(calls: readonly SharedAttempt[]): SharedAttempt[][] {
  const batches: SharedAttempt[][] = [];
  const newest = new Map<string | undefined, { readonly calls: SharedAttempt[]; bytes: number }>();
  for (const call of calls) {
    const { request, authorization } = call.options;
    const bytes = request.length + CALL_OVERHEAD_BYTES;
    let batch = newest.get(authorization);
    if (!batch || batch.calls.length === MAX_BATCH_CALLS || batch.bytes + bytes > MAX_BATCH_BYTES) {
      batch = { calls: [], bytes: 0 };
      newest.set(authorization, batch);
      batches.push(batch.calls);
    }
    batch.calls.push(call);
    batch.bytes += bytes;
  }
  return batches;
}
