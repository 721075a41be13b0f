import type { StepVerb } from "../../kit/histories/step-history.ts";
import type { Prng } from "../../simulation/world/prng.ts";
import type { Service } from "../attach-trial/pod.ts";
import { PREFIX } from "./drivers.ts";
import type { StateTrial } from "./state-trial.ts";
import type { Order } from "./step-calls.ts";

/** Keys that get all kinds of messages, and direct writes. */
export const HOT_KEYS = Array.from({ length: 6 }, (_, i) => `${PREFIX}hot-${i}`);

/** Maximum calls in progress of one process. A slow machine then gets less load, and a paused process stops no other. */
const MAX_OPEN_CALLS = 6;
const VERBS: readonly StepVerb[] = [
  "read",
  "write",
  "write",
  "set",
  "set",
  "set",
  "cancel",
  "delete",
  "reject",
  "throw",
];
const ALARM_VERBS: readonly StepVerb[] = ["write", "write", "set", "delete", "throw"];
/** Shares of the ticks. */
const CHANCES = { directPut: 0.1, directDelete: 0.03, singleAlarm: 0.3 } as const;

/** Makes random calls until it is disposed, without waiting for their results. */
export class StepLoad implements Disposable {
  readonly #timer: Timer;
  readonly #openCalls = new Map<Service, number>();

  /** `maxDelayMs`: the longest delay of the alarms that nothing replaces. */
  constructor(
    private readonly trial: StateTrial,
    private readonly prng: Prng,
    private readonly maxDelayMs: number,
    tickMs = 100,
  ) {
    this.#timer = setInterval(() => this.#tick(), tickMs);
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  #tick(): void {
    const { trial, prng } = this;
    const key = prng.pick(HOT_KEYS);
    // Two at once, which must take turns. Many of their alarms are replaced just when they ring.
    this.#send(key, this.#order(prng.pick(VERBS), 800));
    this.#send(key, this.#order(prng.pick(VERBS), 100));
    // Only a key without further messages shows an alarm that never rings.
    if (prng.chance(CHANCES.singleAlarm))
      this.#send(trial.newKey(), this.#order("set", this.maxDelayMs));
    if (trial.nodes.length === 0) return;
    const node = prng.pick(trial.nodes);
    if (prng.chance(CHANCES.directPut)) void trial.calls.writeDirectly(node, "Put", key);
    if (prng.chance(CHANCES.directDelete)) void trial.calls.writeDirectly(node, "Delete", key);
  }

  #order(verb: StepVerb, maxDelayMs: number): Order {
    const { prng } = this;
    const [waitMs, nextWaitMs] = [prng.pick([0, 0, 20]), prng.pick([0, 20, 200])];
    return {
      verb,
      delayMs: prng.int(maxDelayMs),
      waitMs,
      next: prng.pick(ALARM_VERBS),
      nextWaitMs,
    };
  }

  #send(key: string, order: Order): void {
    const openAt = (service: Service) => this.#openCalls.get(service) ?? 0;
    const free = this.trial.serving.filter((service) => openAt(service) < MAX_OPEN_CALLS);
    if (free.length === 0) return;
    const sender = this.prng.pick(free);
    this.#openCalls.set(sender, openAt(sender) + 1);
    void this.trial.calls
      .send(sender, key, order)
      .then(() => this.#openCalls.set(sender, openAt(sender) - 1));
  }
}
