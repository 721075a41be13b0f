import type { KeyStep } from "../../../src/api/key-states.ts";
import { jsonOf } from "../../../src/portable/messages/message-data.ts";
import type { KeyStateRunner } from "../../../src/portable/actors/run-step.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import type { Ledger } from "../workers/ledger-queue.ts";
import type { Machine } from "../world/machine.ts";
import type { Prng } from "../world/prng.ts";

/** The limit of concurrent alarms and queued calls of each prefix. */
export const ALARM_LIMITS = { "a/": 192, "b/": 192, "few/": 2 } as const;
/** Concurrent handlers of a process, as in Python. */
const THREADS = 256;
const ALARM_TIMEOUT_MS = 10_000;

/**
 * What a key's alarm does. Its key has the word after the prefix. `ticks` and `slow` are healthy, and so is `once`.
 * `blocks` returns after its timeout, and `hangs` only with its process.
 */
export type Manner = "ticks" | "slow" | "once" | "blocks" | "hangs" | "crashes";

export interface TroubleOrder {
  /** By the wall clock, which all machines share. */
  readonly sentAt: number;
  readonly alarmInMs?: number;
  readonly crashes?: true;
  /** Only a queued call has it. */
  readonly label?: string;
  /** Milliseconds that a queued call takes. Default 0. */
  readonly workMs?: number;
}

/** One start of the service. */
export interface ServiceHost {
  readonly machine: () => Machine;
  readonly crash: () => void;
}

/** The threads and the running attempts of one start. */
interface Pool {
  threads: number;
  readonly waiting: (() => void)[];
  readonly attempts: Map<string, number>;
}

export function mannerOf(key: string): Manner {
  return key.split("/")[1] as Manner;
}

/** Handlers that block, hang and crash beside healthy ones. They ignore their signals, and check the order and the limits. */
export class TroubledService {
  readonly violations: string[] = [];
  /** The newest start or end of an alarm's handler, by key and wall clock. */
  readonly alarmRanAt = new Map<string, number>();
  /** Number of messages that a due alarm has preceded. */
  alarmsFirst = 0;
  readonly #pools = new WeakMap<Machine, Pool>();

  constructor(private readonly prng: Prng) {}

  runnerAt(host: ServiceHost): KeyStateRunner {
    const entries = Object.entries(ALARM_LIMITS).map(([prefix, limit]) => [
      prefix,
      {
        initial: {},
        alarmTimeoutMs: ALARM_TIMEOUT_MS,
        maxConcurrentAlarms: limit,
        onMessage: (state: Ledger, data: Uint8Array, step: KeyStep<null>) => {
          const order = jsonOf(data) as TroubleOrder;
          const { label, workMs = 0 } = order;
          if (label === undefined)
            return this.#inThread(host, () => this.#onMessage(host, order, step));
          return this.#inSlot(host, prefix, limit, async () => {
            await this.#onMessage(host, order, step);
            await sleep(host.machine(), workMs);
            state.labels = [...(state.labels ?? []), label];
          });
        },
        onAlarm: (_: object, step: KeyStep<null>) =>
          this.#inSlot(host, prefix, limit, () => this.#onAlarm(host, step)),
      },
    ]);
    return stepRunnerOf({ keyStates: Object.fromEntries(entries) });
  }

  #inSlot(
    host: ServiceHost,
    prefix: string,
    limit: number,
    work: () => Promise<void>,
  ): Promise<void> {
    return this.#inThread(host, async ({ attempts }) => {
      const running = (attempts.get(prefix) ?? 0) + 1;
      attempts.set(prefix, running);
      if (running > limit) this.violations.push(`48 over the limit: ${running} of ${prefix}`);
      await work();
      attempts.set(prefix, (attempts.get(prefix) as number) - 1);
    });
  }

  async #inThread(host: ServiceHost, work: (pool: Pool) => Promise<void>): Promise<void> {
    const pool: Pool = this.#pools.get(host.machine()) ?? {
      threads: 0,
      waiting: [],
      attempts: new Map(),
    };
    this.#pools.set(host.machine(), pool);
    if (++pool.threads > THREADS) await new Promise<void>((run) => void pool.waiting.push(run));
    await work(pool);
    pool.threads--;
    pool.waiting.shift()?.();
  }

  async #onMessage(host: ServiceHost, order: TroubleOrder, step: KeyStep<null>): Promise<void> {
    const { key, alarmTime } = step;
    const hasAlarmRun = (this.alarmRanAt.get(key) ?? 0) >= order.sentAt;
    if (hasAlarmRun) this.alarmsFirst++;
    else if ((alarmTime?.getTime() ?? Infinity) <= order.sentAt)
      this.violations.push(`47 overtaken: a message to ${key} has passed its due alarm`);
    if (order.alarmInMs !== undefined) step.setAlarm(order.alarmInMs);
    if (order.crashes) await this.#crash(host);
  }

  async #onAlarm(host: ServiceHost, step: KeyStep<null>): Promise<void> {
    const machine = host.machine();
    const manner = mannerOf(step.key);
    const note = () => this.alarmRanAt.set(step.key, machine.wallMicros() / 1e3);
    note();
    if (manner === "crashes") await this.#crash(host);
    if (manner === "hangs") await new Promise(() => {});
    const isFirst = step.attempt === 1;
    const ms = {
      ticks: 600,
      slow: 9_000,
      once: 100,
      blocks: isFirst ? ALARM_TIMEOUT_MS + 2_000 : 0,
    };
    await sleep(machine, ms[manner as keyof typeof ms]);
    if (manner === "ticks" || manner === "slow") step.setAlarm(this.prng.int(300));
    note();
  }

  async #crash(host: ServiceHost): Promise<never> {
    await sleep(host.machine(), this.prng.between(1, 300));
    host.crash();
    return await new Promise(() => {});
  }
}
