import { connect, HedgerowError, textOf } from "../../../src/client/node.ts";
import { atEnd } from "../../kit/at-end.ts";
import { until } from "../../kit/wait.ts";

export const SHOPS = Array.from({ length: 40 }, (_, n) => `shops/${n}`);
const PAUSE_MS = 200;
const CALL_MS = 20_000;

type Client = ReturnType<typeof connect>;

interface Ledger {
  /** Number of the last acknowledged sale. */
  serial: number;
  sum: number;
}

/** One sender for each shop, which retries each sale until it is acknowledged. */
export class SalesLoad {
  readonly ledgers = new Map<string, Ledger>(SHOPS.map((key) => [key, { serial: 0, sum: 0 }]));
  /** The replies that differed from the sum of their shop's sales. */
  readonly wrongSums: string[] = [];
  /** The error of each shop whose last attempt has failed. */
  readonly errors = new Map<string, HedgerowError>();
  readonly #clients = new Map<string, Client>();
  readonly #senders: Promise<unknown>;
  #phase: "running" | "finishing" | "ended" = "running";

  /** `liveUrls` returns the nodes that a Service would choose from. */
  constructor(private readonly liveUrls: () => readonly string[]) {
    this.#senders = Promise.all([...this.ledgers].map((shop) => this.#sell(...shop)));
    atEnd(async () => {
      this.#phase = "ended";
      await Promise.all([...this.#clients.values()].map((client) => client.close()));
    });
  }

  client(turn = 0): Client {
    const urls = this.liveUrls();
    const url = urls[turn % urls.length] as string;
    return this.#clients.getOrInsertComputed(url, () => connect(url, { timeoutMs: CALL_MS }));
  }

  /** Waits until each shop, or with `some` one of them, has had a few more sales. */
  async untilSold(quantifier: "every" | "some", withinMs: number): Promise<void> {
    const goals = [...this.ledgers.values()].map((ledger) => ({
      ledger,
      serial: ledger.serial + 3,
    }));
    const isSold = () => goals[quantifier](({ ledger, serial }) => ledger.serial >= serial);
    await until(`${quantifier} shop sells`, isSold, withinMs).catch((error) => {
      throw new Error(`${error.message}\n${[...this.errors.values()].join("\n")}`);
    });
  }

  /** Resolves when each sale that has begun is acknowledged. */
  async finish(): Promise<void> {
    this.#phase = "finishing";
    await this.#senders;
  }

  async #sell(key: string, ledger: Ledger): Promise<void> {
    for (let turn = 0; this.#wantsAttempt(key); turn++) {
      const serial = ledger.serial + 1;
      const amount = 1 + ((serial * 37) % 100);
      try {
        const call = JSON.stringify({ method: "sell", args: [serial, amount] });
        const sum = Number(textOf(await this.client(turn).sendToOwner(key, call)));
        Object.assign(ledger, { serial, sum: ledger.sum + amount });
        if (sum !== ledger.sum) this.wrongSums.push(`${key}: ${sum} instead of ${ledger.sum}`);
        this.errors.delete(key);
      } catch (error) {
        if (!HedgerowError.is(error)) throw error;
        this.errors.set(key, error);
      }
      await Bun.sleep(PAUSE_MS);
    }
  }

  #wantsAttempt(key: string): boolean {
    return this.#phase === "running" || (this.#phase === "finishing" && this.errors.has(key));
  }
}
