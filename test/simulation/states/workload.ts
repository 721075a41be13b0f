import { HedgerowError } from "../../../src/errors.ts";
import type { Core } from "../../../src/node/core.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import type { CallOptions } from "../../../src/runtime/runtime.ts";
import type { StepMessage, StepVerb } from "../../kit/histories/step-history.ts";
import { isUp, type SimulatedCluster, type SimulatedNode } from "../world/cluster.ts";
import type { Prng } from "../world/prng.ts";
import { DOOMED_KEY, KEYS, type Order } from "./handlers.ts";

/** The beginning of the id of each direct write. */
export const DIRECT_ID = "direct-";

const SENDERS = 4;
const VERBS: readonly StepVerb[] = [
  ...(["read", "read", "write", "write", "set", "set", "set"] as const),
  ...(["cancel", "delete", "reject", "throw"] as const),
];
/** The first keys get most messages, so these queue. Alarms ring mostly on the others. */
const BUSY_KEYS = KEYS.slice(0, 2);
/** The errors after which a step may have been stored. */
const UNKNOWN_CODES: readonly string[] = ["timeout", "canceled", "outcome_unknown", "stopped"];
/** The errors that faults and the handlers explain. */
const EXPECTED_CODES: readonly string[] = [
  ...["rejected", "handler_failed", "no_handler", "conflict", "moved", "unavailable", "overloaded"],
  ...UNKNOWN_CODES,
];

/** Senders on all nodes send messages to keys with a state, and some give up. Others put and delete the states directly. */
export class StepWorkload {
  /** A message whose call has not ended has an unknown outcome. */
  readonly messages: StepMessage[] = [];
  readonly violations: string[] = [];
  #directWrites = 0;
  #isStopped = false;
  readonly #prng: Prng;

  constructor(private readonly cluster: SimulatedCluster) {
    this.#prng = cluster.prng.fork();
  }

  /** `pauseMs`: the mean pause of one caller. */
  start(untilMs: number, pauseMs: number): void {
    const { scheduler, nodes } = this.cluster;
    const prng = this.#prng;
    const next = () => {
      if (this.#isStopped || scheduler.now >= untilMs) return;
      const node = prng.pick(nodes);
      const key = prng.pick(prng.chance(0.4) ? BUSY_KEYS : KEYS);
      if (isUp(node) && node.core.running) {
        if (prng.chance(0.08)) this.#writeDirectly(node.core, key);
        else this.#sendAtRandom(node, key);
      }
      scheduler.after(prng.between(0, 2 * pauseMs), next);
    };
    for (let i = 0; i < SENDERS; i++) scheduler.after(prng.between(0, pauseMs), next);
  }

  /** Starts no more random calls. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Sends each key a message that changes it. The doomed key gets an alarm. Resolves to the messages without a reply. */
  async sendToEach(core: Core): Promise<StepMessage[]> {
    const send = (key: string) => this.#send(core, key, key === DOOMED_KEY ? "set" : "write", {});
    return (await Promise.all(KEYS.map(send))).filter(({ outcome }) => outcome !== "replied");
  }

  #sendAtRandom({ core, machine }: SimulatedNode, key: string): void {
    const prng = this.#prng;
    const sender = new AbortController();
    if (prng.chance(0.1)) machine.schedule(prng.between(0, 50), () => sender.abort());
    // The longest timeout outlasts the retries of a commit.
    const timeoutMs = prng.pick([prng.between(10, 300), 3_000, 6_000, 15_000]);
    void this.#send(core, key, prng.pick(VERBS), { timeoutMs, signal: sender.signal });
  }

  async #send(core: Core, key: string, verb: StepVerb, call: CallOptions): Promise<StepMessage> {
    const { scheduler } = this.cluster;
    const index = this.messages.length;
    const order: Order = { id: `message-${index}`, verb };
    const sent = { id: order.id, key, sentAt: scheduler.now };
    this.messages.push({ ...sent, endedAt: Infinity, outcome: "unknown" });
    const result = await core.owners.messages.send(key, JSON.stringify(order), call).then(
      (reply) => ({ outcome: "replied" as const, text: textOf(reply) }),
      (error: unknown) => this.#resultOf(order, HedgerowError.from(error)),
    );
    const message = { ...sent, endedAt: scheduler.now, ...result };
    this.messages[index] = message;
    return message;
  }

  #resultOf({ id }: Order, error: HedgerowError): Pick<StepMessage, "outcome" | "code" | "text"> {
    const { code, message, rejection } = error;
    if (!EXPECTED_CODES.includes(code))
      this.violations.push(`${id} ended with ${code}: ${message}`);
    if (code === "rejected") return { outcome: "rejected", ...rejection };
    return { outcome: UNKNOWN_CODES.includes(code) ? "unknown" : "not done", code };
  }

  #writeDirectly({ log }: Core, key: string): void {
    const id = `${DIRECT_ID}${this.#directWrites++}`;
    const options = { id, directWrite: this.#prng.chance(0.3) };
    const write = this.#prng.chance(0.6)
      ? log.put(key, JSON.stringify({ writer: id }), options)
      : log.writer.remove("delete", key, options);
    write.catch(() => {}); // the table shows whether it was stored
  }
}
