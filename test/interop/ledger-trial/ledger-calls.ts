import { DEFECTS, NOTHING_DONE } from "../../process/faults/failure.ts";
import type { Answer } from "../../process/processes.ts";
import type { Prng } from "../../simulation/world/prng.ts";
import type { Service } from "../attach-trial/pod.ts";
import type { PodGroup } from "../state-trial/pod-group.ts";
import type { LedgerCall, Order } from "./checks.ts";
import { PREFIX } from "./drivers.ts";

type EnterResult = Answer<{ reply: string }> & { rejection?: { text: string } };

/** One call of a client. */
export interface Attempt {
  readonly call: LedgerCall;
  readonly sender: Service;
  outcome: "open" | "result" | "not done" | "unknown";
  /** The code and message of its error, unless that is a rejection. */
  error?: string;
}

/** Makes and records calls as a webhook's receiver gets them: again after each error, and at any pod. */
export class LedgerCalls {
  readonly calls: LedgerCall[] = [];
  readonly attempts: Attempt[] = [];
  /** The errors that no fault excuses. */
  readonly defects: string[] = [];
  /** The longest time until a call had a result, with its retries. */
  longestMs = 0;

  constructor(
    private readonly group: PodGroup,
    private readonly prng: Prng,
    private readonly hasIds: boolean,
  ) {}

  get openAttempts(): Attempt[] {
    return this.attempts.filter(({ outcome }) => outcome === "open");
  }

  /** Records a call without sending it. No label is a part of another. */
  add(ledger: string, order: Partial<Omit<Order, "label">> = {}): LedgerCall {
    const label = `call-${this.calls.length}.`;
    const defaults = { verb: "write", alarm: "", delayMs: 0 } as const;
    const call = { ...defaults, ...order, key: PREFIX + ledger, label, results: [] };
    this.calls.push(call);
    return call;
  }

  /** Sends the call through random processes, until it has a further result. */
  async untilResult(call: LedgerCall): Promise<void> {
    const startedAt = performance.now();
    await this.group.until(`${call.label} has a result`, async () => {
      const { outcome } = await this.send(this.prng.pick(this.group.serving), call);
      return outcome === "result" || this.defects.length > 0;
    });
    this.longestMs = Math.max(this.longestMs, Math.round(performance.now() - startedAt));
  }

  async send(sender: Service, call: LedgerCall): Promise<Attempt> {
    const { key, results, ...order } = call;
    const attempt: Attempt = { call, sender, outcome: "open" };
    this.attempts.push(attempt);
    const request = {
      ...order,
      ledger: key.slice(PREFIX.length),
      id: this.hasIds ? call.label : "",
    };
    const answer: EnterResult = await sender.finishing(sender.call("Enter", request));
    if (answer.ok || answer.code === "rejected") {
      const stepId = answer.ok ? answer.value.reply : `${answer.rejection?.text}`;
      results.push({ stepId, isRejection: !answer.ok });
      attempt.outcome = "result";
      return attempt;
    }
    const { code, message } = answer;
    const isKilled = code === "internal" && sender.isEnding;
    if ((DEFECTS.has(code) || code === "conflict") && !isKilled)
      this.defects.push(`${call.label} has failed at ${sender.name} with ${code}: ${message}`);
    attempt.error = `${code}: ${message}`;
    attempt.outcome = NOTHING_DONE.has(code) ? "not done" : "unknown";
    return attempt;
  }
}
