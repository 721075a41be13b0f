import type { StepMessage, StepVerb } from "../../kit/histories/step-history.ts";
import { CALL_TIMEOUT_MS, DEFECTS, NOTHING_DONE } from "../../process/faults/failure.ts";
import type { Answer, Node } from "../../process/processes.ts";
import type { Service } from "../attach-trial/pod.ts";
import { DIRECT } from "./commit-watcher.ts";

/** The verbs with which an alarm troubles its process. */
export type Trouble = "hang" | "block" | "crash";

/** A message of DRIVER.md, without its id. */
export interface Order {
  readonly verb: StepVerb;
  readonly delayMs?: number;
  readonly waitMs?: number;
  readonly awaitsSignal?: true;
  readonly next?: StepVerb | Trouble;
  readonly nextWaitMs?: number;
}

const DEFAULTS = { delayMs: 0, waitMs: 0, next: "write", nextWaitMs: 0 };

type SendResult = Answer<{ reply: string }> & { rejection?: { code: string; text: string } };

/** Makes and records the users' calls: messages through a driver, and direct writes through a node. */
export class StepCalls {
  /** The messages whose calls have ended. */
  readonly messages: StepMessage[] = [];
  /** The errors that no fault excuses. */
  readonly defects: string[] = [];
  /** The text of each error, by the id of its message. */
  readonly errors = new Map<string, string>();
  readonly #open = new Set<Promise<unknown>>();
  #lastId = 0;

  send(sender: Service, key: string, order: Order): Promise<StepMessage> {
    return this.#track(sender.finishing(this.#send(sender, key, order)));
  }

  /** Puts a state that lacks all fields but its writer, or deletes the state. Returns whether that is acknowledged. */
  async writeDirectly(node: Node, method: "Put" | "Delete", key: string): Promise<boolean> {
    const id = `${DIRECT}${++this.#lastId}`;
    const value = method === "Put" ? JSON.stringify({ writer: id }) : undefined;
    return (await this.#track(node.call(method, { key, id, value }, CALL_TIMEOUT_MS))).ok;
  }

  /** Waits for the calls in progress. */
  async settled(): Promise<void> {
    await Promise.all(this.#open);
  }

  #track<T>(call: Promise<T>): Promise<T> {
    this.#open.add(call);
    return call.finally(() => this.#open.delete(call));
  }

  async #send(sender: Service, key: string, order: Order): Promise<StepMessage> {
    const [id, sentAt] = [`m${++this.#lastId}`, Date.now()];
    const data = JSON.stringify({ id, ...DEFAULTS, ...order });
    const result: SendResult = await sender.call("SendToOwner", { key, data });
    if (!result.ok) this.errors.set(id, result.message);
    const isKilled = !result.ok && result.code === "internal" && sender.isEnding;
    if (!result.ok && DEFECTS.has(result.code) && !isKilled)
      this.defects.push(`${id} to ${key} has failed with ${result.code}: ${result.message}`);
    const message = { id, key, sentAt, endedAt: Date.now(), ...outcomeOf(result) };
    this.messages.push(message);
    return message;
  }
}

function outcomeOf(result: SendResult): Pick<StepMessage, "outcome" | "text" | "code"> {
  if (result.ok) return { outcome: "replied", text: result.value.reply };
  const { code, rejection } = result;
  if (code === "rejected") return { outcome: "rejected", ...rejection };
  const isNotDone = NOTHING_DONE.has(code) || code === "handler_failed";
  return { outcome: isNotDone ? "not done" : "unknown", code };
}
