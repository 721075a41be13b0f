import type { Prng } from "../../simulation/world/prng.ts";
import { DOOMED, type LedgerCall, type Order } from "./checks.ts";
import type { LedgerCalls } from "./ledger-calls.ts";

const CALLERS = 32;
/** Calls go to a window of keys that moves on. So most keys end with alarms that no later call replaces. */
const WINDOW = { keys: 50, callsPerKey: 10 } as const;
const VERBS: readonly Order["verb"][] = [
  "write",
  "write",
  "write",
  "write",
  "write",
  "set",
  "set",
  "set",
  "cancel",
  "reject",
];
const CHANCES = { doomed: 0.1, sentTwiceAtOnce: 0.1 } as const;
/** Longer than a takeover, so some alarms sleep through each fault. */
const MAX_DELAY_MS = 6_000;

/** Keeps a constant number of calls in progress. */
export class LedgerLoad {
  /** The calls so far that have a reply. */
  replied = 0;
  #isStopping = false;
  readonly #callers: Promise<PromiseSettledResult<void>[]>;

  /** `pauseMs`: each caller's mean pause between two calls. */
  constructor(
    private readonly calls: LedgerCalls,
    private readonly prng: Prng,
    private readonly pauseMs = 0,
  ) {
    this.#callers = Promise.allSettled(Array.from({ length: CALLERS }, () => this.#makeCalls()));
  }

  /** Waits for the calls in progress. Throws if a call has got no result. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopping = true;
    for (const end of await this.#callers) if (end.status === "rejected") throw end.reason;
  }

  async #makeCalls(): Promise<void> {
    const { calls, prng } = this;
    while (!this.#isStopping) {
      if (this.pauseMs > 0) await Bun.sleep(prng.int(2 * this.pauseMs));
      const call = this.#newCall();
      const copies = prng.chance(CHANCES.sentTwiceAtOnce) ? [call, call] : [call];
      await Promise.all(copies.map((each) => calls.untilResult(each)));
      if (call.verb !== "reject") this.replied++;
    }
  }

  #newCall(): LedgerCall {
    const { calls, prng } = this;
    const ledger = Math.floor(calls.calls.length / WINDOW.callsPerKey) + prng.int(WINDOW.keys);
    const alarm = prng.chance(CHANCES.doomed) ? DOOMED : prng.pick(["renew", "remind"]);
    return calls.add(`${ledger}`, {
      verb: prng.pick(VERBS),
      alarm,
      delayMs: prng.int(MAX_DELAY_MS),
    });
  }
}

/** Sends each recorded call once more. */
export async function repeatAll(calls: LedgerCalls): Promise<void> {
  const rest = calls.calls.values();
  const repeatRest = async () => {
    for (const call of rest) await calls.untilResult(call);
  };
  await Promise.all(Array.from({ length: CALLERS }, repeatRest));
}
