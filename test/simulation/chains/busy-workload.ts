import { HedgerowError } from "../../../src/errors.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import { isUp, type SimulatedCluster } from "../world/cluster.ts";
import type { Prng } from "../world/prng.ts";
import { type Order, PLAIN_PREFIX, PURE_PREFIX } from "./busy-actors.ts";
import type { ChainCall, ChainVerb, Sending } from "./history.ts";

export const BUSY_KEYS = [`${PURE_PREFIX}0`, `${PURE_PREFIX}1`, `${PLAIN_PREFIX}0`] as const;
export const LONGEST_TIMEOUT_MS = 15_000;

const VERBS: readonly ChainVerb[] = ["read", "write", "write", "write", "set", "reject", "throw"];
/** A burst has this many calls of one key at most, within this many milliseconds. */
const BURST = { calls: 24, ms: 60 } as const;
/** Mean milliseconds between two bursts. */
const PAUSE_MS = 250;
/** The errors after which a step may have been stored. */
const UNKNOWN_CODES: readonly string[] = ["timeout", "canceled", "outcome_unknown", "stopped"];
const NOT_DONE_CODES: readonly string[] = [
  "no_handler",
  "conflict",
  "moved",
  "unavailable",
  "overloaded",
];

/** Bursts of calls from all nodes to a few keys. Half of the calls have an id, and some of those are sent twice. */
export class BusyWorkload {
  readonly calls: ChainCall[] = [];
  readonly violations: string[] = [];
  readonly #prng: Prng;

  /** `isImpatient`: some callers have timeouts that end within a chain. */
  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly isImpatient: boolean,
  ) {
    this.#prng = cluster.prng.fork();
  }

  start(untilMs: number): void {
    const { scheduler } = this.cluster;
    if (scheduler.now >= untilMs) return;
    this.sendBurst(this.#prng.pick(BUSY_KEYS));
    scheduler.after(this.#prng.between(0, 2 * PAUSE_MS), () => this.start(untilMs));
  }

  /** With `last`, all calls come at once, and then one with that verb. */
  sendBurst(key: string, last?: ChainVerb): void {
    const prng = this.#prng;
    const sendWithin = (ms: number, call: ChainCall) =>
      this.cluster.scheduler.after(prng.between(0, ms), () => void this.#send(call));
    const spreadMs = last === undefined ? BURST.ms : 0;
    for (let left = 2 + prng.int(BURST.calls - 1); left > 0; left--) {
      const call = this.#newCall(key, prng.pick(VERBS), last === undefined && prng.chance(0.5));
      sendWithin(spreadMs, call);
      if (call.hasId && prng.chance(0.3)) sendWithin(spreadMs, call);
    }
    if (last !== undefined) sendWithin(0, this.#newCall(key, last, false));
  }

  /** Writes each key once. Resolves to the keys without a reply. */
  async writeEach(): Promise<string[]> {
    const calls = BUSY_KEYS.map((key) => this.#newCall(key, "write", false));
    await Promise.all(calls.map((call) => this.#send(call, LONGEST_TIMEOUT_MS)));
    return calls.filter(({ sendings }) => sendings[0]?.outcome !== "replied").map(({ key }) => key);
  }

  #newCall(key: string, verb: ChainVerb, hasId: boolean): ChainCall {
    const delayMs = this.#prng.pick([0, this.#prng.int(BURST.ms), this.#prng.int(1_000)]);
    const call = { name: `call-${this.calls.length}`, key, verb, delayMs, hasId, sendings: [] };
    this.calls.push(call);
    return call;
  }

  #randomTimeoutMs(): number {
    if (!this.isImpatient) return LONGEST_TIMEOUT_MS;
    return this.#prng.pick([this.#prng.between(10, 300), 3_000, 6_000, LONGEST_TIMEOUT_MS]);
  }

  async #send(call: ChainCall, timeoutMs = this.#randomTimeoutMs()): Promise<void> {
    const { scheduler, nodes } = this.cluster;
    const { name, key, verb, delayMs, hasId } = call;
    const running = nodes.filter((node) => isUp(node) && node.core.running);
    if (running.length === 0) return;
    const sending: Sending = { sentAt: scheduler.now, endedAt: Infinity, outcome: "unknown" };
    call.sendings.push(sending);
    const data = JSON.stringify({ name, verb, delayMs } satisfies Order);
    const { messages } = this.#prng.pick(running).core.owners;
    const end = await messages.send(key, data, { timeoutMs, ...(hasId && { id: name }) }).then(
      (reply) => ({ outcome: "replied", run: textOf(reply) }),
      (error: unknown) => this.#endOf(name, HedgerowError.from(error)),
    );
    Object.assign(sending, end, { endedAt: scheduler.now });
  }

  #endOf(name: string, { code, message, rejection }: HedgerowError): Partial<Sending> {
    if (code === "rejected") return { outcome: "rejected", run: rejection?.text };
    if (code === "handler_failed") {
      const run = /run-\d+/.exec(message)?.[0]; // none if its process has died
      return run === undefined ? { outcome: "not done" } : { outcome: "failed", run };
    }
    if (NOT_DONE_CODES.includes(code)) return { outcome: "not done" };
    if (!UNKNOWN_CODES.includes(code))
      this.violations.push(`${name} ended with ${code}: ${message}`);
    return { outcome: "unknown" };
  }
}
