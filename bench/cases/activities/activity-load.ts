import type { Sample } from "../../harness/harness.ts";
import { waitUntil } from "../../harness/processes.ts";
import { quantileOf } from "../postgres/state-cluster.ts";
import type { ActivityBed } from "./activity-bed.ts";

const CALLERS = 64;
/** Callers wait while this many activities have not run. Otherwise a short round could leave a backlog of minutes. */
const MAX_BACKLOG = 500;
export const LOW_RATE = 50;
const GIVE_UP_MS = 120_000;
const POLL_MS = 10;

/** Milliseconds since the epoch, as the services print them. */
const now = (): number => performance.timeOrigin + performance.now();

/** Starts activities at one contender. A round fails unless each has run once, and its end is stored once. */
export class ActivityLoad {
  readonly #bed: ActivityBed;
  /** When each activity that has not run was requested. */
  readonly #requested = new Map<number, number>();
  readonly #blockedCallers: (() => void)[] = [];
  #waitsMs: number[] = [];
  #started = 0;
  #repeats = 0;

  constructor(bed: ActivityBed) {
    this.#bed = bed;
    bed.setIdle?.(true);
    bed.service.onRun = (number, time) => {
      const requestedAt = this.#requested.get(number);
      if (requestedAt === undefined) this.#repeats++;
      else this.#waitsMs.push(time - requestedAt);
      this.#requested.delete(number);
      this.#blockedCallers.shift()?.();
    };
  }

  /** The time lasts from the first start until the last end is stored. */
  async measureThroughput(inputBytes: number, seconds: number): Promise<Sample> {
    const bed = this.#bed;
    const text = randomText(inputBytes);
    const read = async () => ({
      ...(await bed.processorTimes()),
      commits: (await bed.countCommits?.()) ?? Number.NaN,
    });
    const before = await read();
    const startedAt = now();
    const endsAt = startedAt + seconds * 1e3;
    const keepStarting = async (): Promise<void> => {
      while (now() < endsAt) {
        if (this.#requested.size < MAX_BACKLOG) await this.#start(text);
        else await new Promise<void>((resume) => this.#blockedCallers.push(resume));
      }
    };
    const { length: count } = await this.#runRound(() =>
      Promise.all(Array.from({ length: CALLERS }, keepStarting)),
    );
    const elapsedMs = now() - startedAt;
    const after = await read();
    const each = (part: keyof typeof after): number => (after[part] - before[part]) / count;
    return {
      perSecond: (count * 1e3) / elapsedMs,
      cpuUs: each("serversUs") + each("servicesUs") + each("postgresUs"),
      serversUs: each("serversUs"),
      servicesUs: each("servicesUs"),
      postgresUs: each("postgresUs"),
      commits: each("commits"),
    };
  }

  /** A latency lasts from the start's request to the run, so it includes the start's commit. */
  async measureLatency(inputBytes: number, seconds: number): Promise<Sample> {
    const text = randomText(inputBytes);
    // Random times cannot fall in step with a contender's polls.
    const startLater = (): Promise<void> =>
      Bun.sleep(Math.random() * seconds * 1e3).then(() => this.#start(text));
    const waitsMs = await this.#runRound(() =>
      Promise.all(Array.from({ length: Math.ceil(LOW_RATE * seconds) }, startLater)),
    );
    return { p50Ms: quantileOf(waitsMs, 0.5), p99Ms: quantileOf(waitsMs, 0.99) };
  }

  async #start(text: string): Promise<void> {
    const number = this.#started++;
    this.#requested.set(number, now());
    await this.#bed.start(number, `${number} ${text}`);
  }

  /** Returns the latency of each activity, once all ends are stored. */
  async #runRound(startAll: () => Promise<unknown>): Promise<number[]> {
    this.#waitsMs = [];
    this.#bed.setIdle?.(false);
    const giveUp = Promise.withResolvers<never>();
    const timer = setTimeout(giveUp.reject, GIVE_UP_MS, new Error("the activities do not run"));
    await Promise.race([startAll(), giveUp.promise]).finally(() => clearTimeout(timer));
    await waitUntil("all activities run", GIVE_UP_MS, () => this.#requested.size === 0);
    await waitUntil("all ends are stored", GIVE_UP_MS, async () => {
      const unfinished = await this.#bed.countUnfinished();
      if (unfinished < 0) throw new Error(`${-unfinished} ends are stored twice`);
      if (unfinished > 0) await Bun.sleep(POLL_MS);
      return unfinished === 0;
    });
    this.#bed.setIdle?.(true);
    if (this.#repeats > 0) throw new Error(`${this.#repeats} activities have run twice`);
    return this.#waitsMs;
  }
}

/** A text that needs no escapes in JSON, and that PostgreSQL cannot compress. */
function randomText(bytes: number): string {
  return crypto.getRandomValues(new Uint8Array(0.75 * bytes)).toBase64({ alphabet: "base64url" });
}
